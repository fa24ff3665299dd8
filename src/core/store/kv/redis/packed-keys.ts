/**
 * Converts small keys between their records in memory and their pieces in a snapshot. Both hold the
 * same bytes for each item, so neither direction creates a string, an edit or a view.
 *
 * The first piece of a large collection may look like a small key. Its order may then be wrong for a
 * small one, but the pieces that follow only add new items, and the collection sorts them when it grows.
 */

import { ByteReader } from '../../../base/codec/byte-reader.ts';
import { readByteString, type ByteString } from '../../../base/codec/byte-string.ts';
import type { ByteWriter } from '../../../base/codec/byte-writer.ts';
import { copyBytes } from '../../../base/codec/copy-bytes.ts';
import { NO_EXPIRY, type Expiry } from '../model/expiry.ts';
import { isSmall, MAX_SMALL_SIZE } from './collections/leaf.ts';
import {
  bodyOffsetOf,
  KEY_AT,
  MAX_RECORD_KEY_BYTES,
  writeHead,
  type RecordHead,
  type RecordType,
} from './directory/record.ts';
import { EDIT_FORMATS, readScore } from './model/edit-codec.ts';
import {
  readPieceKind,
  readPieceLifetime,
  writePieceKind,
  writePieceLifetime,
} from './key-piece.ts';

/** The tags of the edits that add an item. */
const HASH_TAG = EDIT_FORMATS.hashPut.tag;
const LIST_TAG = EDIT_FORMATS.listInsert.tag;
const SET_TAG = EDIT_FORMATS.setAdd.tag;
const ZSET_TAG = EDIT_FORMATS.zsetPut.tag;
const SCORE_BYTES = 8;
/** Stands for a length that no small key can have. */
const TOO_LONG = 0x4000;

/** The bytes of the record's string, or of the edits that rebuild its collection. */
export function contentBytesInPiece(head: RecordHead, recordBytes: number): number {
  return recordBytes - bodyOffsetOf(head) + head.size * prefixBytesOf(tagOf(head.type));
}

/** `head` describes the record that is stored in `bytes` from `start` on. */
export function writePieceOfRecord(
  writer: ByteWriter,
  head: RecordHead,
  bytes: Uint8Array,
  start: number,
  recordBytes: number,
): void {
  const { type, size, keyLength } = head;
  let at = start + bodyOffsetOf(head);
  writePieceKind(writer, type === 'string' ? 'string' : 'collection', head);
  writer.uint(keyLength);
  writer.range(bytes, start + KEY_AT, start + KEY_AT + keyLength);
  writePieceLifetime(writer, head);
  const contentBytes = contentBytesInPiece(head, recordBytes);
  writer.uint(type === 'string' ? contentBytes : size);
  let to = writer.sizeBytes;
  const target = writer.claim(contentBytes);
  if (type === 'string') copyBytes(bytes, at, at + contentBytes, target, to);
  const tag = tagOf(type);
  for (let index = 0; index < size; index++) {
    target[to++] = tag;
    if (tag === LIST_TAG) target[to++] = index;
    const end = endOfItem(bytes, at, tag);
    copyBytes(bytes, at, end, target, to);
    to += end - at;
    at = end;
  }
}

/** Steps through consecutive pieces for as long as they are small keys. Its fields describe the current one. */
export class SmallKeyReader implements RecordHead {
  type: RecordType = 'string';
  size = 0;
  contentBytes = 0;
  keyLength = 0;
  expiry: Expiry = NO_EXPIRY;
  unixMs: number | undefined = undefined;
  /** The size of the string or the leaf, which lacks the tags and positions of the piece's edits. */
  bodyBytes = 0;
  /** The offset after the current piece. */
  end: number;
  readonly #bytes: Uint8Array;
  readonly #reader: ByteReader;
  #keyAt = 0;
  #contentAt = 0;

  constructor(bytes: Uint8Array, from = 0) {
    this.#bytes = bytes;
    this.#reader = new ByteReader(bytes);
    this.end = from;
  }

