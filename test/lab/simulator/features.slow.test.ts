import { expect, it } from 'vitest';

import { drawFeatures, FEATURES } from '../../../src/lab/simulator/base/features.ts';
import { Prng } from '../../../src/lab/simulator/base/prng.ts';
import { simulate } from '../../../src/lab/simulator/index.ts';

it('any two features meet in some seeds, apart from the distant host', () => {
  const runs = Array.from({ length: 5_000 }, (_, seed) => drawFeatures(new Prng(seed)));
  const mixed = FEATURES.filter((feature) => feature !== 'distant-host');
  const pairs = mixed.flatMap((a) => mixed.map((b) => [a, b]));
  const unmet = pairs.filter((pair) => !runs.some((run) => pair.every((f) => run.includes(f))));
  expect(unmet).toEqual([]);
  expect(runs).toContainEqual(['distant-host']);
  expect(runs).toContainEqual([]);
});

it('naming the features that a seed has drawn gives the same run', () => {
  const options = { seed: 7n, nodeCount: 1, safetyMs: 200 };
  const drawn = simulate(options);
  expect(drawn.features).not.toEqual([]);
  expect(simulate({ ...options, features: drawn.features })).toEqual(drawn);
  expect(simulate({ ...options, features: [] }).hash).not.toBe(drawn.hash);
});
