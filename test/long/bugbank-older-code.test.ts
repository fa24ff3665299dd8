/** The seeds of a user's machine with older code or several releases notice the mutants that only they can reach. */

import { expect, it } from 'vitest';

import { loaderOf } from '../bugbank/loader.ts';
import { MACHINE_EFFECT_MUTANTS, NEEDS_RELEASES } from '../bugbank/mutants/machine-effects.ts';
import { NEEDS_OLDER_CODE, OUTCOME_MUTANTS } from '../bugbank/mutants/outcomes.ts';
import type * as OlderCode from '../lab/simulator/older-code.ts';
import type * as Releases from '../lab/simulator/releases.ts';

const MAX_SEEDS = 200;
const mutants = OUTCOME_MUTANTS.filter((each) => each.unseenBySimulator === NEEDS_OLDER_CODE);

it.each(mutants)('a seed notices mutant $id: $title', { timeout: 600_000 }, async ({ id }) => {
  const load = loaderOf(`?mutant=${id}`);
  const { runWithOlderCode } = await load<typeof OlderCode>('test/lab/simulator/older-code.ts');
  let violation: string | undefined;
  for (let seed = 1; seed <= MAX_SEEDS && violation === undefined; seed++)
    violation = runWithOlderCode(seed).violation;
  expect(violation).toBeDefined();
});

it.each(MACHINE_EFFECT_MUTANTS.filter((each) => each.unseenBySimulator === NEEDS_RELEASES))(
  'a seed with releases notices mutant $id: $title',
  { timeout: 600_000 },
  async ({ id }) => {
    const load = loaderOf(`?mutant=${id}`);
    const { runReleases } = await load<typeof Releases>('test/lab/simulator/releases.ts');
    let violation: string | undefined;
    for (let seed = 1; seed <= MAX_SEEDS && violation === undefined; seed++)
      violation = runReleases(seed).violation;
    expect(violation).toBeDefined();
  },
);
