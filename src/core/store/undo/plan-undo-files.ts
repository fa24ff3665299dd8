/** Chooses the files that stay for an undo, within the node's two bounds (Y51). */

import { UNBOUNDED_FLUSH_COUNT } from '../../base/limits.ts';
import type { FlushDropReason } from '../wire/kept-flushes.ts';
import type { RecordRow } from './flush-record.ts';
import { largestFirst, lastOfEach, rankFlushes } from './rank-flushes.ts';

export interface UndoFileSizes {
  /** The compacted segments that exist, by number. Those from `firstLiveSeq` on cost nothing. */
  readonly segments: ReadonlyMap<number, number>;
  readonly firstLiveSeq: number;
  /** The replaced snapshots, by index. Any other snapshot costs nothing. */
  readonly snapshots: ReadonlyMap<number, number>;
  /** The bound on all files. */
  readonly diskBytes: number;
  /** The bound on the files that no exempt flush needs. */
  readonly maxBytes: number;
  /** Either the largest flushes are exempt, or the latest one of each database. */
  readonly exempt: 'largest' | 'latest';
}

export interface UndoFilePlan {
  readonly seqs: ReadonlySet<number>;
  readonly dropped: ReadonlyMap<RecordRow, FlushDropReason>;
}

/** `rows` is the whole record, because flushes without files also show what is routine. */
export function planUndoFiles(rows: readonly RecordRow[], sizes: UndoFileSizes): UndoFilePlan {
  const ranked = rankFlushes(rows.filter(({ change }) => change.change === 'flushed'));
  const lost = new Map<RecordRow, FlushDropReason>();
  for (;;) {
    const flushes = rows.filter((row) => row.base !== undefined && !lost.has(row));
    const exempt =
      sizes.exempt === 'latest'
        ? [...lastOfEach(flushes)]
        : largestFirst(flushes).slice(0, UNBOUNDED_FLUSH_COUNT);
    const files = new Selection(sizes, exempt);
    const dropped = new Map(lost);
    for (const flush of ranked) {
      const reason = lost.get(flush) ?? files.addStateBefore(flush);
      if (reason !== undefined) dropped.set(flush, reason);
    }
    const unfit = exempt.filter((flush) => dropped.has(flush));
    if (unfit.length === 0) {
      files.addLogAfter(flushes.filter((flush) => !dropped.has(flush)));
      return { seqs: files.seqs, dropped };
    }
    // A flush that cannot stay passes its exemption on.
    for (const flush of unfit) lost.set(flush, dropped.get(flush)!);
  }
}

/** The files that have been chosen so far. A file that several flushes need counts once. */
class Selection {
  readonly seqs = new Set<number>();
  readonly #snapshotIndices = new Set<number>();
  readonly #sizes: UndoFileSizes;
  readonly #exemptSeqs: ReadonlySet<number>;
  readonly #exemptSnapshots: ReadonlySet<number>;
  #totalBytes = 0;
  #boundedBytes = 0;

  constructor(sizes: UndoFileSizes, exempt: readonly RecordRow[]) {
    this.#sizes = sizes;
    this.#exemptSeqs = new Set(exempt.flatMap((flush) => this.#seqsOf(flush)));
    this.#exemptSnapshots = new Set(exempt.map(({ base }) => base!.snapshotIdx));
  }

  /** Adds all files of the state, or none and returns why. */
  addStateBefore(flush: RecordRow): FlushDropReason | undefined {
    return this.#add(this.#seqsOf(flush), flush.base!.snapshotIdx);
  }

  /** The jobs after a flush need all the later log, which is shortest for the last flush. */
  addLogAfter(flushes: readonly RecordRow[]): void {
    let endSeq = this.#sizes.firstLiveSeq;
    for (const { base } of flushes.toReversed()) {
      const { snapshotIdx, lastSeq = Infinity } = base!;
      for (let seq = lastSeq + 1; seq < endSeq && this.#add([seq], snapshotIdx) === undefined;)
        seq++;
      endSeq = Math.min(endSeq, lastSeq + 1);
    }
  }

  #add(seqs: readonly number[], snapshotIdx: number): FlushDropReason | undefined {
    const { segments, snapshots, diskBytes, maxBytes } = this.#sizes;
    const added = seqs.filter((seq) => !this.seqs.has(seq));
    if (added.some((seq) => !segments.has(seq))) return 'missing';
    let sizeBytes = this.#snapshotIndices.has(snapshotIdx) ? 0 : (snapshots.get(snapshotIdx) ?? 0);
    let boundedBytes = this.#exemptSnapshots.has(snapshotIdx) ? 0 : sizeBytes;
    for (const seq of added) {
      sizeBytes += segments.get(seq)!;
      if (!this.#exemptSeqs.has(seq)) boundedBytes += segments.get(seq)!;
    }
    if (this.#totalBytes + sizeBytes > diskBytes) return 'disk';
    if (this.#boundedBytes + boundedBytes > maxBytes) return 'limit';
    this.#totalBytes += sizeBytes;
    this.#boundedBytes += boundedBytes;
    this.#snapshotIndices.add(snapshotIdx);
    for (const seq of added) this.seqs.add(seq);
    return undefined;
  }

  #seqsOf({ base }: RecordRow): number[] {
    const { firstSeq, lastSeq = Infinity } = base!;
    const length = Math.min(lastSeq + 1, this.#sizes.firstLiveSeq) - firstSeq;
    return Array.from({ length }, (_, at) => firstSeq + at);
  }
}
