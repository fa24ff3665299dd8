/** The budget of a node follows its limits, and what its process really holds (R12, R13). */

import { expect, it } from 'vitest';

import { NodeMemory } from '../../../../src/core/node/server/memory-budget.ts';

const MiB = 2 ** 20;

/** A node on a model of a process. All sizes are in MiB, and `freed` is released after the next sample. */
function nodeIn(machine: number, { heap = machine, members = [1], hasGateway = true } = {}) {
  const own = { data: 0, overhead: 60, garbage: 0, freed: 0, collections: 0, peak: 0, excess: 0 };
  const held = () => own.data + own.overhead + own.garbage + own.freed;
  let nowMs = 0;
  const memory = new NodeMemory(
    {
      members: () => members,
      isHere: () => true,
      hasGateway: () => hasGateway,
      dataBytes: () => own.data * MiB,
    },
    { heapBytes: heap * MiB, machineBytes: machine * MiB },
    {
      nowMs: () => nowMs,
      heldBytes: () => held() * MiB,
      collect: () =>
        void Object.assign(own, {
          freed: own.garbage,
          garbage: 0,
          collections: own.collections + 1,
        }),
      limitHeapGrowth: () => undefined,
    },
  );
  const pass = (durationMs: number, garbagePerMs = 0): void => {
    for (const endMs = nowMs + durationMs; nowMs < endMs;) {
      const delayMs = memory.held.sample();
      nowMs += delayMs;
      own.freed = 0;
      own.garbage += garbagePerMs * delayMs;
      own.peak = Math.max(own.peak, held());
      own.excess = Math.max(own.excess, memory.budget().excessBytes!);
    }
  };
  pass(1);
  return { own, pass, budget: memory.budget };
}

it('divides the memory of a machine between its nodes, and leaves even a tiny one some space', () => {
  const of = (machine: number, heap: number, members: number[]) =>
    nodeIn(machine, { heap, members, hasGateway: false }).budget();
  expect(of(1_536, 96, [1, 2, 3])).toMatchObject({ heapBytes: 32 * MiB, totalBytes: 192 * MiB });
  expect(of(256, 32, [1, 2, 3, 4])).toMatchObject({ heapBytes: 4 * MiB, totalBytes: 8 * MiB });
});

it('leaves a quarter of a container to the Redis gateway beside the node', () => {
  expect(nodeIn(1_024, { hasGateway: false }).budget().totalBytes).toBeGreaterThan(460 * MiB);
  expect(nodeIn(1_024).budget().totalBytes).toBe(320 * MiB);
});

it('collects garbage below the ceiling, and never takes it from the budget', () => {
  const { own, pass } = nodeIn(1_024);
  own.data = 320;
  pass(10_000, 1);
  own.garbage += own.data;
  own.data = 0;
  pass(10_000, 1);
  expect(own.peak).toBeLessThan(0.9 * 768);
  expect(own.excess).toBe(0);
});

it('forces no collection while there is ample memory', () => {
  const { own, pass } = nodeIn(16_384);
  pass(60_000, 0.02);
  expect(own.collections).toBe(0);
});

it('takes what survives a collection from the budget, and returns it even on an idle node', () => {
  const { own, pass, budget } = nodeIn(1_024);
  Object.assign(own, { data: 200, overhead: 400 });
  pass(120_000);
  expect(budget().excessBytes).toBeGreaterThan(100 * MiB);
  expect(budget().spareBytes).toBeLessThan(90 * MiB);
  expect(own.collections).toBeLessThan(12);
  Object.assign(own, { overhead: 60, garbage: 340 });
  pass(31_000);
  expect(budget().excessBytes).toBe(0);
});

it('leaves the data some of the budget, whatever malloc keeps', () => {
  const { own, pass, budget } = nodeIn(1_024);
  own.overhead = 700;
  pass(5_000);
  expect(budget().excessBytes).toBe(240 * MiB);
});
