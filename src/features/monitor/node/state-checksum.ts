/** Lets Prometheus compare the states of the nodes, as `omnikv status` does (D38). */

import { createHash } from 'node:crypto';

import type { SnapshotDigestsStatus } from '../../../core/store/wire/node-status.ts';
import type { Exposition } from '../../../core/node/server/exposition.ts';

/**
 * The metrics need no credential, and the difference of two digests can reveal a changed value, so
 * only 16 bits of a hash are exported. A label with the index would create a series for each snapshot.
 */
export function writeStateChecksum(
  out: Exposition,
  digests: SnapshotDigestsStatus | undefined,
): void {
  const last = digests?.made.at(-1);
  const labels = { format: digests?.format ?? 0 };
  const hash = last && createHash('sha256').update(`${last.snapshotIdx} ${last.digest}`).digest();
  out.gauge('omnikv_state_checksum_index', 'The index of the last state that has a checksum.', [
    [labels, last?.snapshotIdx],
  ]);
  out.gauge('omnikv_state_checksum', 'A checksum of that state and its index.', [
    [labels, hash?.readUInt16BE()],
  ]);
}
