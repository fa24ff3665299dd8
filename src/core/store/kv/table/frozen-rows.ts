/**
 * A copy-on-write view of the rows, which is read in parts while the store keeps changing them. A
 * row is a numbered slot of the store: a fixed-size record with one key and its value. What does
 * not fit the record is stored outside ("beside") it.
 *
 * Before a row changes for the first time, its old record is saved. A part is a copy of the live
 * records, overlaid with the saved ones. Reading a part and changing a row are both synchronous, so
 * no record can be torn. Part boundaries depend only on the content and never on timing, so all
 * nodes that freeze at the same index produce the same parts.
 */

import { SNAPSHOT_CHUNK_BYTES } from '../../../base/limits.ts';
import { Arena } from './arena.ts';
import type { EncodedValue } from '../model/value.ts';
import { RowValues } from './row-values.ts';
import { NO_EXPIRY, type Expiry } from '../model/expiry.ts';
import { FREE, KEY_LENGTH_AT, RECORD_BYTES } from '../model/record.ts';

const RECORD_INTS = RECORD_BYTES / Int32Array.BYTES_PER_ELEMENT;

/** A key or value that does not fit its row's record, and is stored outside it. */
export interface BesideRecord {
  readonly row: number;
  readonly key: string | undefined;
  readonly value: EncodedValue | undefined;
}

/** Consecutive rows. The bytes are valid until the next part is read or the store changes. */
export interface RowsPart {
  readonly kind: 'rows';
  readonly firstRow: number;
  /** The records of the rows, concatenated. */
  readonly records: Uint8Array;
  /** The keys and values that are stored outside these records, in row order. */
  readonly beside: readonly BesideRecord[];
  /** The expiry of each row. Absent if none of the rows has one. */
  readonly expiries?: Float64Array | undefined;
  /** The Unix time of each row's expiry, or 0. Absent if none of the rows has one. */
  readonly unixTimes?: Float64Array | undefined;
}

/** The live rows, which a frozen view reads from. */
export interface RowSource {
  readonly rowCount: number;
  readonly minVersion: number;
  /** Copies the row's record to position `at` of `records`. */
  copyRecord(row: number, records: Int32Array, at: number): void;
  copyRecords(firstRow: number, records: Uint8Array): void;
  /** The row's key if it is stored outside the record, or else undefined. */
  keyBeside(row: number): string | undefined;
  /** False if none of these rows has ever had a key or value outside its record. */
  mayHaveBeside(firstRow: number, endRow: number): boolean;
  readonly values: RowValues;
  expiryOf(row: number): Expiry;
  unixTimeOf(row: number): number;
  readonly unixTimeCount: number;
  /** False if none of these rows has ever had an expiry. */
  mayHaveExpiry(firstRow: number, endRow: number): boolean;
  /** Stops notifying `frozen` of changes. */
  thaw(frozen: FrozenRows): void;
}

/** Copies a record by position. A loop is cheaper than creating a view for each row. */
export function copyRecord(from: Int32Array, fromAt: number, to: Int32Array, toAt: number): void {
  for (let i = 0; i < RECORD_INTS; i++)
    to[toAt * RECORD_INTS + i] = from[fromAt * RECORD_INTS + i]!;
}

/** Saved rows are grouped in blocks of this size, so each list is short and a part needs one. */
const BLOCK_ROWS = SNAPSHOT_CHUNK_BYTES / RECORD_BYTES;
const FIRST_KEPT_ROWS = 64;

export class FrozenRows {
  readonly #source: RowSource;
  readonly #rowCount: number;
  readonly #minVersion: number;
  readonly #hasUnixTimes: boolean;
  /** The saved rows of each block, or undefined if none of its rows has changed. */
  readonly #kept: (KeptRows | undefined)[];
  readonly #keptValues = new RowValues();
  readonly #arena = new Arena();
  /** The out-of-record data of the last part, whose saved values the next call releases. */
  #given: readonly BesideRecord[] = [];
  /** One buffer for all parts, because tens of megabytes of garbage would trigger a full GC. */
  readonly #records: Int32Array;
  #keptBytes = 0;
  #nextRow = 0;

