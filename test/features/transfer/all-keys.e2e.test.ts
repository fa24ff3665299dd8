/** omnikv's own commands act on the keys of Redis clients too, or say that they skip them. */

import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';

import { connectToCluster, findCluster } from '../../../src/core/cluster/index.ts';
import type { Client } from '../../../src/core/client/index.ts';
import { runWrites, unitOf } from '../../../src/features/redis/key-readers/index.ts';
import { fileOf } from '../redis/rdb/local-files.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';
import { CLUSTER_FEATURES } from '../../../src/features/cluster.ts';

const DEADLINE_MS = 4_102_444_800_123;
let cluster: TempCluster;
let client: Client;

function redis(db: number, ...commands: string[][]) {
  return runWrites(
    client,
    commands.map((args) => unitOf(db, [args])),
    { deadlineMs: 60_000 },
  );
}

async function connect(): Promise<void> {
  client = await connectToCluster(
    findCluster({ features: CLUSTER_FEATURES, directory: cluster.directory }),
  );
}

beforeAll(async () => {
  cluster = new TempCluster();
  await cluster.startWithSteadyLeader(1);
  await connect();
});

afterAll(async () => {
  client.close();
  await cluster.dispose();
});

beforeEach(async () => {
  await redis(
    0,
    ['FLUSHALL'],
    ['SET', 'q:id', '3'],
    ['RPUSH', 'q:wait', '1'],
    ['SET', 'plain', 'v'],
  );
});

