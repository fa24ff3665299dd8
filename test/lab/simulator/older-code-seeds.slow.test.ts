/** Whole clusters of a user's machine under faults, in which some nodes run older code. */

import { expect, it } from 'vitest';

import { SHORT_TURN, sweep } from '../../support/sweep.ts';
import { runWithOlderCode } from './older-code.ts';

/** Nodes stop in this seed, which is cheap enough for CI. */
const FIRST_SEED = 11;
const SEEDS_PER_TEST = sweep({ part: 2, whole: 25 });
/** The third that a shortened sweep runs includes seed 273, which has failed before. */
const firstSeeds = Array.from(
  { length: sweep({ part: 1, whole: 16 }) },
  (_, i) => FIRST_SEED + i * SEEDS_PER_TEST,
).filter((_, i) => SHORT_TURN === undefined || i % 3 === 1);

it.each(firstSeeds)(
  'all nodes agree on the commands that failed, from seed %i on (F6)',
  (first) => {
    let [stopCount, threwCount] = [0, 0];
    for (let seed = first; seed < first + SEEDS_PER_TEST; seed++) {
      const run = runWithOlderCode(seed);
      expect(run.violation, `seed ${seed}`).toBeUndefined();
      stopCount += run.stopCount;
      threwCount += run.threwCount;
    }
    expect(Math.min(stopCount, threwCount)).toBeGreaterThan(0);
  },
);
