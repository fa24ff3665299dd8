/** Chooses the files that stay for an undo, within the node's two bounds (Y51). */

import { UNBOUNDED_FLUSH_COUNT } from '../../../base/limits.js';
import type { FlushDropReason } from '../../../logic/wire/kept-flushes.js';
import type { RecordRow } from './flush-record.js';

export interface FlushFileSizes {
  /** The compacted segments that exist, by number. Those from `firstLiveSeq` on cost nothing. */
  readonly segments: ReadonlyMap<number, number>;
  readonly firstLiveSeq: number;
  /** The replaced snapshots, by index. Any other snapshot costs nothing. */
  readonly snapshots: ReadonlyMap<number, number>;
  /** The bound on all files. */
  readonly diskBytes: number;
  /** The bound on what the largest flushes do not need. */
  readonly maxBytes: number;
}

export interface FlushFilePlan {
  readonly seqs: ReadonlySet<number>;
  readonly dropped: ReadonlyMap<RecordRow, FlushDropReason>;
}

/** Each of `flushes` must have a base. They are in the order of the log. */
export function planFlushFiles(
  flushes: readonly RecordRow[],
  { segments, firstLiveSeq, snapshots, diskBytes, maxBytes }: FlushFileSizes,
): FlushFilePlan {
  const [seqs, snapshotIndices] = [new Set<number>(), new Set<number>()];
  const dropped = new Map<RecordRow, FlushDropReason>();
  let [totalBytes, boundedBytes, keptCount] = [0, 0, 0];
  const take = (needed: number[], otherBytes: number, isBounded: boolean) => {
    const added = needed.filter((seq) => !seqs.has(seq));
    if (added.some((seq) => !segments.has(seq))) return 'missing';
    const sizeBytes = added.reduce((sum, seq) => sum + segments.get(seq)!, otherBytes);
    if (totalBytes + sizeBytes > diskBytes) return 'disk';
    if (isBounded && boundedBytes + sizeBytes > maxBytes) return 'limit';
    totalBytes += sizeBytes;
    if (isBounded) boundedBytes += sizeBytes;
    for (const seq of added) seqs.add(seq);
    return undefined;
  };
  for (const flush of flushes.toSorted((a, b) => b.change.sizeBytes - a.change.sizeBytes)) {
    const { snapshotIdx, firstSeq, lastSeq = Infinity } = flush.base!;
    const length = Math.min(lastSeq + 1, firstLiveSeq) - firstSeq;
    const reason = take(
      Array.from({ length }, (_, at) => firstSeq + at),
      snapshotIndices.has(snapshotIdx) ? 0 : (snapshots.get(snapshotIdx) ?? 0),
      keptCount >= UNBOUNDED_FLUSH_COUNT,
    );
    if (reason !== undefined) dropped.set(flush, reason);
    else {
      snapshotIndices.add(snapshotIdx);
      keptCount += 1;
    }
  }
  // The jobs after a flush need all the later log, which is shortest for the last flush.
  let endSeq = firstLiveSeq;
  for (const { base } of flushes.filter((flush) => !dropped.has(flush)).reverse()) {
    const startSeq = (base!.lastSeq ?? Infinity) + 1;
    for (let seq = startSeq; seq < endSeq && take([seq], 0, true) === undefined;) seq++;
    endSeq = Math.min(endSeq, startSeq);
  }
  return { seqs, dropped };
}
