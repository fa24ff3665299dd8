/** The key browser reads a bounded page at a bounded rate, from current and older nodes. */

import { expect, it } from 'vitest';
import type { Client, Request, Value } from '../../../src/core/client/index.ts';
import { KeyBrowser } from '../../../src/lab/dashboard/key-browser.ts';
import type { KeyQuery, RedisPosition } from '../../../src/lab/dashboard/key-listing.ts';
import { readKeyQuery } from '../../../src/lab/dashboard/requests.ts';
import { OmnikvError } from '../../../src/core/base/errors.ts';
import type { ListedTicket } from '../../../src/core/store/wire/client-messages.ts';
import { LocalRedis } from '../../features/redis/engine/local-redis.ts';
import { answerBatch } from '../../features/redis/key-readers/local-client.ts';

/** Answers the requests of the key browser. Its clock stands still. */
class FakeCluster {
  readonly values = new Map<string, Value>();
  readonly ttls = new Map<string, number>();
  readonly deletedAfterScan = new Set<string>();
  readonly failures = new Map<Request['kind'], OmnikvError>();
  readonly redis = new LocalRedis();
  readonly sleeps: number[] = [];
  tickets: readonly ListedTicket[] = [];
  hasMoreTickets = false;
  scanCount = 0;

  readonly browser = new KeyBrowser({
    client: {
      send: (async (request: Request) =>
        this.#respond(await Promise.resolve(request))) as Client['send'],
    },
    nowMs: () => 0,
    sleep: async (durationMs) => await Promise.resolve(void this.sleeps.push(durationMs)),
  });

  #respond(request: Request): object {
    const failure = this.failures.get(request.kind);
    if (failure !== undefined) throw failure;
    if (request.kind === 'redisRead') return answerBatch(this.redis, request);
    if (request.kind === 'locks') return { tickets: this.tickets, hasMore: this.hasMoreTickets };
    if (request.kind === 'getMany') {
      const found = request.keys.map((key) => {
        return this.deletedAfterScan.has(key) ? undefined : { ttlMs: this.ttls.get(key) };
      });
      return { found };
    }
    if (request.kind !== 'scan') throw new Error(`unexpected request ${request.kind}`);
    this.scanCount += 1;
    const { prefix, from = '', limit } = request.range;
    const all = [...this.values].filter(([key]) => key.startsWith(prefix) && key >= from);
    const items = all.slice(0, limit).map(([key, value]) => ({ key, value, version: 7 }));
    return { items, hasMore: all.length > limit };
  }
}

const ALL = { prefix: '' };
const ONE: Value = { kind: 'u64', value: 1n };

function ticket(id: number, name: string, fence?: number): ListedTicket {
  return { id, name, fence, limit: 1, ttlMs: 9_000, timeLeftMs: 4_000, label: `client ${id}` };
}

it('pages through the keys of a prefix, 50 at a time, without gaps or repeats', async () => {
  const { browser, values } = new FakeCluster();
  const keys = Array.from({ length: 70 }, (_, index) => `a/${100 + index}`);
  for (const key of [...keys, 'b']) values.set(key, ONE);
  const first = await browser.list({ prefix: 'a/' });
  const second = await browser.list({ prefix: 'a/', after: first.next });
  expect(first.keys).toHaveLength(50);
  expect([...first.keys, ...second.keys].map(({ key }) => key)).toEqual(keys);
  expect(second.next).toBeUndefined();
});

it('cuts long values between characters, and reports their whole size', async () => {
  const { browser, values } = new FakeCluster();
  values.set('bytes', { kind: 'bytes', value: new Uint8Array(1_000).fill(171) });
  values.set('number', { kind: 'u64', value: 2n ** 64n - 1n });
  values.set('text', { kind: 'text', value: `a${'😀'.repeat(1_000)}` });
  expect((await browser.list(ALL)).keys.map(({ value }) => value)).toEqual([
    { kind: 'bytes', text: 'ab'.repeat(32), isTruncated: true, sizeBytes: 1_000 },
    { kind: 'u64', text: '18446744073709551615', isTruncated: false, sizeBytes: 8 },
    { kind: 'text', text: `a${'😀'.repeat(99)}`, isTruncated: true, sizeBytes: 4_001 },
  ]);
});

