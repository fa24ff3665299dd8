/**
 * Gives every fast-check property a fixed seed, so that an unrelated change cannot draw a rare
 * failure. `OMNIKV_PROPERTY_SEED` selects another seed, or fresh ones if it is `random`.
 */

import * as fc from 'fast-check';

const seed = process.env.OMNIKV_PROPERTY_SEED ?? '1';

if (seed !== 'random') {
  if (!/^-?\d+$/.test(seed)) {
    throw new Error(`OMNIKV_PROPERTY_SEED must be an integer or "random", not "${seed}"`);
  }
  fc.configureGlobal({ seed: Number(seed) });
}
