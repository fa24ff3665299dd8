/**
 * Converts small keys between their records in memory and their pieces in a snapshot. Both hold the
 * same bytes for each item, so neither direction creates a string or an edit.
 *
 * The first piece of a large collection may look like a small key. Its order may then be wrong for a
 * small one, but the pieces that follow only add new items, and the collection sorts them when it grows.
 */

import { ByteReader } from '../../../base/codec/byte-reader.js';
import type { ByteWriter } from '../../../base/codec/byte-writer.js';
import { copyBytes } from '../../../base/codec/copy-bytes.js';
import { MAX_SLOT_VALUE_BYTES } from '../table/row-values.js';
import { isSmall, MAX_SMALL_SIZE } from './collections/leaf.js';
import {
  bodyOffsetOf,
  KEY_AT,
  MAX_RECORD_KEY_BYTES,
  readHead,
  writeHead,
  type RecordHead,
  type RecordType,
} from './directory/record.js';
import { EDIT_FORMATS, readScore } from './model/edit-codec.js';
import {
  readPieceKind,
  readPieceLifetime,
  writePieceKind,
  writePieceLifetime,
} from './key-piece.js';
import { smallFormatOf } from './model/values.js';

type SmallType = Exclude<RecordType, 'string'>;

/** The tag of the edit that adds an item. */
const TAGS: Record<SmallType, number> = {
  hash: EDIT_FORMATS.hashPut.tag,
  list: EDIT_FORMATS.listInsert.tag,
  set: EDIT_FORMATS.setAdd.tag,
  zset: EDIT_FORMATS.zsetPut.tag,
};
const TYPE_OF_TAG = new Map(Object.entries(TAGS).map(([type, tag]) => [tag, type as SmallType]));

const scratch = new Uint8Array(MAX_SLOT_VALUE_BYTES);

/** The bytes of the record's string, or of the edits that rebuild its collection. */
export function contentBytesInPiece(head: RecordHead, record: Uint8Array): number {
  // Each edit has a tag, and that of a list has a position as well.
  return record.length - bodyOffsetOf(head) + head.size * (head.type === 'list' ? 2 : 1);
}

export function writePieceOfRecord(writer: ByteWriter, record: Uint8Array): void {
  const head = readHead(record, 0);
  const { type, size, keyLength } = head;
  let at = bodyOffsetOf(head);
  writePieceKind(writer, type === 'string' ? 'string' : 'collection', head);
  writer.uint(keyLength);
  writer.range(record, KEY_AT, KEY_AT + keyLength);
  writePieceLifetime(writer, head);
  if (type === 'string') {
    writer.uint(record.length - at);
    writer.range(record, at, record.length);
    return;
  }
  const { hasValue, tailBytes } = smallFormatOf(type);
  const tag = TAGS[type];
  writer.uint(size);
  for (let index = 0; index < size; index++) {
    const nameEnd = endOfString(record, at);
    const end = (hasValue ? endOfString(record, nameEnd) : nameEnd) + tailBytes;
    writer.u8(tag);
    if (type === 'list') writer.u8(index);
    writer.range(record, at, end);
    at = end;
  }
}

/**
 * Passes the next piece if it is a small key, and returns its head. Otherwise it returns undefined, and
 * the caller must read the piece again in full. Throws `DecodeFailure`.
 */
export function skipSmallPiece(reader: ByteReader): RecordHead | undefined {
  return readSmallPiece(reader, undefined);
}

/** The bytes must be pieces that `skipSmallPiece` accepts. A record is valid only during its call. */
export function forEachRecord(
  pieces: Uint8Array,
  take: (head: RecordHead, record: Uint8Array) => void,
): void {
  const reader = new ByteReader(pieces);
  const copy = { end: 0 };
  while (reader.remainingBytes > 0) {
    const head = readSmallPiece(reader, copy)!;
    writeHead(scratch, 0, head);
    take(head, scratch.subarray(0, copy.end));
  }
}

/** With `copy`, this puts the key and the body into `scratch`, and says where they end. */
function readSmallPiece(
  reader: ByteReader,
  copy: { end: number } | undefined,
): RecordHead | undefined {
  const { source } = reader;
  const { kind, hasUnixTime } = readPieceKind(reader);
  const keyLength = skipString(reader);
  if (kind === 'continued' || keyLength > MAX_RECORD_KEY_BYTES) return undefined;
  if (copy !== undefined)
    copyBytes(source, reader.offset - keyLength, reader.offset, scratch, KEY_AT);
  const { expiry, unixMs } = readPieceLifetime(reader, hasUnixTime);
  const head = {
    type: 'string' as RecordType,
    size: 0,
    contentBytes: 0,
    keyLength,
    expiry,
    unixMs,
  };
  if (copy !== undefined) copy.end = bodyOffsetOf(head);
  if (kind === 'string') {
    head.contentBytes = skipString(reader);
    if (copy !== undefined) append(copy, reader, reader.offset - head.contentBytes);
    return isSmall(0, head.contentBytes) ? head : undefined;
  }
  head.size = reader.uint();
  const tag = source[reader.offset] ?? 0;
  const type = TYPE_OF_TAG.get(tag);
  if (type === undefined || head.size === 0 || head.size > MAX_SMALL_SIZE) return undefined;
  head.type = type;
  for (let index = 0; index < head.size; index++) {
    if (reader.u8() !== tag || (type === 'list' && reader.uint() !== index)) return undefined;
    const from = reader.offset;
    head.contentBytes += skipString(reader);
    if (type === 'hash') head.contentBytes += skipString(reader);
    else if (type === 'zset') readScore(reader);
    if (copy !== undefined) append(copy, reader, from);
  }
  return isSmall(head.size, head.contentBytes) ? head : undefined;
}

/** Copies what the reader has passed since `from`. */
function append(copy: { end: number }, reader: ByteReader, from: number): void {
  copyBytes(reader.source, from, reader.offset, scratch, copy.end);
  copy.end += reader.offset - from;
}

/** Returns the string's length. */
function skipString(reader: ByteReader): number {
  const length = reader.uint();
  reader.skip(length);
  return length;
}

function endOfString(record: Uint8Array, at: number): number {
  const first = record[at]!;
  return first < 0x80 ? at + 1 + first : at + 2 + (first & 0x7f) + (record[at + 1]! << 7);
}
