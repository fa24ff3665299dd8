/**
 * Three hosts with TLS and an archiver upgrade from the previous release one by one, roll back, and
 * upgrade again. BullMQ runs throughout, on a gateway that the previous release has started.
 *
 * A cluster at feature level 8 keeps its results until the upgrade is finished. Level 9 changes the
 * digits of a number that a script passes to a command, so a silent raise would make a script miss the
 * members that it has stored.
 */

import { cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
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
const ADD_NUMBER = "redis.call('SADD', KEYS[1], 0.1) return redis.call('SMEMBERS', KEYS[1])";
const BEGINNINGS = [
  { name: 'a restored backup of level 4', isRestored: true },
  ...(IS_WHOLE_SWEEP ? [{ name: 'a new cluster', isRestored: false }] : []),
];

it.for(BEGINNINGS)(
  'hosts that began as $name lose and repeat no job, and only `upgrade finish` changes their results',
  { timeout: 900_000 },
  async ({ isRestored }) => {
    const root = new TempCluster();
    const command = await releasedCommand(SUPPORTED_COMMIT, root.directory);
    const previous = (dir: string, line: string) =>
      command(...line.split(' '), '--dir', dir, ...PATIENT);
    const current = (dir: string, line: string) => root.ok(...line.split(' '), '--dir', dir);
    const overview = async () => JSON.parse(await root.okOnce('upgrade', '--json', '--dir', 'db1'));
    /** Runs the script through the gateway in `dir`. */
    const results = async (dir = 'app') => {
      const { level } = await overview();
      const redis = new Redis({ path: root.path(dir, 'run/redis.sock') });
      const members = await redis.eval(ADD_NUMBER, 1, 'numbers').finally(() => redis.disconnect());
      return { level, members: new Set(members as string[]) };
    };
    onTestFinished(async () => {
      for (const dir of ['app', 'new-app', ...HOSTS])
        await root.run(['stop', '--force', '--dir', dir]);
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
    const unchanged = isRestored
      ? { level: LOWEST_SERVED_LEVEL, members: new Set(['0.10000000000000001']) }
      : { level: SUPPORTED_LEVEL, members: new Set(['0.1']) };
    expect(await results()).toEqual(unchanged);
    await joinAs('new-app', 'writer new-app');
    await current('new-app', 'start redis');

    const { startJobLoad } = await import(join(ROOT, 'scripts/support/job-load.js'));
    const socket = root.path('app/run/redis.sock');
    const stopJobs = await startJobLoad('jobs', socket, socket);
    for (const release of [current, previous, current]) {
      for (const [at, dir] of HOSTS.entries()) {
        await release(dir, 'restart --rolling');
        if (at > 0) continue;
        // Each release leads followers of the other one.
        await release(dir, 'leader move 1');
        expect(await results(), 'in a mix of releases').toEqual(unchanged);
        await release(dir, 'verify');
      }
      await release('db1', 'verify');
      for (const dir of ['app', 'new-app']) expect(await results(dir), dir).toEqual(unchanged);
    }
    expect(await stopJobs()).toBeGreaterThan(0);

    await current('app', 'stop redis');
    for (const dir of HOSTS) await current(dir, 'stop');
    await current('db3', 'start --no-wait');
    await current('db2', 'start');
    if (isRestored) {
      // A busy machine may hold an election at any time.
      const { error } = await until(async () => {
        const answer = await root.json('upgrade', 'finish', '--yes', '--dir', 'db2');
        return answer.error?.code !== 'OMNIKV_NO_QUORUM' && answer;
      }, 'an answer outside an election');
      expect(error?.message).toContain('node 1 does not answer, so its release is unknown');
    }
    await current('db1', 'start');
    expect(await results('new-app'), 'with only new processes').toEqual(unchanged);

    // A restart does not wait for the first report of its archiver, which names the release.
    await until(async () => (await overview()).archiver === 'current', "the archiver's report");
    await current('db1', 'upgrade finish --yes');
    // The control: the script does notice the next level.
    const members = new Set(['0.1', ...unchanged.members]);
    expect(await results('new-app')).toEqual({ level: HIGHEST_LEVEL, members });
    await current('db1', 'verify');
    const keys = contentsOf(await current('db1', 'export'));
    const restored = isRestored ? recordedContents('38d8db21')['level-4.backup']! : {};
    expect(differingKeys(keys, restored).filter((key) => !/^0 (bull:|numbers$)/.test(key))).toEqual(
      [],
    );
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
