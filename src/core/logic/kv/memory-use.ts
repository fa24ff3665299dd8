/**
 * Estimates the memory that a state needs. The estimate depends on the state alone, not on garbage
 * or on shared objects, so it also holds for a follower and for a node that loads a snapshot.
 *
 * A row is the numbered slot of the store that holds one key and its value.
 */

import type { Locks } from './locks.js';
import type { RedisData } from './redis/redis-data.js';
import type { Store } from './store.js';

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
  locks: Locks,
  redis: RedisData,
  replyBytes: number,
): MemoryUse {
  const { values, keyHeapBytes, unixTimeCount } = store.rows;
  // A ticket (a holder or waiter of a lock) is a few objects and two strings.
  const lockBytes = 2 * locks.usedBytes;
  const expiryBytes =
    store.expiries.size * EXPIRY_MEMORY_BYTES + unixTimeCount * Float64Array.BYTES_PER_ELEMENT;
  // A free row is no data. Until a new key reuses it, it is part of the measured overhead (R13).
  const rowBytes = store.size * ROW_MEMORY_BYTES;
  const valueBytes = Math.max(values.sizeBytes * SLOT_OVERHEAD, values.heapBytes);
  return {
    heapBytes: keyHeapBytes + values.heapBytes + lockBytes + redis.heapBytes + replyBytes,
    totalBytes: Math.ceil(
      rowBytes +
        keyHeapBytes +
        valueBytes +
        expiryBytes +
        lockBytes +
        redis.memoryBytes +
        replyBytes,
    ),
    replyBytes,
  };
}