  constructor(source: RowSource) {
    this.#source = source;
    this.#rowCount = source.rowCount;
    this.#minVersion = source.minVersion;
    this.#hasUnixTimes = source.unixTimeCount > 0;
    this.#records = new Int32Array(Math.min(BLOCK_ROWS, source.rowCount) * RECORD_INTS);
    this.#kept = Array.from({ length: Math.ceil(source.rowCount / BLOCK_ROWS) });
  }

  /** The memory for saved rows that have not been read yet. */
  get keptBytes(): number {
    return this.#keptBytes + this.#keptValues.sizeBytes;
  }

  thaw(): void {
    this.#source.thaw(this);
  }

  /** Saves the row's current content if it is still needed. Call this before the row changes. */
  keep(row: number): void {
    if (row < this.#nextRow || row >= this.#rowCount) return;
    const block = Math.floor(row / BLOCK_ROWS);
    const kept = (this.#kept[block] ??= new KeptRows(block * BLOCK_ROWS, this.#arena));
    if (kept.has(row)) return;
    this.#keptBytes += kept.add(row, this.#source);
    this.#keptValues.copyFrom(this.#source.values, row);
  }

  /** Returns the next part, or undefined after the last row. */
  next(): RowsPart | undefined {
    for (const { row } of this.#given) this.#keptValues.remove(row);
    const firstRow = this.#nextRow;
    if (firstRow >= this.#rowCount) return undefined;
    const block = Math.floor(firstRow / BLOCK_ROWS);
    const blockEnd = Math.min((block + 1) * BLOCK_ROWS, this.#rowCount);
    const kept = this.#kept[block];
    const { beside, endRow } = this.#besideFrom(firstRow, blockEnd, kept);
    const records = new Uint8Array(this.#records.buffer, 0, (endRow - firstRow) * RECORD_BYTES);
    this.#source.copyRecords(firstRow, records);
    kept?.layOver(this.#records, firstRow, endRow);
    if (this.#minVersion > 0) raiseVersions(records, this.#minVersion);
    const expiries = this.#columnOf('expiryOf', firstRow, endRow, kept);
    const unixTimes = this.#hasUnixTimes && this.#columnOf('unixTimeOf', firstRow, endRow, kept);
    this.#nextRow = endRow;
    this.#given = beside;
    if (endRow === blockEnd) {
      this.#keptBytes -= kept?.sizeBytes ?? 0;
      this.#kept[block] = undefined;
    }
    return {
      kind: 'rows',
      firstRow,
      records,
      beside,
      ...(expiries && { expiries }),
      ...(unixTimes && { unixTimes }),
    };
  }

  /** Returns undefined if the column is 0 in all of these rows. */
  #columnOf(
    column: 'expiryOf' | 'unixTimeOf',
    firstRow: number,
    endRow: number,
    kept: KeptRows | undefined,
  ): Float64Array | undefined {
    if (!this.#source.mayHaveExpiry(firstRow, endRow)) return undefined;
    const times = new Float64Array(endRow - firstRow);
    for (let row = firstRow; row < endRow; row++) {
      times[row - firstRow] = (kept?.has(row) === true ? kept : this.#source)[column](row);
    }
    return times.some((time) => time !== 0) ? times : undefined;
  }

  /**
   * Collects a part's out-of-record data, and ends the part before it gets too large. A part always
   * has at least one row.
   */
  #besideFrom(
    firstRow: number,
    blockEnd: number,
    kept: KeptRows | undefined,
  ): { readonly beside: readonly BesideRecord[]; readonly endRow: number } {
    const beside: BesideRecord[] = [];
    const source = this.#source;
    if (!source.mayHaveBeside(firstRow, blockEnd)) return { beside, endRow: blockEnd };
    let sizeBytes = 0;
    for (let row = firstRow; row < blockEnd; row++) {
      const isKept = kept?.has(row) === true;
      const key = isKept ? kept.keyBeside(row) : source.keyBeside(row);
      const value = (isKept ? this.#keptValues : source.values).encodedOf(row);
      sizeBytes += RECORD_BYTES + keyBytes(key) + (value?.bytes.length ?? 0);
      if (sizeBytes > SNAPSHOT_CHUNK_BYTES && row > firstRow) return { beside, endRow: row };
      if (key !== undefined || value !== undefined) beside.push({ row, key, value });
    }
    return { beside, endRow: blockEnd };
  }
}

/** The old records of a block of rows, in the order in which they were changed. */
class KeptRows {
  readonly #firstRow: number;
  readonly #arena: Arena;
  readonly #isKept: Uint8Array;
  readonly #keys = new Map<number, string>();
  /** The saved expiries by row within the block. Allocated when the first one is saved. */
  #expiries: Float64Array | undefined;
  #unixTimes: Float64Array | undefined;
  #rows: Int32Array;
  #records: Int32Array;
  #count = 0;
  sizeBytes = 0;

  /** The first writes after a freeze reach many blocks at once, so their arrays share buffers. */
  constructor(firstRow: number, arena: Arena) {
    this.#firstRow = firstRow;
    this.#arena = arena;
    this.#isKept = arena.allocate(Uint8Array, BLOCK_ROWS / 8);
    this.#rows = arena.allocate(Int32Array, FIRST_KEPT_ROWS);
    this.#records = arena.allocate(Int32Array, FIRST_KEPT_ROWS * RECORD_INTS);
  }

  has(row: number): boolean {
    const at = row - this.#firstRow;
    return ((this.#isKept[at >> 3]! >> (at & 7)) & 1) === 1;
  }

  /** Saves the row, and returns how many bytes that uses. */
  add(row: number, source: RowSource): number {
    const at = row - this.#firstRow;
    this.#isKept[at >> 3]! |= 1 << (at & 7);
    if (this.#count === this.#rows.length) this.#grow();
    this.#rows[this.#count] = row;
    source.copyRecord(row, this.#records, this.#count);
    this.#count += 1;
    const key = source.keyBeside(row);
    if (key !== undefined) this.#keys.set(row, key);
    const expiry = source.expiryOf(row);
    if (expiry !== NO_EXPIRY)
      (this.#expiries ??= this.#arena.allocate(Float64Array, BLOCK_ROWS))[at] = expiry;
    const unixMs = source.unixTimeOf(row);
    if (unixMs > 0)
      (this.#unixTimes ??= this.#arena.allocate(Float64Array, BLOCK_ROWS))[at] = unixMs;
    const sizeBytes = RECORD_BYTES + 4 + keyBytes(key);
    this.sizeBytes += sizeBytes;
    return sizeBytes;
  }

  keyBeside(row: number): string | undefined {
    return this.#keys.get(row);
  }

  expiryOf(row: number): Expiry {
    return this.#expiries?.[row - this.#firstRow] ?? NO_EXPIRY;
  }

  unixTimeOf(row: number): number {
    return this.#unixTimes?.[row - this.#firstRow] ?? 0;
  }

  layOver(records: Int32Array, firstRow: number, endRow: number): void {
    for (let i = 0; i < this.#count; i++) {
      const row = this.#rows[i]!;
      if (row >= firstRow && row < endRow) copyRecord(this.#records, i, records, row - firstRow);
    }
  }

  #grow(): void {
    const rows = new Int32Array(2 * this.#rows.length);
    rows.set(this.#rows);
    this.#rows = rows;
    const records = new Int32Array(2 * this.#records.length);
    records.set(this.#records);
    this.#records = records;
  }
}

/** `records` must begin at the start of its buffer. */
function raiseVersions(records: Uint8Array, minVersion: number): void {
  const words = new Float64Array(records.buffer);
  for (let at = 0; at < records.length; at += RECORD_BYTES) {
    if (records[at + KEY_LENGTH_AT] !== FREE) words[at / 8] = Math.max(words[at / 8]!, minVersion);
  }
}

/** An upper bound for the key's UTF-8 size. */
function keyBytes(key: string | undefined): number {
  return 3 * (key?.length ?? 0);
}
