/** Fifty seeds, one test each, as the last check for a mutant that the module's own tests miss. */

import { expect, it } from 'vitest';

import { simulate } from '../../../src/core/tools/simulator/index.js';

const SAFETY_MS = 1_000;

for (let seed = 1; seed <= 50; seed++) {
  it(`seed ${seed} keeps every invariant`, () => {
    expect(simulate({ seed: BigInt(seed), safetyMs: SAFETY_MS }).verdict.kind).toBe('passed');
  });
}
