/**
 * The Redis keys in a snapshot. A collection is stored as the edits that rebuild it, and a large
 * one continues over several parts. The parts depend only on the content, so all nodes write the
 * same bytes (D38).
 */

import { ByteReader } from '../../../base/codec/byte-reader.ts';
import type { ByteString } from '../../../base/codec/byte-string.ts';
import { ByteWriter } from '../../../base/codec/byte-writer.ts';
import { MAX_SNAPSHOT_REDIS_ITEMS, SNAPSHOT_CHUNK_BYTES } from '../../../base/limits.ts';
import { NO_EXPIRY, type Expiry } from '../model/expiry.ts';
import { FrozenKeys } from './directory/frozen-keys.ts';
import type { RecordSink, StoredKey } from './directory/key-directory.ts';
import { entryOfRecord, keyOfRecord, readHead, type StoredEntry } from './directory/record.ts';
import { readDatabase } from './effect-codec.ts';
import type { Edit } from './model/effect.ts';
import { readPiece, writeEdit, writePiece, type KeyPiece } from './key-piece.ts';
import { contentBytesInPiece, SmallKeyReader, writePieceOfRecord } from './packed-keys.ts';
import type { RedisData } from './redis-data.ts';
import { isString } from './model/values.ts';

export interface RedisKeysPart {
  readonly kind: 'redisKeys';
  readonly db: number;
  readonly pieces: readonly (KeyPiece | PackedPieces)[];
}

/** Consecutive small keys, which remain encoded. */
export interface PackedPieces {
  readonly bytes: Uint8Array;
  /** The expiry of each key. */
  readonly expiries: readonly Expiry[];
}

/** The estimated size of the kind, the lengths and the expiry of a piece. */
const PIECE_BYTES = 6;
/** Loading this many small keys is a short step. */
const MAX_PACKED_KEYS = 128;

/** Yields the parts for the keys of each database. */
export function* redisParts(databases: readonly Iterable<StoredKey>[]): Generator<RedisKeysPart> {
  for (const [db, keys] of databases.entries()) {
    const builder = new PartBuilder(db);
    for (const key of keys) {
      if (!(key instanceof Uint8Array)) yield* builder.add(key);
      else if (!builder.addRecord(key, 0, key.length)) {
        const named = { hash: 0, name: keyOfRecord(key, 0) };
        yield* builder.add(entryOfRecord(key, 0, key.length, named, 0));
      } else if (keys instanceof FrozenKeys) keys.offerRecords(builder);
    }
    if (!builder.isEmpty) yield builder.take();
  }
}

/** Ends a part before the string or edit that would make it too large. */
class PartBuilder implements RecordSink {
  readonly #db: number;
  readonly #scratch = new ByteWriter(new Uint8Array(0));
  /** The small keys since the last of `#pieces`. */
  readonly #packed = new ByteWriter(new Uint8Array(0));
  #expiries: Expiry[] = [];
  #pieces: (KeyPiece | PackedPieces)[] = [];
  #itemCount = 0;
  #sizeBytes = 0;

  constructor(db: number) {
    this.#db = db;
  }

  get isEmpty(): boolean {
    return this.#itemCount === 0;
  }

