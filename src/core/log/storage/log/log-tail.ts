/**
 * Caches the end of the log in memory: all entries that are not written yet, and the most recent
 * records up to a budget.
 *
 * An extent is the run of entries that one append added, and extents are numbered in log order. The
 * cache has one block for each of the last extents. A block that is not durable is never evicted,
 * because it cannot be read from a segment yet. The block of a record is a view of the write
 * buffer, so caching it needs no copy.
 */

/** Entries that were submitted but are not yet encoded in a record. */
export interface PendingBlock {
  readonly kind: 'pending';
  readonly encoded: readonly Uint8Array[];
}

/** The bytes of a whole record, header included. */
export interface RecordBlock {
  readonly kind: 'record';
  readonly bytes: Uint8Array;
  readonly entriesOffset: number;
  readonly lsn: number;
  /**
   * The entries as they were submitted, kept for the newest small records. Those are read at once
   * to be sent and applied, which then needs no new view of each entry.
   */
  encoded?: readonly Uint8Array[] | undefined;
}

export type Block = PendingBlock | RecordBlock;

/** The estimated memory use of a block in addition to its bytes. */
const BLOCK_OVERHEAD_BYTES = 200;
/** How many records keep `encoded`, and the largest size of such a record. */
const RECENT_RECORDS = 3;
const MAX_RECENT_RECORD_BYTES = 512 * 1_024;

export class LogTail {
  readonly #budgetBytes: number;
  /** `#blocks[#head + i]` belongs to extent `#firstExtent + i`. */
  #blocks: (Block | undefined)[] = [];
  #head = 0;
  #firstExtent: number;
  #recordBytes = 0;

  /** Extents before `firstExtent` are not cached. */
  constructor(budgetBytes: number, firstExtent: number) {
    this.#budgetBytes = budgetBytes;
    this.#firstExtent = firstExtent;
  }

  /** Undefined if the extent must be read from its segment. */
  block(extent: number): Block | undefined {
    return extent < this.#firstExtent
      ? undefined
      : this.#blocks[this.#head + extent - this.#firstExtent];
  }

  push(block: PendingBlock): void {
    this.#blocks.push(block);
  }

  /** Drops the blocks of all extents from `nextExtent` on, after the log was truncated. */
  cut(nextExtent: number): void {
    while (this.#firstExtent + this.#blocks.length - this.#head > nextExtent) {
      if (this.#blocks.length === this.#head) {
        this.#firstExtent = nextExtent;
        return;
      }
      this.#forget(this.#blocks.pop());
    }
  }

  /** Replaces a pending block with the record that now holds its entries. */
  replace(extent: number, block: RecordBlock): void {
    if (block.bytes.length > MAX_RECENT_RECORD_BYTES) block.encoded = undefined;
    const older = this.block(extent - RECENT_RECORDS);
    if (older?.kind === 'record') older.encoded = undefined;
    this.#blocks[this.#head + extent - this.#firstExtent] = block;
    this.#recordBytes += block.bytes.length + BLOCK_OVERHEAD_BYTES;
  }

  /** Drops the oldest durable records until the cache is within its budget. */
  evict(durableLsn: number): void {
    while (this.#recordBytes > this.#budgetBytes && this.#head < this.#blocks.length) {
      const oldest = this.#blocks[this.#head];
      if (oldest?.kind !== 'record' || oldest.lsn > durableLsn) return;
      this.#dropOldest();
    }
    this.#closeUp();
  }

  /** Drops the blocks before `firstExtent`, durable or not, because a snapshot replaces them. */
  dropBefore(firstExtent: number): void {
    while (this.#firstExtent < firstExtent && this.#head < this.#blocks.length) this.#dropOldest();
    this.#closeUp();
  }

  #dropOldest(): void {
    this.#forget(this.#blocks[this.#head]);
    this.#blocks[this.#head] = undefined;
    this.#head += 1;
    this.#firstExtent += 1;
  }

  #closeUp(): void {
    if (this.#head > 1_024 && this.#head * 2 > this.#blocks.length) {
      this.#blocks = this.#blocks.slice(this.#head);
      this.#head = 0;
    }
  }

  #forget(block: Block | undefined): void {
    if (block?.kind === 'record') this.#recordBytes -= block.bytes.length + BLOCK_OVERHEAD_BYTES;
  }
}
