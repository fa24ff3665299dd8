/**
 * When a status answer has a digest of the state.
 */

import { expect, it } from 'vitest';

import { CurrentDigest } from '../../../../src/core/node/server/current-digest.ts';

/** A state with the given number of keys, which counts how often its digest is computed. */
class State {
  keyCount: number;
  readonly valueLength;
  readonly redis = { memoryBytes: 0, usedBytes: 0 };
  appliedIdx = 1;
  isReadable = true;
  count = 0;
  readonly store = this;
  readonly staged = { usedBytes: 0 };

  constructor(keyCount: number, valueLength = 0) {
    this.keyCount = keyCount;
    this.valueLength = valueLength;
  }

  digest(): string {
    this.count += 1;
    return `digest at ${this.appliedIdx}`;
  }
}

/** Each reading of the clock advances it by 2 ms, so a digest takes 2 ms. */
let nowMs = 0;
const clock = { nowMs: () => (nowMs += 2) };

it.each([
  ['at work', false, 1_000],
  ['idle', true, 20_000],
])('a node that is %s computes no digest of a state above its key limit', (_, isIdle, most) => {
  expect(new CurrentDigest(new State(most), clock).read(isIdle)).toBe('digest at 1');
  const larger = new State(most + 1);
  expect(new CurrentDigest(larger, clock).read(isIdle)).toBeUndefined();
  expect(larger.count).toBe(0);
});

it.each([
  ['at work', false, 200_000],
  ['idle', true, 4_000_000],
])(
  'a node that is %s computes no digest of a few large values either (R8)',
  (_, isIdle, length) => {
    expect(new CurrentDigest(new State(3, length - 1), clock).read(isIdle)).toBe('digest at 1');
    expect(new CurrentDigest(new State(3, length), clock).read(isIdle)).toBeUndefined();
  },
);

it('returns no digest of a state that is not loaded yet', () => {
  const state = new State(1);
  state.isReadable = false;
  const digest = new CurrentDigest(state, clock);
  expect(digest.read(true)).toBeUndefined();
  state.isReadable = true;
  expect(digest.read(true)).toBe('digest at 1');
});

it('computes a digest once, and again after more entries were applied', () => {
  const state = new State(5_000);
  const digest = new CurrentDigest(state, clock);
  // A digest computed while the node was idle stays available at the same index when it is busy.
  expect([true, true, false].map((isIdle) => digest.read(isIdle))).toEqual(
    new Array(3).fill('digest at 1'),
  );
  expect(state.count).toBe(1);
  state.appliedIdx = 2;
  expect(digest.read(false)).toBeUndefined();
  expect(digest.read(true)).toBe('digest at 2');
  expect(state.count).toBe(2);
});

it("uses at most a thousandth of a busy node's time, however often it is requested", () => {
  const state = new State(1_000);
  const digest = new CurrentDigest(state, clock);
  const fromMs = nowMs;
  while (nowMs < fromMs + 100_000) {
    state.appliedIdx += 1;
    digest.read(false);
  }
  expect(state.count).toBeGreaterThan(40);
  expect(state.count).toBeLessThan(60);
});
