/** A seeded load for a cache, whose keys have a Zipf distribution. */

import { Prng } from '../../../../src/lab/simulator/base/prng.ts';

export interface Cache {
  /** Returns whether each key exists. */
  read(keys: readonly string[]): Promise<boolean[]> | boolean[];
  fill(keys: readonly string[]): Promise<unknown> | undefined;
}

export interface SkewedLoad {
  readonly keyCount: number;
  readonly requestCount: number;
  /** The key of rank `r` is requested in proportion to `r` to the power of minus this. */
  readonly skew: number;
}

const REQUESTS_PER_STEP = 20;

/** Reads keys, fills those that are missing, and returns the hit rate after the first quarter. */
export async function hitRateOf(cache: Cache, load: SkewedLoad): Promise<number> {
  const { keyCount, requestCount, skew } = load;
  const prng = new Prng('skewed load');
  let sum = 0;
  const sums = Array.from({ length: keyCount }, (_, rank) => (sum += (rank + 1) ** -skew));
  const draw = (): string => {
    const target = prng.fraction() * sum;
    let [low, high] = [0, keyCount - 1];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (sums[middle]! < target) low = middle + 1;
      else high = middle;
    }
    return `page:${String(low).padStart(7, '0')}`;
  };
  let [hitCount, measuredCount] = [0, 0];
  for (let count = 0; count < requestCount; count += REQUESTS_PER_STEP) {
    const keys = Array.from({ length: REQUESTS_PER_STEP }, draw);
    const found = await cache.read(keys);
    const missing = keys.filter((_, at) => !found[at]);
    if (missing.length > 0) await cache.fill(missing);
    if (count < requestCount / 4) continue;
    hitCount += keys.length - missing.length;
    measuredCount += keys.length;
  }
  return hitCount / measuredCount;
}

/** An exact LRU cache, which Redis approximates. */
export function exactLru(capacity: number): Cache {
  const keys = new Set<string>();
  return {
    read: (wanted) => wanted.map((key) => keys.delete(key) && keys.add(key).has(key)),
    fill: (missing) => {
      for (const key of missing) keys.add(key);
      while (keys.size > capacity) keys.delete(keys.values().next().value!);
      return undefined;
    },
  };
}
