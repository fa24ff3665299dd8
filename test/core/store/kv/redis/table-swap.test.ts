import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { decodeCommand } from '../../../../../src/core/store/kv/operations/command-codec.ts';
import { Rows } from '../../../../../src/core/store/kv/table/rows.ts';
import { decodeChunk } from '../../../../../src/core/store/wire/snapshot-codec.ts';
import { ROOT } from '../../../../style/sources.ts';
import { sweep } from '../../../../support/sweep.ts';
import { chunksOf, expire, loadChunks, set } from './redis-state.ts';
import * as scenarios from './table-swap-scenarios.ts';

const { EXCHANGE, FLUSH, sessions, STAGING, stateAt, watched } = scenarios;
const SEEDS = Array.from({ length: sweep({ part: 2, whole: 40 }) }, (_, seed) => seed);
const SWAPS = [FLUSH, EXCHANGE, { ...EXCHANGE, isNativeOnly: true }];

function filled(count: number, level = 8) {
  const state = stateAt(level);
  state.run([...sessions(count), ...sessions(count, STAGING)]);
  return state;
}

describe('O16: a swap of the native table', () => {
  it.each(SEEDS)('gives the keys, versions, deadlines and changes of level 7 (seed %i)', (seed) => {
    expect(() => scenarios.showsWhatLevel7Shows(seed)).not.toThrow();
  });

  it.each(SEEDS)('is the same after a restart, and in a running snapshot (seed %i)', (seed) => {
    expect(() => scenarios.writesEqualSnapshots(seed)).not.toThrow();
  });

  it.each(SWAPS)('visits no row while clients wait: %j', (effect) => {
    onTestFinished(() => void vi.restoreAllMocks());
    const methods = ['keyOf', 'isFree', 'get', 'set', 'remove'] as const;
    const spies = methods.map((name) => vi.spyOn(Rows.prototype, name));
    const visitsAt = (level: number): number => {
      const state = filled(300, level);
      watched(state).watch('');
      vi.clearAllMocks();
      state.run([effect]);
      return spies.reduce((sum, spy) => sum + spy.mock.calls.length, 0);
    };
    expect(visitsAt(8)).toBe(0);
    expect(visitsAt(7)).toBeGreaterThanOrEqual(300);
  });

  it('includes the strings that were staged before the upgrade was finished', () => {
    const state = filled(3, 7);
    state.apply({ kind: 'level', level: 8 });
    state.run([set('session:0', 'later', STAGING), set('new', 'later', STAGING)]);
    state.run([EXCHANGE]);
    const values = ['session:0', 'session:1', 'new'].map((key) => state.store.stringOf(key));
    expect(values).toEqual(['later', 'in 20', 'later']);
    expect([state.store.keyCount, state.store.redis.keyCount]).toEqual([4, 0]);
    expect(state.contentOf('session:0', STAGING)).toBe('in 0');
  });

  it('counts a flushed table for as long as a snapshot or the watches hold it', () => {
    const state = stateAt(8);
    state.run(sessions(100));
    const [{ usedBytes }, frozen, node] = [state.store, state.machine.freeze(), watched(state)];
    expect(frozen.keptBytes).toBe(0);
    state.run([FLUSH]);
    expect(Math.min(frozen.keptBytes, node.polls.heldBytes)).toBeGreaterThanOrEqual(usedBytes);
    node.settle();
    expect([node.polls.heldBytes, state.machine.contentBytes]).toEqual([0, 0]);
  });

  it('needs the memory budget that level 7 needs, before and after the exchange', () => {
    const [old, current] = [filled(100, 7), filled(100)];
    const ratio = () => current.machine.memoryUse.totalBytes / old.machine.memoryUse.totalBytes;
    expect(ratio()).toBeCloseTo(1, 2);
    for (const state of [old, current]) state.run([EXCHANGE]);
    expect(ratio()).toBeCloseTo(1, 2);
  });

  it('drops the staged strings with their lease', () => {
    const state = stateAt(8);
    state.run([...sessions(5, STAGING), set('staging', '', 19), expire('staging', 10, 19)]);
    for (const logMs of [1, 20]) state.advance(logMs);
    expect(state.machine.contentBytes).toBe(0);
  });
});

it.each([0, 1, STAGING])('R8: the TTLs of database %i start in slices', (db) => {
  const state = stateAt(8);
  state.run(sessions(1_000, db));
  const [{ machine }, clock] = [state, { kind: 'clock', logMs: 5, wallMs: 5 } as const];
  let sliceCount = 0;
  for (; !machine.applyAhead(machine.appliedIdx, clock, 100); sliceCount++)
    expect(machine.isReadable).toBe(false);
  expect([sliceCount, machine.hasUnstartedTtls, machine.nextDeadlineMs]).toEqual([
    10,
    false,
    60_005,
  ]);
});

describe('W10: a watch', () => {
  it.each(SEEDS)('gets each change of a swap once and in order (seed %i)', (seed) => {
    for (const level of [7, 8])
      expect(() => scenarios.watchesMissNothing(seed, level)).not.toThrow();
  });

  it.each(SWAPS)('of untouched keys survives a swap that overflows the history: %j', (effect) => {
    const state = filled(1_000);
    const node = watched(state, 4_096);
    const index = state.machine.appliedIdx;
    const watches = [node.watch('config'), node.watch('session:999'), node.watch('', index + 1)];
    node.settle();
    state.run([effect]);
    node.endWaits();
    state.run([set('config', 'on')]);
    node.settle();
    const later = [`${index + 1} config=on`];
    expect(watches).toEqual([later, ['OMNIKV_HISTORY_GONE'], later]);
  });

  it('learns of its gap if the node loads a snapshot before it has recorded a swap', () => {
    const state = filled(10);
    const node = watched(state);
    const seen = node.watch('session:9');
    node.settle();
    state.run([FLUSH]);
    node.polls.onLoaded(state.machine.appliedIdx);
    node.settle();
    expect([seen, node.polls.heldBytes]).toEqual([['OMNIKV_HISTORY_GONE'], 0]);
  });
});

describe('O5: a recorded log of flushes and exchanges', () => {
  const file = gunzipSync(readFileSync(join(ROOT, 'test/fixtures/level-8/swaps.json.gz')));
  const recorded = JSON.parse(file.toString()) as Record<'entries' | 'snapshot', string[]> & {
    digests: Record<number, number[]>;
  };
  const bytesOf = (hex: string) => new Uint8Array(Buffer.from(hex, 'hex'));

  it.each([7, 8])('gives the recorded snapshot after every entry at level %i', (level) => {
    const state = stateAt(level);
    const ends = recorded.entries.map((hex) => {
      const decoded = decodeCommand(bytesOf(hex));
      if (decoded.ok) state.apply(decoded.value);
      return decodeChunk(chunksOf(state.machine.freeze()).at(-1)!);
    });
    expect(ends).toMatchObject(recorded.digests[level]!.map((digest) => ({ value: { digest } })));
  });

  it.each([8, 9])('has a snapshot of version %i with staged rows, which keeps loading', (level) => {
    const later = gunzipSync(readFileSync(join(ROOT, 'test/fixtures/level-9/swaps.json.gz')));
    const hexes = level === 8 ? recorded.snapshot : (JSON.parse(later.toString()) as string[]);
    const chunks = hexes.map(bytesOf);
    const machine = loadChunks(chunks);
    expect(machine.level).toBe(level);
    expect(machine.store.staged.usedBytes).toBeGreaterThan(0);
    expect(chunksOf(machine.freeze())).toEqual(chunks);
  });
});