it('adds TTLs, and omits a key that expired between the two reads', async () => {
  const { browser, values, ttls, deletedAfterScan } = new FakeCluster();
  for (const key of ['a', 'b', 'c']) values.set(key, ONE);
  deletedAfterScan.add('b');
  ttls.set('c', 1_500);
  expect((await browser.list(ALL)).keys).toMatchObject([
    { key: 'a', ttlMs: undefined },
    { key: 'c', ttlMs: 1_500 },
  ]);
});

it('groups tickets by lock, and counts the waiters that it does not list', async () => {
  const cluster = new FakeCluster();
  const waiters = Array.from({ length: 20 }, (_, index) => ticket(10 + index, 'busy'));
  cluster.tickets = [ticket(1, 'busy', 3), ...waiters, ticket(2, 'last', 2)];
  cluster.hasMoreTickets = true;
  const { locks = [], hasMoreLocks } = await cluster.browser.list(ALL);
  expect(locks).toMatchObject([
    { name: 'busy', holderCount: 1, waiterCount: 20, isPartial: false },
    { name: 'last', holderCount: 1, waiterCount: 0, isPartial: true },
  ]);
  expect(locks[0]?.tickets.map(({ id }) => id)).toEqual([1, 10, 11, 12, 13, 14]);
  expect(hasMoreLocks).toBe(true);
});

it('lists at most 50 locks', async () => {
  const cluster = new FakeCluster();
  cluster.tickets = Array.from({ length: 51 }, (_, id) => ticket(id, `lock ${id}`, id));
  const { locks, hasMoreLocks } = await cluster.browser.list(ALL);
  expect([locks?.length, hasMoreLocks]).toEqual([50, true]);
});

it('hides no error of the request for the locks', async () => {
  const { browser, values, failures } = new FakeCluster();
  values.set('a', ONE);
  failures.set('locks', new OmnikvError('OMNIKV_NO_QUORUM', 'no quorum'));
  await expect(browser.list(ALL)).rejects.toMatchObject({ code: 'OMNIKV_NO_QUORUM' });
});

it('shares one read between equal queries, spaces the others, and bounds their queue', async () => {
  const cluster = new FakeCluster();
  const { browser } = cluster;
  const reads = Array.from({ length: 100 }, (_, index) =>
    browser.list({ prefix: `${index % 16}` }),
  );
  await expect(browser.list(ALL)).rejects.toMatchObject({ code: 'OMNIKV_OVERLOADED' });
  await Promise.all(reads);
  expect(cluster.scanCount).toBe(16);
  expect(cluster.sleeps).toEqual(Array.from({ length: 15 }, (_, index) => 200 * (index + 1)));
  await browser.list({ prefix: '0' });
  expect(cluster.scanCount).toBe(17);
});

it.each([
  [null, '"prefix" in the request must be a string'],
  [{ prefix: '', after: 5 }, '"after" in the request must be a string'],
  [{ prefix: 'é'.repeat(513) }, 'must be at most 1024 bytes long'],
  [{ prefix: '\ud800' }, 'must be valid Unicode'],
])('rejects malformed query %#', (body, message) => {
  expect(() => readKeyQuery(body)).toThrow(message);
});

it('pages through the Redis keys of all databases, and leaves out the native ones', async () => {
  const { browser, redis } = new FakeCluster();
  const expected: string[] = [];
  redis.run('SET', 'a*native', '1');
  for (const [db, count] of [
    [0, 1_100],
    [3, 20],
    [15, 45],
  ] as const) {
    redis.db = db;
    redis.run('SADD', 'another', 'm');
    for (let at = 0; at < count; at++) {
      redis.run('SADD', `a*${at}`, 'm');
      expected.push(`${db} a*${at}`);
    }
  }
  const listAll = async (query: KeyQuery) => {
    const found: string[] = [];
    for (let redisFrom: RedisPosition | undefined; ;) {
      const { keys, next } = (await browser.list({ ...query, redisFrom })).redis!;
      expect(keys.length).toBeLessThanOrEqual(50);
      found.push(...keys.map(({ db, key }) => `${db} ${key.text}`));
      if (next === undefined) return found.sort();
      redisFrom = next;
    }
  };
  expect(await listAll({ prefix: 'a*' })).toEqual(expected.sort());
  expect(await listAll(ALL)).toEqual([...expected, '0 another', '3 another', '15 another'].sort());
  expect(await listAll({ prefix: '', redisDb: 3 })).toHaveLength(21);
});

