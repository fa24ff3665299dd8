/** `stop` and `restart` do not discard data that is only in a node's memory. A full disk needs root. */

import { spawnSync } from 'node:child_process';
import {
  closeSync,
  openSync,
  readdirSync,
  rmSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { afterAll, afterEach, describe, expect, it, onTestFinished } from 'vitest';

import { connect } from '../../../src/client.ts';
import { PATIENT, PATIENT_MS } from '../../support/patient-timeout.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

/** The value spans several pieces of a download. */
const LARGE = 'v'.repeat(700_000);

async function startWithData(cluster: TempCluster, ...flags: string[]): Promise<void> {
  await cluster.ok('init', '--nodes', '1', ...flags);
  await cluster.ok('start');
  await cluster.run(['put', 'large', '-'], { input: LARGE });
  // An export leaves a snapshot behind.
  await cluster.ok('export');
  await cluster.ok('put', 'order', 'paid', '--ttl', '1h');
}

function filesIn(cluster: TempCluster, folder: string, pid = 1): string[] {
  const path = cluster.path(`data/node${pid}`, folder);
  return readdirSync(path)
    .filter((name) => /^\d/.test(name))
    .map((name) => `${path}/${name}`);
}

async function expectRefusal(cluster: TempCluster, ...words: string[]): Promise<void> {
  const processes = cluster.livingProcesses();
  expect(await cluster.json(...words)).toMatchObject({
    status: 74,
    error: { code: 'OMNIKV_UNSAVED_DATA' },
  });
  expect(cluster.livingProcesses()).toEqual(processes);
}

async function expectData(cluster: TempCluster): Promise<void> {
  await cluster.ok('start');
  expect(await cluster.ok('get', 'order')).toBe('paid');
  expect(await cluster.ok('get', 'large')).toBe(LARGE);
}

async function saveAndRestore(cluster: TempCluster): Promise<void> {
  const file = cluster.path('../saved.omnikv');
  await cluster.ok('backup', file);
  await cluster.ok('stop', '--force');
  rmSync(cluster.path('fill'), { force: true });
  expect((await cluster.run(['start'])).status).not.toBe(0);
  await cluster.ok('restore', file, '--force', '--nodes', '1');
  rmSync(file);
  await expectData(cluster);
}

async function withCutSegment(...flags: string[]): Promise<TempCluster> {
  const cluster = new TempCluster('c');
  onTestFinished(() => cluster.dispose());
  await startWithData(cluster, ...flags);
  truncateSync(filesIn(cluster, 'log').at(-1)!, 4_096);
  return cluster;
}

it('refuses at once after a segment was cut, and the advised backup saves the data', async () => {
  const cluster = await withCutSegment('--redis');
  for (const words of [['stop'], ['restart'], ['restart', '--rolling'], ['restart', '--check']])
    await expectRefusal(cluster, ...words);
  await saveAndRestore(cluster);
});

it('saves the data of nodes that can elect no leader, because their segments were cut', async () => {
  const cluster = new TempCluster('c');
  onTestFinished(() => cluster.dispose());
  // A leader that has just missed a heartbeat round would escape the crash, and serve the backup.
  await cluster.startWithSteadyLeader(3);
  // The log rewrites its last block with each record, which would heal a segment of only one block.
  await cluster.ok('put', 'padding', 'v'.repeat(20_000));
  await cluster.ok('put', 'order', 'paid');
  await cluster.ok('wait', '--for', 'synced');
  for (const pid of [1, 2, 3]) {
    truncateSync(filesIn(cluster, 'log', pid).at(-1)!, 0);
    await until(
      async () => (await cluster.ok('logs', `${pid}`)).includes('fileDamaged'),
      'a check',
    );
  }
  const { leader } = await cluster.json('status', ...PATIENT);
  if (typeof leader === 'number') await cluster.ok('crash', `${leader}`);
  // The backup must not wait for its timeout.
  expect(await cluster.run(['backup', '../saved.omnikv', '--timeout', '1h'])).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('no leader has answered'),
  });
  await cluster.ok('stop', '--force');
  await cluster.ok('restore', '../saved.omnikv', '--force', '--nodes', '1');
  await cluster.ok('start');
  expect(await cluster.ok('get', 'order')).toBe('paid');
});

it('refuses after a few bytes of a busy segment were overwritten', async () => {
  const cluster = new TempCluster('c');
  onTestFinished(() => cluster.dispose());
  await cluster.ok('init', '--nodes', '1');
  await cluster.ok('start');
  const client = await connect({ dir: cluster.directory, deadlineMs: PATIENT_MS });
  onTestFinished(() => client.close());
  await client.put('large', LARGE);
  const file = openSync(filesIn(cluster, 'log').at(-1)!, 'r+');
  writeSync(file, 'damage', 300_000);
  closeSync(file);
  // This write hides the change. It stays unanswered if a periodic check has come first.
  void client.put('order', 'paid').catch(() => undefined);
  await expectRefusal(cluster, 'stop');
});

it('stops a node that does not answer, and passes on why it has failed', async () => {
  const cluster = await withCutSegment();
  await cluster.ok('pause', '1');
  expect(await cluster.run(['stop', '--timeout', '60s'])).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('.seg'),
  });
});

const small = new TempCluster('c');
const isMounted =
  spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=150m', 'none', small.directory]).status === 0;

afterAll(async () => {
  if (isMounted) spawnSync('umount', ['--lazy', small.directory]);
  await small.dispose();
});

describe.skipIf(!isMounted)('with deleted files on a full disk', () => {
  async function fillAndDelete(): Promise<void> {
    await startWithData(small);
    expect(() => writeFileSync(small.path('fill'), Buffer.alloc(160e6))).toThrow('ENOSPC');
    for (const path of [...filesIn(small, 'log'), ...filesIn(small, 'snap')]) rmSync(path);
  }

  afterEach(async () => {
    rmSync(small.path('fill'), { force: true });
    await small.ok('destroy', '--yes');
  });

  it('refuses until there is space, and then loses nothing', async () => {
    await fillAndDelete();
    await expectRefusal(small, 'stop');
    rmSync(small.path('fill'));
    await until(async () => (await small.run(['stop'])).status === 0, 'the repair');
    await expectData(small);
  });

  it('takes a backup from the memory of the node, even beside a write that waits', async () => {
    await fillAndDelete();
    await small.run(['del', 'absent', '--timeout', '1s']);
    await expectRefusal(small, 'restart');
    await saveAndRestore(small);
  });
});
