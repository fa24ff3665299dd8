/**
 * The leader rejects writes before the state outgrows the memory of a node (R12).
 */

import { warningOf } from '../../../../src/core/store/wire/node-conditions.ts';
import { expect, it, onTestFinished, vi } from 'vitest';

import type { Operation } from '../../../../src/core/store/kv/operations/index.ts';
import { Snapshots } from '../../../../src/core/node/replica/snapshot/snapshots.ts';
import { increment, put, ReplicaWorld, type ReplicaNode } from '../../../support/replica-world.ts';
import { CacheWorld, range } from '../../../features/redis/replica/cache-world.ts';

const BUDGET_BYTES = 200_000;
const LARGE = 'x'.repeat(20_000);

function putText(key: string, value: string): Operation {
  return { kind: 'put', key, value: { kind: 'text', value }, condition: undefined };
}

function putBytes(key: string, sizeBytes: number): Operation {
  const value = { kind: 'bytes', value: new Uint8Array(sizeBytes) } as const;
  return { kind: 'put', key, value, condition: undefined };
}

function limited(limit: 'heapBytes' | 'totalBytes', world = new ReplicaWorld(3)) {
  for (const node of world.nodes) node.memoryBudget[limit] = BUDGET_BYTES;
  const leader = world.elect();
  let count = 0;
  /** Sends all operations in one turn, and returns `executed` or the error id of each. */
  const run = (operations: readonly Operation[], at: ReplicaNode = leader): string[] => {
    const ids = operations.map((operation) => {
      const nonce = new Uint8Array(16);
      new DataView(nonce.buffer).setUint32(0, ++count);
      return at.ask({
        kind: 'execute',
        command: { kind: 'oneShot', nonce, floorIdx: 0, operation },
      });
    });
    world.until(() => ids.every((id) => at.replies.has(id)));
    return ids.map((id) => outcomeOf(at, id));
  };
  return { world, leader, run };
}

function outcomeOf(node: ReplicaNode, id: number): string {
  const reply = node.replies.get(id)!;
  return reply.kind === 'refused' ? reply.code : reply.kind;
}

it.each([
  ['large strings', 'heapBytes', 40, (i: number) => putText(`k${i}`, LARGE)],
  ['two-byte strings', 'totalBytes', 40, (i: number) => putText(`k${i}`, `€${LARGE}`)],
  ['long keys', 'heapBytes', 400, (i: number) => put(`${i}`.padEnd(1_000, '.'), 1n)],
  ['large byte values', 'totalBytes', 40, (i: number) => putBytes(`k${i}`, 20_000)],
  ['small keys', 'totalBytes', 3_000, (i: number) => put(`k${i}`, 1n)],
] as const)(
  'a burst of %s fills the budget and exceeds it by one write at most',
  (_, limit, count, make) => {
    const { world, leader, run } = limited(limit);
    const outcomes = run(Array.from({ length: count }, (__, i) => make(i)));
    expect(new Set(outcomes)).toEqual(new Set(['executed', 'OMNIKV_DISK_FULL']));
    world.ticks(3);
    const { keyCount } = leader.stateMachine.store;
    expect(outcomes.indexOf('OMNIKV_DISK_FULL')).toBe(keyCount);
    for (const { stateMachine } of world.nodes) {
      const usedBytes = stateMachine.memoryUse[limit];
      expect(usedBytes).toBeGreaterThanOrEqual(BUDGET_BYTES);
      expect(usedBytes - usedBytes / keyCount).toBeLessThan(BUDGET_BYTES);
    }
  },
);

it('reserves memory for the value of a copy, which is not in its entry', () => {
  const { leader, run } = limited('heapBytes');
  const copies = Array.from({ length: 40 }, (_, i): Operation => {
    const statements = [{ kind: 'copy', from: 'source', key: `copy ${i}` }] as const;
    return { kind: 'transaction', checks: [], statements, onError: 'abort' };
  });
  // This copy raises the feature level, so the others are proposed before their source exists.
  run(copies.slice(0, 1));
  expect(run([putText('source', LARGE), ...copies])).toContain('OMNIKV_DISK_FULL');
  const { heapBytes } = leader.stateMachine.memoryUse;
  expect(heapBytes).toBeGreaterThanOrEqual(BUDGET_BYTES);
  expect(heapBytes - heapBytes / leader.stateMachine.store.keyCount).toBeLessThan(BUDGET_BYTES);
});

