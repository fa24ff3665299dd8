/** `omnikv run` supervises its own archiver, and takes over one that a command has started (Y67). */

import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

import { freePorts } from '../../../bench/ports.ts';
import { processesOf } from '../../../scripts/support/processes.js';
import { RUN_FILE_CHECK_MS } from '../../../src/core/base/limits.ts';
import type { ArchiverRecord } from '../../../src/features/backup/cluster/archiver-record.ts';
import {
  backupIn,
  newCluster,
  untilArchiver,
  untilPrinted,
  useBucket,
} from '../../support/kept-backup.ts';
import { OMNIKV, RunProcess, type RunOptions } from '../../support/run-process.ts';
import { S3_KEYS } from '../../support/s3-server.ts';
import type { TempCluster } from '../../support/temp-cluster.ts';
import { during, pace, until } from '../../support/until.ts';

/** Each frozen child takes two of the five seconds that a node has to stop, and a busy machine the rest. */
const LONG_GRACE = {
  NODE_OPTIONS: `--require ${JSON.stringify(join(import.meta.dirname, '../../support/long-grace.cjs'))}`,
};
const HALF_A_MINUTE_LATER = {
  nodeOptions: ['--require', join(import.meta.dirname, '../../compat/shifted-clock.cjs')],
  environment: { OMNIKV_TEST_SHIFT_MS: '30000' },
};
const canMount = spawnSync('unshare', ['--mount', 'true']).status === 0;

async function run(
  cluster: TempCluster,
  words: readonly string[],
  options: Omit<RunOptions, 'cwd'> = {},
) {
  const node = new RunProcess(words, { cwd: cluster.directory, ...options });
  onTestFinished(async () => void (await node.stop('SIGTERM')));
  await node.logged('started');
  return node;
}

const recordOf = (cluster: TempCluster, name = 'backup.state') =>
  JSON.parse(readFileSync(cluster.path('run', name), 'utf8')) as ArchiverRecord;

it('run restarts its archiver, stops in order beside frozen children, and keeps the backup until it is turned off', async () => {
  const cluster = newCluster();
  const [port] = await freePorts(1);
  const words = ['--init', '--backup', '../archive', '--redis', String(port), '--no-password'];
  const node = await run(cluster, words, { environment: LONG_GRACE });
  const killed = await untilArchiver(cluster, 'running');
  process.kill(killed, 'SIGKILL');
  const archiverPid = await untilArchiver(cluster, 'running', killed);
  for (const osPid of [recordOf(cluster, 'redis.json').osPid, archiverPid])
    process.kill(osPid, 'SIGSTOP');
  // Both children share the node's standard error, so this also waits for their exits.
  expect(await node.stop('SIGTERM')).toBe(0);
  expect(node.lines.at(-1)).toMatchObject({ event: 'stopped' });

  await run(cluster, []);
  await untilArchiver(cluster, 'running');
  await cluster.ok('backup', '--no-archive');
  expect(await backupIn(cluster)).toMatchObject({ kind: 'none', archiver: null });
});

describe('start --backup beside run', () => {
  it('has its archiver taken over without a gap, restarted, and stopped with the node', async () => {
    const cluster = newCluster();
    const node = await run(cluster, ['--init']);
    await cluster.ok('start', '--backup', '../archive');
    await until(() => recordOf(cluster).isSupervised, 'a supervised archiver');
    const killed = await untilArchiver(cluster, 'running');
    process.kill(killed, 'SIGKILL');
    const last = await untilArchiver(cluster, 'running', killed);
    expect((await cluster.json('entries', '../archive', '--check')).ranges).toHaveLength(1);
    expect(await node.stop('SIGTERM')).toBe(0);
    expect(() => process.kill(last, 0)).toThrow('ESRCH');
  });

  it('stops its archiver with the node, even before a take-over', async () => {
    const cluster = newCluster();
    const node = await run(cluster, ['--init']);
    await cluster.ok('start', '--backup', '../archive');
    await untilArchiver(cluster, 'running');
    expect(await node.stop('SIGTERM')).toBe(0);
    await until(() => processesOf(cluster.root).length === 0, 'the end of the archiver');
  });

  it('keeps its archiver if run has other credentials, and status warns once that is 30 s old', async () => {
    await useBucket({ validKeyId: S3_KEYS.accessKey });
    const cluster = newCluster();
    const environment = { AWS_ACCESS_KEY_ID: 'wrong', AWS_SECRET_ACCESS_KEY: 'wrong' };
    const node = await run(cluster, ['--init'], { environment });
    await cluster.ok('start', '--backup', 's3://acme-backups/shop');
    const osPid = await untilArchiver(cluster, 'running');
    await node.logged('not-supervised');
    // The archiver's age must go on growing while it checks its record.
    const { startedAtMs } = recordOf(cluster);
    await during(4 * RUN_FILE_CHECK_MS, async () => {
      await pace();
      expect(await untilArchiver(cluster, 'running')).toBe(osPid);
      expect(recordOf(cluster).startedAtMs).toBe(startedAtMs);
    });
    await untilPrinted(cluster, ['status'], 'has not taken the archiver over', HALF_A_MINUTE_LATER);
    expect((await backupIn(cluster)).archiver).toMatchObject({ state: 'running', osPid });
  });

  it.skipIf(!canMount)(
    'keeps its archiver if run cannot see the directory, as with a private /tmp',
    async () => {
      const cluster = newCluster();
      const hidden = cluster.path('../hidden');
      mkdirSync(hidden);
      const script = 'mount -t tmpfs none "$0" && exec "$@"';
      const program = ['unshare', '--mount', 'sh', '-c', script, hidden, ...OMNIKV];
      const node = await run(cluster, ['--init'], { program });
      await cluster.ok('start', '--backup', `${hidden}/archive`);
      const osPid = await untilArchiver(cluster, 'running');
      expect((await node.logged('not-supervised')).reason).toContain('is empty for omnikv run');
      await cluster.ok('put', 'key', 'later');
      await untilPrinted(cluster, ['export', `${hidden}/archive`], 'later');
      expect(await untilArchiver(cluster, 'running')).toBe(osPid);
      await node.stop('SIGTERM');
      expect(process.kill(osPid, 0)).toBe(true);
    },
  );
});
