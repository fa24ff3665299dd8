/** The native keys as pools for eviction. A row is the numbered slot that holds one key. */

import type { KeyPool } from '../model/eviction.ts';
import type { ExpiryQueue } from './expiry-queue.ts';
import type { Rows } from './rows.ts';

/** Deleted keys leave free rows, so a sample tries this many. */
const MAX_PROBES = 1_024;
/** Multiples of this number spread evenly between 0 and 1. */
const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2;

export function poolOfAllRows(rows: Rows, count: number, sizeBytes: number): KeyPool {
  return {
    count,
    sizeBytes,
    memoryBytes: sizeBytes,
    heapBytes: heapBytesOf(rows),
    sample: (random) => {
      for (let probe = 0; probe < MAX_PROBES; probe++) {
        const key = rows.keyOf(Math.floor(((random + probe * GOLDEN_RATIO) % 1) * rows.rowCount));
        if (key !== undefined) return key;
      }
      return undefined;
    },
    *keys() {
      for (let row = 0; row < rows.rowCount; row++) if (!rows.isFree(row)) yield rows.keyOf(row)!;
    },
  };
}

export function poolOfExpiringRows(rows: Rows, expiries: ExpiryQueue, sizeBytes: number): KeyPool {
  const { placeCount } = expiries;
  return {
    count: expiries.size,
    sizeBytes,
    memoryBytes: sizeBytes,
    heapBytes: Math.min(heapBytesOf(rows), sizeBytes),
    sample: (random) => rows.keyOf(expiries.itemAt(Math.floor(random * placeCount))),
    *keys() {
      for (let place = 0; place < placeCount; place++) {
        const key = rows.keyOf(expiries.itemAt(place));
        if (key !== undefined) yield key;
      }
    },
  };
}

function heapBytesOf(rows: Rows): number {
  return rows.keyHeapBytes + rows.values.heapBytes;
}
