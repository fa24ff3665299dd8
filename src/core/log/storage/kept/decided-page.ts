/**
 * Collects one page of decided entries from consecutive records of the log.
 *
 * Segments also hold entries that were never decided: a later append may have replaced them, or a
 * snapshot from another node may have skipped them. An entry therefore counts only once a later
 * record says that it is decided (D45).
 */

import {
  ENTRY_PREFIX_BYTES,
  entryAt,
  skipEntries,
  type StoredOperation,
} from '../format/batch-codec.ts';

export interface PageRange {
  readonly fromIdx: number;
  readonly toIdx: number;
  /** The first entry may exceed this size. */
  readonly maxBytes: number;
}

export class DecidedPage {
  /** A snapshot has skipped entries of the range, and the log continues at this index. */
  resumesAtIdx: number | undefined;
  readonly #range: PageRange;
  /** The log from the start of the range on, as of the last record. */
  readonly #entries: Uint8Array[] = [];
  #sizeBytes = 0;
  #decidedIdx = 0;

  constructor(range: PageRange) {
    this.#range = range;
  }

  get decided(): Uint8Array[] {
    return this.#entries.slice(0, Math.max(0, this.#decidedIdx - this.#range.fromIdx));
  }

  /** Whether no further record can add to `decided`. */
  get isComplete(): boolean {
    const { fromIdx, toIdx } = this.#range;
    if (this.resumesAtIdx !== undefined) return true;
    return this.#decidedIdx >= Math.min(toIdx, fromIdx + this.#entries.length + 1);
  }

  /** Applies a Batch record, after which the log has the length `acceptedIdx`. */
  add(record: Uint8Array, operations: readonly StoredOperation[], acceptedIdx: number): void {
    for (const operation of operations) {
      if (operation.kind === 'appendOnPrefix') this.#append(record, operation);
      else if (operation.kind === 'setDecidedIdx') {
        this.#decidedIdx = Math.min(operation.idx, acceptedIdx);
      } else if (operation.kind === 'setSnapshot') {
        if (operation.snapshotIdx <= Math.max(this.#decidedIdx, this.#range.fromIdx)) continue;
        this.resumesAtIdx = operation.snapshotIdx;
        return;
      }
    }
  }

  #append(record: Uint8Array, append: Extract<StoredOperation, { kind: 'appendOnPrefix' }>): void {
    const { fromIdx, toIdx, maxBytes } = this.#range;
    const entries = this.#entries;
    for (const replaced of entries.splice(Math.max(0, append.fromIdx - fromIdx))) {
      this.#sizeBytes -= ENTRY_PREFIX_BYTES + replaced.length;
    }
    const startIdx = fromIdx + entries.length;
    const endIdx = Math.min(toIdx, append.fromIdx + append.entryCount);
    if (append.fromIdx > startIdx || endIdx <= startIdx) return;
    let offset = skipEntries(record, append.entriesOffset, startIdx - append.fromIdx);
    for (let idx = startIdx; idx < endIdx; idx++) {
      const entry = entryAt(record, offset);
      const sizeBytes = ENTRY_PREFIX_BYTES + entry.length;
      if (entries.length > 0 && this.#sizeBytes + sizeBytes > maxBytes) return;
      entries.push(entry);
      this.#sizeBytes += sizeBytes;
      offset += sizeBytes;
    }
  }
}
