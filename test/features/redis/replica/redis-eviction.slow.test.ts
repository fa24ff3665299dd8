import { describe, expect, it } from 'vitest';

import type { EvictionPolicy } from '../../../../src/core/store/kv/model/eviction.ts';
import type { Operation } from '../../../../src/core/store/kv/operations/index.ts';
import { evictedKeyCountOf } from '../../../../src/core/store/kv/redis/eviction.ts';
import { unitOf } from '../engine/local-redis.ts';
import { exactLru, hitRateOf } from '../engine/skewed-load.ts';
import { CacheWorld, inDb, range } from './cache-world.ts';
import { repliesOf } from './redis-world.ts';
import { replicaHitRate } from './skewed-cache.ts';

const KiB = 1_024;
const OOM = expect.stringMatching(/^OOM /) as string;
const PAGE = 'x'.repeat(900);
const EVICTING = [
  'allkeys-lru',
  'allkeys-random',
  'volatile-lru',
  'volatile-random',
  'volatile-ttl',
] as const;

const pages = (count: number, from = 0, options = ' EX 1000') =>
  range(count, from).map((at) => `SET page:${at} ${PAGE}${options}`);
const put = (key: string, sizeBytes = 900): Operation => ({
  kind: 'put',
  key,
  value: { kind: 'text', value: 'n'.repeat(sizeBytes) },
  condition: undefined,
});

/** A store of 100 KiB whose cache is full. */
function fullCache(policy: EvictionPolicy, db = 1): CacheWorld {
  const world = new CacheWorld();
  world.setPolicy(policy, db, 100 * KiB);
  expect(new Set(world.run(db, ...pages(150)))).toEqual(new Set(['+OK']));
  return world;
}

