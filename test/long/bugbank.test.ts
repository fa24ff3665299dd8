/** The simulator still notices every mutant that it once found within a few seeds, or with gateways. */

import { expect, it } from 'vitest';

import { MUTANTS } from '../bugbank/mutants.ts';
import { isNoticedBySimulator } from '../bugbank/noticed-by-simulator.ts';
import { SEEDS } from '../bugbank/seeds.ts';

const EASY = MUTANTS.filter(({ id }) => SEEDS.has(id));

it.each(EASY)('the simulator notices mutant $id: $title', { timeout: 900_000 }, async ({ id }) => {
  expect(await isNoticedBySimulator(id, 200), `npm run bugbank -- --only ${id}`).toBe(true);
});
