/**
 * How a simulated client behaves: what it calls, how many calls at a time, how long it waits.
 *
 * Few keys, so that clients meet. Each client draws a plan of its own: impatient ones beside those
 * that repeat a request for seconds.
 */

import type { Prng } from '../base/prng.js';

export type Call = 'get' | 'put' | 'putIfAbsent' | 'delete' | 'increment' | 'compareAndSet';

/** How often each call is made; any scale. */
type CallWeights = Readonly<Partial<Record<Call, number>>>;

export type ClientPlan = Readonly<ReturnType<typeof drawClientPlan>>;

export const MAX_KEY_COUNT = 5;

export function drawClientPlan(prng: Prng) {
  return {
    weights: drawWeights(prng.split('weights')),
    /** The first key holds a counter, and nothing else. */
    keyCount: prng.split('keys').int(1, MAX_KEY_COUNT),
    /** Of values: large ones, so that logs grow over several segments. */
    largeShare: prng.split('large').pick([0, 0, 0.1, 0.5]),
    largeSizeBytes: prng.split('size').pick([200, 1_000, 5_000]),
    /** Of changes: those sent without a session (K6). */
    oneShotShare: prng.split('one-shots').pick([0, 0.2, 0.5, 1]),
    /** Of those whose outcome is unknown: how many are repeated by their request id (K7). */
    repeatShare: prng.split('repeats').pick([0, 0.5, 1]),
    /** Between an answer and the next call, mean of an exponential. */
    thinkUs: prng.split('think').pick([1_000, 5_000, 20_000, 100_000]),
    /** Of one call, all its attempts. */
    deadlineMs: prng.split('deadline').pick([50, 500, 2_000, 5_000]),
    /** Callers that share connections and sessions, each with one call at a time. */
    callerCount: prng.split('callers').pick([1, 1, 1, 2, 4]),
    maxSessions: prng.split('sessions').pick([1, 2, 256]),
    /** How often the handle is closed, whatever is under way; mean of an exponential. */
    closeEveryMs: prng.split('closing').pick([Infinity, Infinity, 200, 2_000]),
    /** It knows one node alone, which passes on what only the leader can answer (X7). */
    isConfined: prng.split('confined').pick([false, false, false, true]),
  };
}

/** Every kind is left out in some plans; a get is always possible. */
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
