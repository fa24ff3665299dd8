/**
 * Runs a range of seeds as tests. Each group of seeds is one test, and all coverage marks are
 * counted.
 *
 * A failure prints the command that replays its seed.
 */

import { afterAll, describe, expect, it } from 'vitest';

import { simulateSeed } from '../../../src/lab/gateway-simulator/simulate-seed.ts';
import { MARKS, type Feature, type Mark } from '../../../src/lab/simulator/index.ts';
import { SHORT_TURN } from '../../support/sweep.ts';

const SEEDS_PER_TEST = 25;
/** This many seeds hit every coverage mark. */
const ENOUGH_SEEDS = 50;
/** Shorter than in the command, because more seeds in the same time find more bugs. */
const SAFETY_MS = 3_000;

/**
 * These marks are hit once in several hundred seeds. snapshots.slow.test.ts, here and in test/core/node/replica,
 * triggers them directly.
 */
const RARE: ReadonlySet<string> = new Set([
  'snapshot installed below the end of the log',
  'snapshot ended by a full disk',
  'request ended by a snapshot',
  'snapshot damaged under a running node',
  'damaged snapshot noticed',
  'stop sign cut',
  'stalled leader stayed long',
  'history too hard to judge',
]);

export interface SeedRange {
  readonly count: number;
  /** Default: 1. */
  readonly first?: number;
  /** Default: drawn from each seed. */
  readonly features?: readonly Feature[];
  /** The marks that a long range must hit. Default: all. */
  readonly marks?: readonly Mark[];
}

export function describeSeeds({
  count,
  first = 1,
  features,
  marks: wanted = MARKS,
}: SeedRange): void {
  const flags = features === undefined ? '' : ` --features ${features.join()}`;
  const range = `seeds ${first} to ${first + count - 1} with ${features?.join(', ') ?? 'drawn features'}`;
  describe(`${range}${SHORT_TURN === undefined ? '' : ', shortened'}`, () => {
    const met = new Set<string>();
    const missing = () => wanted.filter((mark) => !met.has(mark) && !RARE.has(mark));
    // A shortened sweep goes beyond its third for as long as a fault has not occurred.
    const leastCount = SHORT_TURN === undefined ? count : Math.max(ENOUGH_SEEDS, count / 3);
    const isNeeded = (seed: number) => seed < first + leastCount || missing().length > 0;
    for (let from = first; from < first + count; from += SEEDS_PER_TEST) {
      const to = Math.min(from + SEEDS_PER_TEST, first + count);
      it(
        `keep every invariant under faults: ${from} to ${to - 1}`,
        { timeout: 600_000 },
        async () => {
          for (let seed = from; seed < to; seed++) {
            if (!isNeeded(seed)) continue;
            const { verdict, marks } = await simulateSeed({
              seed: BigInt(seed),
              features,
              safetyMs: SAFETY_MS,
            });
            for (const mark of Object.keys(marks)) met.add(mark);
            // This happens once in thousands of seeds, so here it would mean that the checker has
            // regressed.
            expect(marks['history too hard to judge'], `seed ${seed}`).toBeUndefined();
            expect(verdict, `omnikv simulate --seed ${seed}${flags} --for 3s --trace`).toEqual({
              kind: 'passed',
            });
          }
        },
      );
    }

    afterAll(() => {
      if (count < ENOUGH_SEEDS) return;
      // A mark that is never hit shows a gap in the generators or in the marks.
      expect(missing()).toEqual([]);
    });
  });
}
