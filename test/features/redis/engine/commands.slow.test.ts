/** The promises of the data commands that a comparison with a real Redis cannot check. */

import { describe, expect, test } from 'vitest';

import { Glob } from '../../../../src/features/redis/engine/model/glob.ts';
import { sweep } from '../../../support/sweep.ts';
import { parseReplies, type WireReply } from './differential/exchange.ts';
import { LocalRedis, unitOf } from './local-redis.ts';

const MiB = 1_024 * 1_024;
const BUDGET_ERROR = /^-ERR .*(?:work|memory|allocat)/;

function names(from: number, to: number): string[] {
  return Array.from({ length: to - from }, (_, i) => `e${from + i}`);
}

/** Returns the strings of an aggregate reply. */
function stringsOf(reply: WireReply): string[] {
  const parsed = typeof reply === 'string' ? parseReplies(reply)[0][0]! : reply;
  return (parsed as string[]).slice(1).map((each) => each.slice(1));
}

/** Creates the keys `hash`, `list`, `set` and `zset`, in which each name is also its own value. */
function withCollections(size: number): LocalRedis {
  const redis = new LocalRedis();
  for (let from = 0; from < size; from += 10_000) {
    const part = names(from, Math.min(from + 10_000, size));
    redis.run('HSET', 'hash', ...part.flatMap((name) => [name, name]));
    redis.run('RPUSH', 'list', ...part);
    redis.run('SADD', 'set', ...part);
    redis.run('ZADD', 'zset', ...part.flatMap((name) => [name.slice(1), name]));
  }
  return redis;
}

describe('a large collection', () => {
  const size = sweep({ part: 20_000, whole: 1_000_000 });
  const redis = withCollections(size);
  const { limits } = redis;

  test.each([
    ['HGETALL hash', 2],
    ['HKEYS hash', 1],
    ['LRANGE list 0 -1', 1],
    ['SMEMBERS set', 1],
    ['ZRANGE zset 0 -1 WITHSCORES', 2],
    ['ZREVRANGEBYSCORE zset +inf -inf', 1],
  ])('is read whole by %s', (command, width) => {
    redis.limits = limits;
    expect(stringsOf(redis.run(...command.split(' ')))).toHaveLength(size * width);
  });

  test.each([
    'HSET hash e7 x',
    'HRANDFIELD hash 3',
    'HSCAN hash 0',
    'LINDEX list 9999',
    'LSET list 9999 e9999',
    'LMOVE list list LEFT RIGHT',
    'LREM list -1 e0',
    'LPOS list e2',
    'SPOP set 2',
    'SRANDMEMBER set -3',
    'SINTERCARD 2 set set LIMIT 3',
    'ZRANK zset e9999',
    'ZCOUNT zset -inf +inf',
    'ZRANGEBYSCORE zset -inf +inf LIMIT 9999 2',
    'ZPOPMAX zset',
    'ZREMRANGEBYSCORE zset 5 9',
    'OBJECT ENCODING zset',
    'MEMORY USAGE hash',
    'COPY zset other',
    'ZREMRANGEBYRANK other 0 -1',
  ])('adds nothing to the work of %s', (command) => {
    redis.limits = { ...limits, maxWork: 2_000 };
    expect(redis.run(...command.split(' '))).not.toMatch(/^-/);
  });

  test.each([
    'LPOS list missing',
    'LREM list 0 missing',
    'LINSERT list BEFORE missing x',
    'SORT list ALPHA LIMIT 0 1',
    'SDIFF set set',
    'SINTERCARD 2 set set',
    'SUNIONSTORE other set',
    'ZUNION 1 zset',
    'ZINTERCARD 2 zset set',
    'ZDIFF 2 zset zset',
    'ZREMRANGEBYRANK zset 1 -1',
  ])('counts in the work of %s', (command) => {
    redis.limits = { ...limits, maxWork: 2_000 };
    expect(redis.run(...command.split(' '))).toMatch(BUDGET_ERROR);
  });
});

