/** The commands for expiry, transactions and the quota, on a real cluster. */

import { afterAll, beforeAll, expect, it } from 'vitest';
import { HIGHEST_LEVEL } from '../../src/core/store/kv/model/format-constants.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { until } from '../support/until.ts';

const cluster = new TempCluster();
afterAll(async () => await cluster.dispose());
beforeAll(async () => await cluster.startWithSteadyLeader(3));

async function jsonOf(...words: string[]): Promise<Record<string, unknown>> {
  return JSON.parse((await cluster.run([...words, '--json'])).stdout) as Record<string, unknown>;
}

it('a key shows its TTL, and is gone when the TTL has passed', async () => {
  await cluster.ok('put', 'session', 'abc', '--ttl', '7d');
  expect(await cluster.ok('get', 'session', '--meta')).toMatch(/^ttl +[67] d\nnodes /m);
  expect((await jsonOf('get', 'session', '--meta')).ttlMs).toBeGreaterThan(6 * 86_400_000);
  await cluster.ok('expire', '1ms', 'session');
  await until(
    async () => (await cluster.run(['get', 'session'])).status === 4,
    'the key to expire',
  );
  expect((await cluster.run(['expire', 'session', 'never'])).status).toBe(4);
});

it('a condition never applies to many keys, and is never ignored', async () => {
  const { version } = await jsonOf('put', 'kept', '3');
  expect((await cluster.run(['del', '--prefix', 'k', '--if-version', '0'])).status).toBe(64);
  expect((await cluster.run(['put', 'kept', '-', '--if-value', '4'], { input: 'x' })).status).toBe(
    5,
  );
  expect(await cluster.ok('del', 'kept', '--if-version', String(version))).toBe('1');
  expect((await cluster.run(['decr', 'kept'])).status).toBe(5);
});

it('a transaction comes from an argument or standard input, and a request id runs it once', async () => {
  await cluster.ok('txn', "put a 5; put b 'x;y'");
  const input = 'check a 5 # a comment\r\n{"op":"incr","key":"a"}\nget b\n';
  expect(await cluster.run(['transaction'], { input })).toMatchObject({
    status: 0,
    stdout: '6\nx;y\n',
  });
  expect((await cluster.run(['transaction', '-'], { input })).status).toBe(5);
  const id = ['--request-id', `${'0a'.repeat(16)}@1`];
  for (let time = 0; time < 2; time += 1)
    expect(await cluster.ok('txn', 'incr a', ...id)).toBe('7');
  expect((await cluster.run(['put', 'a', '1', ...id])).status).toBe(64);
  expect(await cluster.ok('mget', 'a', 'b', 'c')).toBe('a\t7\nb\t"x;y"\nc\tnull');
});

it('status shows the quota and warns when it is nearly used up', async () => {
  await cluster.ok('put', 'a', '1');
  const { usedBytes } = await jsonOf('quota');
  await cluster.ok('quota', `${String(usedBytes)}B`);
  expect(await jsonOf('quota', '--node', '2')).toEqual({
    ok: true,
    usedBytes,
    quotaBytes: usedBytes,
  });
  expect((await cluster.run(['put', 'more', '1'])).status).toBe(74);
  const { stdout, stderr } = await cluster.run(['status']);
  expect(stdout).toContain('(100 %)');
  expect(stderr).toContain('the quota is used up');
  expect((await jsonOf('status')).store).toMatchObject({
    level: HIGHEST_LEVEL,
    usedBytes,
    ticketCount: 0,
  });
  await cluster.ok('quota', 'none');
  expect(await cluster.ok('status')).not.toContain('quota');
});

it('quota --evict lets puts displace older keys, and warns that database 0 has native keys', async () => {
  const set = await cluster.run(['quota', '2KiB', '--evict', 'allkeys-lru', '--db', '0']);
  expect(set.stdout).toContain('database 0 evicts by allkeys-lru');
  expect(set.stderr).toContain('warning: database 0 includes the keys of omnikv put');
  for (const key of ['x', 'y', 'z']) await cluster.ok('put', key, key.repeat(1_800));
  expect(await cluster.ok('get', 'z')).toBe('z'.repeat(1_800));
  const usage = await jsonOf('quota');
  expect(usage).toMatchObject({ quotaBytes: 2_048, eviction: { 0: 'allkeys-lru' } });
  expect(usage.evictedKeyCount).toBeGreaterThanOrEqual(2);
  const { stdout, stderr } = await cluster.run(['status']);
  expect(stdout).toContain('keys evicted so far');
  expect(stderr).not.toContain('quota');
  const unset = await jsonOf('quota', 'none', '--evict', 'noeviction', '--all-dbs');
  expect([unset.quotaBytes, unset.eviction]).toEqual([null, {}]);
  await cluster.ok('del', 'z');
});

it('a restored cluster and an import keep the TTLs, and the restore keeps the quota', async () => {
  await cluster.ok('quota', '1MiB');
  await cluster.ok('put', 'lasting', '1', '--ttl', '1h');
  await cluster.ok('backup', cluster.path('state.backup'));
  const exported = await cluster.ok('export', cluster.path('state.backup'));
  await cluster.ok('stop');
  expect(
    await jsonOf('restore', cluster.path('state.backup'), '--force', '--nodes', '1'),
  ).toMatchObject({
    expiringKeyCount: 1,
    expiredKeyCount: 0,
  });
  await cluster.ok('start');
  expect(await jsonOf('quota')).toMatchObject({ quotaBytes: 2 ** 20 });
  expect((await jsonOf('get', 'lasting', '--meta')).ttlMs).toBeLessThan(3_600_000);
  await cluster.ok('del', 'lasting');
  expect((await cluster.run(['import'], { input: exported })).status).toBe(0);
  expect((await jsonOf('get', 'lasting', '--meta')).ttlMs).toBeLessThan(3_600_000);
});
