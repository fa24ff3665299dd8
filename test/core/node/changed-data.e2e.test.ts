/** D50: what a cluster does after a node's segment was cut, or its directory exchanged for a copy. */

import { execFileSync } from 'node:child_process';
import {
  cpSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { basename } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';

import { connect } from '../../../src/client.ts';
import { GUARD_FILE } from '../../../src/core/base/platform/ports/index.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

async function started(nodeCount: number, ...selectors: string[]): Promise<TempCluster> {
  const cluster = new TempCluster('c');
  onTestFinished(() => cluster.dispose());
  await cluster.ok('init', '--nodes', `${nodeCount}`);
  await cluster.ok('start', ...selectors);
  return cluster;
}

describe('a node that must read a segment that was cut', () => {
  /** Node 3 lacks entries that the others have only in their segments and in their states. */
  async function withCutLeader() {
    const cluster = await started(3, '1,2');
    await cluster.ok('put', 'order', 'paid');
    // This value moves the read-ahead past the first entries, and the restart empties the cache.
    await cluster.run(['put', 'large', '-'], { input: 'v'.repeat(700_000) });
    await cluster.ok('stop');
    await cluster.ok('start', '1', '2');
    await cluster.ok('put', 'later', '1');
    const pid = `${(await cluster.json('status')).leader as number}`;
    const other = pid === '1' ? '2' : '1';
    await cluster.ok('crash', other);
    const log = cluster.path(`data/node${pid}/log`);
    const path = `${log}/${readdirSync(log).sort()[0]}`;
    const intact = readFileSync(path);
    truncateSync(path, 0);
    await cluster.run(['start', '3', '--timeout', '1s']);
    await until(async () => (await cluster.ok('logs', pid)).includes('a record changed'), 'a read');
    return { cluster, pid, other, putBack: () => writeFileSync(path, intact) };
  }

  it('keeps its memory for a backup, exits when the segment is back, and then starts with all data', async () => {
    const { cluster, pid, putBack } = await withCutLeader();
    expect((await cluster.json('stop')).error?.code).toBe('OMNIKV_UNSAVED_DATA');
    expect((await cluster.json('status')).health).toBe('noQuorum');
    await cluster.ok('backup', '../saved.omnikv', '--timeout', '5s');
    putBack();
    await until(() => cluster.livingProcesses().length === 1, 'the exit');
    await cluster.ok('recover', pid);
    expect(await cluster.ok('get', 'order')).toBe('paid');
    await cluster.ok('stop', '--force');
    await cluster.ok('restore', '../saved.omnikv', '--force', '--nodes', '1');
    await cluster.ok('start');
    expect(await cluster.ok('get', 'order')).toBe('paid');
  });

  it('lets the others serve, and can be replaced', async () => {
    const { cluster, pid, other } = await withCutLeader();
    await cluster.ok('start', other);
    expect(await cluster.ok('incr', 'later')).toBe('2');
    await cluster.ok('member', 'replace', pid);
    await cluster.ok('wait', '--for', 'synced');
  });
});

it('an emptied segment that the snapshot covers stops no write, and its flush is reported as lost', async () => {
  const cluster = new TempCluster('c');
  onTestFinished(() => cluster.dispose());
  await cluster.ok('init', '--nodes', '1', '--redis');
  await cluster.ok('start');
  await cluster.ok('put', 'flushed', '1');
  execFileSync('redis-cli', ['-s', 'run/redis.sock', 'flushall'], { cwd: cluster.directory });
  await cluster.ok('put', 'order', 'paid');
  const kv = await connect({ dir: cluster.directory, deadlineMs: 60_000 });
  onTestFinished(() => kv.close());
  for (let count = 0; count < 22; count++) await kv.put('pad', 'v'.repeat(900_000));
  await cluster.ok('backup', '../snapshot.omnikv');
  const log = cluster.path('data/node1/log');
  const first = readdirSync(log)
    .sort()
    .find((name) => name.endsWith('.seg'))!;
  truncateSync(`${log}/${first}`, 0);
  await until(() => !readdirSync(log).includes(first), 'the trim');
  await kv.put('later', 'yes');
  await until(
    async () => (await cluster.ok('logs', '1')).includes('segmentGivenUp'),
    'its log line',
  );
  const { stderr } = await cluster.run(['undo', '--dry-run']);
  expect(stderr.replaceAll(/\s+/g, ' ')).toContain('were deleted or damaged');
  await cluster.ok('restart');
  expect(await cluster.ok('get', 'order')).toBe('paid');
});

describe('a data directory that is exchanged for an older copy', () => {
  async function withStaleCopy(nodeCount: number): Promise<TempCluster> {
    const cluster = await started(nodeCount);
    const [data, copy] = [cluster.path('data/node1'), cluster.path('../copy')];
    await cluster.ok('pause', '1');
    cpSync(data, copy, { recursive: true, filter: (path) => !GUARD_FILE.test(basename(path)) });
    await cluster.ok('resume', '1');
    await cluster.ok('put', 'order', 'paid');
    await cluster.ok('wait', '--for', 'synced');
    renameSync(data, cluster.path('../original'));
    renameSync(copy, data);
    await until(() => cluster.livingProcesses().length < nodeCount, 'the exit');
    await cluster.ok('stop');
    return cluster;
  }

  it('keeps only its own node from starting, which can then be replaced', async () => {
    const cluster = await withStaleCopy(3);
    const { stderr } = await cluster.run(['start']);
    expect(stderr).toContain('member replace');
    await cluster.ok('member', 'replace', '1');
    expect(await cluster.ok('get', 'order')).toBe('paid');
  });

  it('is rejected with advice that works, if no other node has the data', async () => {
    const cluster = await withStaleCopy(1);
    const { stderr } = await cluster.run(['start']);
    expect(stderr).toMatch(/put\s+the\s+original\s+back/);
    rmSync(cluster.path('data/node1'), { recursive: true });
    renameSync(cluster.path('../original'), cluster.path('data/node1'));
    await cluster.ok('start');
    expect(await cluster.ok('get', 'order')).toBe('paid');
  });
});
