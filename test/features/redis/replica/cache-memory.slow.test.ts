/** A cache evicts for a write, or lets it wait, whenever either can make it fit (G73). */

import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { uploadReference } from '../../../../src/features/redis/engine/batch/batch.ts';
import { MAX_REDIS_ENTRY_BYTES } from '../../../../src/core/store/kv/model/format-constants.ts';
import type { Operation } from '../../../../src/core/store/kv/operations/index.ts';
import { Snapshots } from '../../../../src/core/node/replica/snapshot/snapshots.ts';
import { unitOf } from '../engine/local-redis.ts';
import { CacheWorld, inDb, range } from './cache-world.ts';
import { batchOf, repliesOf } from './redis-world.ts';

const MiB = 2 ** 20;
const VALUE = 'x'.repeat(20_000);
const PIECE_BYTES = MiB / 2;
/** Clients and gateways repeat a request that gets this error, so for them the write only waits. */
const TRY_AGAIN = 'OMNIKV_OVERLOADED';

function putText(key: string): Operation {
  return { kind: 'put', key, value: { kind: 'text', value: VALUE }, condition: undefined };
}

/** Pretends that a snapshot keeps many old values, and returns the function that ends it. */
function beginSnapshot(): () => void {
  const kept = vi.spyOn(Snapshots.prototype, 'keptBytes', 'get').mockReturnValue(1e8);
  onTestFinished(() => kept.mockRestore());
  return () => kept.mockRestore();
}

/** Returns the replies that the leader has reached, or the code with which it rejected the request. */
function attempt(world: CacheWorld, batch: Uint8Array): string {
  const id = world.leader.request(world.newSession(), 1, { kind: 'redis', batch });
  const body = world.answer(world.leader, id);
  return body.kind === 'refused' ? body.code : repliesOf(world.results(world.leader, id)).join();
}

function attemptLines(world: CacheWorld, ...lines: string[]): string {
  return attempt(world, batchOf(lines.map((line) => inDb(1, line))));
}

function cacheOfTwo(quotaMarginBytes?: number): CacheWorld {
  const world = new CacheWorld();
  world.run(1, `SET a ${VALUE}`, `SET b ${VALUE}`);
  world.setPolicy('allkeys-lru', 1, quotaMarginBytes && world.usedBytes + quotaMarginBytes);
  return world;
}

it.each([
  ['a new key', `SET c ${VALUE}`, undefined],
  ['an overwrite', `SET a ${VALUE}`, undefined],
  ['a field', `HSET c field ${VALUE}`, undefined],
  ['a script', `EVAL return(redis.call('SET',KEYS[1],ARGV[1])) 1 c ${VALUE}`, undefined],
  ['a new key at the quota', `SET c ${VALUE}`, 1_000],
])('%s waits while a snapshot takes the leader to its memory limit', (_, line, marginBytes) => {
  const world = cacheOfTwo(marginBytes);
  world.limitMemory({ heapBytes: Infinity, totalBytes: 1e9, spareBytes: 0 });
  const endSnapshot = beginSnapshot();
  expect(attemptLines(world, line)).toBe(TRY_AGAIN);
  expect([world.evictedCount, world.leader.replica.isRejectingForMemory]).toEqual([0, false]);
  endSnapshot();
  expect(attemptLines(world, line)).toMatch(/^(\+OK|:1)$/);
});

it('executes the commands in front of a write that waits for a snapshot', () => {
  const world = cacheOfTwo();
  world.limitMemory({ heapBytes: Infinity, totalBytes: 1e9, spareBytes: 0 });
  beginSnapshot();
  expect(attemptLines(world, 'DEL a', `SET b ${VALUE}`, 'DEL b')).toBe(':1');
  expect(world.sizeOf(1)).toBe(1);
});

it.each([undefined, 1_000])(
  'a native write waits for a snapshot without evicting, with %s bytes of the quota left',
  (marginBytes) => {
    const world = cacheOfTwo(marginBytes);
    world.limitMemory({ heapBytes: Infinity, totalBytes: 1e9, spareBytes: 0 });
    const endSnapshot = beginSnapshot();
    expect(world.writeNatively(putText('c'))).toBe(TRY_AGAIN);
    expect(world.evictedCount).toBe(0);
    endSnapshot();
    expect(world.writeNatively(putText('c'))).not.toMatch(/^OMNIKV_/);
  },
);

it('a write waits if a snapshot has shrunk the budget below the data that cannot be evicted', () => {
  const world = cacheOfTwo();
  world.run(2, ...range(5).map((at) => `SET kept${at} ${VALUE}`));
  world.limitMemory({ heapBytes: Infinity, totalBytes: 400_000, excessBytes: 300_000 });
  const write = () => [attemptLines(world, `SET c ${VALUE}`), world.writeNatively(putText('c'))];
  const endSnapshot = beginSnapshot();
  expect(write()).toEqual([TRY_AGAIN, TRY_AGAIN]);
  endSnapshot();
  expect(write()).toEqual([expect.stringMatching(/^MISCONF/), 'OMNIKV_DISK_FULL']);
});

