/** Runs that a soak has found. A change to the simulator's random choices may lead a seed past its case. */

import { expect, it } from 'vitest';

import { simulateSeed } from '../../../src/lab/gateway-simulator/simulate-seed.ts';

it('a lock survives a pause of the leader while its first clock entry is in flight (V15)', async () => {
  expect((await simulateSeed({ seed: 0x443debbdn })).verdict).toEqual({ kind: 'passed' });
});
