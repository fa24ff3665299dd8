/**
 * The names and bytes of an archive's files. docs/internals/formats.md describes them.
 *
 * Each name begins with a log index. A snapshot is an ordinary backup. A log file holds the entries
 * from its index on, and only grows. Its end file says how far it reaches, which exposes a log file
 * that is lost or cut short. No file is renamed or merged once it has its name, so a copy that lists
 * the directory and then reads each file finds a complete history (Y3).
 */

import { join } from 'node:path';

import { bytesOfHex, hexOf } from '../../base/bytes.js';
import type { ByteReader } from '../../base/codec/byte-reader.js';
import { ByteWriter } from '../../base/codec/byte-writer.js';
import { crc32, crc32OfRange } from '../../base/codec/checksum.js';
import { decodeAll } from '../../base/codec/decoded.js';
import { bool, record, uint, type Field } from '../../base/codec/fields.js';
import { readU32, writeU32 } from '../../base/codec/fixed-width.js';
import { MAX_REDIS_FRAME_BYTES } from '../../base/limits.js';
import { unsupportedFormat } from '../../io/storage/format/storage-errors.js';

export const ARCHIVE_VERSION = 1;

export type FileKind = 'snapshot' | 'log' | 'end';

const FILE_NAME = /^(\d{16})\.(snapshot|log|end)$/;

export function pathOf(directory: string, kind: FileKind, idx: number): string {
  return join(directory, `${String(idx).padStart(16, '0')}.${kind}`);
}

export function parseName(name: string): { kind: FileKind; idx: number } | undefined {
  const [, digits, kind] = FILE_NAME.exec(name) ?? [];
  return kind === undefined ? undefined : { kind: kind as FileKind, idx: Number(digits) };
}

/** The first record of a log file. */
export interface LogHead {
  readonly clusterId: string;
  readonly firstIdx: number;
}

/** Every further record of a log file. */
export interface Block {
  readonly firstIdx: number;
  /** The archive has every write from before this Unix time, once it has this block. */
  readonly untilMs: number;
  /** See `unpackEntries`. */
  readonly entries: Uint8Array;
}

/** The only record of an end file. */
export interface LogEnd extends LogHead {
  /** The entries below this index were synced before this record was written. */
  readonly endIdx: number;
  readonly untilMs: number;
  /** The snapshot from which the last entries can be replayed, or 0 if there is none yet. */
  readonly snapshotIdx: number;
  /** Neither file will change again. */
  readonly isComplete: boolean;
}

const clusterId: Field<string> = {
  write: (writer, id) => writer.fixedBytes(bytesOfHex(id)),
  read: (reader) => hexOf(reader.fixedBytes(16)),
};
const block = record<Block>({
  firstIdx: uint,
  untilMs: uint,
  entries: {
    write: (writer, entries) => writer.bytes(entries),
    read: (reader) => reader.view(MAX_REDIS_FRAME_BYTES, 'entries'),
  },
});
const FIRST_RECORDS = {
  log: { magic: 'OMNIKVAL', fields: record<LogHead>({ clusterId, firstIdx: uint }) },
  end: {
    magic: 'OMNIKVAE',
    fields: record<LogEnd>({
      clusterId,
      firstIdx: uint,
      endIdx: uint,
      untilMs: uint,
      snapshotIdx: uint,
      isComplete: bool,
    }),
  },
};

interface FirstRecord<T> {
  readonly magic: string;
  readonly fields: Field<T>;
}

const RECORD_HEADER_BYTES = 12;

export type RecordRead =
  | { readonly kind: 'record'; readonly body: Uint8Array; readonly next: number }
  /** The file ends at the record, or within it. */
  | { readonly kind: 'short' }
  | { readonly kind: 'damaged' };

/** The length has a checksum of its own, so that a damaged one never looks like a short file. */
export function readRecord(bytes: Uint8Array, at: number): RecordRead {
  const bodyAt = at + RECORD_HEADER_BYTES;
  if (bodyAt > bytes.length) return { kind: 'short' };
  if (crc32OfRange(bytes, at, at + 8) !== readU32(bytes, at + 8)) return { kind: 'damaged' };
  const next = bodyAt + readU32(bytes, at);
  if (next > bytes.length) return { kind: 'short' };
  const body = bytes.subarray(bodyAt, next);
  return crc32(body) === readU32(bytes, at + 4)
    ? { kind: 'record', body, next }
    : { kind: 'damaged' };
}

function encodeRecord(sizeBytes: number, write: (writer: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter(new Uint8Array(sizeBytes + 128));
  writer.leave(RECORD_HEADER_BYTES);
  write(writer);
  const bytes = writer.finish();
  writeU32(bytes, 0, bytes.length - RECORD_HEADER_BYTES);
  writeU32(bytes, 4, crc32OfRange(bytes, RECORD_HEADER_BYTES, bytes.length));
  writeU32(bytes, 8, crc32OfRange(bytes, 0, 8));
  return bytes;
}

function encodeFirst<T>({ magic, fields }: FirstRecord<T>, value: T): Uint8Array {
  return encodeRecord(0, (writer) => {
    writer.fixedBytes(Buffer.from(magic));
    writer.uint(ARCHIVE_VERSION);
    fields.write(writer, value);
  });
}

/** Returns undefined for a record of another kind. Throws OMNIKV_UNSUPPORTED_FORMAT. */
function decodeFirst<T>({ magic, fields }: FirstRecord<T>, body: Uint8Array, path: string) {
  const decoded = decodeAll(body, (reader: ByteReader) => {
    if (Buffer.from(reader.fixedBytes(magic.length)).toString() !== magic) return undefined;
    const version = reader.uint();
    if (version === ARCHIVE_VERSION) return fields.read(reader);
    throw unsupportedFormat(path, `version ${version} of archives is not known`);
  });
  return decoded.ok ? decoded.value : undefined;
}

export function encodeLogHead(head: LogHead): Uint8Array {
  return encodeFirst(FIRST_RECORDS.log, head);
}

export function decodeLogHead(body: Uint8Array, path: string): LogHead | undefined {
  return decodeFirst(FIRST_RECORDS.log, body, path);
}

export function encodeLogEnd(end: LogEnd): Uint8Array {
  return encodeFirst(FIRST_RECORDS.end, end);
}

export function decodeLogEnd(body: Uint8Array, path: string): LogEnd | undefined {
  return decodeFirst(FIRST_RECORDS.end, body, path);
}

export function encodeBlock(value: Block): Uint8Array {
  return encodeRecord(value.entries.length, (writer) => block.write(writer, value));
}

export function decodeBlock(body: Uint8Array): Block | undefined {
  const decoded = decodeAll(body, (reader) => block.read(reader));
  return decoded.ok ? decoded.value : undefined;
}