describe('a command that would exhaust a node', () => {
  const redis = new LocalRedis();
  const large = 'a'.repeat(MiB);
  redis.run('MSET', 'large', large, 'a'.repeat(1_000), '1');
  redis.run('HSET', 'hash', 'field', large, large, '1');
  redis.run('SADD', 'set', large);
  redis.run('ZADD', 'zset', '1', large);
  redis.run('RPUSH', 'list', ...Array<string>(5_000).fill('large'));
  const repeated = (word: string) => Array<string>(5_000).fill(word);

  test.each([
    ['SRANDMEMBER', 'set', '-9223372036854775807'],
    ['SRANDMEMBER', 'set', '-5000'],
    ['HRANDFIELD', 'hash', '-4000000000000', 'WITHVALUES'],
    ['ZRANDMEMBER', 'zset', '-5000'],
    ['LCS', 'large', 'large'],
    ['MGET', ...repeated('large')],
    ['HMGET', 'hash', ...repeated('field')],
    ['SORT', 'list', 'BY', 'nosort', 'GET', '*'],
    ['BITOP', 'XOR', 'result', ...repeated('large')],
    ['ZUNION', '5000', ...repeated('zset')],
    ['SSCAN', 'set', '0', 'MATCH', `*${'a'.repeat(100_000)}b`],
    ['KEYS', `*${`[${'a'.repeat(500)}]`.repeat(500)}b`],
  ])('gets an error: %s (case %#)', (...command) => {
    expect(redis.run(...command).slice(0, 300)).toMatch(BUDGET_ERROR);
  });

  test.each([
    ['SETRANGE', 'new', '536870000', 'x'],
    ['SETBIT', 'new', '4294967295', '1'],
    ['BITFIELD', 'new', 'SET', 'u8', '0', '1', 'SET', 'i64', '4294967295', '1'],
    ['SETRANGE', 'large', '67108864', 'x'],
  ])('names the limit on values, and changes nothing: %s', (...command) => {
    expect(redis.run(...command)).toMatch(/^-ERR .*67108864 bytes/);
    expect(redis.effectBytes).toBe(0);
  });
});

test('MGET and LRANGE return more bytes than fit a log entry', () => {
  const redis = new LocalRedis();
  const keys = names(0, 12);
  for (const key of keys)
    redis.exec(['SET', key, 'v'.repeat(MiB)], ['RPUSH', 'list', 'v'.repeat(MiB)]);
  expect(redis.run('MGET', ...keys).length).toBeGreaterThan(12 * MiB);
  expect(redis.run('LRANGE', 'list', '0', '-1').length).toBeGreaterThan(12 * MiB);
});

test('a script gets the members of a set in order from SORT BY a constant', () => {
  const redis = new LocalRedis();
  redis.run('SADD', 'set', '9', '10', '1');
  const script = "return redis.call('SORT', 'set', 'BY', 'nosort')";
  expect(stringsOf(redis.run('EVAL', script, '0'))).toEqual(['1', '10', '9']);
});

describe('random choices', () => {
  const SAMPLES = ['SRANDMEMBER set', 'HRANDFIELD hash', 'ZRANDMEMBER zset'];

  test.each(SAMPLES)('of %s are distinct, and reach every element', (command) => {
    const redis = withCollections(20);
    const seen = new Set<string>();
    for (let round = 0; round < 50; round++) {
      const sample = stringsOf(redis.run(...command.split(' '), '7'));
      expect(new Set(sample).size).toBe(7);
      for (const name of sample) seen.add(name);
    }
    expect(seen).toEqual(new Set(names(0, 20)));
  });

  test('of RANDOMKEY reach each key that is left after many deletions', () => {
    const redis = new LocalRedis();
    redis.run('MSET', ...names(0, 1_000).flatMap((name) => [name, '1']));
    redis.run('DEL', ...names(3, 1_000));
    const seen = Array.from({ length: 50 }, () => redis.run('RANDOMKEY').split('\r\n')[1]);
    expect(new Set(seen)).toEqual(new Set(names(0, 3)));
  });

  test('of SPOP remove exactly the members that they return', () => {
    const redis = withCollections(1_000);
    const popped = stringsOf(redis.run('SPOP', 'set', '300'));
    const all = [...popped, ...stringsOf(redis.run('SMEMBERS', 'set'))];
    expect(all.sort()).toEqual(names(0, 1_000).sort());
  });
});

