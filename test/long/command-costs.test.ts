/**
 * Executes and applies every command on keys of the usual size, and of 10 and 100 times that size, and
 * compares the growth of its CPU time with the complexity that Redis documents (G42). Only ratios count,
 * so the speed of the machine does not matter. `OMNIKV_SHOW_COSTS=1` prints the times.
 */

import { expect, test } from 'vitest';

import { REDIS_COMMANDS } from '../../src/features/redis/engine/commands/table.ts';
import { LocalRedis } from '../features/redis/engine/local-redis.ts';

interface Subject {
  /** Creates the key `k` at a multiple of its usual size. */
  readonly fill: (redis: LocalRedis, scale: number) => void;
  /** The commands that take constant or logarithmic time in Redis. Those joined by `&` form an EXEC. */
  readonly constant: string;
  readonly linear?: string;
}

const SCALES = [1, 10, 100];
/** A command of the next higher complexity would grow 100 and 10,000 times. */
const MAX_GROWTH = { constant: 8, linear: 1_000 };
const USUAL_COUNT = 500;

const ANY_TYPE = `EXISTS k; TOUCH k; TYPE k; DEL k; UNLINK k; RENAME k d; RENAMENX k d; MOVE k 1; COPY k d;
  EXPIRE k 99; PEXPIRE k 99; EXPIREAT k 1900000000; PEXPIREAT k 1900000000000; PERSIST k; TTL k; PTTL k;
  EXPIRETIME k; PEXPIRETIME k; OBJECT ENCODING k; MEMORY USAGE k; SET k 1`;

const LIBRARY = `#!lua name=costs
redis.register_function('add', function(keys) return redis.call('INCR', keys[1]) end)
redis.register_function{function_name='get', flags={'no-writes'}, callback=function(keys) return redis.call('GET', keys[1]) end}`;

/** `#` in the arguments stands for the number of each element. */
function elements(start: string, each: string, ...then: string[]): Subject['fill'] {
  return (redis, scale) => {
    for (let from = 1; from <= scale * USUAL_COUNT; from += USUAL_COUNT) {
      const lines = Array.from(
        { length: USUAL_COUNT },
        (_, at) => `${start} ${each.replaceAll('#', `${from + at}`)}`,
      );
      redis.exec(...lines.map((line) => line.split(' ')));
    }
    for (const line of then) redis.run(...line.split(' '));
  };
}

function string(unit: string, sizeBytes: number): Subject {
  return {
    fill: (redis, scale) => redis.run('SET', 'k', unit.repeat((scale * sizeBytes) / unit.length)),
    constant: `${ANY_TYPE}; STRLEN k; GETRANGE k 5 9; SUBSTR k -9 -1; APPEND k x; SETRANGE k 77 x; GETBIT k 9;
      SETBIT k 9 1 & SETBIT k 9 0; BITCOUNT k 5 9; BITPOS k 1; BITFIELD k INCRBY u8 80 1; BITFIELD_RO k GET u8 80;
      SETNX k 1; MSETNX k 1; MSET k 1; SETEX k 9 1; PSETEX k 9 1`,
    linear:
      'GET k; MGET k; GETEX k; GETDEL k; DELEX k IFNE 1; DELIFEQ k 1; GETSET k 1; BITCOUNT k; BITPOS k 0; BITOP NOT d k; DUMP k; LCS k d',
  };
}

/** A collection with the small elements `a` and `c`, and a large one in the place of `#`. */
function withLargeElement(line: string, constant: string): Subject {
  const fill: Subject['fill'] = (redis, scale) =>
    redis.run(...line.split(' ').map((word) => (word === '#' ? 'b'.repeat(scale * 40_000) : word)));
  return { fill, constant };
}

