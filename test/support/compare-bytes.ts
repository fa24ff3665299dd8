/**
 * Lets `toEqual` compare byte arrays natively. Vitest's own comparison takes seconds for a megabyte.
 * Arrays that differ are left to Vitest, which reports the difference.
 */

import { expect } from 'vitest';

expect.addEqualityTesters([
  (a: unknown, b: unknown) => {
    const areBytes = a instanceof Uint8Array && b instanceof Uint8Array;
    return areBytes && a.constructor === b.constructor && Buffer.compare(a, b) === 0
      ? true
      : undefined;
  },
]);
