/**
 * Estimates the count of one counter, and remembers the last ones. A count depends only on the counter's
 * bytes, which are compared each time, so nothing here can be out of date or show another user's data.
 */

import {
  arrayOfBytes,
  copyOf,
  type ByteString,
} from '../../../../../core/base/codec/byte-string.ts';
import { hashOfName } from '../../../../../core/store/kv/redis/collections/name-index.ts';
import { tallyDense } from './dense.ts';
import { DENSE_BYTES, HEADER_BYTES, isDense } from './format.ts';
import {
  emptyHistogram,
  estimateOf,
  histogramOf,
  REGISTER_COUNT,
  type Histogram,
} from './registers.ts';
import { mergeSparse } from './sparse.ts';

interface Counted {
  readonly stored: ByteString;
  readonly histogram: Histogram;
  readonly estimate: number;
}

/** These take up to about 400 kB. */
const MAX_COUNTERS = 32;
/** If a dense counter has changed, only the blocks that differ are read. A block has whole registers. */
const BLOCK_BYTES = 768;

/** The counters by the hashes of their keys, with the oldest first. */
const recent = new Map<number, Counted>();

/** The header must be valid. Throws if the registers are corrupt. */
export function estimateOfCounter(key: ByteString, stored: ByteString): number {
  const hash = hashOfName(key);
  const last = recent.get(hash);
  if (last?.stored === stored) return last.estimate;
  const histogram = isDense(stored) ? denseHistogramOf(stored, last) : sparseHistogramOf(stored);
  const estimate = estimateOf(histogram);
  if (stored.length > DENSE_BYTES) return estimate;
  if (last === undefined && recent.size === MAX_COUNTERS)
    recent.delete(recent.keys().next().value!);
  recent.set(hash, { stored: copyOf(stored), histogram, estimate });
  return estimate;
}

function denseHistogramOf(stored: ByteString, last: Counted | undefined): Histogram {
  const old = last !== undefined && isDense(last.stored) ? last : undefined;
  const histogram = old?.histogram.slice() ?? emptyHistogram();
  for (let from = HEADER_BYTES; from < DENSE_BYTES; from += BLOCK_BYTES) {
    const to = from + BLOCK_BYTES;
    if (old?.stored.slice(from, to) === stored.slice(from, to)) continue;
    if (old !== undefined) tallyDense(old.stored, from, to, histogram, -1);
    tallyDense(stored, from, to, histogram, 1);
  }
  return histogram;
}

function sparseHistogramOf(stored: ByteString): Histogram {
  const registers = new Uint8Array(REGISTER_COUNT);
  mergeSparse({ bytes: arrayOfBytes(stored), length: stored.length }, registers);
  return histogramOf(registers);
}