it('warns first, serves what needs no memory when full, and resumes after a delete', () => {
  const { world, leader, run } = limited('heapBytes');
  run([put('counter', 1n), ...Array.from({ length: 7 }, (_, i) => putText(`k${i}`, LARGE))]);
  expect(leader.replica.conditions).toEqual([]);
  run([putText('k7', LARGE)]);
  expect(leader.replica.conditions.map(warningOf)).toEqual([
    expect.stringMatching(/soon.*--max-old-space-size/),
  ]);
  run([putText('k8', LARGE), putText('k9', LARGE)]);
  expect(leader.replica.conditions.map(warningOf)).toEqual([
    expect.stringMatching(/^writes are rejected/),
  ]);
  expect(run([put('new', 1n), increment('new'), putText('k0', `${LARGE}x`)])).not.toContain(
    'executed',
  );
  expect(run([increment('counter'), putText('k0', LARGE)])).toEqual(['executed', 'executed']);
  expect(run([{ kind: 'decrement', key: 'counter', by: 0n }])).toEqual(['executed']);
  const read = leader.get('k1');
  world.settle();
  expect(outcomeOf(leader, read)).toBe('value');
  expect(run([{ kind: 'delete', keys: ['k1'] }])).toEqual(['executed']);
  expect(run([put('new', 1n)])).toEqual(['executed']);
});

it('counts the same after a restart from a snapshot, and still rejects', () => {
  const world = new ReplicaWorld(1, { pointBytes: 50_000, keptBytes: 10_000 });
  const { leader, run } = limited('heapBytes', world);
  run(Array.from({ length: 20 }, (_, i) => putText(`a rather long key ${i}`, LARGE)));
  world.ticks(50);
  expect(leader.disk.state().snapshotIdx).toBeGreaterThan(0);
  world.crash(1);
  world.restart(1);
  world.node(1).memoryBudget.heapBytes = BUDGET_BYTES;
  world.ticks(100);
  expect(world.elect().stateMachine.memoryUse).toEqual(leader.stateMachine.memoryUse);
  expect(run([put('new', 1n)], world.node(1))).toEqual(['OMNIKV_DISK_FULL']);
});

it('does not let the stored replies of failed conditions fill the budget', () => {
  const { world, leader, run } = limited('heapBytes');
  run([putText('k', LARGE)]);
  const firstSession = leader.stateMachine.appliedIdx;
  for (let i = 0; i < 30; i++) leader.register(i);
  world.settle();
  const ifAbsent = { ...put('k', 1n), condition: { kind: 'absent' } } as Operation;
  const ids = Array.from({ length: 30 }, (_, i) => leader.request(firstSession + i, 1, ifAbsent));
  world.until(() => ids.every((id) => leader.replies.has(id)));
  expect(ids.filter((id) => outcomeOf(leader, id) === 'executed')).toHaveLength(5);
  expect(run([putText('other', LARGE)])).toEqual(['executed']);
});

/** Fills database `db` to just below its budget, with keys that have no TTL. */
function almostFull(db: number, limit: 'heapBytes' | 'totalBytes') {
  const world = new CacheWorld();
  const keys = range(200).map((at) => `${at}`.padEnd(100, '.'));
  world.run(db, ...keys.map((key) => `SET ${key} x`));
  const usedBytes = () => world.leader.stateMachine.memoryUse[limit];
  const budgetBytes = usedBytes() + 2_000;
  world.limitMemory({ heapBytes: Infinity, totalBytes: Infinity, [limit]: budgetBytes });
  return { world, keys, overshoot: () => usedBytes() - budgetBytes };
}

it.each([
  ['EXPIRE KEY 100', 1, 'heapBytes'],
  ['SET KEY y EX 100', 1, 'heapBytes'],
  ['GETEX KEY EX 100', 1, 'totalBytes'],
  ['EXPIRE KEY 100', 0, 'totalBytes'],
] as const)(
  '%s in database %i stops at the budget of %s, except to renew a TTL',
  (line, db, limit) => {
    const { world, keys, overshoot } = almostFull(db, limit);
    const replies = keys.flatMap((key) => world.run(db, line.replace('KEY', key)));
    expect(replies.at(-1)).toMatch(/^MISCONF/);
    expect(overshoot()).toBeLessThan(1_500);
    expect(world.run(db, line.replace('KEY', keys[0]!))[0]).not.toMatch(/^MISCONF/);
  },
);

