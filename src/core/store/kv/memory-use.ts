/**
 * Estimates the memory that a state needs. The estimate depends on the state alone, not on garbage
 * or on shared objects, so it also holds for a follower and for a node that loads a snapshot.
 *
 * A row is the numbered slot of the store that holds one key and its value.
 */

import type { Locks } from './locks.ts';
import { expiryBytesOf, recordBytesOf } from './redis/directory/key-sizes.ts';
import type { RedisData } from './redis/redis-data.ts';
import type { Store } from './store.ts';

/**
 * A row's fixed-size record, its slot in the hash table, its place in the key order and the space
 * to sort it.
 */
export const ROW_MEMORY_BYTES = 80;
/** A row's expiry, and its place in the heap of deadlines, which grows by doubling. */
export const EXPIRY_MEMORY_BYTES = 40;
/** The space that is allocated for a string or binary value can be an eighth larger than it. */
const SLOT_OVERHEAD = 1.125;

export interface MemoryUse {
  /** The part on the JavaScript heap: long keys, large strings, locks, large Redis keys and replies. */
  readonly heapBytes: number;
  readonly totalBytes: number;
  /** The part of `heapBytes` and of `totalBytes` that the stored replies of sessions take. */
  readonly replyBytes: number;
}

export function estimateMemory(
  store: Store,
  staged: Store,
  locks: Locks,
  redis: RedisData,
  replyBytes: number,
): MemoryUse {
  // A ticket (a holder or waiter of a lock) is a few objects and two strings.
  const otherBytes = 2 * locks.usedBytes + replyBytes;
  return {
    heapBytes: tableHeapBytes(store) + tableHeapBytes(staged) + redis.heapBytes + otherBytes,
    totalBytes: Math.ceil(tableBytes(store) + stagedBytes(staged) + redis.memoryBytes + otherBytes),
    replyBytes,
  };
}

export function tableBytes(store: Store): number {
  const { values, keyHeapBytes, unixTimeCount } = store.rows;
  const expiryBytes =
    store.expiries.size * EXPIRY_MEMORY_BYTES + unixTimeCount * Float64Array.BYTES_PER_ELEMENT;
  // A free row is no data. Until a new key reuses it, it is part of the measured overhead (R13).
  const rowBytes = store.size * ROW_MEMORY_BYTES;
  const valueBytes = Math.max(values.sizeBytes * SLOT_OVERHEAD, values.heapBytes);
  return rowBytes + keyHeapBytes + valueBytes + expiryBytes;
}

/**
 * Staged strings count as they do below feature level 8, so that an undo that fits before an upgrade
 * also fits after it. They need no space for sorting, and the remainder is part of the measured overhead (R13).
 */
function stagedBytes(staged: Store): number {
  const { size, rows, expiries } = staged;
  if (size === 0) return 0;
  const expiryBytes = expiryBytesOf(expiries.size, (rows.keyBytes * expiries.size) / size);
  const recordBytes = recordBytesOf(size, rows.keyBytes + rows.values.sizeBytes);
  return Math.max(recordBytes + expiryBytes, tableHeapBytes(staged));
}

function tableHeapBytes({ rows }: Store): number {
  return rows.keyHeapBytes + rows.values.heapBytes;
}
