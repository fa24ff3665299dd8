/**
 * The rows as they were at one moment, given out in parts while the store goes on changing them.
 *
 * Before a record changes for the first time, its old bytes are put aside. A part is a copy of the
 * records, with those that were put aside laid over it. Parts and changes are both synchronous, so
 * nothing can tear a record. The content alone says where a part ends, never the time: all nodes
 * that freeze at the same index make the same parts.
 */

import { SNAPSHOT_CHUNK_BYTES } from '../../limits.js';
import { RowValues, type EncodedValue } from './row-values.js';
import { NO_EXPIRY, type Expiry } from '../model/expiry.js';
import { RECORD_BYTES } from '../model/record.js';

const RECORD_INTS = RECORD_BYTES / Int32Array.BYTES_PER_ELEMENT;

/** A key or a value that does not fit its record. */
export interface BesideRecord {
  readonly row: number;
  readonly key: string | undefined;
  readonly value: EncodedValue | undefined;
}

/** Neighbouring rows. Their bytes hold until the next part is made, or the store changes. */
export interface RowsPart {
  readonly kind: 'rows';
  readonly firstRow: number;
  /** One behind the other. */
  readonly records: Uint8Array;
  /** In the order of the rows. */
  readonly beside: readonly BesideRecord[];
  /** One for each row. It is absent if none of the rows has an expiry. */
  readonly expiries?: Float64Array | undefined;
}

/** The rows of today. */
export interface RowSource {
  readonly rowCount: number;
  /** It becomes record number `at` of `records`. */
  copyRecord(row: number, records: Int32Array, at: number): void;
  copyRecords(firstRow: number, records: Uint8Array): void;
  /** Undefined if the key is in the record. */
  keyBeside(row: number): string | undefined;
  /** False: none of these rows has ever had a key or a value beside its record. */
  mayHaveBeside(firstRow: number, endRow: number): boolean;
  readonly values: RowValues;
  expiryOf(row: number): Expiry;
  /** False if none of these rows has ever had an expiry. */
  mayHaveExpiry(firstRow: number, endRow: number): boolean;
  /** They need not hear of changes any more. */
  thaw(frozen: FrozenRows): void;
}

/** By the numbers of the records. A view for each of many rows would cost more than its bytes. */
export function copyRecord(from: Int32Array, fromAt: number, to: Int32Array, toAt: number): void {
  for (let i = 0; i < RECORD_INTS; i++)
    to[toAt * RECORD_INTS + i] = from[fromAt * RECORD_INTS + i]!;
}

/** Changes are gathered for so many rows together: no list gets long, and a part needs only one. */
const BLOCK_ROWS = SNAPSHOT_CHUNK_BYTES / RECORD_BYTES;
const FIRST_KEPT_ROWS = 64;

export class FrozenRows {
  readonly #source: RowSource;
  readonly #rowCount: number;
  /** By block; undefined if none of its rows has changed. */
  readonly #kept: (KeptRows | undefined)[];
  readonly #keptValues = new RowValues();
  /** Of the last part. */
  #given: readonly BesideRecord[] = [];
  /** Of one part after the other: 30 MB of garbage would make the engine look at the whole heap. */
  readonly #records: Int32Array;
  #keptBytes = 0;
  #nextRow = 0;

  constructor(source: RowSource) {
    this.#source = source;
    this.#rowCount = source.rowCount;
    this.#records = new Int32Array(Math.min(BLOCK_ROWS, source.rowCount) * RECORD_INTS);
    this.#kept = Array.from({ length: Math.ceil(source.rowCount / BLOCK_ROWS) });
  }

  /** What was put aside and is not given out yet: it would be garbage otherwise. */
  get keptBytes(): number {
    return this.#keptBytes + this.#keptValues.sizeBytes;
  }

  thaw(): void {
    this.#source.thaw(this);
  }

  /** The row is about to change. */
  keep(row: number): void {
    if (row < this.#nextRow || row >= this.#rowCount) return;
    const block = Math.floor(row / BLOCK_ROWS);
    const kept = (this.#kept[block] ??= new KeptRows(block * BLOCK_ROWS));
    if (kept.has(row)) return;
    this.#keptBytes += kept.add(row, this.#source);
    this.#keptValues.copyFrom(this.#source.values, row);
  }

  /** Undefined behind the last row. */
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
    const expiries = this.#expiriesOf(firstRow, endRow, kept);
    this.#nextRow = endRow;
    this.#given = beside;
    if (endRow === blockEnd) {
      this.#keptBytes -= kept?.sizeBytes ?? 0;
      this.#kept[block] = undefined;
    }
    return { kind: 'rows', firstRow, records, beside, ...(expiries && { expiries }) };
  }

  #expiriesOf(
    firstRow: number,
    endRow: number,
    kept: KeptRows | undefined,
  ): Float64Array | undefined {
    if (!this.#source.mayHaveExpiry(firstRow, endRow)) return undefined;
    const expiries = new Float64Array(endRow - firstRow);
    for (let row = firstRow; row < endRow; row++) {
      expiries[row - firstRow] = (kept?.has(row) === true ? kept : this.#source).expiryOf(row);
    }
    return expiries.some((expiry) => expiry !== NO_EXPIRY) ? expiries : undefined;
  }

  /** Ends the part before the row that would make it too large, unless it is the first. */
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
  readonly #isKept = new Uint8Array(BLOCK_ROWS / 8);
  readonly #keys = new Map<number, string>();
  /** By row within the block; it is allocated with the first expiry. */
  #expiries: Float64Array | undefined;
  #rows = new Int32Array(FIRST_KEPT_ROWS);
  #records = new Int32Array(FIRST_KEPT_ROWS * RECORD_INTS);
  #count = 0;
  sizeBytes = 0;

  constructor(firstRow: number) {
    this.#firstRow = firstRow;
  }

  has(row: number): boolean {
    const at = row - this.#firstRow;
    return ((this.#isKept[at >> 3]! >> (at & 7)) & 1) === 1;
  }

  /** How many bytes that takes. */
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
    if (expiry !== NO_EXPIRY) (this.#expiries ??= new Float64Array(BLOCK_ROWS))[at] = expiry;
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

/** At most. */
function keyBytes(key: string | undefined): number {
  return 3 * (key?.length ?? 0);
}
