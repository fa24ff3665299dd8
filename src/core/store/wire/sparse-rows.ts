/**
 * A compact encoding for rows that are mostly free, so that deleting keys shrinks snapshots (D43).
 * A row is a numbered slot of the store, with a fixed-size record for one key. The rows of deleted
 * keys are free, and form a linked list.
 *
 * Encoding, with `|` between consecutive fields:
 *
 *     row count | for each row: 0, its record and its expiry, or else its link to the next free row
 *
 * A link is the distance d to that row (a link to row -1 ends the list), as 2d if d is positive and
 * as -2d - 1 if not.
 */

import type { ByteReader } from '../../base/codec/byte-reader.ts';
import type { ByteWriter } from '../../base/codec/byte-writer.ts';
import { NO_EXPIRY, readExpiry, writeExpiry } from '../kv/model/expiry.ts';
import { countKeys, FREE, KEY_LENGTH_AT, RECORD_BYTES } from '../kv/model/record.ts';
import type { RowsPart } from '../kv/table/frozen-rows.ts';
import { MAX_SNAPSHOT_CHUNK_ITEMS } from '../../base/limits.ts';

type Records = Pick<RowsPart, 'records' | 'expiries'>;

export function isSparse({ records }: RowsPart): boolean {
  return 2 * countKeys(records) * RECORD_BYTES <= records.length;
}

export function writeSparseRecords(writer: ByteWriter, part: RowsPart): void {
  const { firstRow, records, expiries } = part;
  const view = new DataView(records.buffer, records.byteOffset, records.length);
  const count = records.length / RECORD_BYTES;
  writer.uint(count);
  for (let at = 0; at < count; at++) {
    const from = at * RECORD_BYTES;
    if (records[from + KEY_LENGTH_AT] === FREE) {
      const distance = view.getFloat64(from, true) - (firstRow + at);
      writer.uint(distance > 0 ? 2 * distance : -2 * distance - 1);
    } else {
      writer.uint(0);
      writer.fixedBytes(records.subarray(from, from + RECORD_BYTES));
      writeExpiry(writer, expiries?.[at] ?? NO_EXPIRY);
    }
  }
}

export function readSparseRecords(reader: ByteReader, firstRow: number): Records {
  const count = reader.uintUpTo(MAX_SNAPSHOT_CHUNK_ITEMS, 'row count');
  const records = new Uint8Array(count * RECORD_BYTES);
  const view = new DataView(records.buffer);
  let expiries: Float64Array | undefined;
  for (let at = 0; at < count; at++) {
    const from = at * RECORD_BYTES;
    const link = reader.uint();
    if (link > 0) {
      view.setFloat64(from, firstRow + at + (link % 2 === 0 ? link / 2 : -(link + 1) / 2), true);
      records[from + KEY_LENGTH_AT] = FREE;
      continue;
    }
    records.set(reader.fixedBytes(RECORD_BYTES), from);
    const expiry = readExpiry(reader);
    if (expiry !== NO_EXPIRY) (expiries ??= new Float64Array(count))[at] = expiry;
  }
  return expiries === undefined ? { records } : { records, expiries };
}
