/** The seeds in which Redis clients use the real gateway. */

import { expect, it } from 'vitest';

import { simulateSeed } from '../../../src/core/services/gateway-simulator/index.js';
import {
  FIRST_DISTANT_HOST_SEED,
  FIRST_CROWD_SEED,
  FIRST_GATEWAY_SEED,
} from '../../../src/core/tools/simulator/base/plan.js';
import { simulate } from '../../../src/core/tools/simulator/index.js';
import { sweep } from '../../support/sweep.js';
import { describeSeeds } from './seeds.js';

describeSeeds(Number(FIRST_GATEWAY_SEED), sweep({ part: 3, whole: 1_000 }));
describeSeeds(Number(FIRST_CROWD_SEED), 2);
describeSeeds(Number(FIRST_DISTANT_HOST_SEED), sweep({ part: 2, whole: 50 }));

// About one seed in a thousand has the timing for each of these repeats.
it.each([0x4292n, 0x447bn, 0x45b8n])(
  'a narrow link carries entries and large writes only once, in seed %s',
  async (seed) => {
    expect((await simulateSeed({ seed })).verdict).toEqual({ kind: 'passed' });
  },
);

it('a seed with gateways gives the same run again, with or without a trace', async () => {
  const options = { seed: FIRST_GATEWAY_SEED + 1n, safetyMs: 500 };
  const lines: string[] = [];
  const traced = await simulateSeed({ ...options, onTrace: (line) => lines.push(line) });
  expect(await simulateSeed(options)).toEqual(traced);
  expect(lines).toContainEqual(expect.stringMatching(/ → g1 /));
});

it('a seed with gateways cannot run without them', () => {
  expect(() => simulate({ seed: FIRST_GATEWAY_SEED })).toThrow('needs gateways');
});
