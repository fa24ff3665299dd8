/** Compares the contents of a file with what the node has written (D50). */

import { hasEqualBytes } from '../../../base/bytes.ts';
import { FILL_BYTES } from '../../../base/limits.ts';
import { errorIdOf } from '../../../base/errors.ts';
import type { FileHandle } from '../../../base/platform/ports/index.ts';
import type { DiskCall } from '../directory/background-calls.ts';
import { recordSeed, type DirectoryIdentity } from '../format/identity.ts';
import { align8, isZero } from '../format/little-endian.ts';
import { isBodyIntact, readRecordHeader, RECORD_HEADER_BYTES } from '../format/record.ts';
import {
  decodeSegmentHeader,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
} from '../format/segment-header.ts';
import type { RecordsEnd } from '../log/segment-writer.ts';
import { scanSegment } from '../recovery/log-scan.ts';

/** If more was written since the last read-back, only the first and the last header are read. */
const READ_BACK_BYTES = 256 * 1024;
/**
 * A direct write repeats its first block, and so heals that block of an overwritten file. A sample
 * must therefore be longer than a block.
 */
const SAMPLE_BYTES = 8 * 1024;

/** The bytes of a segment that end at `offset`, up to which the segment has been read back. */
export interface Sample {
  readonly offset: number;
  readonly bytes: Uint8Array;
}

export const FIRST_SAMPLE: Sample = { offset: SEGMENT_HEADER_BYTES, bytes: new Uint8Array(0) };

export function sampleOf(file: FileHandle | undefined, offset: number): Sample {
  const length = Math.min(offset, SAMPLE_BYTES);
  return { offset, bytes: file?.read(offset - length, length) ?? FIRST_SAMPLE.bytes };
}

/**
 * Reads back the records between the previous sample and `end`. Returns the next sample, or undefined
 * if the file differs. The last record alone would prove little: after `cp` has put an older copy into
 * the file, the log writes on at its own offset, and leaves a gap before that record.
 */
export function* readingBack(
  file: FileHandle,
  previous: Sample,
  end: RecordsEnd,
  identity: DirectoryIdentity,
): Generator<DiskCall, Sample | undefined> {
  const seed = recordSeed(identity);
  // The next sample is read first, so that damage between the reads cannot become part of it.
  const sampleBytes = Math.min(end.offset, SAMPLE_BYTES);
  const bytes = yield* reading(file, end.offset - sampleBytes, sampleBytes);
  const isWhole = end.offset - previous.offset <= READ_BACK_BYTES;
  const oldBytes = previous.bytes.length;
  const length = oldBytes + (isWhole ? end.offset - previous.offset : RECORD_HEADER_BYTES);
  const found = yield* reading(file, previous.offset - oldBytes, length);
  if (!hasEqualBytes(found.subarray(0, oldBytes), previous.bytes)) return undefined;
  for (let at = oldBytes; at < length;) {
    const header = readRecordHeader(found, at, seed);
    if (header === undefined || (isWhole && !isBodyIntact(found, at, header))) return undefined;
    at += align8(header.sizeBytes);
  }
  if (!headerIn(yield* reading(file, 0, SEGMENT_HEADER_BYTES), identity)) return undefined;
  const last = yield* reading(file, end.lastOffset, RECORD_HEADER_BYTES);
  return isLastHeader(last, end, identity) ? { offset: end.offset, bytes } : undefined;
}

/** Whether `bytes`, which were read at `end.lastOffset`, are the header of the last record. */
export function isLastHeader(
  bytes: Uint8Array,
  end: RecordsEnd,
  identity: DirectoryIdentity,
): boolean {
  return readRecordHeader(bytes, 0, recordSeed(identity))?.headerCrc === end.headerCrc;
}

/** Whether the segment's records are intact up to `end`. The log may be writing further ones. */
export function* verifyingRecords(
  file: FileHandle,
  end: RecordsEnd,
  identity: DirectoryIdentity,
): Generator<DiskCall, boolean> {
  const bytes = yield* reading(file, 0, end.offset);
  const header = headerIn(bytes, identity);
  if (header === undefined) return false;
  const first = { nextLsn: header.firstLsn, prevHeaderCrc: header.chain };
  const scan = { bytes, seed: recordSeed(identity), segment: 'notLast', position: first } as const;
  const found = scanSegment(scan, () => undefined);
  return found.offset === end.offset && found.position.prevHeaderCrc === end.headerCrc;
}

/** Whether recovery would accept the segment, and find its records up to exactly `end`. */
export function* verifyingSegment(
  file: FileHandle,
  end: RecordsEnd,
  identity: DirectoryIdentity,
): Generator<DiskCall, boolean> {
  if (!(yield* verifyingRecords(file, end, identity))) return false;
  for (let position = end.offset; position < file.size(); position += FILL_BYTES) {
    const rest = yield* reading(file, position, FILL_BYTES);
    if (!isZero(rest, 0, rest.length)) return false;
  }
  return true;
}

function headerIn(bytes: Uint8Array, identity: DirectoryIdentity): SegmentHeader | undefined {
  try {
    return decodeSegmentHeader(bytes, identity, 'the segment');
  } catch (error) {
    if (errorIdOf(error) === undefined) throw error;
    return undefined;
  }
}

/** Whether two files have the same contents. */
export function* comparing(one: FileHandle, other: FileHandle): Generator<DiskCall, boolean> {
  const sizeBytes = one.size();
  if (other.size() !== sizeBytes) return false;
  for (let position = 0; position < sizeBytes; position += FILL_BYTES) {
    const piece = yield* reading(one, position, FILL_BYTES);
    if (!hasEqualBytes(piece, yield* reading(other, position, FILL_BYTES))) return false;
  }
  return true;
}

export function* reading(
  file: FileHandle,
  position: number,
  length: number,
): Generator<DiskCall, Uint8Array> {
  let result: Uint8Array = new Uint8Array(0);
  yield (done) =>
    file.startRead(position, length, (error, bytes) => {
      result = bytes;
      done(error);
    });
  return result;
}
