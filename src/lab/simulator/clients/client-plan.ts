/**
 * The behaviour of a simulated client: its operations, its concurrency and its deadlines.
 *
 * There are few keys, so that clients contend. Each client draws its own plan, so clients with
 * short deadlines run alongside clients that retry for seconds.
 */

import type { Prng } from '../base/prng.ts';

export type Call = 'get' | 'put' | 'putIfAbsent' | 'delete' | 'increment' | 'compareAndSet';

/** The relative frequency of each call. */
type CallWeights = Readonly<Partial<Record<Call, number>>>;

export type ClientPlan = Readonly<ReturnType<typeof drawClientPlan>>;

export const MAX_KEY_COUNT = 5;

export function drawClientPlan(prng: Prng) {
  return {
    weights: drawWeights(prng.split('weights')),
    /** The number of keys. The first key is used only as a counter. */
    keyCount: prng.split('keys').int(1, MAX_KEY_COUNT),
    /** The fraction of values that are large, so that logs span several segments. */
    largeShare: prng.split('large').pick([0, 0, 0.1, 0.5]),
    largeSizeBytes: prng.split('size').pick([200, 1_000, 5_000]),
    /** The fraction of writes that use an idempotency key instead of a session (K6). */
    oneShotShare: prng.split('one-shots').pick([0, 0.2, 0.5, 1]),
    /** The fraction of unknown outcomes that are retried by request id (K7). */
    repeatShare: prng.split('repeats').pick([0, 0.5, 1]),
    /** The mean pause between a response and the next call. */
    thinkUs: prng.split('think').pick([1_000, 5_000, 20_000, 100_000]),
    /** The deadline of one call, including all its attempts. */
    deadlineMs: prng.split('deadline').pick([50, 500, 2_000, 5_000]),
    /**
     * The number of callers, which share connections and sessions. Each makes one call at a time.
     */
    callerCount: prng.split('callers').pick([1, 1, 1, 2, 4]),
    maxSessions: prng.split('sessions').pick([1, 2, 256]),
    /**
     * The mean interval at which the client instance is closed and replaced, even with calls
     * pending.
     */
    closeEveryMs: prng.split('closing').pick([Infinity, Infinity, 200, 2_000]),
    /** A confined client's callers know only one node, which relays to the leader (X7). */
    isConfined: prng.split('confined').pick([false, false, false, true]),
  };
}

/** Each kind of write is omitted from some plans. Gets always occur. */
function drawWeights(prng: Prng): CallWeights {
  const weight = (): number => (prng.chance(0.3) ? 0 : prng.fraction());
  return {
    get: 0.2 + prng.fraction(),
    put: weight(),
    putIfAbsent: weight() / 3,
    delete: weight() / 3,
    increment: weight(),
    compareAndSet: weight(),
  };
}
