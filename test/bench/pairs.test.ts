/** The order in which `bench -- gate` measures two commits. */

import { expect, it } from 'vitest';

import { measureSlices } from '../../bench/gate/pairs.ts';

it('finds two equal sides equal on a machine that becomes slower with every run', async () => {
  let rate = 1_000;
  const drifting = () => Promise.resolve((rate -= 50));
  const { base, head } = await measureSlices({ base: drifting, head: drifting }, 4);
  expect(head / base).toBeCloseTo(1, 10);
});

it('credits each rate to its own side, whichever side runs first', async () => {
  const sides = { base: () => Promise.resolve(100), head: () => Promise.resolve(80) };
  expect(await measureSlices(sides, 4)).toEqual({ base: 100, head: 80 });
});

it('counts a stall by the time that it takes', async () => {
  const rates = [100, 0, 100, 100];
  const sides = { base: () => Promise.resolve(100), head: () => Promise.resolve(rates.pop()!) };
  expect(await measureSlices(sides, 4)).toEqual({ base: 100, head: 75 });
});