it('the TTLs of native clients stop at the budget', () => {
  const { world, keys } = almostFull(0, 'totalBytes');
  const touch = (key: string) =>
    world.writeNatively({ kind: 'touch', key, ttlMs: 1e6 } as Operation);
  expect(keys.map(touch).at(-1)).toBe('OMNIKV_DISK_FULL');
  expect(touch(keys[0]!)).not.toBe('OMNIKV_DISK_FULL');
  const statements = [
    { kind: 'touch', key: keys[0], ttlMs: 1e6 },
    { kind: 'delete', keys: keys.slice(-1) },
  ];
  const renewal = { kind: 'transaction', checks: [], statements, onError: 'abort' } as Operation;
  expect(world.writeNatively(renewal)).not.toMatch(/^OMNIKV_/);
});

it('a cache evicts for the memory of new TTLs', () => {
  const { world, keys, overshoot } = almostFull(1, 'totalBytes');
  world.setPolicy('allkeys-lru', 1);
  expect(keys.flatMap((key) => world.run(1, `EXPIRE ${key} 100`)).join()).not.toMatch(/MISCONF/);
  expect(overshoot()).toBeLessThan(1_500);
  expect(world.leader.replica.isRejectingForMemory).toBe(false);
});

it('overwrites of the same size cannot move the data onto a full heap', () => {
  const world = new CacheWorld();
  world.limitMemory({ heapBytes: 50_000, totalBytes: Infinity });
  for (const at of range(6)) world.run(0, `SET k${at} ${'\xff'.repeat(LARGE.length)}`);
  expect(range(6).flatMap((at) => world.run(0, `SET k${at} ${LARGE}`))[5]).toMatch(/^MISCONF/);
});

it('an emptied store counts as much as a new one', () => {
  const { leader, run } = limited('totalBytes', new ReplicaWorld(1));
  const before = leader.stateMachine.memoryUse;
  const keys = range(100).map(String);
  run([...keys.map((key) => put(key, 1n)), { kind: 'delete', keys }]);
  expect(leader.stateMachine.memoryUse).toEqual(before);
});

it('reports that it rejects large writes below the budget, with advice for its own process', () => {
  const world = new CacheWorld();
  world.limitMemory({ heapBytes: 30_000, totalBytes: Infinity, heapSetting: 'OWN_SETTING' });
  const after = (line: string) => [
    ...world.run(1, line),
    world.leader.replica.isRejectingForMemory,
  ];
  expect(after(`SET a ${LARGE}`)[1]).toBe(false);
  expect(after(`SET b ${LARGE}`)).toEqual([expect.stringContaining('(OWN_SETTING)'), true]);
  expect(after('SET small 1')[1]).toBe(true);
  expect(after('DEL a')[1]).toBe(false);
});

it('what the process holds in excess stops both kinds of clients until it is released', () => {
  const world = new CacheWorld();
  const write = (excessBytes: number) => {
    world.limitMemory({ heapBytes: Infinity, totalBytes: 50_000, excessBytes });
    return `${world.run(1, 'SET b 1')[0]} ${world.writeNatively(put('c', 1n))}`;
  };
  world.run(1, `SET a ${LARGE}`);
  expect(write(35_000)).toMatch(/MISCONF.*DISK_FULL/s);
  expect(write(0)).not.toMatch(/MISCONF|DISK_FULL/);
});

it('rejects overwrites only while the old values of a snapshot take the process to its ceiling', () => {
  const world = new CacheWorld();
  const overwrite = () =>
    `${world.run(1, `SET a ${LARGE}`)[0]} ${world.writeNatively(putText('b', LARGE))}`;
  overwrite();
  world.limitMemory({ heapBytes: Infinity, totalBytes: 1e9, spareBytes: 0 });
  const kept = vi.spyOn(Snapshots.prototype, 'keptBytes', 'get').mockReturnValue(1e8);
  onTestFinished(() => kept.mockRestore());
  expect(overwrite()).toMatch(/MISCONF.*snapshot.*DISK_FULL/s);
  expect(world.run(1, 'DEL a')[0]).toMatch(/^:1/);
  kept.mockRestore();
  expect(overwrite()).not.toMatch(/MISCONF|DISK_FULL/);
});
