import { expect, it } from 'vitest';

import { simulateSeed } from '../../../src/core/services/gateway-simulator/index.js';

it('a stalled leader serves until it is replaced, if a needed follower takes two syncs for an entry (E11)', async () => {
  // In this seed, node 2 of four begins to sync a Mark just before every second entry arrives.
  const { verdict, marks } = await simulateSeed({ seed: 0x31119712n, safetyMs: 3_000 });
  expect(verdict).toEqual({ kind: 'passed' });
  expect(marks['leader replaced on slow disks']).toBe(1);
});

it('a stalled leader that becomes happy again is still replaced in time (E11)', async () => {
  // In this seed, two needed followers begin to take two syncs just after the leader has become unhappy.
  const { verdict, marks } = await simulateSeed({ seed: 0x2e67dedbn });
  expect(verdict).toEqual({ kind: 'passed' });
  expect(marks['leader replaced on slow disks']).toBe(1);
});
