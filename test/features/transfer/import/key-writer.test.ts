import { describe, expect, it } from 'vitest';

import { pack, unpack } from '../../../../src/features/transfer/import/packed-key.ts';
import type { Content } from '../../../../src/features/redis/key-readers/key-piece.ts';
import { LARGE_LENGTH, largeList, LocalImport } from './local-import.ts';

const whole = (key: string, content: Content) => ({
  db: 0,
  key,
  part: 0,
  isLast: true,
  ttlMs: undefined,
  content,
});

describe('a large key', () => {
  it('replaces the old one in one step, with its exact deadline', async () => {
    const local = new LocalImport();
    const expiresAtMs = local.redis.wallMs + 1_234_567;
    local.redis.run('RPUSH', 'k', 'old');
    local.onRequest = () => {
      local.redis.advance(10_000);
      expect(local.redis.run('LRANGE', 'k', '0', '-1')).toBe('*1\r\n$3\r\nold\r\n');
    };
    await local.write(largeList('k', { expiresAtMs }));
    expect([
      local.number('LLEN', 'k'),
      local.number('PEXPIRETIME', 'k'),
      local.number('DBSIZE'),
    ]).toEqual([LARGE_LENGTH, expiresAtMs, 1]);
  });

  it.each([0, 1])(
    'keeps its %i unexpired fields if the others expire during the import',
    async (count) => {
      const local = new LocalImport();
      local.onRequest = () => local.redis.advance(1_000);
      await local.write(
        largeList('k').map((piece) => {
          const times = { ttlMs: piece.isLast && count > 0 ? 60_000 : 1 };
          return {
            ...piece,
            content: { type: 'hash', value: [[`${piece.part}`, 'v'.repeat(65_536), times]] },
          };
        }),
      );
      expect([local.number('HLEN', 'k'), local.number('DBSIZE')]).toEqual([count, count]);
    },
  );

  it('is whole or absent, whenever the database is flushed', async () => {
    for (let flushAt = 0; flushAt < LARGE_LENGTH + 4; flushAt++) {
      const local = new LocalImport();
      local.onRequest = (number) => void (number === flushAt && local.redis.run('FLUSHALL'));
      const count = await local.write(largeList('k')).then(
        () => 1,
        () => 0,
      );
      expect([local.number('DBSIZE'), local.number('LLEN', 'k')]).toEqual([
        count,
        count * LARGE_LENGTH,
      ]);
    }
  });

  it('leaves nothing for long if the import dies', async () => {
    const local = new LocalImport();
    await local.write(largeList('k').slice(0, -1));
    for (const ms of [1, 90_000]) local.redis.advance(ms);
    expect(local.number('DBSIZE')).toBe(0);
  });

  it("needs no right outside the user's prefix, and gets no TTL from its draft", async () => {
    const local = new LocalImport();
    local.redis.rights = { mayWrite: true, prefixes: ['app:'], db: 0 };
    const key = 'app:'.padEnd(2 ** 16, 'k');
    await local.write(largeList(key));
    expect([local.number('LLEN', key), local.number('TTL', key)]).toEqual([LARGE_LENGTH, -1]);
  });

  it.each([
    ['is stored if only one version fits', 900_000, LARGE_LENGTH],
    ['leaves the old version if it does not fit', 700_000, 1],
  ])('%s', async (_name, quotaBytes, length) => {
    const local = new LocalImport();
    const { redis } = local;
    redis.run('RPUSH', 'k', 'v'.repeat(500_000));
    local.onRequest = () => {
      redis.freeSpace = {
        sizeBytes: quotaBytes - redis.store.usedBytes,
        isOnlyForDeletes: false,
        error: 'OOM full',
      };
    };
    const code = await local.write(largeList('k')).then(
      () => 'stored',
      (error: unknown) => (error as { code: string }).code,
    );
    expect(code).toBe(length === 1 ? 'OMNIKV_QUOTA_EXCEEDED' : 'stored');
    expect([local.number('LLEN', 'k'), local.number('DBSIZE')]).toEqual([length, 1]);
  });
});

it('keeps existing keys of every size, even one that appears during the import', async () => {
  const local = new LocalImport();
  local.redis.run('MSET', 'string', '1', 'set', '1', 'large', '1');
  local.onRequest = (number) => void (number === 8 && local.redis.run('SET', 'late', '1'));
  const pieces = ['', 'new-'].flatMap((prefix) => [
    whole(`${prefix}string`, { type: 'string', value: 'v' }),
    whole(`${prefix}set`, { type: 'set', value: ['v'] }),
    ...largeList(`${prefix}large`),
  ]);
  const { kept, keyCount } = await local.write([...largeList('late'), ...pieces], {
    keepsExisting: true,
  });
  expect(kept.named.map(({ key }) => [key, local.number('INCR', key)])).toEqual(
    ['late', 'string', 'set', 'large'].map((key) => [key, 2]),
  );
  expect([keyCount, local.number('DBSIZE'), local.number('TTL', 'new-set')]).toEqual([3, 7, -1]);
});

