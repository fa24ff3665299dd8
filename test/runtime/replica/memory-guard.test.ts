/**
 * The leader rejects writes before the state outgrows the memory of a node (R12).
 */

import { expect, it } from 'vitest';

import type { Operation } from '../../../src/core/logic/kv/operations/index.js';
import { memoryBudget } from '../../../src/core/runtime/server/memory-budget.js';
import { increment, put, ReplicaWorld, type ReplicaNode } from '../../support/replica-world.js';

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
  ['two-byte strings', 'heapBytes', 40, (i: number) => putText(`k${i}`, `€${LARGE}`)],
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
  expect(leader.replica.warnings).toEqual([]);
  run([putText('k7', LARGE)]);
  expect(leader.replica.warnings).toEqual([expect.stringMatching(/soon.*--max-old-space-size/)]);
  run([putText('k8', LARGE), putText('k9', LARGE)]);
  expect(leader.replica.warnings).toEqual([expect.stringMatching(/^writes are rejected/)]);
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

it('divides the memory of a machine between its nodes, and leaves even a tiny one some space', () => {
  const MiB = 2 ** 20;
  expect(memoryBudget({ heapBytes: 96 * MiB, machineBytes: 1_536 * MiB }, 3)).toEqual({
    heapBytes: 32 * MiB,
    totalBytes: 192 * MiB,
  });
  expect(memoryBudget({ heapBytes: 32 * MiB, machineBytes: 256 * MiB }, 4)).toEqual({
    heapBytes: 4 * MiB,
    totalBytes: 8 * MiB,
  });
});

it('leaves a quarter of a container to the Redis gateway beside the node', () => {
  const MiB = 1_024 * 1_024;
  const pod = { heapBytes: 512 * MiB, machineBytes: 1_024 * MiB };
  expect(memoryBudget(pod, 1).totalBytes).toBeGreaterThan(460 * MiB);
  expect(memoryBudget(pod, 1, true).totalBytes).toBe(320 * MiB);
});
