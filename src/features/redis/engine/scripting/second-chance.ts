/** The eviction of both script caches. Scripts in use outlive those that ran only once. */

export interface Evictable {
  /** Whether the entry was used since eviction last passed over it. */
  isUsed: boolean;
}

/**
 * Evicts from the front of the map until it has fewer than `maxCount` entries and `excessBytes` are
 * freed. An entry that was used moves to the back instead. `release` gets each evicted entry and
 * returns its size. The result is the number of bytes freed.
 */
export function evictUnused<Entry extends Evictable>(
  entries: Map<string, Entry>,
  maxCount: number,
  excessBytes: number,
  release: (entry: Entry) => number,
): number {
  let freedBytes = 0;
  for (const [key, entry] of entries) {
    if (entries.size < maxCount && freedBytes >= excessBytes) break;
    entries.delete(key);
    if (entry.isUsed) entries.set(key, entry);
    else freedBytes += release(entry);
    entry.isUsed = false;
  }
  return freedBytes;
}
