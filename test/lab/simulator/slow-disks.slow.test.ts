import { expect, it } from 'vitest';

import { simulate } from '../../../src/lab/simulator/index.ts';

// A leader stays long if a needed follower takes two syncs for an entry, so that its disk looks slow too.
it('a stalled leader that stays long is still replaced in time (E11)', { timeout: 600_000 }, () => {
  const seeds = Array.from({ length: 500 }, (_, at) => BigInt(at + 1));
  const found = seeds.find((seed) => {
    const { verdict, marks } = simulate({
      seed,
      features: ['slow-disks'],
      nodeCount: 4,
      safetyMs: 0,
    });
    expect(verdict, `seed ${seed}`).toEqual({ kind: 'passed' });
    return marks['stalled leader stayed long'] === 1;
  });
  expect(found).toBeDefined();
});
