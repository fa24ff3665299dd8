import { expect, it } from 'vitest';

import { sweep } from '../../support/sweep.ts';
import { runReleases } from './releases.ts';

const SEEDS_PER_TEST = 10;
const firstSeeds = Array.from(
  { length: sweep({ part: 10, whole: 2_000 }) / SEEDS_PER_TEST },
  (_, at) => at * SEEDS_PER_TEST + 1,
);

it.each(firstSeeds)(
  'no mix of releases changes an effect, splits the nodes or stops them, from seed %i (F16, F17)',
  (first) => {
    let applied = 0;
    for (let seed = first; seed < first + SEEDS_PER_TEST; seed++) {
      const run = runReleases(seed);
      expect(run.violation, `seed ${seed}`).toBeUndefined();
      applied += run.applied;
    }
    expect(applied).toBeGreaterThan(0);
  },
);
