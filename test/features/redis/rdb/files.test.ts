/** Importing and exporting RDB files. The fixtures come from real servers; other files are built here. */

import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';

import { writeRdb } from '../../../../src/features/transfer/formats/index.ts';
import {
  encodeLength,
  encodeString,
  littleEndian,
} from '../../../../src/features/redis/rdb/encode.ts';
import { encodeListpack, LISTPACK_FORMS } from '../../../../src/features/redis/rdb/packed.ts';
import { parseAnswer } from '../../../../src/features/redis/key-readers/exchange.ts';
import type { KeyPiece } from '../../../../src/features/redis/key-readers/index.ts';
import { LocalRedis } from '../engine/local-redis.ts';
import {
  exchangeOf,
  exportFile,
  fileOf,
  fixture,
  fixtureNames,
  importFile,
  sourceOf,
} from './local-files.ts';
import { DEADLINE_MS, summarize } from './sample.ts';

const HEAD = 'REDIS0012';
const STRING = '\x00\x01k\x01v';

let redis: LocalRedis;

const ask = (line: string) => parseAnswer(redis.run(...line.split(' ')));
const timeIn = (ms: number) => littleEndian(redis.wallMs + ms, 8);
const packed = (...elements: (string | number)[]) => encodeString(encodeListpack(elements));

beforeEach(() => {
  redis = new LocalRedis();
  vi.useFakeTimers({ toFake: ['Date'], now: redis.wallMs });
});

afterEach(() => void vi.useRealTimers());

describe('the file of a real server', () => {
  const samples = fixtureNames().filter((name) => !name.includes('extras'));

  it.each(samples)('%s imports equal to what the server held', async (name) => {
    const expected: unknown = JSON.parse(String(fixture(name.replace(/rdb$/, 'json'))));
    expect(await importFile(redis, fixture(name))).toEqual([]);
    expect(await summarize(exchangeOf(redis))).toEqual(expected);
  });

  it.each(['redis-8.8-extras.rdb', 'valkey-9.1-extras.rdb'])(
    '%s has a valid library, and its expiring fields copied',
    async (name) => {
      const notes = (await importFile(redis, fixture(name))).join('\n');
      expect(notes).not.toContain('function librar');
      expect(ask('HPEXPIRETIME small FIELDS 2 a b')).toEqual([Number(DEADLINE_MS), -1]);
      expect(ask('HPEXPIRETIME large FIELDS 2 a b')).toEqual([-1, Number(DEADLINE_MS)]);
      expect(ask('HGETALL small')).toEqual(expect.arrayContaining(['a', '1', 'b', '2']));
      expect(ask('HMGET large a b')).toEqual(['1', 'v'.repeat(70)]);
    },
  );

  it('has the types of Redis 8 named, and keeps an entry that XNACK has released', async () => {
    const notes = (await importFile(redis, fixture('redis-8.8-extras.rdb'))).join('\n');
    expect(notes).toContain('"array" in database 0: omnikv does not have its type, array');
    expect(notes).toContain('"vectors" in database 0: omnikv does not have its type, vectorset');
    expect(notes).toContain('cannot import the ids of idempotent producers in database 0');
    expect(ask('XLEN produced')).toBe(1);
    expect(ask('XAUTOCLAIM released g c 1000000000000 0 JUSTID')).toEqual(['0-0', ['1-1'], []]);
  });
});

describe('a file', () => {
  it('may have the encodings of Redis 2, and no checksum', async () => {
    const ziplist = '\x10\0\0\0\x0d\0\0\0\x02\0\x00\x01a\x03\xf8\xff';
    const records = [
      'REDIS0003',
      `\x09\x01h${encodeString('\x01\x01f\x01\x02v..\xff')}`,
      `\xfd${littleEndian(redis.wallMs / 1_000 + 60, 4)}\x0a\x01l${encodeString(ziplist)}`,
      '\x03\x01z\x02\x01a\x031.5\x01b\xff\xff',
    ];
    const notes = await importFile(redis, Buffer.from(records.join(''), 'latin1'));
    expect(notes).toEqual([expect.stringContaining('has no checksum')]);
    expect(['HGETALL h', 'LRANGE l 0 -1', 'TTL l', 'ZRANGE z 0 -1 WITHSCORES'].map(ask)).toEqual([
      ['f', 'v'],
      ['a', '7'],
      60,
      ['b', '-inf', 'a', '1.5'],
    ]);
  });

  it('may have hashes that share a template', async () => {
    const template = '\xf2\x07\x02\x01a\x01b';
    await importFile(
      redis,
      fileOf(HEAD, template, `\x1e\x01x${packed(7, 1, 'v')}`, '\x20\x01y\x07\x01p\x01q'),
    );
    expect([ask('HGETALL x'), ask('HGETALL y')]).toEqual([
      ['a', '1', 'b', 'v'],
      ['a', 'p', 'b', 'q'],
    ]);
  });

  it('loses the keys and fields that have expired, and says so', async () => {
    const fields = packed('old', 'v', redis.wallMs - 1, 'kept', 'v', 0);
    const file = fileOf(HEAD, `\xfc${timeIn(-1)}${STRING}`, `\x19\x01h${timeIn(-1)}${fields}`);
    expect(await importFile(redis, file)).toEqual(['left out 1 key that has expired']);
    expect([ask('KEYS *'), ask('HKEYS h')]).toEqual([['h'], ['kept']]);
  });

  it('has each obstacle named, and the keys after it copied', async () => {
    const oversized = `\xc3\x01${encodeLength(2 ** 26 + 1)}\x00`;
    const page = encodeString('v'.repeat(300_000));
    redis.run('SET', 'late', 'stays');
    const file = fileOf(
      HEAD,
      `\xfa${encodeString('aof-base')}\xc0\x01`,
      `\x01\x04late\x04${page}${page}${oversized}\x01a`,
      `\x00${encodeString('n'.repeat(2 ** 16 + 1))}\x01v`,
      `\xfe\x10${STRING}\x00\x01j\x01v\xfe\x00${STRING}`,
    );
    expect(await importFile(redis, file)).toEqual([
      expect.stringContaining('the writes that follow this file in its append-only log'),
      expect.stringContaining('"late" in database 0: a value has 67108865 bytes'),
      expect.stringContaining('n…" in database 0: its name has 65537 bytes'),
      'cannot import database 16: omnikv has the databases 0 to 15',
    ]);
    expect([ask('DBSIZE'), ask('MGET k late')]).toEqual([2, ['v', 'stays']]);
  });

  it('may end in the mark that redis-cli passes on', async () => {
    await importFile(redis, Buffer.concat([fileOf(HEAD, STRING), Buffer.from('0f'.repeat(20))]));
    expect(ask('GET k')).toBe('v');
  });

  const whole = fileOf(HEAD, STRING);
  it.each([
    ['a changed byte', Buffer.from(whole).fill('w', 13, 14), 'its checksum is wrong'],
    ['no end', whole.subarray(0, 13), 'cut off (at byte 13, in the key "k" in database 0)'],
    ['a second file', Buffer.concat([whole, whole]), 'more data follows its end at byte 23'],
    ['commands', Buffer.concat([whole, Buffer.from('*2\r\n$6\r\n')]), 'is an append-only log'],
    ['an unknown type', fileOf(HEAD, STRING, '\x63\x01n'), 'a value of the RDB type 99'],
    ['another signature', Buffer.from('{"key":"value"}'), 'does not begin with REDIS'],
  ])('with %s is rejected before anything is written', async (_name, file, reason) => {
    await expect(importFile(redis, file)).rejects.toThrow(reason);
    expect(ask('DBSIZE')).toBe(0);
  });
});

