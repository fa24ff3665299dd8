/** Chooses and names the keys of a load. */

export const KEY_DISTRIBUTIONS = ['uniform', 'zipf'] as const;
export type KeyDistribution = (typeof KEY_DISTRIBUTIONS)[number];

/** YCSB's exponent. With 1,000 keys, every eighth call uses the first key. */
const ZIPF_EXPONENT = 0.99;

export interface KeyDrawOptions {
  readonly distribution: KeyDistribution;
  readonly keyCount: number;
  /** Returns a number in [0, 1). */
  readonly random: () => number;
}

/** Returns a function that draws key numbers, which start at 0. */
export function keyDraw({ distribution, keyCount, random }: KeyDrawOptions): () => number {
  if (distribution === 'uniform') return () => Math.floor(random() * keyCount);
  const sums = zipfSums(keyCount);
  const total = sums[keyCount - 1] ?? 0;
  return () => firstAbove(sums, random() * total);
}

/**
 * Key k is drawn in proportion to 1 / (k + 1)^exponent. Entry k is the sum of the weights of keys 0
 * to k.
 */
function zipfSums(keyCount: number): Float64Array {
  const sums = new Float64Array(keyCount);
  let sum = 0;
  for (let k = 0; k < keyCount; k++) {
    sum += (k + 1) ** -ZIPF_EXPONENT;
    sums[k] = sum;
  }
  return sums;
}

function firstAbove(sums: Float64Array, wanted: number): number {
  let low = 0;
  let high = sums.length - 1;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sums[middle] ?? 0) > wanted) high = middle;
    else low = middle + 1;
  }
  return low;
}

const DIGITS = Array.from({ length: 1_000 }, (_, i) => String(i).padStart(3, '0'));
const FIRST_DIGITS = DIGITS.map((digits) => `bench-${digits}`);

/**
 * Returns `bench-` and the number with at least six digits, so the first million keys have the same
 * length. The digits come from tables, because V8 caches each number that it converts to a string.
 * With a million numbers, that cache would cost the load process a tenth of its time in garbage
 * collection.
 */
export function keyName(key: number): string {
  const thousands = Math.floor(key / 1_000);
  const first = thousands < 1_000 ? FIRST_DIGITS[thousands]! : keyName(thousands);
  return first + DIGITS[key % 1_000]!;
}