describe('a scan', () => {
  function pagesOf(redis: LocalRedis, command: string, ...options: string[]): string[][] {
    const pages: string[][] = [];
    let cursor = '0';
    do {
      const reply = redis.run(...command.split(' '), cursor, ...options);
      const [, next, page] = parseReplies(reply)[0][0] as [string, string, WireReply];
      pages.push(stringsOf(page));
      cursor = next.slice(1);
    } while (cursor !== '0');
    return pages;
  }

  test.each(['HSCAN hash', 'SSCAN set', 'ZSCAN zset'])('by %s finds every element', (command) => {
    const pages = pagesOf(withCollections(2_000), command, 'COUNT', '100');
    expect(pages.length).toBeGreaterThan(10);
    const found = pages.flat().filter((each) => each.startsWith('e'));
    expect(new Set(found)).toEqual(new Set(names(0, 2_000)));
  });

  test('of keys raises COUNT, and finds strings and collections once', () => {
    const redis = new LocalRedis();
    redis.run('MSET', ...names(0, 1_500).flatMap((name) => [name, '1']));
    redis.exec(...names(1_500, 3_000).map((name) => ['SADD', name, '1']));
    const pages = pagesOf(redis, 'SCAN', 'COUNT', '1');
    expect(pages.length).toBeLessThan(8);
    expect(pages.flat().sort()).toEqual(names(0, 3_000).sort());
  });

  test('returns fewer elements than COUNT if they are large', () => {
    const redis = new LocalRedis();
    for (const name of names(0, 20)) redis.run('HSET', 'hash', name, 'v'.repeat(MiB / 2));
    const pages = pagesOf(redis, 'HSCAN hash', 'COUNT', '1000');
    expect(Math.max(...pages.map((page) => page.length))).toBeLessThanOrEqual(4);
    expect(pages.flat()).toHaveLength(40);
  });
});

describe('a blocking command', () => {
  test.each([
    'BLPOP key 0',
    'BLMOVE key other LEFT LEFT 0',
    'BLMPOP 0 1 key LEFT',
    'BZPOPMIN key 0',
    'BZMPOP 0 1 key MIN',
  ])('that is already waiting keeps waiting when its key changes type: %s', (command) => {
    const redis = new LocalRedis();
    redis.run('SET', 'key', 'a string');
    expect(redis.run(...command.split(' '))).toMatch(/^-WRONGTYPE/);
    const [{ results } = { results: [] }] = redis.round([
      unitOf([command.split(' ')], { isRetry: true }),
    ]);
    expect(results).toMatchObject([{ kind: 'blocked' }]);
  });
});

test('a pattern matches subjects of any length', () => {
  const subject = `${'a'.repeat(100_000)}b`;
  expect(new Glob(subject).matches(subject)).toBe(true);
  expect(new Glob(`${'[a]'.repeat(100_000)}?`).matches(subject)).toBe(true);
  expect(new Glob(`${'a*'.repeat(50_000)}c`).matches(subject)).toBe(false);
});

describe('a long class of characters', () => {
  test('costs its length once for a pattern, however many keys there are', () => {
    const glob = new Glob(`*[${'q'.repeat(20_000)}]`);
    let work = 0;
    const meter = { charge: (added: number) => void (work += added) };
    for (const key of names(0, 1_000)) expect(glob.matches(key, meter)).toBe(false);
    expect(glob.matches('seq', meter)).toBe(true);
    expect(work).toBeGreaterThan(10_000);
    expect(work).toBeLessThan(40_000);
  });

  test('matches the same bytes as its short form, which is compared with Redis', () => {
    const bytes = Array.from({ length: 256 }, (_, byte) => String.fromCharCode(byte));
    const ends = [
      'a-f]',
      'f-a]',
      'a-\xf0]',
      '\x80-\xff]',
      '\\]\\\xe9]',
      '\0]',
      'a-]',
      'a-',
      '\\',
      '',
    ];
    for (const start of ['[', '[^']) {
      for (const end of ends) {
        const [short, long] = [1, 1_000].map((count) => new Glob(start + 'q'.repeat(count) + end));
        const matchesOf = (glob: Glob) => bytes.filter((byte) => glob.matches(byte));
        expect(matchesOf(long!), start + end).toEqual(matchesOf(short!));
      }
    }
    const two = new Glob(`*[${'a'.repeat(1_000)}][^${'a'.repeat(1_000)}]c`);
    expect(['aabc', 'aac', 'abc', 'bbc'].filter((key) => two.matches(key))).toEqual([
      'aabc',
      'abc',
    ]);
  });
});

test('a gateway records subscribers only for the topics within its prefix', () => {
  const redis = new LocalRedis();
  redis.rights = { mayWrite: true, prefixes: ['shop:'], db: undefined };
  const record = (kind: string, name: string): string =>
    redis.run('omnikv.subscribers', 'gateway', '1000', 'update', kind, name, '1');
  expect(record('channel', 'bank:news')).toMatch(/^-NOPERM /);
  expect(record('shard', '+switch-master')).toMatch(/^-NOPERM /);
  expect(record('pattern', 'shop*')).toMatch(/^-NOPERM /);
  expect(record('pattern', 'shop:*')).toBe('*2\r\n:0\r\n:1\r\n');
  expect(record('channel', '+switch-master')).toBe('*2\r\n:1\r\n:2\r\n');
});
