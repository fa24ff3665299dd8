/**
 * Delays with jitter, which keep clients and nodes that saw the same event from acting at the same
 * moment. Each function draws exactly one random number, because recorded seeds of the simulator
 * depend on the order of the draws.
 */

interface Fractions {
  /** Returns a uniform number in [0, 1). */
  fraction(): number;
}

/** Returns between half of `delay` and all of it. */
export function jittered(delay: number, random: Fractions): number {
  return delay * (0.5 + random.fraction() / 2);
}

/** Doubles `min` for each failure, up to `max`, and applies jitter. The result has their unit. */
export function backoff(failureCount: number, min: number, max: number, random: Fractions): number {
  return jittered(Math.min(min * 2 ** failureCount, max), random);
}