describe.each([0, 1])('a cache in database %i', (db) => {
  it.each(EVICTING)('stays full under %s, and makes space for a queue beside it', (policy) => {
    const world = fullCache(policy, db);
    const jobs = range(60).map(() => `RPUSH jobs ${PAGE}`);
    expect(world.run(2, ...jobs).at(-1)).toBe(':60');
    expect(world.usedBytes).toBeLessThanOrEqual(100 * KiB);
    expect(world.usedBytes).toBeGreaterThan(99 * KiB);
    const keptCount = world.sizeOf(db);
    world.ticks(3);
    for (const { stateMachine } of world.nodes) {
      expect(evictedKeyCountOf(stateMachine.store.redis)).toBe(150 - keptCount);
      expect(stateMachine.digest()).toBe(world.leader.stateMachine.digest());
    }
  });

  it.each(['allkeys-lru', 'volatile-lru'] as const)(
    'keeps the keys that are read under %s',
    (policy) => {
      const world = fullCache(policy, db);
      const hot = range(10).map((at) => `hot:${at}`);
      world.run(db, ...hot.map((key) => `SET ${key} 1 EX 1000`));
      for (let step = 1; step <= 20; step++) {
        const { appliedIdx } = world.leader.stateMachine;
        const reply = repliesOf(world.read([inDb(db, `MGET ${hot.join(' ')}`)]))[0];
        expect(reply).not.toContain('$-1');
        expect(world.leader.stateMachine.appliedIdx).toBe(appliedIdx);
        world.run(db, ...pages(20, 1_000 * step));
      }
    },
  );

  it('evicts the keys that expire first under volatile-ttl', () => {
    const world = fullCache('volatile-ttl', db);
    world.run(db, ...pages(30, 1_000, ' EX 9000'));
    world.run(db, ...pages(200, 2_000));
    expect(
      world.run(
        db,
        `EXISTS ${range(30, 1_000)
          .map((at) => `page:${at}`)
          .join(' ')}`,
      ),
    ).toEqual([':30']);
  });

  it.each(EVICTING)('evicts nothing under %s for a write that cannot fit', (policy) => {
    const world = fullCache(policy, db);
    world.run(2, `SET kept ${'k'.repeat(50 * KiB)}`);
    const { evictedCount } = world;
    expect(world.run(db, `SET large ${'y'.repeat(51 * KiB)} EX 10`)).toEqual([OOM]);
    expect(world.writeNatively(put('large', 51 * KiB))).toBe('quotaExceeded');
    expect(world.evictedCount).toBe(evictedCount);
    expect(world.run(db, `SET large ${'y'.repeat(49 * KiB)} EX 10`)).toEqual(['+OK']);
  });

  it.each(['allkeys-lru', 'noeviction'] as const)(
    'flushes a small database at the quota under %s, and gives its space to the next write',
    (policy) => {
      const world = new CacheWorld();
      world.run(db, ...pages(5));
      world.run(2, 'SET small 1');
      world.setPolicy(policy, db, world.usedBytes);
      expect(world.run(2, 'FLUSHDB', 'SET small 2')).toEqual(['+OK', '+OK']);
      expect(world.evictedCount).toBe(0);
    },
  );

  it('never evicts the key that is being written', () => {
    const world = fullCache('allkeys-random', db);
    const replies = world.run(db, ...range(101).map(() => `APPEND own ${'y'.repeat(KiB)}`));
    expect(replies.slice(-3)).toEqual([`:${99 * KiB}`, OOM, OOM]);
  });

  it('keeps a key that loses its TTL in the same round under a volatile policy', () => {
    const world = new CacheWorld();
    world.setPolicy('volatile-random', db, 2_500);
    world.run(db, ...pages(2));
    const lines = ['PERSIST page:0', `SET page:1 ${PAGE}`, ...pages(1, 2)];
    expect(world.run(db, ...lines)).toEqual([':1', '+OK', OOM]);
  });

  it('shrinks to a lowered quota without any write', () => {
    const world = new CacheWorld();
    world.setPolicy('allkeys-lru', db);
    world.run(
      db,
      `MSET ${range(5_000)
        .map((at) => `k${at} v`)
        .join(' ')}`,
    );
    world.writeNatively({ kind: 'setQuota', quotaBytes: 10 * KiB });
    expect(world.writeNatively(put('native'))).toBe('stored');
    world.until(() => world.usedBytes <= 10 * KiB);
    world.ticks(5);
    expect(world.usedBytes).toBeGreaterThan(9 * KiB);
  });

  it('makes space for native writes and locks, however many arrive together', () => {
    const world = fullCache('allkeys-lru', db);
    const { leader } = world;
    const ids = range(db === 0 ? 300 : 80).map((at) => leader.write(put(`native/${at}`)));
    expect(new Set(ids.map((id) => world.outcomeOf(id)))).toEqual(new Set(['stored']));
    const lock = {
      kind: 'acquire',
      name: 'l'.repeat(900),
      limit: 1,
      ttlMs: 60_000,
      label: '',
      waits: false,
    } as const;
    expect(world.writeNatively(lock)).toBe('held');
    expect(world.usedBytes).toBeGreaterThan(98 * KiB);
    world.run(db, ...pages(300, 1_000));
    expect(leader.stateMachine.store.ticketCount).toBe(1);
  });

  it('rejects no native write while Redis commands compete for the space', () => {
    const world = fullCache('allkeys-random', db);
    const { leader } = world;
    const session = world.newSession();
    for (let step = 1; step <= 20; step++) {
      const native = leader.write(put(`native/${step}`));
      const batch = world.send(
        leader,
        session,
        step,
        ...pages(5, 1_000 * step).map((line) => inDb(db, line)),
      );
      expect(world.outcomeOf(native)).toBe('stored');
      expect(new Set(repliesOf(world.results(leader, batch)))).toEqual(new Set(['+OK']));
    }
  });

  it('evicts only what each write needs at the memory guard', () => {
    const world = new CacheWorld();
    world.setPolicy('allkeys-lru', db);
    world.limitMemory({ heapBytes: Infinity, totalBytes: 400 * KiB });
    for (let step = 0; step < 10; step++) {
      expect(new Set(world.run(db, ...pages(100, 100 * step)))).toEqual(new Set(['+OK']));
      expect(world.writeNatively(put(`native/${step}`))).toBe('stored');
    }
    const { totalBytes } = world.leader.stateMachine.memoryUse;
    expect(totalBytes / (400 * KiB)).toBeCloseTo(1, 1);
    expect(world.leader.replica.conditions).toEqual([]);
  });
});

