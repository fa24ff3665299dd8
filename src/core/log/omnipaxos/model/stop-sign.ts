/**
 * A stop sign is the log entry that ends a configuration and names the next one.
 *
 * It is stored like any other entry, so truncating the log also removes an undecided stop sign
 * (A6). It takes effect only while the configuration that it ends is current. If a leader of a
 * later configuration adopts it with the log, it does nothing (H23).
 */

import type { Configuration } from '../../../base/membership.ts';
import type { ConfigurationId } from './ballot.ts';

/** Ends a configuration and names the next one. */
export interface StopSign {
  /** The id of the configuration that this stop sign ends. */
  readonly ends: ConfigurationId;
  readonly next: Configuration;
  /** The metadata that was passed to `reconfigure`, for use by the next members. */
  readonly metadata?: string | undefined;
}

/** Converts between stop signs and your entry type. */
export interface StopSigns<T> {
  /**
   * Returns the entry's stop sign, or undefined if it is not one. This is called often; keep it
   * fast.
   */
  readonly of: (entry: T) => StopSign | undefined;
  /** Creates the entry that `reconfigure` proposes. */
  readonly entryOf: (stopSign: StopSign) => T;
}

/** Represents stop signs as `{ stopSign }`, for logs that can hold plain objects. */
export function plainStopSigns<T>(): StopSigns<T> {
  return {
    of: plainStopSignOf,
    entryOf: (stopSign) => ({ stopSign }) as T,
  };
}

/**
 * Only the exact shape counts, because a program's own entries may have a field called `stopSign`.
 */
function plainStopSignOf(entry: unknown): StopSign | undefined {
  const stopSign = (entry as { readonly stopSign?: Partial<StopSign> | null } | null)?.stopSign;
  if (!Number.isInteger(stopSign?.ends) || !Array.isArray(stopSign?.next?.members))
    return undefined;
  return Object.keys(entry as object).length === 1 ? (stopSign as StopSign) : undefined;
}
