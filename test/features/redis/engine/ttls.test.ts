import { describe, expect, test } from 'vitest';

import { ByteReader } from '../../../../src/core/base/codec/byte-reader.ts';
import { ByteWriter } from '../../../../src/core/base/codec/byte-writer.ts';
import { ttlOfText } from '../../../../src/features/transfer/formats/record.ts';
import { Digest } from '../../../../src/core/store/kv/digest.ts';
import { splitPart } from '../../../../src/core/store/kv/frozen-state.ts';
import type { KvApplication } from '../../../../src/core/store/kv/kv-application.ts';
import {
  LARGE_DATA_LEVEL,
  MAX_LONG_TTL_MS,
  MAX_TTL_MS,
} from '../../../../src/core/store/kv/model/format-constants.ts';
import {
  checkOperation,
  levelOf,
  readOperation,
  writeOperation,
  type Statement,
} from '../../../../src/core/store/kv/operations/index.ts';
import { decodeChunk, SnapshotEncoder } from '../../../../src/core/store/wire/snapshot-codec.ts';
import { LocalRedis } from './local-redis.ts';

const AT = 1_800_000_600_123;
const YEAR_MS = 365 * 86_400_000;
const HEAD = {
  kind: 'head',
  clusterId: '0'.repeat(32),
  loggedBytes: 0,
  sessionLimit: 1,
  oneShotLimit: 1,
  evictedIdx: -1,
  configuration: undefined,
  coordination: { level: LARGE_DATA_LEVEL, nowMs: 0, wallMs: 0, quotaBytes: undefined },
} as const;

function run(redis: LocalRedis, ...lines: string[]): string {
  return lines.map((line) => redis.run(...line.split(' ')).trimEnd()).at(-1)!;
}

/** Log time falls behind the wall clock in every election. */
function drift(redis: LocalRedis): void {
  redis.advance(7);
  redis.wallMs += 1_234;
}

/** Returns a copy through the bytes of a snapshot. `meanwhile` runs after the freeze. */
function restarted(redis: LocalRedis, meanwhile = () => undefined as unknown): LocalRedis {
  const frozen = redis.store.freeze();
  meanwhile();
  const { db, logMs, wallMs } = redis;
  const copy = Object.assign(new LocalRedis(), { db, logMs, wallMs });
  const head = { ...HEAD, rowCount: frozen.rowCount, firstFreeRow: frozen.firstFreeRow };
  const encoder = new SnapshotEncoder(1);
  encoder.encode(head);
  copy.store.beginLoading(head);
  for (const part of frozen.parts) {
    const decoded = decodeChunk(encoder.encode(part).slice());
    if (!decoded.ok) throw new Error(decoded.error.reason);
    for (const piece of splitPart(decoded.value as typeof part, 2)) {
      copy.store.load(piece as typeof part);
    }
  }
  copy.store.endLoading(1);
  frozen.thaw();
  return copy;
}

function digestOf(store: KvApplication): string {
  const digest = new Digest();
  store.digestContent(digest);
  return digest.hex();
}

function transact(redis: LocalRedis, ...statements: Statement[]) {
  const operation = { kind: 'transaction', checks: [], statements, onError: 'abort' } as const;
  return redis.store.execute(operation, redis.index++);
}

describe.each([
  ['a native string', 0, 'SET k 1', 'INCR k'],
  ['a string of another database', 3, 'SET k 1', 'APPEND k 1'],
  ['a list', 0, 'RPUSH k a', 'RPUSH k b'],
])('%s', (_, db, create, change) => {
  function withTime(): LocalRedis {
    const redis = Object.assign(new LocalRedis(), { db });
    run(redis, create, `PEXPIREAT k ${AT}`);
    drift(redis);
    return redis;
  }

  test.each([
    [change, 'k'],
    ['SET k 2 KEEPTTL', 'k'],
    ['SETRANGE k 0 7', 'k'],
    ['RENAME k other', 'other'],
    ['COPY k other', 'other'],
    ['COPY k other', 'k'],
  ])('keeps its absolute time after %s, in %s', (line, key) => {
    const redis = withTime();
    run(redis, line);
    drift(redis);
    expect(run(redis, `PEXPIRETIME ${key}`)).toBe(`:${AT}`);
    expect(run(restarted(redis), `EXPIRETIME ${key}`)).toBe(':1800000600');
  });

  test.each(['MOVE k 5', `SWAPDB ${db} 5`])('keeps its absolute time after %s', (line) => {
    const redis = withTime();
    run(redis, line);
    drift(redis);
    redis.db = 5;
    expect(run(redis, 'PEXPIRETIME k')).toBe(`:${AT}`);
  });

  test('forgets its absolute time together with its expiry', () => {
    for (const lines of [['PERSIST k'], ['SET k 1'], ['DEL k', create], []]) {
      const redis = withTime();
      run(redis, ...lines, 'PEXPIRE k 5000');
      expect(run(redis, 'PEXPIRETIME k')).toBe(`:${redis.wallMs + 5_000}`);
    }
  });

  test('compares a new absolute time with the one that was set', () => {
    const redis = withTime();
    expect(run(redis, `PEXPIREAT k ${AT} GT`)).toBe(':0');
    expect(run(redis, `PEXPIREAT k ${AT} LT`)).toBe(':0');
    expect(run(redis, `PEXPIREAT k ${AT + 1} GT`)).toBe(':1');
  });

  test('is in a snapshot with the time that it had at the freeze', () => {
    const redis = withTime();
    const before = digestOf(redis.store);
    const copy = restarted(redis, () => run(redis, `PEXPIREAT k ${AT + 5}`));
    expect(run(copy, 'PEXPIRETIME k')).toBe(`:${AT}`);
    expect(digestOf(copy.store)).toBe(before);
  });

  test('keeps a TTL of a thousand years, also in a snapshot before the TTL has started', () => {
    const redis = Object.assign(new LocalRedis(), { db });
    run(redis, create);
    redis.advance = () => undefined;
    expect(run(redis, `PEXPIRE k ${1_000 * YEAR_MS}`)).toBe(':1');
    expect(run(restarted(redis), 'PTTL k')).toBe(`:${1_000 * YEAR_MS}`);
  });
});

