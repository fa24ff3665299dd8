/**
 * When a status answer has a digest of the state.
 */

import { expect, it } from 'vitest';

import { CurrentDigest } from '../../src/core/server/current-digest.js';

/** A state of so many keys, which counts how often it is gone over. */
class State {
  readonly redis = { memoryBytes: 0 };
  appliedIdx = 1;
  isLoading = false;
  count = 0;
  readonly store = this;

  constructor(
    public keyCount: number,
    readonly valueLength = 0,
  ) {}

  digest(): string {
    this.count += 1;
    return `digest at ${this.appliedIdx}`;
  }
}

/** Each look at it is 2 ms later, and so is the end of a digest. */
let nowMs = 0;
const clock = { nowMs: () => (nowMs += 2) };

it.each([
  ['at work', false, 1_000],
  ['idle', true, 20_000],
])('a node that is %s goes over no more keys than it may', (_, isIdle, most) => {
  expect(new CurrentDigest(new State(most), clock).read(isIdle)).toBe('digest at 1');
  const larger = new State(most + 1);
  expect(new CurrentDigest(larger, clock).read(isIdle)).toBeUndefined();
  expect(larger.count).toBe(0);
});

it.each([
  ['at work', false, 200_000],
  ['idle', true, 4_000_000],
])('a node that is %s goes over no few large values either (R8)', (_, isIdle, length) => {
  expect(new CurrentDigest(new State(3, length - 1), clock).read(isIdle)).toBe('digest at 1');
  expect(new CurrentDigest(new State(3, length), clock).read(isIdle)).toBeUndefined();
});

it('says nothing of a state that is not loaded yet', () => {
  const state = new State(1);
  state.isLoading = true;
  const digest = new CurrentDigest(state, clock);
  expect(digest.read(true)).toBeUndefined();
  state.isLoading = false;
  expect(digest.read(true)).toBe('digest at 1');
});

it('goes over a state once, and again when more was applied', () => {
  const state = new State(5_000);
  const digest = new CurrentDigest(state, clock);
  // What was made while the node was idle is known when it is at work, at the same index.
  expect([true, true, false].map((isIdle) => digest.read(isIdle))).toEqual(
    new Array(3).fill('digest at 1'),
  );
  expect(state.count).toBe(1);
  state.appliedIdx = 2;
  expect(digest.read(false)).toBeUndefined();
  expect(digest.read(true)).toBe('digest at 2');
  expect(state.count).toBe(2);
});

it('takes a thousandth of the time of a node at work, however often it is asked for', () => {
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
