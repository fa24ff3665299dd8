/** DUMP and RESTORE. `servers.system.test.ts` exchanges their payloads with real servers. */

import { describe, expect, it } from 'vitest';

import { encodeLength, encodeString } from '../../../../src/features/redis/rdb/encode.ts';
import { UNMETERED } from '../../../../src/features/redis/rdb/format.ts';
import { sealPayload } from '../../../../src/features/redis/rdb/index.ts';
import { encodeListpack } from '../../../../src/features/redis/rdb/packed.ts';
import { parseAnswer } from '../../../../src/features/redis/key-readers/exchange.ts';
import { LocalRedis } from '../engine/local-redis.ts';

const OK = '+OK\r\n';
const BAD_FORMAT = '-ERR Bad data format\r\n';

const sealed = (value: string) => sealPayload(value, UNMETERED);
const dump = (redis: LocalRedis, key: string) => parseAnswer(redis.run('DUMP', key)) as string;
const TEN = sealed('\x00\xc0\x0a');

/** A string of the letter a, compressed 88 times. */
function compressed(runCount: number): string {
  const stored = `\x00a${'\xe0\xff\x00'.repeat(runCount)}`;
  return `\xc3${encodeLength(stored.length)}${encodeLength(1 + 264 * runCount)}${stored}`;
}

it('DUMP of a number has the bytes that Redis 7.0 gives, and a missing key has none', () => {
  const redis = new LocalRedis();
  redis.run('SET', 'k', '10');
  expect(dump(redis, 'k')).toBe('\x00\xc0\n\n\x00n\x9fWE\x0e\xaec\xbb');
  expect(redis.run('DUMP', 'missing')).toBe('$-1\r\n');
});

