/** The encoding of one Redis key in a snapshot, or of a piece of a large one. */

import type { ByteReader } from '../../../base/codec/byte-reader.ts';
import type { ByteString } from '../../../base/codec/byte-string.ts';
import type { ByteWriter } from '../../../base/codec/byte-writer.ts';
import { DecodeFailure, notKnown } from '../../../base/codec/decode-failure.ts';
import { NO_EXPIRY, readExpiry, writeExpiry, type Lifetime } from '../model/expiry.ts';
import { formatOfEdit, formatOfTag, readElement } from './model/edit-codec.ts';
import { readRedisKey } from './effect-codec.ts';
import type { Edit } from './model/effect.ts';
import { typeOfEdit } from './model/values.ts';

/** A key with its string, or with some edits of its collection. */
export interface KeyPiece extends Lifetime {
  readonly key: ByteString;
  /** Whether the edits continue those of the preceding piece, which alone has the expiry. */
  readonly isContinued: boolean;
  readonly content: ByteString | readonly Edit[];
}

/** A kind's number is its position plus 1. */
const PIECE_KINDS = ['string', 'collection', 'continued'] as const;
type PieceKind = (typeof PIECE_KINDS)[number];
/** Is added to the kind of a piece whose expiry is followed by a Unix time, from feature level 5 on. */
const WITH_UNIX_TIME = 128;

export function writePiece(writer: ByteWriter, piece: KeyPiece): void {
  const { key, isContinued, content } = piece;
  const kind = typeof content === 'string' ? 'string' : isContinued ? 'continued' : 'collection';
  writePieceKind(writer, kind, piece);
  writer.byteString(key);
  if (!isContinued) writePieceLifetime(writer, piece);
  if (typeof content === 'string') writer.byteString(content);
  else {
    writer.uint(content.length);
    for (const edit of content) writeEdit(writer, edit);
  }
}

export function readPiece(reader: ByteReader): KeyPiece {
  const { kind, hasUnixTime } = readPieceKind(reader);
  const key = readRedisKey(reader);
  const isContinued = kind === 'continued';
  const { expiry, unixMs } = isContinued
    ? { expiry: NO_EXPIRY, unixMs: undefined }
    : readPieceLifetime(reader, hasUnixTime);
  if (kind === 'string') return { key, isContinued, expiry, unixMs, content: readElement(reader) };
  const content: Edit[] = [];
  const count = reader.uintUpTo(reader.remainingBytes, 'edit count');
  while (content.length < count) content.push(formatOfTag(reader.u8()).read(reader));
  if (content.some((edit) => typeOfEdit(edit) !== typeOfEdit(content[0]!))) {
    throw new DecodeFailure('a Redis key has edits of several types');
  }
  return { key, isContinued, expiry, unixMs, content };
}

export function writeEdit(writer: ByteWriter, edit: Edit): void {
  const format = formatOfEdit(edit);
  writer.u8(format.tag);
  format.write(writer, edit);
}

export function writePieceKind(writer: ByteWriter, kind: PieceKind, { unixMs }: Lifetime): void {
  writer.u8(PIECE_KINDS.indexOf(kind) + 1 + (unixMs === undefined ? 0 : WITH_UNIX_TIME));
}

export function readPieceKind(reader: ByteReader): { kind: PieceKind; hasUnixTime: boolean } {
  const byte = reader.u8();
  const kind = PIECE_KINDS[(byte % WITH_UNIX_TIME) - 1];
  const hasUnixTime = byte >= WITH_UNIX_TIME;
  if (kind === undefined || (kind === 'continued' && hasUnixTime)) {
    throw notKnown(`kind ${byte} of a Redis key`);
  }
  return { kind, hasUnixTime };
}

export function writePieceLifetime(writer: ByteWriter, { expiry, unixMs }: Lifetime): void {
  writeExpiry(writer, expiry);
  if (unixMs !== undefined) writer.uint(unixMs);
}

export function readPieceLifetime(reader: ByteReader, hasUnixTime: boolean): Lifetime {
  return { expiry: readExpiry(reader), unixMs: hasUnixTime ? reader.uint() : undefined };
}
