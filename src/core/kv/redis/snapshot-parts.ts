/**
 * The Redis keys in a snapshot. A collection is stored as the edits that rebuild it, and a large
 * one continues over several parts. The parts depend only on the content, so all nodes write the
 * same bytes.
 */

import type { ByteReader } from '../../codec/byte-reader.js';
import type { ByteString } from '../../codec/byte-string.js';
import { ByteWriter } from '../../codec/byte-writer.js';
import { DecodeFailure } from '../../codec/decode-failure.js';
import { MAX_SNAPSHOT_REDIS_ITEMS, SNAPSHOT_CHUNK_BYTES } from '../../limits.js';
import { NO_EXPIRY, readExpiry, writeExpiry, type Lifetime } from '../model/expiry.js';
import type { StoredEntry } from './database.js';
import { formatOfEdit, formatOfTag, readElement } from './edit-codec.js';
import { readDatabase, readRedisKey } from './effect-codec.js';
import type { Edit } from './effect.js';
import type { RedisData } from './redis-data.js';

export interface RedisKeysPart {
  readonly kind: 'redisKeys';
  readonly db: number;
  readonly pieces: readonly KeyPiece[];
}

/** A key with its string, or with some edits of its collection. */
export interface KeyPiece extends Lifetime {
  readonly key: ByteString;
  /** Whether the edits continue those of the preceding piece, which alone has the expiry. */
  readonly isContinued: boolean;
  readonly content: ByteString | readonly Edit[];
}

const PIECE_KIND = { string: 1, collection: 2, continued: 3 } as const;
/** Is added to the kind of a piece whose expiry is followed by a Unix time, from feature level 5 on. */
const WITH_UNIX_TIME = 128;
/** About what the kind, the lengths and the expiry of a piece take. */
const PIECE_BYTES = 6;

/** Yields the parts for the entries of each database. */
export function* redisParts(databases: readonly Iterable<StoredEntry>[]): Generator<RedisKeysPart> {
  for (const [db, entries] of databases.entries()) {
    const builder = new PartBuilder(db);
    for (const entry of entries) yield* builder.add(entry);
    if (!builder.isEmpty) yield builder.take();
  }
}

/** Ends a part before the string or edit that would make it too large. */
class PartBuilder {
  readonly #db: number;
  readonly #scratch = new ByteWriter(new Uint8Array(0));
  #pieces: KeyPiece[] = [];
  #itemCount = 0;
  #sizeBytes = 0;

  constructor(db: number) {
    this.#db = db;
  }

  get isEmpty(): boolean {
    return this.#itemCount === 0;
  }

  /** Yields the parts that the entry completes. */
  *add({ name: key, value, expiry, unixMs }: StoredEntry): Generator<RedisKeysPart> {
    const keyBytes = PIECE_BYTES + key.length;
    if (typeof value === 'string') {
      if (!this.#fits(keyBytes + value.length)) yield this.take();
      this.#pieces.push({ key, isContinued: false, expiry, unixMs, content: value });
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
    const pieces = this.#pieces;
    this.#pieces = [];
    this.#itemCount = this.#sizeBytes = 0;
    return { kind: 'redisKeys', db: this.#db, pieces };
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

/** Splits a part into equivalent ones, each with at most `count` strings and edits. */
export function* splitRedisPart(part: RedisKeysPart, count: number): Generator<RedisKeysPart> {
  let pieces: KeyPiece[] = [];
  let itemCount = 0;
  for (const piece of part.pieces.flatMap((each) => splitPiece(each, count))) {
    const size = typeof piece.content === 'string' ? 1 : piece.content.length;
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

function splitPiece(piece: KeyPiece, count: number): readonly KeyPiece[] {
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
    const { key, content } = piece;
    if (typeof content === 'string') database.put(key, content, piece);
    else {
      for (const edit of content) database.edit(key, edit);
      if (piece.expiry !== NO_EXPIRY) database.setLifetime(key, piece);
    }
  }
}

export function writeRedisPart(writer: ByteWriter, { db, pieces }: RedisKeysPart): void {
  writer.uint(db);
  for (const { key, isContinued, expiry, unixMs, content } of pieces) {
    const flag = unixMs === undefined ? 0 : WITH_UNIX_TIME;
    if (typeof content === 'string') writer.u8(PIECE_KIND.string + flag);
    else writer.u8(isContinued ? PIECE_KIND.continued : PIECE_KIND.collection + flag);
    writer.byteString(key);
    if (!isContinued) writeExpiry(writer, expiry);
    if (unixMs !== undefined) writer.uint(unixMs);
    if (typeof content === 'string') writer.byteString(content);
    else {
      writer.uint(content.length);
      for (const edit of content) writeEdit(writer, edit);
    }
  }
}

/** Reads to the end of the reader. */
export function readRedisPart(reader: ByteReader): RedisKeysPart {
  const db = readDatabase(reader);
  const pieces: KeyPiece[] = [];
  while (reader.remainingBytes > 0) pieces.push(readPiece(reader));
  return { kind: 'redisKeys', db, pieces };
}

function readPiece(reader: ByteReader): KeyPiece {
  const byte = reader.u8();
  const kind = byte % WITH_UNIX_TIME;
  if (kind < PIECE_KIND.string || kind > PIECE_KIND.continued) {
    throw new DecodeFailure(`kind ${kind} of a Redis key is not known`);
  }
  const key = readRedisKey(reader);
  const isContinued = kind === PIECE_KIND.continued;
  const expiry = isContinued ? NO_EXPIRY : readExpiry(reader);
  const unixMs = byte >= WITH_UNIX_TIME ? reader.uint() : undefined;
  if (kind === PIECE_KIND.string)
    return { key, isContinued, expiry, unixMs, content: readElement(reader) };
  const content: Edit[] = [];
  const count = reader.uintUpTo(reader.remainingBytes, 'edit count');
  while (content.length < count) content.push(formatOfTag(reader.u8()).read(reader));
  return { key, isContinued, expiry, unixMs, content };
}

function writeEdit(writer: ByteWriter, edit: Edit): void {
  const format = formatOfEdit(edit);
  writer.u8(format.tag);
  format.write(writer, edit);
}
