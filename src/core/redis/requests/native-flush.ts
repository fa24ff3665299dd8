/**
 * Deletes the native keys in parts, for a flush that has too many of them for one log entry. It walks
 * the store's rows, and stops at those that existed at its start, so that it ends even while other
 * clients add keys.
 */

import { bytesOfText } from '../../codec/byte-string.js';
import { OmnikvError, UnknownOutcomeError } from '../../errors.js';
import { CommandError } from '../../keyspace/model/errors.js';
import { MAX_KEYS_PER_DELETE, MAX_SCAN_LIMIT } from '../../limits.js';
import type { Cluster } from './cluster.js';

export async function deleteNativeKeys(cluster: Cluster): Promise<void> {
  let count = 0;
  let fromRow = 0;
  let endRow = Infinity;
  try {
    do {
      const page = await cluster.send({ kind: 'rows', fromRow, limit: MAX_SCAN_LIMIT, prefix: '' });
      for (let at = 0; at < page.keys.length; at += MAX_KEYS_PER_DELETE) {
        const keys = page.keys.slice(at, at + MAX_KEYS_PER_DELETE);
        const reply = await cluster.send({ kind: 'delete', keys });
        if (reply.kind === 'deleted') count += reply.count;
      }
      endRow = Math.min(endRow, page.rowCount);
      fromRow = page.nextRow;
    } while (fromRow !== 0 && fromRow < endRow);
  } catch (error) {
    if (count === 0 || !(error instanceof OmnikvError) || error instanceof UnknownOutcomeError)
      throw error;
    // The usual error would say that nothing has happened.
    throw new CommandError(
      `ERR omnikv deleted ${count} keys and then stopped: ${bytesOfText(error.message)}`,
    );
  }
}
