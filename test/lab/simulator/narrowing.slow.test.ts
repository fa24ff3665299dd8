/** One half of the members may narrow at any moment (M18). The simulator notices if both do. */

import { expect, it } from 'vitest';

import { NARROWING_MARKS } from '../../../src/lab/simulator/base/marks.ts';
import { INVARIANTS } from '../../../src/lab/simulator/invariants/invariant-violation.ts';
import { simulate } from '../../../src/lab/simulator/index.ts';
import { sweep } from '../../support/sweep.ts';
import { describeSeeds } from './seeds.ts';

const features = ['narrowing'] as const;

describeSeeds({ features, count: sweep({ part: 4, whole: 150 }), marks: NARROWING_MARKS });

it(
  'a run that passes with one half gives an index two values with both',
  { timeout: 600_000 },
  () => {
    const verdictOf = (seed: bigint, narrowsBothHalves: boolean) => {
      return simulate({ seed, features, nodeCount: 2, safetyMs: 3_000, narrowsBothHalves }).verdict;
    };
    const seeds = Array.from({ length: 100 }, (_, at) => BigInt(at + 1));
    const split = seeds.find((seed) => {
      const verdict = verdictOf(seed, true);
      return verdict.kind === 'violated' && verdict.name === INVARIANTS[1];
    });
    expect(split).toBeDefined();
    expect(verdictOf(split!, false)).toEqual({ kind: 'passed' });
  },
);
