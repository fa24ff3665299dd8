/**
 * `verify` and `entries` on real nodes whose state is too large for the digest of `status`.
 */

import { renameSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { findCluster } from '../../../src/core/cluster/index.ts';
import { snapshotFile } from '../../../src/core/log/storage/index.ts';
import { rewritten, stopAtSnapshot } from '../../support/changed-snapshot.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';
import { connectToCluster, type Client } from '../../support/handle.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

const LARGE = { kind: 'bytes', value: new Uint8Array(1_000_000) } as const;

const cluster = new TempCluster();
let client: Client;
let writeCount = 0;

const writeLarge = () => client.put(`large${writeCount++ % 6}`, LARGE);
const verify = () => cluster.json('verify');

beforeAll(async () => {
  await cluster.ok('init', '--nodes', '3');
  await cluster.ok('start');
  const found = findCluster({ features: CLUSTER_FEATURES, directory: cluster.directory });
  client = await connectToCluster(found, { deadlineMs: 30_000 });
  await client.put('first', 4n);
  while ((await client.status(3)).compactedIdx === 0) await writeLarge();
});
afterAll(async () => {
  client.close();
  await cluster.dispose();
});

it('verify compares all earlier writes, both when idle and under load (D38)', async () => {
  expect((await client.status(1)).digest).toBeUndefined();
  expect(await verify()).toMatchObject({ status: 0, verdict: 'equal' });
  await client.put('small', 0n);
  const { appliedIdx } = await client.status(1);
  const ended = new AbortController();
  const verified = verify().finally(() => ended.abort());
  while (!ended.signal.aborted) await client.put('small', 1n);
  expect(await verified).toMatchObject({ status: 0, verdict: 'equal' });
  expect((await verified).appliedIdx).toBeGreaterThanOrEqual(appliedIdx);
});

it('entries shows nothing that a snapshot has replaced, and says where the log begins', async () => {
  const { compactedIdx } = await client.status(3);
  const lines = (await cluster.ok('entries', '3', '--to', String(compactedIdx))).split('\n');
  expect(lines.slice(1)).toEqual([
    expect.stringMatching(/^a snapshot holds 0\.\.\d+; the log begins at/),
  ]);
});

it('verify --files finds each snapshot from which the node could not start', async () => {
  const { path, bytes, snapshotIdx } = await stopAtSnapshot(cluster);
  expect(await cluster.ok('verify', '--files', '3')).toContain(`snapshot of 0..${snapshotIdx}`);
  const expectDamage = async (): Promise<void> => {
    const { status, error } = await cluster.json('verify', '--files', '3');
    expect([status, error?.suggestions[0]]).toEqual([65, 'omnikv member replace 3']);
  };
  for (const wrong of [
    Buffer.from(bytes).fill(1, 500_000, 500_001),
    bytes.subarray(0, -8),
    Buffer.alloc(0),
    rewritten(path, { idx: snapshotIdx - 1 }),
    rewritten(path, { clusterId: 'f'.repeat(32) }),
  ]) {
    writeFileSync(path, wrong);
    await expectDamage();
  }
  writeFileSync(path, bytes);
  const later = snapshotFile(cluster.path('data/node3'), snapshotIdx + 1);
  renameSync(path, later);
  await expectDamage();
  renameSync(later, path);
  await cluster.ok('start');
});

it('status reports a flipped bit in a state after the next snapshot, and a new node repairs it (D38)', async () => {
  const { path } = await stopAtSnapshot(cluster);
  writeFileSync(path, rewritten(path, { flip: 1 }));
  await cluster.ok('start');
  await until(async () => {
    await writeLarge();
    return (await cluster.json('status')).error?.code === 'OMNIKV_STATES_DIFFER';
  }, 'status tells');
  const { status, error } = await verify();
  expect([status, error?.message]).toEqual([
    1,
    expect.stringContaining('nodes 1, 2 versus node 3'),
  ]);
  expect((await cluster.run(['status'])).stdout).toContain('differ');
  await cluster.ok('stop', '3');
  await cluster.ok('member', 'replace', '3');
  expect(await verify()).toMatchObject({ status: 0 });
  await cluster.statusOnce(0);
});
