/**
 * Deletes the native keys in parts, for a flush that has too many of them for one log entry. It walks
 * the store's rows, and stops at those that existed at its start, so that it ends even while other
 * clients add keys.
 */

import { MAX_KEYS_PER_DELETE, MAX_SCAN_LIMIT } from '../../../base/limits.js';
import type { Cluster } from './cluster.js';

/** `onDeleted` gets the number of keys of each part, because a later part may fail. */
export async function deleteNativeKeys(
  cluster: Cluster,
  onDeleted: (count: number) => void,
): Promise<void> {
  let fromRow = 0;
  let endRow = Infinity;
  do {
    const page = await cluster.send({ kind: 'rows', fromRow, limit: MAX_SCAN_LIMIT, prefix: '' });
    for (let at = 0; at < page.keys.length; at += MAX_KEYS_PER_DELETE) {
      const keys = page.keys.slice(at, at + MAX_KEYS_PER_DELETE);
      const reply = await cluster.send({ kind: 'delete', keys });
      if (reply.kind === 'deleted') onDeleted(reply.count);
    }
    endRow = Math.min(endRow, page.rowCount);
    fromRow = page.nextRow;
  } while (fromRow !== 0 && fromRow < endRow);
}
