/** The order in which `bench:gate` measures two commits. */

import { expect, it } from 'vitest';

import { meanRatioOf, measurePair } from '../../bench/gate/pairs.js';

it('finds two equal sides equal on a machine that becomes slower with every run', async () => {
  let rate = 1_000;
  const drifting = () => Promise.resolve((rate *= 0.9));
  const sides = { base: drifting, head: drifting };
  const pairs = [await measurePair(sides, 0), await measurePair(sides, 1)];
  expect(meanRatioOf(pairs)).toBeCloseTo(1, 10);
});

it('credits each rate to its own side, whichever side runs first', async () => {
  const sides = { base: () => Promise.resolve(100), head: () => Promise.resolve(80) };
  const pairs = [await measurePair(sides, 0), await measurePair(sides, 1)];
  expect(meanRatioOf(pairs)).toBeCloseTo(0.8, 10);
});