describe('RESTORE', () => {
  it('keeps a consumer that has never got an entry', () => {
    const redis = new LocalRedis();
    redis.run('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM');
    redis.run('XGROUP', 'CREATECONSUMER', 's', 'g', 'ann');
    expect(redis.run('RESTORE', 'copy', '0', dump(redis, 's'))).toBe(OK);
    expect(redis.run('XINFO', 'CONSUMERS', 'copy', 'g')).toContain('ann');
  });

  it('stores a score of -0 as 0, like ZADD', () => {
    const redis = new LocalRedis();
    const payload = sealed(`\x05\x01${encodeString('a')}${'\0'.repeat(7)}\x80`);
    expect(redis.run('RESTORE', 'z', '0', payload)).toBe(OK);
    expect(redis.run('ZSCORE', 'z', 'a')).toBe('$1\r\n0\r\n');
  });

  it('replaces a key of any type and its TTL, but only if asked to', () => {
    const redis = new LocalRedis();
    redis.run('RPUSH', 'list', 'a', 'b');
    redis.run('SET', 'k', 'old', 'EX', '9');
    const list = dump(redis, 'list');
    expect(redis.run('RESTORE', 'k', '0', list)).toMatch(/^-BUSYKEY /);
    for (const key of ['k', 'list']) {
      expect(redis.run('RESTORE', key, '0', list, 'replace')).toBe(OK);
      expect([dump(redis, key), redis.run('PTTL', key)]).toEqual([list, ':-1\r\n']);
    }
    redis.run('EXPIRE', 'k', '9');
    redis.run('RESTORE', 'k', '0', TEN, 'REPLACE', 'IDLETIME', '5');
    expect([redis.run('INCR', 'k'), redis.run('PTTL', 'k')]).toEqual([':11\r\n', ':-1\r\n']);
  });

  it('sets a relative or an absolute TTL, and deletes the key for one in the past', () => {
    const redis = new LocalRedis();
    redis.run('RESTORE', 'a', '5000', TEN);
    redis.run('RESTORE', 'b', String(redis.wallMs + 7_000), TEN, 'ABSTTL');
    expect([redis.run('PTTL', 'a'), redis.run('PTTL', 'b')]).toEqual([':5000\r\n', ':7000\r\n']);
    expect(redis.run('RESTORE', 'a', '1', TEN, 'ABSTTL', 'REPLACE')).toBe(OK);
    expect(redis.run('EXISTS', 'a')).toBe(':0\r\n');
  });

  it.each([
    [['-1', TEN], 'Invalid TTL value, must be >= 0'],
    [['x', TEN], 'value is not an integer or out of range'],
    [['0', TEN, 'FREQ', '256'], 'Invalid FREQ value, must be >= 0 and <= 255'],
    [['0', TEN, 'IDLETIME', '-1'], 'Invalid IDLETIME value, must be >= 0'],
    [['0', TEN, 'IDLETIME', '1', 'FREQ', '1'], 'syntax error'],
    [['0', TEN, 'FREQ'], 'syntax error'],
    [['0', ''], 'DUMP payload version or checksum are wrong'],
    [['0', TEN.replace('\xc0', '\xc1')], 'DUMP payload version or checksum are wrong'],
  ])('rejects the arguments %j as Redis does', (args, error) => {
    expect(new LocalRedis().run('RESTORE', 'k', ...args)).toBe(`-ERR ${error}\r\n`);
  });

  it.each([
    ['an empty list', '\x01\x00'],
    ['a list that ends early', '\x01\x03\x01a\x01b'],
    ['a set that claims 2^63 members', `\x02${encodeLength(2n ** 63n)}\x01a`],
    ['a string that claims 4 GiB', '\x00\x80\xff\xff\xff\xffa'],
    ['a compressed string that claims 60 MiB', `\x00\xc3\x02${encodeLength(60 << 20)}\x00a`],
    ['a score that is not a number', '\x05\x01\x01a\x00\x00\x00\x00\x00\x00\xf8\x7f'],
    ['a field without a value', `\x10${encodeString(encodeListpack(['f', 'v', 'g']))}`],
    ['bytes after the value', '\x00\x01ab'],
  ])('changes nothing for %s', (_name, value) => {
    const redis = new LocalRedis();
    redis.run('SET', 'k', 'old');
    expect(redis.run('RESTORE', 'k', '0', sealed(value), 'REPLACE')).toBe(BAD_FORMAT);
    expect(redis.run('GET', 'k')).toBe('$3\r\nold\r\n');
  });

  it.each([
    ['a value has 67320001 bytes', `\x00${compressed(255_000)}`],
    [
      'the name of a group has 66001 bytes',
      `\x0f\x00\x00\x00\x00\x01${compressed(250)}\x00\x00\x00\x00`,
    ],
    [
      'omnikv does not have the TTLs of set members',
      `\x23${'\xff'.repeat(6)}\x00\x00\x01\x01\x01m`,
    ],
  ])('says that %s', (reason, value) => {
    const redis = new LocalRedis();
    expect(redis.run('RESTORE', 'k', '0', sealed(value))).toContain(reason);
    expect(redis.run('DBSIZE')).toBe(':0\r\n');
  });
});

describe('the limits on work and memory', () => {
  it('stop a small payload that expands', () => {
    const redis = new LocalRedis();
    redis.limits = { maxWork: Infinity, memoryBytes: 1_000_000 };
    const bomb = sealed(`\x01\x20${compressed(500).repeat(32)}`);
    expect(redis.run('RESTORE', 'k', '0', bomb)).toContain('allocates more than 1000000 bytes');
  });

  it('count the fields that the entries of a stream share', () => {
    const redis = new LocalRedis();
    redis.limits = { maxWork: Infinity, memoryBytes: 1_000_000 };
    const entries = Array.from({ length: 50 }, (_, at) => [2, at + 1, 0, 'v', 4]).flat();
    const node = encodeListpack([50, 0, 1, 'f'.repeat(50_000), 0, ...entries]);
    const stream = `\x0f\x01\x10${'\0'.repeat(16)}${encodeString(node)}\x32\x32\x00\x00`;
    expect(redis.run('RESTORE', 'k', '0', sealed(stream))).toContain('allocates more than');
  });

  it('stop DUMP and RESTORE of a large collection', () => {
    const redis = new LocalRedis();
    redis.run('RPUSH', 'list', ...Array.from({ length: 5_000 }, String));
    const payload = dump(redis, 'list');
    redis.limits = { maxWork: 20_000, memoryBytes: Infinity };
    expect(redis.run('DUMP', 'list')).toContain('needs more than 20000 units of work');
    expect(redis.run('RESTORE', 'k', '0', payload)).toContain('needs more than 20000 units');
  });
});