it('omits the native keys from another database, and a kind of keys that has ended', async () => {
  const { browser, redis, values } = new FakeCluster();
  values.set('native', ONE);
  redis.run('SADD', 'set', 'm');
  const counts = async (query: Partial<KeyQuery>) => {
    const listing = await browser.list({ ...ALL, ...query });
    return [listing.keys.length, listing.redis?.keys.length];
  };
  expect(await counts({ redisDb: 0 })).toEqual([1, 1]);
  expect(await counts({ redisDb: 1 })).toEqual([0, 0]);
  expect(await counts({ only: 'native' })).toEqual([1, 0]);
  expect(await counts({ only: 'redis' })).toEqual([0, 1]);
  expect(() => readKeyQuery({ ...ALL, only: 'locks' })).toThrow('must be native or redis');
});

it('previews the first elements of each Redis type', async () => {
  const { browser, redis } = new FakeCluster();
  redis.db = 1;
  redis.run('HSET', 'h', 'f', `a${'\xc3\xa9'.repeat(100)}`);
  redis.run('RPUSH', 'l', 'a', 'b', 'c', 'd');
  redis.run('XADD', 'x', '1', 'f', 'old');
  redis.run('XADD', 'x', '2', 'f', 'new');
  redis.run('ZADD', 'z', '1.5', 'm');
  redis.run('SET', '\xff', '\xfe'.repeat(999), 'PX', '5000');
  const { keys } = (await browser.list(ALL)).redis!;
  expect(
    keys.map(({ key, type, length, elements, hasMore }) => {
      return [
        key.text,
        type,
        length,
        elements
          .flat()
          .map(({ text }) => text)
          .join(),
        hasMore,
      ];
    }),
  ).toEqual([
    ['h', 'hash', 1, `f,a${'é'.repeat(19)}`, false],
    ['l', 'list', 4, 'a,b,c', true],
    ['x', 'stream', 2, '2-0,f,new', true],
    ['z', 'zset', 1, 'm,1.5', false],
    ['ff', 'string', 999, 'fe'.repeat(50), false],
  ]);
  expect(keys.at(-1)).toMatchObject({ db: 1, key: { kind: 'bytes' }, ttlMs: 5_000 });
});

it('does not keep reading large elements for a preview', async () => {
  const { browser, redis } = new FakeCluster();
  const large = 'v'.repeat(2 ** 20);
  redis.run('RPUSH', 'large', large);
  redis.run('RPUSH', 'mixed', large, large, 'a', 'b', 'c');
  const previewLengths = async () =>
    (await browser.list(ALL)).redis!.keys.map(({ elements }) => elements.length);
  expect(await previewLengths()).toEqual([0, 3]);
  expect(await previewLengths()).toEqual([0, 0]);
  redis.run('LPOP', 'mixed', '2');
  redis.run('RPUSH', 'mixed', 'v'.repeat(100_000));
  expect(await previewLengths()).toEqual([0, 3]);
});

it('stops previewing Redis keys once their elements are too large', async () => {
  const { browser, redis } = new FakeCluster();
  for (const key of 'abcd') redis.run('RPUSH', key, 'v'.repeat(600_000));
  const { keys } = (await browser.list(ALL)).redis!;
  expect(keys.map(({ elements, length }) => `${elements.length} of ${length}`)).toEqual([
    '1 of 1',
    '1 of 1',
    '0 of 1',
    '0 of 1',
  ]);
});

it.each([
  { redisDb: 16 },
  { redisDb: '1' },
  { redisFrom: null },
  { redisFrom: { db: 0, cursor: -1, skip: 0 } },
])('rejects the query %j', (more) => {
  expect(() => readKeyQuery({ ...ALL, ...more })).toThrow('must be a whole number');
});
