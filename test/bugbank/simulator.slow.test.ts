/**
 * A simulator that finds nothing may be blind, so it must notice a few mutants that fail almost every
 * seed. test/long/bugbank.test.ts tries more of them, and `npm run bugbank` hunts for all.
 */

import { describe, expect, it } from 'vitest';

import { MUTANTS } from './mutants.ts';
import { isNoticedBySimulator } from './noticed-by-simulator.ts';

/** One each of replication, leader election and durability. */
const CANARIES = [30, 21, 1];

describe('the simulator', () => {
  it.each(MUTANTS.filter(({ id }) => CANARIES.includes(id)))(
    'notices mutant $id: $title',
    async ({ id }) => {
      expect(await isNoticedBySimulator(id, 30)).toBe(true);
    },
  );
});