describe('small keys, which share transactions,', () => {
  const hashes = (count: number) =>
    Array.from({ length: count }, (_, at) =>
      whole(`app:${at}`, { type: 'hash', value: [['n', `${at}`]] }),
    );

  it('are counted one by one if some of them are kept', async () => {
    const local = new LocalImport();
    local.redis.run('MSET', 'app:3', 'old', 'app:200', 'old');
    const { kept, keyCount } = await local.write(
      hashes(300).map((piece) => pack(piece)!),
      { keepsExisting: true },
    );
    expect([kept.named.map(({ key }) => key), keyCount]).toEqual([['app:3', 'app:200'], 298]);
    expect(local.number('DBSIZE')).toBe(300);
  });

  it('are stored beside one that the user may not write, which the error names', async () => {
    const local = new LocalImport();
    local.redis.rights = { mayWrite: true, prefixes: ['app:'], db: 0 };
    const pieces = hashes(10).toSpliced(5, 0, whole('other', { type: 'string', value: 'v' }));
    await expect(local.write(pieces)).rejects.toThrow('cannot store the key "other" in database 0');
    expect(local.number('EXISTS', ...hashes(10).map(({ key }) => key))).toBe(10);
  });

  it('fill a store up to its quota', async () => {
    const local = new LocalImport();
    const { redis } = local;
    local.onRequest = () => {
      const sizeBytes = 5_000 - redis.store.usedBytes;
      redis.freeSpace = { sizeBytes, isOnlyForDeletes: false, error: 'OOM full' };
    };
    await expect(local.write(hashes(120))).rejects.toMatchObject({ code: 'OMNIKV_QUOTA_EXCEEDED' });
    expect(5_000 - redis.store.usedBytes).toBeLessThan(
      redis.store.usedBytes / local.number('DBSIZE') + 2,
    );
  });

  it.each([false, true])(
    'are stored once if a scan repeats them (keeping: %s)',
    async (keepsExisting) => {
      const local = new LocalImport();
      const list = whole('k', { type: 'list', value: ['a', 'b'] });
      await local.write([list, pack(list)!, list], { keepsExisting });
      expect([local.number('LLEN', 'k'), local.number('DBSIZE')]).toEqual([2, 1]);
    },
  );

  it('keep their own databases and deadlines', async () => {
    const local = new LocalImport();
    const expiresAtMs = local.redis.wallMs + 5_000;
    const pieces = hashes(6).map((piece, at) => ({
      ...piece,
      db: at >> 2,
      ...(at === 1 && { expiresAtMs }),
    }));
    await local.write(pieces.map((piece) => pack(piece)!));
    expect([0, 1, 2, 4].map((at) => local.number('PEXPIRETIME', `app:${at}`))).toEqual([
      -1,
      expiresAtMs,
      -1,
      -2,
    ]);
    expect(local.redis.store.redis.database(1).size).toBe(2);
  });
});

describe('packed values', () => {
  it('give the same keys as RPUSH and HSET', async () => {
    const values = [1, 128, 129, 700].map((length) =>
      Array.from({ length }, (_, at) => `${at}\xff`),
    );
    values.push(
      ['', 'a', 'b', 'a'],
      ...[127, 128, 6_000, 13_000].map((length) =>
        ['a', 'b', 'c'].map((each) => each.repeat(length)),
      ),
    );
    const pieces = values.flatMap((value, at) => [
      whole(`list${at}`, { type: 'list', value }),
      whole(`hash${at}`, { type: 'hash', value: value.map((field, n) => [field, String(n)]) }),
    ]);
    const local = new LocalImport();
    const plain = new LocalImport().redis;
    local.redis.run('HSET', 'hash0', 'old', 'field');
    await local.write(pieces.map((piece) => pack(piece) ?? piece));
    for (const [at, value] of values.entries()) {
      plain.run('RPUSH', `list${at}`, ...value);
      plain.run('HSET', `hash${at}`, ...value.flatMap((field, n) => [field, String(n)]));
    }
    const [packed, expected] = [local.redis, plain].map((redis) => [
      redis.store.usedBytes,
      ...pieces.map(({ key }) => redis.run('DUMP', key)),
    ]);
    expect(packed).toEqual(expected);
    const small = pieces.filter((piece) => pack(piece) !== undefined);
    expect(small.length).toBe(10);
    expect(small.map((piece) => unpack(pack(piece)!))).toEqual(small);
  });

  it.each(['', '\x01f', '\x01f\x05v', '\x81\x00f\x01v', '\x01f\x80', '\0\0'.repeat(129)])(
    'are rejected if malformed (%#)',
    (leaf) => {
      const { redis } = new LocalImport();
      redis.run('SET', 'k', 'v');
      expect(redis.run('omnikv.load', 'k', 'hash', 'new', leaf)).toBe('-ERR Bad data format\r\n');
      expect(redis.run('GET', 'k')).toBe('$1\r\nv\r\n');
    },
  );

  it('need the role writer', () => {
    const { redis } = new LocalImport();
    redis.rights = { mayWrite: false, prefixes: [''], db: undefined };
    expect(redis.run('omnikv.load', 'k', 'list', 'new', '\x01v')).toMatch(/^-NOPERM/);
  });
});