it('del --prefix removes every type and name in database 0, and names what other databases keep', async () => {
  const prefix = 'q[*]\\';
  const jobs = Array.from({ length: 1_100 }, (_, at) => ['HSET', `${prefix}${at}`, 'f', 'v']);
  const strings = ['id', '\xff', 'n'.repeat(2_000)].map((name) => ['SET', prefix + name, 'v']);
  await redis(
    0,
    ...jobs,
    ...strings,
    ['SETRANGE', `${prefix}large`, String(2 ** 20), 'v'],
    ['SADD', 'q*', 'v'],
  );
  await redis(3, ['SET', `${prefix}far`, 'v']);
  const { stdout, stderr } = await cluster.run(['del', '--prefix', prefix]);
  expect(stdout).toBe('1104\n');
  expect(stderr).toMatch(/del skips 1 key: .*far" \(database 3\)/);
  expect([await redis(0, ['DBSIZE']), await redis(3, ['DBSIZE'])]).toEqual([[4], [1]]);
});

it.each([
  ['scan q:', ''],
  ['scan --json', ''],
  ['scan q: --reverse --limit 1', ''],
  ['scan q: --consistency local', ''],
  ['batch', `${'scan plain\n'.repeat(12)}scan q:\n`],
  ['shell', 'scan q:\n'],
])('%s prints what it has, and fails because it has skipped a key', async (line, input) => {
  // A local read waits only half a second for its search, and then says that it has no answer.
  const { status, stdout, stderr } = await until(async () => {
    const result = await cluster.run(line.split(' '), { input });
    return !(line.includes('local') && result.stderr.includes('cannot tell')) && result;
  }, 'a finished search');
  expect([status, stdout]).toEqual([1, expect.stringContaining('q:id')]);
  expect(stdout + stderr).toMatch(/OMNIKV_KEYS_SKIPPED.*skipped 1 key: \\?"q:wait/s);
});

it('scan finds the only skipped key among many, and its JSON says that it is incomplete', async () => {
  const script = "for i = 1, 15000 do redis.call('SADD', ARGV[1] .. i, 'm') end";
  await redis(0, ['EVAL', script, '0', 'other:']);
  // The names are spread over the whole order of the search.
  for (const prefix of ['other:15000', 'other:14999', 'other:7777', 'q:'])
    expect(await cluster.json('scan', prefix)).toMatchObject({ ok: false, isComplete: false });
  const { status, stderr } = await cluster.run(['scan', 'plain']);
  expect([status, stderr]).toEqual([0, '']);
});

it.each([
  ['scan q:', ''],
  ['batch', `${'scan plain\n'.repeat(12)}scan q:\nscan q:\n`],
  ['shell', 'scan q:\nscan q:\n'],
])('%s only warns, once, of a key in another database', async (line, input) => {
  await redis(0, ['MOVE', 'q:wait', '3']);
  const { status, stderr } = await cluster.run(line.split(' '), { input });
  expect([status, stderr.match(/skips 1 key: "q:wait"/g)?.length]).toEqual([0, 1]);
});

it.each(['watch q: --for 1ms', 'watch --key q:wait --for 1ms'])(
  '%s warns of the keys that it skips',
  async (line) => {
    const { status, stderr } = await cluster.run(line.split(' '));
    expect([status, stderr]).toEqual([0, expect.stringContaining('skips 1 key: "q:wait"')]);
  },
);

it.each([
  'scan plain',
  'scan q: --to q:w',
  'scan q: --limit 1',
  'scan q: --native-only',
  'watch --key q: --for 1ms',
  'del --prefix q:',
])('%s skips nothing that was asked for, and does not warn', async (line) => {
  const { status, stderr } = await cluster.run(line.split(' '));
  expect([status, stderr]).toEqual([0, expect.not.stringContaining('skip')]);
});

describe('an import', () => {
  it('of a backup keeps deadlines and kinds, and names the keys that it replaces or leaves', async () => {
    const keys = ['q:id', 'q:wait'];
    await redis(0, ...keys.map((key) => ['PEXPIREAT', key, String(DEADLINE_MS)]));
    await cluster.run(['import'], { input: '{"key":"digits","value":"5","ttlMs":9000000}' });
    await cluster.ok('backup', 'all.omnikv');
    await redis(0, ['FLUSHALL'], ['SADD', 'plain', 'v'], ['SADD', 'newer', 'v']);
    expect(await cluster.json('import', 'all.omnikv', '--dry-run')).toMatchObject({
      keys: 4,
      imported: 0,
      replaced: 1,
      onlyInCluster: 1,
    });
    const { stdout, stderr } = await cluster.run(['import', 'all.omnikv', '--merge']);
    expect(stdout).toBe('imported 4 keys (backup)\n');
    expect(stderr).toContain('replaces 1 existing key: "plain"');
    expect(stderr).toContain('only the cluster has 1 key: "newer"');
    expect(await redis(0, ...keys.map((key) => ['PEXPIRETIME', key]), ['GET', 'plain'])).toEqual([
      DEADLINE_MS,
      DEADLINE_MS,
      'v',
    ]);
    expect(await cluster.ok('export')).toContain('{"kind":"text","value":"5"},"ttlMs"');
  });

  it('of a list of operations names the keys that it has replaced', async () => {
    const { stderr } = await cluster.run(['import'], { input: 'put plain 1\nput new 2\n' });
    expect(stderr).toContain('replaced 1 existing key: "plain"');
  });

  it('of plain values writes nothing if a collection is in its way', async () => {
    const input = 'key,value\nplain,1\nq:wait,1\n';
    for (const flags of [[], ['--dry-run']]) {
      const { status, stderr } = await cluster.run(['import', ...flags], { input });
      expect(stderr).toContain('cannot replace 1 Redis collection: "q:wait"');
      expect(status).toBe(64);
    }
    expect(await cluster.ok('get', 'plain')).toBe('v');
  });

  it('with --keep-existing adds only the missing keys', async () => {
    const input = 'put plain 1\nput q:wait 1\nput new 2\n';
    const { stdout, stderr } = await cluster.run(['import', '--keep-existing'], { input });
    expect([stdout, stderr]).toEqual([
      'imported 1 key (operations)\n',
      expect.stringContaining('kept 2 existing keys'),
    ]);
    expect(await redis(0, ['MGET', 'plain', 'new'], ['LLEN', 'q:wait'])).toEqual([['v', '2'], 1]);
  });

  it('as a dry run needs no cluster, and says that it compared nothing', async () => {
    const { status, stderr } = await cluster.run(['import', '--dry-run', '--dir', 'none'], {
      input: 'A=1\n',
    });
    expect([status, stderr]).toEqual([0, expect.stringContaining('compared nothing')]);
  });
});

it('an RDB file with an invalid value is corrupt, unless that key may be skipped', async () => {
  writeFileSync(
    cluster.path('odd.rdb'),
    fileOf('REDIS0012\xfe\0', '\x10\x01k\x03abc', '\0\x01a\x01b'),
  );
  expect((await cluster.json('import', 'odd.rdb')).error?.code).toBe('OMNIKV_CORRUPT_DATA');
  expect(await cluster.json('import', 'odd.rdb', '--skip-unsupported', '--merge')).toMatchObject({
    imported: 1,
  });
});

describe('the TTLs of hash fields', () => {
  const FILL = `for i = 1, 5000 do redis.call('HSET', 'large', i, string.rep('v', 100)) end
    redis.call('HSET', 'small', 1, 'v', 2, 'v')
    for _, key in ipairs({'small', 'large'}) do redis.call('HEXPIRE', key, 86400, 'FIELDS', 1, 1) end`;

  async function expectTtls(): Promise<void> {
    const ttls = [expect.closeTo(86_400, -3), -1];
    const commands = ['small', 'large'].map((key) => ['HTTL', key, 'FIELDS', '2', '1', '2']);
    expect(await redis(0, ...commands, ['HLEN', 'large'])).toEqual([ttls, ttls, 5_000]);
  }

  beforeEach(async () => void (await redis(0, ['FLUSHALL'], ['EVAL', FILL, '0'])));

  it.each(['jsonl', 'rdb'])('survive an export as %s', async (format) => {
    const path = cluster.path(`fields.${format}`);
    const { stderr } = await cluster.run(['export', '--output', path]);
    expect(stderr.includes('Redis 7.4')).toBe(format === 'rdb');
    expect(readFileSync(path, 'latin1')).toMatch(
      /^REDIS0012|\["1","v",\{"ttlMs":\d+,"ttlFrom":"[^"]+"\}\],\["2","v"\]/,
    );
    await redis(0, ['FLUSHALL']);
    await cluster.ok('import', path);
    await expectTtls();
  });

  it('survive a replacement from a backup, and a restore', async () => {
    await cluster.ok('backup', 'fields.omnikv');
    await redis(0, ['FLUSHALL']);
    await cluster.ok('import', 'fields.omnikv', '--replace', '--yes');
    await expectTtls();
    client.close();
    await cluster.ok('stop');
    await cluster.ok('restore', 'fields.omnikv', '--nodes', '1', '--force');
    await cluster.ok('start');
    await connect();
    await expectTtls();
  });
});