const SUBJECTS: Record<string, Subject> = {
  'native bytes': string('\xff', 10_000),
  'native ASCII': string('a', 10_000),
  'native UTF-8': string('\xc3\xa4', 10_000),
  'a long string': string('\xff', 50_000),
  'a hash': {
    fill: elements('HSET k', 'm# #'),
    constant: `${ANY_TYPE}; HGET k m7; HMGET k m7; HEXISTS k m7; HSTRLEN k m7; HLEN k; HSET k a 1; HMSET k m7 1;
      HSETNX k a 1; HDEL k m7; HINCRBY k m7 1; HINCRBYFLOAT k m7 1; HRANDFIELD k; HRANDFIELD k 5; HRANDFIELD k -5; HSCAN k 0`,
    linear: 'HGETALL k; HKEYS k; HVALS k; DUMP k; RESTORE d 0 PAYLOAD; HRANDFIELD k HALF',
  },
  'a hash with expiring fields': {
    fill: elements('HSETEX k EX 9999 FIELDS 1', 'm# #'),
    constant: `${ANY_TYPE}; HSET k m7 1; HINCRBY k m7 1; HSCAN k 0; HEXPIRE k 99 FIELDS 1 m7; HPEXPIRE k 99000 FIELDS 1 m7;
      HEXPIREAT k 9000000000 FIELDS 1 m7; HPEXPIREAT k 9000000000000 FIELDS 1 m7; HPERSIST k FIELDS 1 m7;
      HTTL k FIELDS 1 m7; HPTTL k FIELDS 1 m7; HEXPIRETIME k FIELDS 1 m7; HPEXPIRETIME k FIELDS 1 m7;
      HGETDEL k FIELDS 1 m7; HGETEX k EX 99 FIELDS 1 m7; HSETEX k EX 99 FIELDS 1 a 1`,
    linear: 'HGETALL k; DUMP k; RESTORE d 0 PAYLOAD',
  },
  'a list': {
    fill: elements('RPUSH k', '# x'),
    constant: `${ANY_TYPE}; LPUSH k a; RPUSH k a; LPUSHX k a; RPUSHX k a; LPOP k; RPOP k 5; LLEN k; LINDEX k -1; LSET k 0 a;
      LRANGE k -9 -1; LTRIM k 1 -2; LREM k 1 1; LREM k -1 x; LPOS k x RANK -1; LPOS k a MAXLEN 9; LINSERT k AFTER 1 a;
      LMOVE k k LEFT RIGHT; RPOPLPUSH k d; LMPOP 1 k LEFT; BLPOP k 0; BRPOP k 0; BLMOVE k d LEFT LEFT 0;
      BRPOPLPUSH k d 0; BLMPOP 0 1 k LEFT; SORT k BY nosort LIMIT 0 5`,
    linear:
      'LRANGE k 0 -1; LREM k 0 x; LPOS k x COUNT 0; LTRIM k 0 0; LPOP k HALF; SORT k ALPHA STORE d; SORT_RO k ALPHA',
  },
  'a set': {
    fill: elements('SADD k', '#', 'SADD few 1 2 a'),
    constant: `${ANY_TYPE}; SADD k a; SREM k 7; SCARD k; SISMEMBER k 7; SMISMEMBER k 7; SMOVE k d 7; SPOP k; SPOP k 5;
      SRANDMEMBER k; SRANDMEMBER k 5; SSCAN k 0; SINTER k few; SINTERSTORE d k few; SINTERCARD 2 k k LIMIT 5;
      SDIFF few k; SDIFFSTORE d few k; ZINTER 2 k few`,
    linear: 'SMEMBERS k; SUNION k few; SUNIONSTORE d k few; SDIFF k few; SINTER k k; SPOP k HALF',
  },
  'a sorted set': {
    fill: elements('ZADD k', '# m#', 'ZADD few 1 m1 2 a'),
    constant: `${ANY_TYPE}; ZADD k 5 a; ZADD k 5 a & ZRANK k a; ZINCRBY k 9 m7; ZREM k m7; ZCARD k; ZSCORE k m7; ZMSCORE k m7;
      ZRANK k m7; ZREVRANK k m7; ZCOUNT k 2 +inf; ZLEXCOUNT k - +; ZRANGE k -5 -1; ZREVRANGE k 0 5; ZRANGESTORE d k 0 5;
      ZRANGEBYSCORE k HALF +inf LIMIT 0 5; ZREVRANGEBYSCORE k +inf 0 LIMIT 0 5; ZRANGEBYLEX k - + LIMIT 0 5;
      ZREVRANGEBYLEX k + - LIMIT 0 5; ZREMRANGEBYRANK k 0 5; ZREMRANGEBYSCORE k 0 5; ZREMRANGEBYLEX k - [m1;
      ZPOPMIN k; ZPOPMAX k 5; ZMPOP 1 k MIN; BZPOPMIN k 0; BZPOPMAX k 0; BZMPOP 0 1 k MAX; ZRANDMEMBER k 5; ZSCAN k 0;
      ZINTER 2 k few; ZINTERSTORE d 2 k few; ZINTERCARD 2 k k LIMIT 5; ZDIFF 2 few k; ZDIFFSTORE d 2 few k`,
    linear:
      'ZRANGE k 0 -1; ZUNION 2 k few; ZUNIONSTORE d 2 k few; ZREMRANGEBYRANK k 1 -1; ZPOPMIN k HALF',
  },
  'a stream': {
    fill: elements(
      'XADD k',
      '# f v',
      'XGROUP CREATE k g 0',
      'XGROUP CREATE k h 9',
      'XREADGROUP GROUP g c STREAMS k >',
      'XCLAIM k g few 0 400',
    ),
    constant: `${ANY_TYPE}; XADD k * f v; XADD k MINID 5 * f v; XLEN k; XDEL k 7; XTRIM k MINID 5; XTRIM k MAXLEN ~ 0 LIMIT 100;
      XRANGE k HALF + COUNT 5; XREVRANGE k + - COUNT 5; XREAD COUNT 5 STREAMS k 0; XREADGROUP GROUP h c COUNT 5 STREAMS k >;
      XREADGROUP GROUP g c COUNT 5 STREAMS k 0; XACK k g 7; XPENDING k g; XPENDING k g - + 5; XPENDING k g - + 5 few;
      XCLAIM k g e 0 7; XAUTOCLAIM k g e 0 0 COUNT 5; XAUTOCLAIM k g e 999 0 COUNT 5; XINFO STREAM k; XINFO STREAM k FULL;
      XINFO GROUPS k; XINFO CONSUMERS k g; XSETID k 9999999; XGROUP CREATE k i 0; XGROUP SETID k g 0;
      XGROUP CREATECONSUMER k g e; XGROUP DELCONSUMER k g few; XGROUP DESTROY k h`,
    linear: 'XRANGE k - +; XTRIM k MAXLEN 1; XGROUP DESTROY k g; XGROUP DELCONSUMER k g c; DUMP k',
  },
  'a geospatial index': {
    fill: elements('GEOADD k', '10.# 20.# m#', 'GEOADD k 1 1 a'),
    constant: `GEOADD k 2 2 b; GEOPOS k a; GEOHASH k a; GEODIST k a m7; GEORADIUS k 1 1 1 km; GEORADIUS_RO k 1 1 1 km;
      GEORADIUSBYMEMBER k a 1 km; GEORADIUSBYMEMBER_RO k a 1 km; GEOSEARCH k FROMMEMBER m7 BYRADIUS 900 km COUNT 5 ANY;
      GEOSEARCHSTORE d k FROMMEMBER a BYBOX 1 1 km`,
    linear: 'GEOSEARCH k FROMMEMBER m7 BYRADIUS 900 km ASC',
  },
  'a HyperLogLog': {
    fill: elements('PFADD k', 'm#'),
    constant: 'PFADD k a b c; PFCOUNT k',
    linear: 'PFMERGE d k',
  },
  'a hash with a large value': withLargeElement(
    'HSET k a 1 b # c 1',
    'HINCRBY k a 1; HSET k d 1; HDEL k c; HSTRLEN k b; HKEYS k',
  ),
  'a list with a large element': withLargeElement(
    'RPUSH k a # c',
    'LPUSH k a; RPOP k; LSET k 0 x; LPOS k c',
  ),
  'a set with a large member': withLargeElement(
    'SADD k a # c',
    'SADD k d; SREM k a; SISMEMBER k c',
  ),
  'a sorted set with a large member': withLargeElement(
    'ZADD k 1 a 2 # 3 c',
    'ZINCRBY k 5 a; ZPOPMIN k; ZRANK k c',
  ),
  'a stream with a large entry': withLargeElement(
    'XADD k 1 f #',
    'XADD k * f v; XRANGE k 2 +; XLEN k',
  ),
  'a database': {
    fill: (redis, scale) => {
      elements('SET', 'key# v EX 99', 'SET k 1')(redis, scale);
      redis.run('FUNCTION', 'LOAD', LIBRARY);
    },
    constant: `INCR k; DECR k; INCRBY k 2; DECRBY k 2; INCRBYFLOAT k 2; DBSIZE; RANDOMKEY; SCAN 0; SWAPDB 1 2;
      EVAL return(redis.call('INCR','k')) 0; FCALL add 1 k; FCALL_RO get 1 k`,
    linear: 'KEYS *',
  },
};