describe('an export', () => {
  const options = () => ({ nowMs: redis.wallMs, chooseForm: () => 'old' as const });

  it.each(LISTPACK_FORMS)('with %s listpacks imports equal to its source', async (form) => {
    await importFile(redis, fixture('redis-7.0.rdb'));
    const copy = new LocalRedis();
    await importFile(copy, await exportFile(redis, form));
    const [before, after] = [redis, copy].map((each) => summarize(exchangeOf(each)));
    expect(await after).toEqual(await before);
  });

  it('has native keys as the strings that a Redis client sees', async () => {
    const records = [
      { key: 'größe', value: { kind: 'u64', value: 2n ** 64n - 1n }, ttlMs: 5_000 },
      { key: 'photo', value: { kind: 'bytes', value: Uint8Array.of(0, 255) } },
    ] as const;
    await importFile(redis, Buffer.concat([...writeRdb(records, [], options())]));
    const key = 'gr\xc3\xb6\xc3\x9fe';
    expect(ask(`MGET ${key} photo`)).toEqual(['18446744073709551615', '\0\xff']);
    expect(ask(`PTTL ${key}`)).toBe(5_000);
  });

  it('passes a large key in pieces of bounded size, in both directions', async () => {
    const elements = Array.from({ length: 40 }, (_, at) => String(at).padEnd(100_000));
    const pieces = elements.map((element, part): KeyPiece => {
      const content = { type: 'list', value: [element] } as const;
      return { db: 3, key: 'k', part, isLast: part === 39, ttlMs: undefined, content };
    });
    const chunks = [...writeRdb([], pieces, options())];
    expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(1_200_000);
    const read: (readonly unknown[])[] = [];
    for await (const run of sourceOf(Buffer.concat(chunks)).read()) {
      read.push(run.flatMap((piece) => (piece as KeyPiece).content.value as readonly unknown[]));
    }
    expect(Math.max(...read.map(({ length }) => length))).toBe(3);
    expect(read.flat().join() === elements.join()).toBe(true);
  });
});

describe('a file with an odd record', () => {
  const fileWith = (record: string) => fileOf('REDIS0012', record, '\0\x05order\x04paid');

  it.each([
    ['a stream with a wrong length', '\x13\x01k\0\x03\x01\0\0\0\0\0\x03\0'],
    ['a score that is no number', '\x03\x01k\x02\x01a\xfd\x01b\x011'],
    ['an invalid listpack', '\x10\x01k\x03abc'],
  ])('loses only the key with %s', async (_name, record) => {
    const redis = new LocalRedis();
    redis.run('SET', 'k', 'old');
    expect(await importFile(redis, fileWith(record))).toEqual([
      expect.stringContaining('"k" in database 0: its value is invalid'),
    ]);
    expect(redis.run('MGET', 'k', 'order')).toBe('*2\r\n$3\r\nold\r\n$4\r\npaid\r\n');
  });

  it('may come from Redis Enterprise', async () => {
    const redis = new LocalRedis();
    expect(await importFile(redis, fileWith('\x6b\x40\x70'))).toEqual([]);
    expect(redis.run('EXISTS', 'order')).toBe(':1\r\n');
  });

  it('is not called damaged if the opcode is unknown', async () => {
    await expect(importFile(new LocalRedis(), fileWith('\x6c\x40\x70'))).rejects.toThrow(
      /type 108/,
    );
  });
});
