/** The records of log objects, and of format 1's end files. archive/FORMATS.md describes them. */

import { bytesOfHex, hexOf } from '../../../../core/base/bytes.ts';
import { ByteWriter } from '../../../../core/base/codec/byte-writer.ts';
import { crc32, crc32OfRange } from '../../../../core/base/codec/checksum.ts';
import { decodeAll } from '../../../../core/base/codec/decoded.ts';
import {
  bool,
  noFields,
  optional,
  record,
  uint,
  type Field,
} from '../../../../core/base/codec/fields.ts';
import { readU32, writeU32 } from '../../../../core/base/codec/fixed-width.ts';
import { MAX_REDIS_FRAME_BYTES } from '../../../../core/base/limits.ts';
import { unsupportedFormat } from '../../../../core/log/storage/format/storage-errors.ts';
import type { ClockStep, Reading } from './clocks.ts';
import type { Position } from './position.ts';

const ARCHIVE_VERSION = 3;
export const RECORD_HEADER_BYTES = 12;

/** Every record of a log object after the first. */
export interface Block {
  readonly firstIdx: number;
  /** The archive has every write from before this Unix time, once it has this block. */
  readonly untilMs: number;
  /** See `unpackEntries`. */
  readonly entries: Uint8Array;
  /** The response that the entries came with. Absent in a block that was written before format 3. */
  readonly reading?: Reading | undefined;
}

/** How far a log file of format 1 reaches. */
export interface LogEnd {
  readonly clusterId: string;
  readonly firstIdx: number;
  readonly endIdx: number;
  readonly untilMs: number;
  /** The snapshot from which the last entries can be replayed, or 0 if there is none yet. */
  readonly snapshotIdx: number;
  /** Neither file will change again. */
  readonly isComplete: boolean;
}

interface FirstRecord<T> {
  readonly magic: string;
  readonly version: number;
  readonly fields: Field<T>;
  /** The earlier versions that are still read, as in `test/fixtures/archive-1` and `test/fixtures/archive-2`. */
  readonly earlier?: Readonly<Record<number, Field<T>>>;
}

const clusterId: Field<string> = {
  write: (writer, id) => writer.fixedBytes(bytesOfHex(id)),
  read: (reader) => hexOf(reader.fixedBytes(16)),
};
const reading = record<Reading>({ idx: uint, leaderMs: uint, askedMs: uint, answeredMs: uint });
const block = record<Block>({
  firstIdx: uint,
  untilMs: uint,
  entries: {
    write: (writer, entries) => writer.bytes(entries),
    read: (reader) => reader.view(MAX_REDIS_FRAME_BYTES, 'entries'),
  },
  reading: {
    write: (writer, value) => value && reading.write(writer, value),
    read: (reader) => (reader.remainingBytes === 0 ? undefined : reading.read(reader)),
  },
});
const START_2 = {
  idx: uint,
  anchorIdx: uint,
  tailCrc: uint,
  era: uint,
  peakMs: uint,
  timeMs: uint,
  entryMs: uint,
  stampMs: uint,
};
const start2 = record<Omit<Position, 'beforeHeld' | 'reading' | 'step'>>({
  ...START_2,
  isDisputed: { write: noFields, read: () => false },
});
const start = record<Omit<Position, 'beforeHeld'>>({
  ...START_2,
  reading: optional(reading),
  isDisputed: bool,
  step: optional(record<ClockStep>({ fromMs: uint, toMs: uint, newMs: uint })),
});

interface LogHead {
  readonly clusterId: string;
  readonly start: Position;
}

/** omnikv 0.5.0 reads the newest log object first, and rejects the archive at this version (Y24). */
export const LOG_HEAD = {
  magic: 'OMNIKVAL',
  version: ARCHIVE_VERSION,
  fields: record<LogHead>({ clusterId, start }),
  earlier: {
    2: record<LogHead>({ clusterId, start: start2 }),
  },
};
export const LOG_HEAD_1 = {
  magic: 'OMNIKVAL',
  version: 1,
  fields: record<{ clusterId: string; firstIdx: number }>({ clusterId, firstIdx: uint }),
};
export const LOG_END_1 = {
  magic: 'OMNIKVAE',
  version: 1,
  fields: record<LogEnd>({
    clusterId,
    firstIdx: uint,
    endIdx: uint,
    untilMs: uint,
    snapshotIdx: uint,
    isComplete: bool,
  }),
};

/**
 * An end file of a version that omnikv 0.4.0 rejects. That release sees no later object, and
 * would restore an old state from a directory that was continued.
 */
export const VERSION_MARK = {
  name: '0000000000000000.end',
  magic: 'OMNIKVAE',
  version: 2,
  fields: clusterId,
};

/** The length has a checksum of its own, so that a damaged one never looks like a short file. */
export function bodyBytesOf(header: Uint8Array): number | undefined {
  return crc32OfRange(header, 0, 8) === readU32(header, 8) ? readU32(header, 0) : undefined;
}

export function isBodyIntact(header: Uint8Array, body: Uint8Array): boolean {
  return crc32(body) === readU32(header, 4);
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

export function encodeFirst<T>({ magic, version, fields }: FirstRecord<T>, value: T): Uint8Array {
  return encodeRecord(0, (writer) => {
    writer.fixedBytes(new TextEncoder().encode(magic));
    writer.uint(version);
    fields.write(writer, value);
  });
}

/** Returns undefined for a record of another kind. Throws OMNIKV_UNSUPPORTED_FORMAT. */
export function decodeFirst<T>(kind: FirstRecord<T>, body: Uint8Array, path: string) {
  const decoded = decodeAll(body, (reader) => {
    if (String.fromCharCode(...reader.fixedBytes(kind.magic.length)) !== kind.magic)
      return undefined;
    const version = reader.uint();
    const fields = version === kind.version ? kind.fields : kind.earlier?.[version];
    if (fields !== undefined) return fields.read(reader);
    throw unsupportedFormat(path, `version ${version} of archives is not known`);
  });
  return decoded.ok ? decoded.value : undefined;
}

export function encodeBlock(value: Block): Uint8Array {
  return encodeRecord(value.entries.length, (writer) => block.write(writer, value));
}

export function decodeBlock(body: Uint8Array): Block | undefined {
  const decoded = decodeAll(body, (reader) => block.read(reader));
  return decoded.ok ? decoded.value : undefined;
}