const linesOf = (lines = '') => lines.split(/;\s*/).filter((line) => line !== '');

/* oxlint-disable no-restricted-properties -- only the ratios of these times are compared */
/** The least CPU time of several runs in microseconds. Each begins with the original key. */
function costOf(redis: LocalRedis, line: string, scale: number): number {
  const reset = () => {
    redis.exec(['COPY', 'original', 'k', 'REPLACE'], ['DEL', 'd']);
    redis.store.redis.clear(1);
  };
  const wordOf = (word: string) => {
    if (word === 'PAYLOAD')
      return redis
        .run('DUMP', 'original')
        .replace(/^.*\r\n/, '')
        .slice(0, -2);
    return word === 'HALF' ? `${(scale * USUAL_COUNT) / 2}` : word;
  };
  const commands = line.split(' & ').map((command) => command.split(' ').map(wordOf));
  let least = Infinity;
  for (let runs = 0, total = 0; runs < 2 || (runs < 12 && total < 50_000); runs++) {
    reset();
    const [usage, startMs] = [process.cpuUsage(), performance.now()];
    const reply = commands.length > 1 ? redis.exec(...commands) : redis.run(...commands[0]!);
    const elapsed = 1_000 * (performance.now() - startMs);
    const { user, system } = process.cpuUsage(usage);
    if (reply.startsWith('-')) throw new Error(`${line}: ${reply}`);
    // Other threads add to the CPU time, and other processes to the elapsed time.
    least = Math.min(least, elapsed, user + system || elapsed);
    total += least;
  }
  return least;
}

