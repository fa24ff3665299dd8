import type { CallSignal } from '../dispatch/cancellation.ts';
import type { SendOptions } from '../options.ts';

/**
 * Options for a request that is retried through any outage, until it is answered, rejected for
 * good, or aborted.
 */
export function persistent(signal: CallSignal, attemptMs = 2_000): SendOptions {
  return { signal, attemptMs, deadlineMs: Infinity, isPersistent: true };
}

/** Like `persistent`, but for a long poll, which a node may hold for `waitMs`. */
export function persistentPoll(signal: CallSignal, waitMs: number): SendOptions {
  return persistent(signal, waitMs + 2_000);
}