describe('eviction', () => {
  it('nearly reaches the hit rate of an exact LRU cache under a skewed load, beside a queue', async () => {
    const load = { keyCount: 4_000, requestCount: 8_000, skew: 0.9 };
    const hitRate = await replicaHitRate({ policy: 'allkeys-lru', db: 1, capacity: 200 }, load);
    expect(hitRate).toBeGreaterThan(0.97 * (await hitRateOf(exactLru(200), load)));
  });

  it('loses only a few keys to a passing excess of memory', () => {
    const world = fullCache('allkeys-lru');
    const oldCount = world.sizeOf(1);
    world.limitMemory({ heapBytes: Infinity, totalBytes: 60 * KiB });
    expect(world.run(1, ...pages(1, 1_000))).toEqual(['+OK']);
    world.ticks(20);
    expect(world.sizeOf(1)).toBeGreaterThanOrEqual(oldCount - 2);
  });

  it('spares the keys outside the heap if the heap is full', () => {
    const world = new CacheWorld();
    world.setPolicy('allkeys-lru', undefined);
    world.run(0, ...pages(100));
    for (let at = 0; at < 5_000; at += 1_000)
      world.run(2, ...Array.from({ length: 1_000 }, (_, n) => `SET s${at + n} v`));
    world.limitMemory({ heapBytes: 200 * KiB, totalBytes: Infinity });
    for (let at = 0; at < 30; at++) {
      expect(world.run(2, `SET large:${at} ${'x'.repeat(20 * KiB)}`)).toEqual(['+OK']);
    }
    expect(world.sizeOf(0)).toBe(100);
    expect(world.sizeOf(2)).toBeGreaterThan(5_000);
    expect(world.sizeOf(2)).toBeLessThan(5_011);
  });

  it('does not happen at the disk guard, where it would free nothing', () => {
    const world = fullCache('allkeys-lru');
    const { evictedCount } = world;
    world.leader.diskRoom = 'forDeletes';
    expect(world.run(1, ...pages(1, 1_000))[0]).toMatch(/^MISCONF /);
    expect(world.evictedCount).toBe(evictedCount);
  });

  it('holds back no decrement at the disk guard, and so no delete that follows it', () => {
    const world = fullCache('allkeys-lru');
    world.writeNatively({ kind: 'increment', key: 'stock', by: 5n });
    world.writeNatively({ kind: 'setQuota', quotaBytes: world.usedBytes });
    world.leader.diskRoom = 'forDeletes';
    const decrement = world.leader.write({ kind: 'decrement', key: 'stock', by: 1n });
    const removal = world.leader.write({ kind: 'delete', keys: ['stock'] });
    expect([world.outcomeOf(decrement), world.outcomeOf(removal)]).toEqual(['number', 'deleted']);
  });

  it('leaves the cache alone if the other data exceeds the quota by itself', () => {
    const world = fullCache('volatile-lru');
    world.run(1, `SET kept ${'k'.repeat(50 * KiB)}`);
    const { evictedCount } = world;
    world.writeNatively({ kind: 'setQuota', quotaBytes: 40 * KiB });
    expect([...world.run(1, ...pages(1, 1_000)), world.writeNatively(put('a'))]).toEqual([
      OOM,
      'quotaExceeded',
    ]);
    world.ticks(5);
    expect(world.evictedCount).toBe(evictedCount);
  });

  it('follows the number of a database through SWAPDB and MOVE, even within one transaction', () => {
    const world = fullCache('allkeys-random');
    const oldCount = world.sizeOf(1);
    const commands = [
      ['SWAPDB', '1', '2'],
      ['SET', 'new', PAGE + PAGE],
    ];
    expect(repliesOf(world.write(unitOf(commands)))).toEqual([OOM]);
    expect(world.run(1, 'MOVE page:149 3', 'SWAPDB 1 2', `SET new ${PAGE}${PAGE}`).at(-1)).toEqual(
      OOM,
    );
    expect(world.sizeOf(2) + world.sizeOf(3)).toBe(oldCount);
    expect(world.run(1, 'SWAPDB 1 2', `SET new ${PAGE}${PAGE}`)).toEqual(['+OK', '+OK']);
  });

  it('follows the stored policy under a new leader', () => {
    const world = fullCache('allkeys-lru');
    world.run(1, ...pages(10, 1_000));
    world.failOver();
    expect(world.writeNatively(put('native'))).toBe('stored');
    expect(new Set(world.run(1, ...pages(40, 2_000)))).toEqual(new Set(['+OK']));
    expect(
      world.run(
        1,
        `EXISTS ${range(10, 1_000)
          .map((at) => `page:${at}`)
          .join(' ')}`,
      ),
    ).toEqual([':10']);
    world.setPolicy('noeviction', 1);
    expect([...world.run(1, ...pages(1, 3_000)), world.writeNatively(put('b'))]).toEqual([
      OOM,
      'quotaExceeded',
    ]);
  });

  it('counts a native read as a use', () => {
    const world = fullCache('allkeys-lru', 0);
    world.writeNatively(put('hot'));
    for (let step = 1; step <= 15; step++) {
      expect(world.answer(world.leader, world.leader.get('hot'))).toMatchObject({ found: {} });
      world.run(0, ...pages(20, 1_000 * step));
    }
    expect(world.run(0, 'EXISTS hot')).toEqual([':1']);
  });

  it('evicts nothing for a native write that does not grow its key', () => {
    const world = fullCache('allkeys-lru');
    world.writeNatively(put('large', 60 * KiB));
    const { evictedCount } = world;
    expect(world.writeNatively(put('large', 60 * KiB))).toBe('stored');
    expect(world.evictedCount).toBe(evictedCount);
    expect(world.writeNatively(put('large', 70 * KiB))).toBe('stored');
  });

  it('hands out large jobs beside a full cache, although no worker records them', () => {
    const world = new CacheWorld({}, 1);
    world.setPolicy('allkeys-lru', 1);
    world.limitMemory({ heapBytes: Infinity, totalBytes: 4_096 * KiB });
    world.run(1, ...range(50).map((at) => `SET page:${at} ${'x'.repeat(100 * KiB)}`));
    const job = 'j'.repeat(100 * KiB);
    for (let count = 0; count < 20; count++) {
      world.run(2, `RPUSH jobs ${job}`);
      expect(world.run(2, 'LPOP jobs')[0]!.slice(0, 3)).toBe('$10');
    }
  });

  it('treats a client that names the session 0 as any expired session', () => {
    const world = new CacheWorld();
    const { leader } = world;
    const body = world.answer(leader, world.send(leader, 0, 1, 'SET a 1'));
    expect(body).toMatchObject({ reply: { kind: 'sessionExpired' } });
  });
});

it('lets a write use the space that a flush of the same round has freed', () => {
  const world = new CacheWorld();
  world.run(0, ...pages(3), `RPUSH list ${PAGE}`);
  world.writeNatively({ kind: 'setQuota', quotaBytes: world.usedBytes });
  expect(world.run(0, 'FLUSHALL', ...pages(5))).toEqual([...range(5).map(() => '+OK'), OOM]);
});