  /**
   * Moves to the next piece if there is one, and it is a small key. Otherwise only `end` stays valid, and
   * the caller must read that piece in full, which also reports its damage. May throw `DecodeFailure`.
   */
  next(): boolean {
    const reader = this.#reader;
    if (this.end === this.#bytes.length) return false;
    reader.skip(this.end - reader.offset);
    const { kind, hasUnixTime } = readPieceKind(reader);
    this.keyLength = reader.uint();
    if (kind === 'continued' || this.keyLength > MAX_RECORD_KEY_BYTES) return false;
    this.#keyAt = reader.offset;
    reader.skip(this.keyLength);
    ({ expiry: this.expiry, unixMs: this.unixMs } = readPieceLifetime(reader, hasUnixTime));
    const count = reader.uint();
    this.#contentAt = reader.offset;
    const end = kind === 'string' ? this.#passString(count) : this.#passItems(count);
    if (end > this.#bytes.length || !isSmall(this.size, this.contentBytes)) return false;
    this.end = end;
    return true;
  }

  get key(): ByteString {
    return readByteString(this.#bytes, this.#keyAt, this.#keyAt + this.keyLength);
  }

  /** Returns the key's string, or the leaf of its collection. `scratch` must have space for a record. */
  bodyOf(scratch: Uint8Array): ByteString {
    return readByteString(scratch, bodyOffsetOf(this), this.writeRecord(scratch));
  }

  /** Writes the key's record at the start of `target`, and returns its size. */
  writeRecord(target: Uint8Array): number {
    const bytes = this.#bytes;
    const bodyAt = bodyOffsetOf(this);
    writeHead(target, 0, this);
    copyBytes(bytes, this.#keyAt, this.#keyAt + this.keyLength, target, KEY_AT);
    if (this.type === 'string') copyBytes(bytes, this.#contentAt, this.end, target, bodyAt);
    const tag = tagOf(this.type);
    for (let left = this.size, at = this.#contentAt, to = bodyAt; left > 0; left--) {
      at += prefixBytesOf(tag);
      const end = endOfItem(bytes, at, tag);
      copyBytes(bytes, at, end, target, to);
      to += end - at;
      at = end;
    }
    return bodyAt + this.bodyBytes;
  }

  /** Returns the end of the string. */
  #passString(length: number): number {
    this.type = 'string';
    this.size = 0;
    this.contentBytes = this.bodyBytes = length;
    return this.#contentAt + length;
  }

  /** Returns the end of the edits, or an offset beyond the bytes unless each adds one item of one type. */
  #passItems(count: number): number {
    const bytes = this.#bytes;
    const beyond = bytes.length + 1;
    let at = this.#contentAt;
    if (count === 0 || count > MAX_SMALL_SIZE || at === bytes.length) return beyond;
    const tag = bytes[at]!;
    const type = typeOf(tag);
    if (type === undefined) return beyond;
    let contentBytes = 0;
    for (let index = 0; index < count; index++) {
      if (at + 1 >= bytes.length || bytes[at++] !== tag) return beyond;
      if (tag === LIST_TAG && bytes[at++] !== index) return beyond;
      for (let left = tag === HASH_TAG ? 2 : 1; left > 0; left--) {
        const length = lengthAt(bytes, at);
        contentBytes += length;
        at += length + (length < 0x80 ? 1 : 2);
      }
      if (tag !== ZSET_TAG) continue;
      if (at + SCORE_BYTES > bytes.length) return beyond;
      this.#reader.skip(at - this.#reader.offset);
      readScore(this.#reader);
      at += SCORE_BYTES;
    }
    this.type = type;
    this.size = count;
    this.contentBytes = contentBytes;
    this.bodyBytes = at - this.#contentAt - count * prefixBytesOf(tag);
    return at;
  }
}

/** A string has no items, so its tag is never used. */
function tagOf(type: RecordType): number {
  if (type === 'hash') return HASH_TAG;
  return type === 'list' ? LIST_TAG : type === 'set' ? SET_TAG : ZSET_TAG;
}

function typeOf(tag: number): RecordType | undefined {
  if (tag === HASH_TAG) return 'hash';
  if (tag === LIST_TAG) return 'list';
  return tag === SET_TAG ? 'set' : tag === ZSET_TAG ? 'zset' : undefined;
}

/** Each edit begins with its tag, and a list's edit continues with a position. */
function prefixBytesOf(tag: number): number {
  return tag === LIST_TAG ? 2 : 1;
}

/** Reads a length that may be damaged. One that is cut off, padded or has three bytes is `TOO_LONG`. */
function lengthAt(bytes: Uint8Array, at: number): number {
  if (at >= bytes.length) return TOO_LONG;
  const first = bytes[at]!;
  if (first < 0x80) return first;
  const second = at + 1 < bytes.length ? bytes[at + 1]! : 0;
  return second === 0 || second >= 0x80 ? TOO_LONG : (first & 0x7f) + (second << 7);
}

function endOfItem(bytes: Uint8Array, at: number, tag: number): number {
  const nameEnd = endOfString(bytes, at);
  if (tag === HASH_TAG) return endOfString(bytes, nameEnd);
  return tag === ZSET_TAG ? nameEnd + SCORE_BYTES : nameEnd;
}

function endOfString(bytes: Uint8Array, at: number): number {
  const first = bytes[at]!;
  return first < 0x80 ? at + 1 + first : at + 2 + (first & 0x7f) + (bytes[at + 1]! << 7);
}
