/**
 * The features of a run: the clients, phases and settings that it has beside the basic reads and
 * writes. A seed draws each feature independently, so any two of them meet in some runs. A test that
 * needs certain features names them instead.
 */

import type { Prng } from './prng.ts';

/** The share of the runs that draw each feature. The README describes the features. */
const SHARES = {
  coordination: 0.4,
  redis: 0.25,
  parts: 0.3,
  replacements: 0.08,
  swaps: 0.04,
  caches: 0.06,
  flushes: 0.04,
  readers: 0.15,
  gateways: 0.1,
  'gateway-cache': 0.03,
  'gateway-functions': 0.03,
  'slow-disks': 0.1,
  'slow-links': 0.1,
  outages: 0.15,
  suspensions: 0.06,
  'uncounted-downtime': 0.15,
  preference: 0.05,
  narrowing: 0.1,
  archive: 0.3,
  archiver: 0.1,
  'restored-copies': 0.1,
  'old-log': 0.2,
  'distant-host': 0.01,
} as const;

export type Feature = keyof typeof SHARES;

export const FEATURES = Object.keys(SHARES) as readonly Feature[];

/** All other features need the keys of the store. */
export const MACHINE_FEATURES: readonly Feature[] = ['preference', 'narrowing', 'old-log'];

/** Each feature has its own random stream, so a new feature changes only the runs that draw it. */
export function drawFeatures(prng: Prng, candidates = FEATURES): readonly Feature[] {
  const drawn = candidates.filter((feature) => prng.split(feature).chance(SHARES[feature]));
  // A run with a distant host measures time and bytes, which any other client or fault would change.
  return drawn.includes('distant-host') ? ['distant-host'] : drawn;
}