test.each(Object.entries(SUBJECTS))(
  'the cost of each command on %s grows no faster than its documented complexity',
  (name, subject) => {
    const stores = SCALES.map((scale) => {
      const redis = new LocalRedis();
      subject.fill(redis, scale);
      redis.run('COPY', 'k', 'original');
      return redis;
    });
    for (const growth of ['constant', 'linear'] as const) {
      for (const line of linesOf(subject[growth])) {
        const costs = stores.map((redis, at) => costOf(redis, line, SCALES[at]!));
        const row = `${name} | ${line} | ${growth} | ${costs.map(Math.round).join(' | ')} µs`;
        if (process.env['OMNIKV_SHOW_COSTS'] === '1') process.stdout.write(`${row}\n`);
        expect.soft(costs[2]! / costs[0]!, row).toBeLessThan(MAX_GROWTH[growth]);
      }
    }
  },
);

test('every command with keys is measured', () => {
  const lines = Object.values(SUBJECTS).flatMap(({ constant, linear }) =>
    [constant, linear].flatMap(linesOf),
  );
  const measured = new Set(lines.map((line) => line.split(' ')[0]!.toLowerCase()));
  const names = REDIS_COMMANDS.filter(
    ({ name, isInternal, script }) =>
      isInternal !== true && script === undefined && name !== 'spublish',
  )
    .filter(({ keys, movableKeys }) => keys[0] > 0 || movableKeys !== undefined)
    .map(({ name }) => name);
  expect(names.filter((name) => !measured.has(name))).toEqual([]);
});
