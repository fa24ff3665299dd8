/** The checksum of a state, which covers what a snapshot would hold. */

import { checksumOf } from './checksum.ts';
import { withLaterClock } from './later-clock.ts';
import type { AnyMachine } from './machine.ts';

/** This shift changes every field of a date, from the year to the millisecond. */
export const FAR_LATER_MS = (((400 * 24 + 1) * 60 + 1) * 60 + 1) * 1_000 + 1;

/** Returns undefined if the state cannot be saved, which the next checkpoint reports. */
export function savedChecksum(machine: AnyMachine, state: object): number | undefined {
  try {
    return checksumOf(machine.save === undefined ? state : machine.save(state));
  } catch {
    return undefined;
  }
}

/**
 * Whether a second call of `save` gives `checksum` again. A `save` that adds the time or a random id
 * is correct, but its checksums say nothing about the state.
 */
export function savesAlike(machine: AnyMachine, state: object, checksum: number): boolean {
  if (machine.save === undefined) return true;
  return withLaterClock(FAR_LATER_MS, () => savedChecksum(machine, state)) === checksum;
}
