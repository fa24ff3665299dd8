/**
 * Runs a range of seeds as tests. Each group of seeds is one test, and all coverage marks are
 * counted.
 *
 * A failure prints the command that replays its seed.
 */

import { afterAll, describe, expect, it } from 'vitest';

import {
  ARCHIVE_MARKS,
  ARCHIVER_MARKS,
  BACKLOG_MARKS,
  DISTANT_HOST_MARKS,
  FLUSH_MARKS,
  GATEWAY_MARKS,
  NARROWING_MARKS,
  OUTAGE_MARKS,
  PART_MARKS,
  PREFERENCE_MARKS,
  READER_MARKS,
  REDIS_MARKS,
  REPLACEMENT_MARKS,
  SLOW_DISK_MARKS,
  SUSPENSION_MARKS,
} from '../../../src/core/tools/simulator/base/marks.js';
import {
  FIRST_ARCHIVE_SEED,
  FIRST_ARCHIVER_SEED,
  FIRST_CACHE_SEED,
  FIRST_GATEWAY_SEED,
  FIRST_NARROWING_SEED,
  FIRST_OUTAGE_SEED,
  FIRST_PARTS_SEED,
  FIRST_REDIS_SEED,
  FIRST_REPLACEMENT_SEED,
  FIRST_SLOW_DISK_SEED,
  FIRST_SLOW_LINK_SEED,
  FIRST_SUSPENSION_SEED,
  flushesDatabases,
  hasDistantHost,
  hasReaders,
  prefersLeader,
  swapsTables,
} from '../../../src/core/tools/simulator/base/plan.js';
import { simulateSeed } from '../../../src/core/services/gateway-simulator/index.js';
import { MARKS } from '../../../src/core/tools/simulator/index.js';
import { SHORT_TURN } from '../../support/sweep.js';

const SEEDS_PER_TEST = 25;
/** This many seeds hit every coverage mark. */
const ENOUGH_SEEDS = 50;
/** Shorter than in the command, because more seeds in the same time find more bugs. */
const SAFETY_MS = 3_000;

/**
 * These marks are hit once in several hundred seeds. snapshots.test.ts, here and in test/runtime/replica,
 * triggers them directly.
 */
const RARE: ReadonlySet<string> = new Set([
  'snapshot installed below the end of the log',
  'snapshot ended by a full disk',
  'request ended by a snapshot',
  'snapshot damaged under a running node',
  'damaged snapshot noticed',
  'stop sign cut',
  'history too hard to judge',
]);

/** The marks of the features that the range of seeds from `first` adds. */
function marksFrom(first: number): readonly string[] {
  if (first >= FIRST_GATEWAY_SEED) return GATEWAY_MARKS;
  if (hasDistantHost(BigInt(first))) return DISTANT_HOST_MARKS;
  if (hasReaders(BigInt(first))) return READER_MARKS;
  if (flushesDatabases(BigInt(first))) return FLUSH_MARKS;
  if (swapsTables(BigInt(first))) return REPLACEMENT_MARKS;
  if (prefersLeader(BigInt(first))) return PREFERENCE_MARKS;
  if (first === Number(FIRST_NARROWING_SEED)) return NARROWING_MARKS;
  if (first === Number(FIRST_SUSPENSION_SEED)) return SUSPENSION_MARKS;
  if (first >= FIRST_CACHE_SEED) return REDIS_MARKS.filter((mark) => mark.includes('evicted'));
  if (first >= FIRST_ARCHIVER_SEED) return ARCHIVER_MARKS;
  if (first >= FIRST_SLOW_LINK_SEED) return BACKLOG_MARKS;
  if (first >= FIRST_REPLACEMENT_SEED) return REPLACEMENT_MARKS;
  if (first >= FIRST_ARCHIVE_SEED) return ARCHIVE_MARKS;
  if (first >= FIRST_PARTS_SEED) return PART_MARKS;
  if (first >= FIRST_OUTAGE_SEED) return OUTAGE_MARKS;
  if (first >= FIRST_SLOW_DISK_SEED) return SLOW_DISK_MARKS;
  if (first >= FIRST_REDIS_SEED) return REDIS_MARKS;
  const later: ReadonlySet<string> = new Set([
    ...REDIS_MARKS,
    ...SLOW_DISK_MARKS,
    ...OUTAGE_MARKS,
    ...SUSPENSION_MARKS,
    ...BACKLOG_MARKS,
    ...PART_MARKS,
    ...PREFERENCE_MARKS,
    ...REPLACEMENT_MARKS,
    ...FLUSH_MARKS,
    ...READER_MARKS,
    ...ARCHIVE_MARKS,
    ...ARCHIVER_MARKS,
    ...GATEWAY_MARKS,
    ...NARROWING_MARKS,
    ...DISTANT_HOST_MARKS,
  ]);
  return MARKS.filter((mark) => !later.has(mark));
}

export function describeSeeds(first: number, count: number): void {
  describe(`seeds ${first} to ${first + count - 1}${SHORT_TURN === undefined ? '' : ', shortened'}`, () => {
    const met = new Set<string>();
    const missing = () => marksFrom(first).filter((mark) => !met.has(mark) && !RARE.has(mark));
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
              safetyMs: SAFETY_MS,
            });
            for (const mark of Object.keys(marks)) met.add(mark);
            // This happens once in thousands of seeds, so here it would mean that the checker has
            // regressed.
            expect(marks['history too hard to judge'], `seed ${seed}`).toBeUndefined();
            expect(verdict, `omnikv simulate --seed ${seed} --for 3s --trace`).toEqual({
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
