/** Tells whether two reads of a server have found the same keys. */

import { MAX_SKEW_MS, type KeyPlace, type WallClock } from '../../redis/key-readers/index.ts';
import { NameIndex } from './compare.ts';
import type { ImportData, ImportItem } from './import-data.ts';
import {
  DEADLINE_TOLERANCE_MS,
  digestAt,
  isSameDeadline,
  summariesOf,
  type KeySummary,
} from './key-summary.ts';
import { Spool } from './spool.ts';

const SUMMARY_BYTES = 128;
const FIELD_BYTES = 48;

/** A key or a field that has expired meanwhile is no change. */
export async function isSameRead(
  first: Pick<ImportData, 'keyCount' | 'keys' | 'read'>,
  second: AsyncIterable<readonly ImportItem[]>,
  clock: WallClock,
  isSelected: (place: KeyPlace) => boolean = () => true,
): Promise<boolean> {
  // What may have expired is known only when the second read has ended.
  const later = new Spool<KeySummary>();
  try {
    for await (const run of summariesOf(second)) {
      for (const key of run.filter(isSelected))
        later.add(key, SUMMARY_BYTES + key.key.length + FIELD_BYTES * key.fields.size);
    }
    const endMs = clock() + MAX_SKEW_MS + DEADLINE_TOLERANCE_MS;
    const index = new NameIndex(first.keyCount, first.keys());
    const digests = new Float64Array(index.size);
    const deadlines = new Float64Array(index.size);
    const isAwaited = new Uint8Array(index.size);
    for await (const run of summariesOf(first.read())) {
      for (const key of run.filter(isSelected)) {
        const at = index.positionOf(key);
        digests[at] = digestAt(key, endMs);
        deadlines[at] = key.expiresAtMs ?? Infinity;
        isAwaited[at] = Number(key.endsAtMs > endMs);
      }
    }
    for (const run of later.runs()) {
      for (const key of run) {
        const at = index.positionOf(key);
        if (at < 0 || digests[at] !== digestAt(key, endMs)) return false;
        if (!isSameDeadline(deadlines[at]!, key.expiresAtMs ?? Infinity, endMs)) return false;
        isAwaited[at] = 0;
      }
    }
    return !isAwaited.includes(1);
  } finally {
    later.close();
  }
}
