/** The operations of a client of a user's machine: its commands, and requests for a read index. */

import type { Prng } from '../base/prng.ts';
import type { Mix } from './operation-mix.ts';

const READ_SHARE = 0.2;

/** `drawCommand` returns an encoded command. */
export function machineMix(drawCommand: (prng: Prng) => string, prng: Prng): Mix {
  return {
    next: () =>
      prng.chance(READ_SHARE)
        ? { kind: 'getMany', keys: [], consistency: 'linearizable', omitsValues: true }
        : { kind: 'apply', command: drawCommand(prng) },
    saw: () => undefined,
  };
}
