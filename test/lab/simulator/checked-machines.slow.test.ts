import { expect, it } from 'vitest';

import { simulate } from '../../../src/lab/testing/index.ts';
import { sweep } from '../../support/sweep.ts';
import { CHECKED_MACHINES, runRollingUpgrade } from './checked-machines.ts';

it.each(CHECKED_MACHINES)('no check stops the correct machine $machine.name', async (each) => {
  const seeds = sweep({ part: 1, whole: 30 });
  const { applied } = await simulate(each.machine, { command: each.command, seeds });
  expect(applied).toBeGreaterThan(0);
});

it.each(Array.from({ length: sweep({ part: 3, whole: 60 }) }, (_, i) => i + 1))(
  'no check stops a correct machine in a rolling upgrade, with seed %i',
  (seed) => expect(runRollingUpgrade(seed)).toBeUndefined(),
);
