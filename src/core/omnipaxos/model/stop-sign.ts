/**
 * A stop sign: the entry that ends a configuration and names the next one.
 *
 * It stands in the log like any other entry, so what cuts the log cuts it (A6). It counts only if the
 * configuration that it ends is in force: one that was left behind, and is adopted later, does nothing (H23).
 */

import type { Configuration } from '../../membership.js';
import type { ConfigurationId } from './ballot.js';

/** Ends a configuration and names the next one. */
export interface StopSign {
  /** The configuration that it ends. */
  readonly ends: ConfigurationId;
  readonly next: Configuration;
  /** What you gave to `reconfigure`, for the members to come. */
  readonly metadata?: string | undefined;
}

/** How stop signs look among your entries. */
export interface StopSigns<T> {
  /** Undefined for every other entry. Asked for each entry, so it should be quick. */
  readonly of: (entry: T) => StopSign | undefined;
  /** The entry that `reconfigure` proposes. */
  readonly entryOf: (stopSign: StopSign) => T;
}

/** For entries that are plain objects, or mixed with some: `{ stopSign }`. */
export function plainStopSigns<T>(): StopSigns<T> {
  return {
    of: plainStopSignOf,
    entryOf: (stopSign) => ({ stopSign }) as T,
  };
}

/** Only the exact shape counts, because a program's own entries may have a field called `stopSign`. */
function plainStopSignOf(entry: unknown): StopSign | undefined {
  const stopSign = (entry as { readonly stopSign?: Partial<StopSign> | null } | null)?.stopSign;
  if (!Number.isInteger(stopSign?.ends) || !Array.isArray(stopSign?.next?.members))
    return undefined;
  return Object.keys(entry as object).length === 1 ? (stopSign as StopSign) : undefined;
}
