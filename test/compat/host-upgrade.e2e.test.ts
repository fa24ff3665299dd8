/**
 * Three hosts with TLS and an archiver upgrade from the previous release one by one, roll back, and
 * upgrade again. BullMQ runs throughout, on a gateway that the previous release has started.
 */

import { cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../bench/ports.ts';
import {
  HIGHEST_LEVEL,
  LOWEST_SERVED_LEVEL,
} from '../../src/core/store/kv/model/format-constants.ts';
import { contentsOf, differingKeys, recordedContents } from './contents.ts';
import { releaseFile } from './package-under-test.ts';
import { ROOT } from '../style/sources.ts';
import { PATIENT } from '../support/patient-timeout.ts';
import { releasedCommand, SUPPORTED_COMMIT, SUPPORTED_LEVEL } from '../support/released-build.ts';
import { IS_WHOLE_SWEEP } from '../support/sweep.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';

const HOSTS = ['db1', 'db2', 'db3'];
const BEGINNINGS = [
  { name: 'a restored backup of level 4', isRestored: true },
  ...(IS_WHOLE_SWEEP ? [{ name: 'a new cluster', isRestored: false }] : []),
];

it.for(BEGINNINGS)(
  'hosts that began as $name lose and repeat no job',
  { timeout: 900_000 },
  async ({ isRestored }) => {
    const root = new TempCluster();
    const command = await releasedCommand(SUPPORTED_COMMIT, root.directory);
    const previous = (dir: string, line: string) =>
      command(...line.split(' '), '--dir', dir, ...PATIENT);
    const current = (dir: string, line: string) => root.ok(...line.split(' '), '--dir', dir);
    const overview = async () => JSON.parse(await root.okOnce('upgrade', '--json', '--dir', 'db1'));
    const levelOf = async () => (await overview()).level as number;
    onTestFinished(async () => {
      for (const dir of ['app', ...HOSTS]) await root.run(['stop', '--force', '--dir', dir]);
      await root.dispose();
    });

    const [first, ...others] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    cpSync(releaseFile('38d8db21', 'level-4.backup'), root.path('old.backup'));
    const creation = isRestored ? ['restore', 'old.backup', '--keep-deadlines'] : ['init'];
    await command(...creation, '--nodes', '1', '--listen', first!, '--dir', 'db1');
    await previous('db1', 'start --backup archive');
    const joinAs = async (dir: string, invite: string, ...flags: string[]) => {
      const { invitation } = JSON.parse(await previous('db1', `invite ${invite} --json`));
      mkdirSync(root.path(dir));
      await command('join', invitation, ...flags, '--dir', dir, ...PATIENT);
    };
    for (const [at, address] of others.entries()) {
      await joinAs(HOSTS[at + 1]!, 'node', '--listen', address);
      await previous(HOSTS[at + 1]!, 'start');
    }
    await joinAs('app', 'writer app');
    await previous('app', 'start redis');
    await previous('db1', 'wait --for synced');
    const firstLevel = isRestored ? LOWEST_SERVED_LEVEL : SUPPORTED_LEVEL;
    expect(await levelOf()).toBe(firstLevel);

    const { startJobLoad } = await import(join(ROOT, 'scripts/support/job-load.js'));
    const socket = root.path('app/run/redis.sock');
    const stopJobs = await startJobLoad('jobs', socket, socket);
    for (const release of [current, previous, current]) {
      for (const [at, dir] of HOSTS.entries()) {
        await release(dir, 'restart --rolling');
        // Each release leads followers of the other one.
        if (at === 0) await release(dir, 'leader move 1');
      }
      await release('db1', 'verify');
      expect(await levelOf()).toBe(firstLevel);
    }
    expect(await stopJobs()).toBeGreaterThan(0);

    // A restart does not wait for the first report of its archiver, which names the release.
    await until(async () => (await overview()).archiver === 'current', "the archiver's report");
    await current('db1', 'upgrade finish --yes');
    expect(await levelOf()).toBe(HIGHEST_LEVEL);
    const keys = contentsOf(await current('db1', 'export'));
    const restored = isRestored ? recordedContents('38d8db21')['level-4.backup']! : {};
    expect(differingKeys(keys, restored).filter((key) => !key.startsWith('0 bull:'))).toEqual([]);
    await current('db1', 'stop');
    expect(await root.json('entries', 'archive', '--check')).toMatchObject({
      ranges: [{}],
      problems: [],
    });
    const differing = differingKeys(contentsOf(await root.ok('export', 'archive')), keys);
    // This key of BullMQ has a TTL of seconds, so it may expire between the two exports.
    expect(differing.filter((key) => key !== '0 bull:jobs:stalled-check')).toEqual([]);
  },
);