  /** Adds a record as `add` would add its key, unless the part would have to end first or in it. */
  addRecord(bytes: Uint8Array, at: number, recordBytes: number): boolean {
    const head = readHead(bytes, at);
    if (head.hasFieldExpiries === true) return false;
    const itemCount = this.#itemCount + Math.max(1, head.size);
    const sizeBytes =
      this.#sizeBytes + PIECE_BYTES + head.keyLength + contentBytesInPiece(head, recordBytes);
    if (itemCount > MAX_SNAPSHOT_REDIS_ITEMS || sizeBytes > SNAPSHOT_CHUNK_BYTES) return false;
    writePieceOfRecord(this.#packed, head, bytes, at, recordBytes);
    this.#expiries.push(head.expiry);
    this.#itemCount = itemCount;
    this.#sizeBytes = sizeBytes;
    return true;
  }

  /** Yields the parts that the entry completes. */
  *add({ name: key, value, expiry, unixMs }: StoredEntry): Generator<RedisKeysPart> {
    const keyBytes = PIECE_BYTES + key.length;
    this.#endPacked();
    if (isString(value)) {
      if (!this.#fits(keyBytes + value.length)) yield this.take();
      this.#pieces.push({ key, isContinued: false, expiry, unixMs, content: value.slice() });
      this.#count(keyBytes + value.length);
      return;
    }
    let edits: Edit[] | undefined;
    for (const edit of value.rebuild()) {
      const editBytes = this.#measure(edit);
      if (!this.#fits(editBytes + (edits === undefined ? keyBytes : 0))) yield this.take();
      if (edits === undefined || this.isEmpty) {
        const isContinued = edits !== undefined;
        edits = [];
        this.#pieces.push({
          key,
          isContinued,
          expiry: isContinued ? NO_EXPIRY : expiry,
          unixMs: isContinued ? undefined : unixMs,
          content: edits,
        });
        this.#sizeBytes += keyBytes;
      }
      edits.push(edit);
      this.#count(editBytes);
    }
  }

  take(): RedisKeysPart {
    this.#endPacked();
    const pieces = this.#pieces;
    this.#pieces = [];
    this.#itemCount = this.#sizeBytes = 0;
    return { kind: 'redisKeys', db: this.#db, pieces };
  }

  #endPacked(): void {
    if (this.#expiries.length === 0) return;
    this.#pieces.push({ bytes: this.#packed.copy(), expiries: this.#expiries });
    this.#packed.rewind(0);
    this.#expiries = [];
  }

  #fits(sizeBytes: number): boolean {
    if (this.#itemCount === MAX_SNAPSHOT_REDIS_ITEMS) return false;
    return this.isEmpty || this.#sizeBytes + sizeBytes <= SNAPSHOT_CHUNK_BYTES;
  }

  #count(sizeBytes: number): void {
    this.#itemCount += 1;
    this.#sizeBytes += sizeBytes;
  }

  #measure(edit: Edit): number {
    this.#scratch.rewind(0);
    writeEdit(this.#scratch, edit);
    return this.#scratch.sizeBytes;
  }
}

/** Decodes all keys of the part. */
export function* piecesOf({ pieces }: RedisKeysPart): Generator<KeyPiece, void> {
  for (const piece of pieces) {
    if (!('bytes' in piece)) yield piece;
    else
      for (const reader = new ByteReader(piece.bytes); reader.remainingBytes > 0;)
        yield readPiece(reader);
  }
}

/** The expiry of each key that begins in the part. */
export function expiriesOf({ pieces }: RedisKeysPart): readonly Expiry[] {
  const expiries: Expiry[] = [];
  for (const piece of pieces) {
    if ('bytes' in piece) expiries.push(...piece.expiries);
    else if (!piece.isContinued) expiries.push(piece.expiry);
  }
  return expiries;
}

/** Splits a part into equivalent ones, each with about `count` small keys, strings and edits at most. */
export function* splitRedisPart(part: RedisKeysPart, count: number): Generator<RedisKeysPart> {
  let pieces: (KeyPiece | PackedPieces)[] = [];
  let itemCount = 0;
  for (const piece of part.pieces.flatMap((each) => splitPiece(each, count))) {
    const size = 'bytes' in piece ? piece.expiries.length : sizeOf(piece.content);
    if (itemCount + size > count) {
      yield { ...part, pieces };
      pieces = [];
      itemCount = 0;
    }
    pieces.push(piece);
    itemCount += size;
  }
  yield { ...part, pieces };
}

function sizeOf(content: ByteString | readonly Edit[]): number {
  return typeof content === 'string' ? 1 : content.length;
}

function splitPiece(piece: KeyPiece | PackedPieces, count: number): (KeyPiece | PackedPieces)[] {
  if ('bytes' in piece) return [piece];
  const { key, content } = piece;
  if (typeof content === 'string' || content.length <= count) return [piece];
  const pieces = [{ ...piece, content: content.slice(0, count) }];
  for (let at = count; at < content.length; at += count) {
    pieces.push({
      key,
      isContinued: true,
      expiry: NO_EXPIRY,
      content: content.slice(at, at + count),
    });
  }
  return pieces;
}

/** Parts must be loaded in order. */
export function loadRedisPart(redis: RedisData, { db, pieces }: RedisKeysPart): void {
  const database = redis.writable(db);
  for (const piece of pieces) {
    if ('bytes' in piece) {
      database.load(piece.bytes);
      continue;
    }
    const { key, content } = piece;
    if (typeof content === 'string') database.put(key, content, piece);
    else {
      if (content.length > 0) database.edit(key, content);
      if (piece.expiry !== NO_EXPIRY) database.setLifetime(key, piece);
    }
  }
}

export function writeRedisPart(writer: ByteWriter, { db, pieces }: RedisKeysPart): void {
  writer.uint(db);
  for (const piece of pieces) {
    if ('bytes' in piece) writer.fixedBytes(piece.bytes);
    else writePiece(writer, piece);
  }
}

/** Reads to the end of the reader. The small keys are views of its source. */
export function readRedisPart(reader: ByteReader): RedisKeysPart {
  const db = readDatabase(reader);
  const pieces: (KeyPiece | PackedPieces)[] = [];
  while (reader.remainingBytes > 0) {
    const from = reader.offset;
    const expiries: Expiry[] = [];
    const small = new SmallKeyReader(reader.source, from);
    while (expiries.length < MAX_PACKED_KEYS && small.next()) expiries.push(small.expiry);
    reader.skip(small.end - from);
    if (expiries.length === 0) pieces.push(readPiece(reader));
    else pieces.push({ bytes: reader.source.subarray(from, reader.offset), expiries });
  }
  return { kind: 'redisKeys', db, pieces };
}
