/**
 * The mathematics of Redis's HyperLogLog. A counter has 2^14 registers. The hash of an element selects
 * one, which keeps the highest rank that it has seen.
 */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import { murmurHash64 } from './murmur-hash.ts';

const INDEX_BITS = 14;
export const REGISTER_COUNT = 2 ** INDEX_BITS;
/** The rank of a hash whose bits above the index are all 0. */
const MAX_RANK = 64 - INDEX_BITS + 1;
/** The seed is part of the format: an imported counter must recognise the elements that it has seen. */
const SEED = 0xadc83b19;
const ALPHA = 1 / (2 * Math.LN2);

/** A pass over all registers. */
export const PASS_WORK = REGISTER_COUNT / 4;

/** One byte for each register. */
export type Registers = Uint8Array;

/** How many registers have each value. */
export type Histogram = Uint16Array;

export interface Observation {
  readonly index: number;
  /** The position, from 1, of the lowest bit above the index that is set. */
  readonly rank: number;
}

export function observationOf(element: ByteString): Observation {
  const { high, low } = murmurHash64(element, SEED);
  const position = low >>> INDEX_BITS ? lowestBitOf(low & -REGISTER_COUNT) : 32 + lowestBitOf(high);
  return { index: low & (REGISTER_COUNT - 1), rank: position - INDEX_BITS + 1 };
}

/** Returns 32 if no bit is set. */
function lowestBitOf(word: number): number {
  return word === 0 ? 32 : 31 - Math.clz32(word & -word);
}

export function emptyHistogram(): Histogram {
  return new Uint16Array(64);
}

export function histogramOf(registers: Registers): Histogram {
  const histogram = emptyHistogram();
  for (let index = 0; index < REGISTER_COUNT; index++) histogram[registers[index]!]! += 1;
  return histogram;
}

/**
 * Estimates the number of distinct elements with the improved estimator of Otmar Ertl, "New
 * cardinality estimation algorithms for HyperLogLog sketches" (2017), which Redis uses too. The result
 * is infinite if every register is saturated.
 */
export function estimateOf(histogram: Histogram): number {
  let sum = REGISTER_COUNT * tau(1 - histogram[MAX_RANK]! / REGISTER_COUNT);
  for (let rank = MAX_RANK - 1; rank >= 1; rank--) sum = (sum + histogram[rank]!) / 2;
  sum += REGISTER_COUNT * sigma(histogram[0]! / REGISTER_COUNT);
  return Math.round((ALPHA * REGISTER_COUNT ** 2) / sum);
}

/** The correction for the share of empty registers: x + Σ x^(2^k) · 2^(k-1). */
function sigma(x: number): number {
  if (x === 1) return Infinity;
  for (let sum = x, power = x * x, weight = 1; ; power *= power, weight *= 2) {
    const next = sum + power * weight;
    if (next === sum) return sum;
    sum = next;
  }
}

/** The correction for saturated registers, whose share is 1 - x: (1 - x - Σ (1 - x^(2^-k))² · 2^-k) / 3. */
function tau(x: number): number {
  if (x === 0 || x === 1) return 0;
  for (let sum = 1 - x, root = Math.sqrt(x), weight = 0.5; ; root = Math.sqrt(root), weight /= 2) {
    const next = sum - (1 - root) ** 2 * weight;
    if (next === sum) return sum / 3;
    sum = next;
  }
}
