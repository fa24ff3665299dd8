/** The gate reports a commit as slower only if the measurements show it. */

import { expect, it } from 'vitest';

import { intervalOf, verdictOf } from '../../bench/gate/verdict.ts';

it('computes the textbook interval for five ratios', () => {
  // log ratios -0.1, -0.05, 0, 0.05, 0.1: mean 0, standard error 0.07906 / √5 = 0.03536, t = 2.776.
  const { ratio, low, high } = intervalOf([-0.1, -0.05, 0, 0.05, 0.1].map(Math.exp));
  expect(ratio).toBeCloseTo(1, 10);
  expect(Math.log(low)).toBeCloseTo(-0.09815, 4);
  expect(Math.log(high)).toBeCloseTo(0.09815, 4);
});

it('weighs twice as fast and half as fast equally', () => {
  expect(intervalOf([2, 0.5]).ratio).toBeCloseTo(1, 10);
});

it('gives an interval of zero width for equal ratios', () => {
  const interval = intervalOf([0.95, 0.95, 0.95]);
  expect(interval.low).toBeCloseTo(0.95, 10);
  expect(verdictOf(interval, 0.9)).toBe('passes');
});

it('fails only if the whole interval is below the bound', () => {
  expect(verdictOf(intervalOf([0.8, 0.81, 0.79, 0.8]), 0.9)).toBe('fails');
  expect(verdictOf(intervalOf([0.8, 1.1, 0.7, 1]), 0.9)).toBe('undecided');
  expect(verdictOf(intervalOf([1, 1.02, 0.98, 1.01]), 0.9)).toBe('passes');
});

it('rejects a single ratio, and accepts more ratios than its table covers', () => {
  expect(() => intervalOf([1])).toThrow('an interval of 1 ratios');
  const { low } = intervalOf(Array.from({ length: 40 }, (_, i) => (i % 2 === 0 ? 1 : 1.1)));
  expect(low).toBeGreaterThan(1);
});
