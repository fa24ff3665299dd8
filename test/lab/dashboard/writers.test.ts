/** The dashboard's writers report the outcome of each write, and leave nothing behind. */

import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Request } from '../../../src/core/client/index.ts';
import { Writers, type WritingClient } from '../../../src/lab/dashboard/writers.ts';
import { OmnikvError, UnknownOutcomeError } from '../../../src/core/base/errors.ts';

/** A cluster whose writes end as the test says. */
class Store {
  readonly keys = new Map<string, bigint>();
  readonly told: (readonly number[])[] = [];
  readonly asked = new Set<number | undefined>();
  open = 0;
  problem: OmnikvError | undefined;

  writers(left: readonly number[] = []): Writers {
    return new Writers({
      connect: (node) => this.#connect(node),
      onKeys: (nodes) => this.told.push(nodes),
      left,
    });
  }

  #connect(node: number | undefined): WritingClient {
    this.asked.add(node);
    this.open += 1;
    const attempt = async <Result>(change: () => Result): Promise<Result> => {
      if (this.problem !== undefined) throw this.problem;
      return await Promise.resolve(change());
    };
    const execute = (request: Extract<Request, { kind: 'increment' | 'delete' }>) => {
      if (request.kind === 'delete') {
        return {
          kind: 'deleted',
          count: request.keys.filter((key) => this.keys.delete(key)).length,
        };
      }
      const value = (this.keys.get(request.key) ?? 0n) + 1n;
      this.keys.set(request.key, value);
      return { kind: 'number', value };
    };
    const send = (request: Parameters<typeof execute>[0]) => attempt(() => execute(request));
    return { send: send as WritingClient['send'], close: () => (this.open -= 1) };
  }
}

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

const pass = async (ms: number) => await vi.advanceTimersByTimeAsync(ms);

it('each writer writes to its node five times a second, and reports done, refused or unknown', async () => {
  const store = new Store();
  const writers = store.writers();
  await writers.set([2]);
  await pass(900);
  expect(store.keys.get('omnikv.dashboard/2')).toBe(5n);
  store.problem = new OmnikvError('OMNIKV_NO_QUORUM', 'no quorum');
  await pass(200);
  store.problem = new UnknownOutcomeError('lost');
  await pass(200);
  const outcomes = [...Array.from({ length: 5 }, () => 'done'), 'refused', 'unknown'];
  expect(writers.statuses).toEqual([{ node: 2, outcomes }]);
  await pass(60_000);
  expect(writers.statuses[0]?.outcomes).toHaveLength(30);
  store.problem = undefined;
  await writers.close(1);
});

it('stopping the writers deletes their keys and closes their clients', async () => {
  const store = new Store();
  const writers = store.writers();
  await writers.set([1, 3]);
  await pass(500);
  expect([...store.keys.keys()]).toEqual(['omnikv.dashboard/1', 'omnikv.dashboard/3']);
  expect(store.told).toEqual([[1, 3]]);
  await writers.set([3]);
  await pass(0);
  expect([...store.keys.keys()]).toEqual(['omnikv.dashboard/3']);
  expect(await writers.close(1_000)).toEqual([]);
  expect([store.keys.size, store.open, store.told.at(-1)]).toEqual([0, 0, []]);
  expect([...store.asked]).toEqual([1, 3, undefined]);
  await writers.set([1]);
  expect(writers.statuses).toEqual([]);
});

it('a key that cannot be deleted now is deleted later, even in the next run', async () => {
  const store = new Store();
  const writers = store.writers();
  await writers.set([1]);
  await pass(100);
  store.problem = new OmnikvError('OMNIKV_NO_QUORUM', 'no quorum');
  const closed = writers.close(10);
  await pass(3_000);
  expect(await closed).toEqual(['omnikv.dashboard/1']);
  expect(store.keys.size).toBe(1);
  store.problem = undefined;
  const next = new Store();
  next.keys.set('omnikv.dashboard/1', 7n);
  next.writers(store.told.at(-1));
  await pass(0);
  expect([next.keys.size, next.told]).toEqual([0, [[]]]);
});

it('closes its client and throws nothing if the record of the keys cannot be written', async () => {
  const store = new Store();
  store.told.push = () => {
    throw new OmnikvError('OMNIKV_DISK_FULL', 'the disk is full');
  };
  store.writers([1]);
  await pass(0);
  expect(store.open).toBe(0);
});