const BUDGET_BYTES = 64 * MiB;

/** Its leader has the memory for a command of 6 MiB, and would have it for 16 MiB if it were empty. */
function fullCache(db: number): CacheWorld {
  const world = new CacheWorld({}, 1);
  world.setPolicy('allkeys-lru', 1);
  world.limitMemory({ heapBytes: Infinity, totalBytes: BUDGET_BYTES });
  world.run(db, `SET key ${'x'.repeat(200_000)}`, ...range(330).map((at) => `COPY key key${at}`));
  return world;
}

/** Uploads and runs a SET as a gateway does. `meanwhile` runs before each request. */
function setLarge(world: CacheWorld, sizeBytes: number, meanwhile = (): unknown => 0): string {
  const batch = batchOf([inDb(1, `SET large ${'x'.repeat(sizeBytes)}`)]);
  const persist = (send: () => string): string => {
    for (let count = 0; count < 20; count++) {
      meanwhile();
      const outcome = send();
      if (outcome !== TRY_AGAIN) return outcome;
      world.ticks(1);
    }
    return TRY_AGAIN;
  };
  if (batch.length <= MAX_REDIS_ENTRY_BYTES) return persist(() => attempt(world, batch));
  for (let offset = 0; offset < batch.length; offset += PIECE_BYTES) {
    const bytes = batch.subarray(offset, offset + PIECE_BYTES);
    const piece = { kind: 'redisUpload', id: 1, totalBytes: batch.length, offset, bytes } as const;
    const outcome = persist(() => world.outcomeOf(world.leader.ask(piece)));
    if (outcome !== 'pong') return outcome;
  }
  return persist(() => attempt(world, uploadReference(1)));
}

it.each([6.5, 8])(
  'a full cache evicts for the copies of a command of %s MiB, while other clients refill it',
  (sizeMiB) => {
    const world = fullCache(1);
    let count = 0;
    const replies = new Set<string>();
    const refill = () => replies.add(world.run(1, `SETRANGE new${count++} 900000 x`)[0]!);
    expect(setLarge(world, sizeMiB * MiB, refill)).toBe('+OK');
    expect([...replies]).toEqual([':900001']);
    expect(world.usedBytes).toBeGreaterThan(BUDGET_BYTES / 3);
  },
);

it('a full cache gives up most of its keys for a command that needs nearly all memory', () => {
  expect(setLarge(fullCache(1), 12 * MiB)).toBe('+OK');
});

describe.each(['quota', 'memory'] as const)('a cache at its %s', (limit) => {
  function smallCache(): CacheWorld {
    const world = new CacheWorld({}, 1);
    world.setPolicy('allkeys-lru', 1, limit === 'quota' ? 300_000 : undefined);
    if (limit === 'memory') world.limitMemory({ heapBytes: Infinity, totalBytes: 300_000 });
    world.run(1, ...range(3_000).map((at) => `SET small${at} ${'x'.repeat(100)}`));
    expect(world.evictedCount).toBeGreaterThan(0);
    return world;
  }

  it('evicts for the writes of scripts', () => {
    const script =
      "redis.call('HSET',KEYS[1],'f',ARGV[1]);return(redis.call('PEXPIRE',KEYS[1],9000))";
    const replies = smallCache().run(
      1,
      ...range(40).map((at) => `EVAL ${script} 1 h${at} ${VALUE}`),
    );
    expect(new Set(replies)).toEqual(new Set([':1']));
  });

  it('executes a transaction that reads, deletes and writes', () => {
    const commands = [
      ['GET', 'none'],
      ['DEL', 'none'],
      ['SET', 'new', VALUE],
    ];
    const results = smallCache().write(unitOf(commands, { db: 1, isTransaction: true }));
    expect(repliesOf(results)).toEqual(['$-1\r\n:0\r\n+OK']);
  });

  it('accepts a burst of writes whose sizes grow and shrink', () => {
    const sizes = [10, 2_000, 40_000, 50, 20_000];
    const lines = range(100).map((at) => `SET k${at} ${'x'.repeat(sizes[Math.floor(at / 20)]!)}`);
    expect(new Set(smallCache().run(1, ...lines))).toEqual(new Set(['+OK']));
  });
});

it.each([
  ['is too large even for an empty cache', 1, 17 * MiB],
  ['lacks the memory of keys that cannot be evicted', 2, 8 * MiB],
])('evicts nothing for a command that %s', (_, db, sizeBytes) => {
  const world = fullCache(db);
  const { evictedCount } = world;
  expect(setLarge(world, sizeBytes)).toBe('OMNIKV_TRANSACTION_TOO_LARGE');
  world.ticks(5);
  expect(world.evictedCount).toBe(evictedCount);
});