test('SET and GETEX keep an absolute time, also within a transaction', () => {
  const redis = new LocalRedis();
  const replies = redis.exec(
    ['SET', 'a', '1', 'PXAT', `${AT}`],
    ['INCR', 'a'],
    ['PEXPIRETIME', 'a'],
  );
  expect(replies).toContain(`:${AT}`);
  run(redis, 'SET b 1', 'GETEX b EXAT 1800000600');
  drift(redis);
  expect([run(redis, 'PEXPIRETIME a'), run(redis, 'PEXPIRETIME b')]).toEqual([
    `:${AT}`,
    ':1800000600000',
  ]);
});

test('a snapshot of mostly deleted keys keeps the absolute times of the others', () => {
  const redis = new LocalRedis();
  for (let at = 0; at < 9; at++) run(redis, `SET k${at} 1 PXAT ${AT + at}`);
  run(redis, 'DEL k0 k1 k2 k4 k5 k6 k8');
  drift(redis);
  const copy = restarted(redis);
  expect(['k3', 'k7'].map((key) => run(copy, `PEXPIRETIME ${key}`))).toEqual([
    `:${AT + 3}`,
    `:${AT + 7}`,
  ]);
});

test('a native write keeps an absolute time only if it keeps the expiry', () => {
  const redis = new LocalRedis();
  run(redis, `SET k 1 PXAT ${AT}`);
  drift(redis);
  transact(redis, { kind: 'increment', key: 'k', by: 1n });
  expect(run(redis, 'PEXPIRETIME k')).toBe(`:${AT}`);
  transact(redis, { kind: 'touch', key: 'k', ttlMs: 50, condition: undefined });
  expect(run(redis, 'PEXPIRETIME k')).toBe(`:${redis.wallMs + 50}`);
});

test('an import can put a string with the longest TTL, which needs level 5', () => {
  const value = { kind: 'u64', value: 1n } as const;
  const ttlMs = ttlOfText(String(MAX_LONG_TTL_MS), 1);
  const put = { kind: 'put', key: 'k', value, condition: undefined, ttlMs } as const;
  const writer = new ByteWriter(new Uint8Array(64));
  writeOperation(writer, put);
  expect(readOperation(new ByteReader(writer.finish()))).toEqual(put);
  expect(levelOf(put)).toBe(LARGE_DATA_LEVEL);
  expect(checkOperation({ ...put, ttlMs: MAX_LONG_TTL_MS + 1 })).toBeDefined();
});

test('the largest time that Redis accepts is shortened', () => {
  const redis = new LocalRedis();
  expect(run(redis, 'SET k 1 PXAT 9223372036854775807')).toBe('+OK');
  expect(run(redis, 'PTTL k')).toBe(`:${MAX_LONG_TTL_MS}`);
  expect(run(redis, 'PEXPIRETIME k')).toBe(`:${redis.wallMs + MAX_LONG_TTL_MS}`);
});

test('a native transaction reports a long TTL as earlier clients can decode it, and keeps it', () => {
  const redis = new LocalRedis();
  run(redis, `SET k 1 PX ${50 * YEAR_MS}`);
  const reply = transact(
    redis,
    { kind: 'prolong', key: 'k', byMs: 1 },
    { kind: 'read', key: 'k' },
    { kind: 'guard', key: 'k', test: { kind: 'present' }, isNegated: false, skips: 0 },
  );
  expect(reply).toMatchObject({ replies: [{}, { expiry: -MAX_TTL_MS }, { ttlMs: MAX_TTL_MS }] });
  expect(run(redis, 'PTTL k')).toBe(`:${50 * YEAR_MS}`);
});
