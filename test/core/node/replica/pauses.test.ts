import { expect, it, onTestFinished, vi } from 'vitest';

import { MAX_REDIS_CHANGE_BYTES } from '../../../../src/core/base/limits.ts';
import { ownEffects } from '../../../../src/core/store/kv/operations/command.ts';
import { encodeCommand } from '../../../../src/core/store/kv/operations/command-codec.ts';
import { Applier, type ApplierOptions } from '../../../../src/core/node/replica/applier.ts';
import { encodeEffects, RedisState } from '../../store/kv/redis/redis-state.ts';
import { sessions } from '../../store/kv/redis/table-swap-scenarios.ts';
import { CacheWorld, range } from '../../../features/redis/replica/cache-world.ts';

it('a SWAPDB that cannot fit one write is rejected before it reads a key, and advises other databases', () => {
  const world = new CacheWorld();
  world.run(0, 'SET a 1');
  const { store } = world.leader.stateMachine;
  onTestFinished(() => void vi.restoreAllMocks());
  vi.spyOn(store, 'nativeBytes', 'get').mockReturnValue(2 * MAX_REDIS_CHANGE_BYTES);
  const listRows = vi.spyOn(store, 'listRows');
  expect(world.run(0, 'SWAPDB 2 0')[0]).toMatch(/^ERR the changes .* Swap two other databases/);
  expect(world.run(0, 'SWAPDB 1 2')).toEqual(['+OK']);
  expect(listRows).not.toHaveBeenCalled();
});

it('a SWAPDB reads each string of database 0 once', () => {
  const world = new CacheWorld();
  world.run(0, ...range(100).map((at) => `SET k${at} v EX 100`));
  onTestFinished(() => void vi.restoreAllMocks());
  const stringOf = vi.spyOn(world.leader.stateMachine.store, 'stringOf');
  expect(world.run(0, 'SWAPDB 0 2')).toEqual(['+OK']);
  // Reading a setting makes the overlay forget one key.
  expect(stringOf.mock.calls.length).toBeLessThanOrEqual(101);
  expect([world.sizeOf(0), world.sizeOf(2)]).toEqual([0, 100]);
});

it('a SWAPDB that runs out of work gets the same advice, and changes nothing', () => {
  const world = new CacheWorld({ workLimit: 1_500_000 }, 1);
  world.run(
    0,
    `MSET ${range(8_000)
      .map((at) => `k${at} v`)
      .join(' ')}`,
  );
  expect(world.run(0, 'SWAPDB 0 2')[0]).toMatch(/units of work.* Swap two other databases/);
  expect(world.sizeOf(0)).toBe(8_000);
});

it('R8: one entry evicts few keys, for pipelined writes and for a lowered quota', () => {
  const world = new CacheWorld(undefined, 1);
  const writes = (count: number, from: number) => range(count, from).map((at) => `SET k${at} v`);
  world.run(0, ...writes(3_000, 10_000));
  world.setPolicy('allkeys-lru', 0, world.usedBytes);
  const entriesOf = (work: () => unknown): number => {
    const { appliedIdx } = world.leader.stateMachine;
    work();
    return world.leader.stateMachine.appliedIdx - appliedIdx;
  };
  expect(entriesOf(() => world.run(0, ...writes(640, 20_000)))).toBeGreaterThanOrEqual(640 / 128);
  const halve = (): void => {
    world.setPolicy('allkeys-lru', 0, world.usedBytes / 2);
    world.until(() => world.evictedCount === 640 + 1_500);
  };
  expect(entriesOf(halve)).toBeGreaterThan(1_500 / 256);
});

it.each([
  [0, true],
  [20, false],
])('R8: the clock ends a slice of an entry (%i ms between its readings)', (stepMs, isComplete) => {
  const { machine: stateMachine } = new RedisState();
  const index = stateMachine.appliedIdx;
  const entry = encodeCommand(ownEffects(index, encodeEffects(sessions(1_000))));
  let nowMs = 0;
  const options = {
    stateMachine,
    consensus: { getDecidedIdx: () => index + 1, readDecided: () => [entry] },
    clock: { nowMs: () => (nowMs += stepMs) },
    listener: { takeOldestIf: () => undefined, take: () => undefined },
    onEffects: () => undefined,
    sliceEffects: Infinity,
  };
  const applier = new Applier(options as unknown as ApplierOptions);
  applier.applySlice();
  expect(stateMachine.isReadable).toBe(isComplete);
  while (applier.applySlice());
  expect(stateMachine.store.keyCount).toBe(1_000);
});
