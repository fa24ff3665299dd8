/** The TTLs of hash fields survive every way out of a cluster and into one. */

import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';

import { connectToCluster, findCluster } from '../../../src/core/cluster/index.ts';
import { runWrites, unitOf } from '../../../src/features/redis/key-readers/index.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

const FILL = `for i = 1, 5000 do redis.call('HSET', 'large', i, string.rep('v', 100)) end
  redis.call('HSET', 'small', 1, 'v', 2, 'v')
  for _, key in ipairs({'small', 'large'}) do redis.call('HEXPIRE', key, 86400, 'FIELDS', 1, 1) end`;

let cluster: TempCluster;

async function ask({ directory }: TempCluster, ...commands: string[][]) {
  const client = await connectToCluster(findCluster({ features: CLUSTER_FEATURES, directory }));
  const units = commands.map((args) => unitOf(0, [args]));
  return await runWrites(client, units, { deadlineMs: 60_000 }).finally(() => client.close());
}

async function expectTtls(target: TempCluster): Promise<void> {
  const ttls = [expect.closeTo(86_400, -3), -1];
  const commands = ['small', 'large'].map((key) => ['HTTL', key, 'FIELDS', '2', '1', '2']);
  expect(await ask(target, ...commands, ['HLEN', 'large'])).toEqual([ttls, ttls, 5_000]);
}

beforeAll(async () => {
  cluster = new TempCluster();
  await cluster.startWithSteadyLeader(1);
  await ask(cluster, ['EVAL', FILL, '0']);
  await cluster.ok('backup', cluster.path('all.omnikv'));
});
afterAll(async () => await cluster.dispose());

it.each(['jsonl', 'rdb'])('an export as %s keeps them', async (format) => {
  const path = cluster.path(`all.${format}`);
  const { stderr } = await cluster.run(['export', '--output', path]);
  expect(stderr.includes('Redis 7.4')).toBe(format === 'rdb');
  expect(readFileSync(path, 'latin1')).toMatch(
    /^REDIS0012|\["1","v",\{"ttlMs":\d+,"ttlFrom":"[^"]+"\}\],\["2","v"\]/,
  );
  await ask(cluster, ['FLUSHALL']);
  await cluster.ok('import', path);
  await expectTtls(cluster);
});

it('a replacement from a backup keeps them', async () => {
  await ask(cluster, ['FLUSHALL']);
  await cluster.ok('import', cluster.path('all.omnikv'), '--replace', '--yes');
  await expectTtls(cluster);
});

it('a restored cluster has them', async () => {
  const restored = new TempCluster();
  onTestFinished(() => restored.dispose());
  await restored.ok('restore', cluster.path('all.omnikv'), '--nodes', '1');
  await restored.ok('start');
  await expectTtls(restored);
});
