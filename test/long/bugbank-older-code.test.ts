/** The seeds of a user's machine with older code notice the mutants that only they can reach. */

import { expect, it } from 'vitest';

import { loaderOf } from '../bugbank/loader.js';
import { NEEDS_OLDER_CODE, OUTCOME_MUTANTS } from '../bugbank/mutants/outcomes.js';
import type * as OlderCode from '../tools/simulator/older-code.js';

const MAX_SEEDS = 200;
const mutants = OUTCOME_MUTANTS.filter((each) => each.unseenBySimulator === NEEDS_OLDER_CODE);

it.each(mutants)('a seed notices mutant $id: $title', { timeout: 600_000 }, async ({ id }) => {
  const load = loaderOf(`?mutant=${id}`);
  const { runWithOlderCode } = await load<typeof OlderCode>('test/tools/simulator/older-code.ts');
  let violation: string | undefined;
  for (let seed = 1; seed <= MAX_SEEDS && violation === undefined; seed++)
    violation = runWithOlderCode(seed).violation;
  expect(violation).toBeDefined();
});
