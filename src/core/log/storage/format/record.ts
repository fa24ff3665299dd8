/**
 * The framing of a log record: a 48-byte header, a body, and zero padding to a multiple of 8.
 *
 * Header and body have separate checksums, so the header of a damaged body still says which entries
 * were lost (D8). The header checksum is seeded with the directory id, so that a record from
 * another directory does not parse. Each header stores the checksum of the previous one, which
 * chains the records. An all-zero header is never valid, so zeroed space ends the log (D11).
 *
 * A State record begins each segment, and a Batch record holds one atomic batch of operations. A
 * Mark holds no data: its `syncedLsn` proves that earlier records were synced (D10).
 */

import { MAX_RECORD_BYTES } from '../../../base/limits.ts';
import { crc32, crc32OfRange } from '../../../base/codec/checksum.ts';
import { align8, isZero, readU16, readU32, readU64, writeU32, writeU64 } from './little-endian.ts';

export const RECORD_HEADER_BYTES = 48;

export const RECORD_TYPES = { state: 1, batch: 2, mark: 3 } as const;
export type RecordType = keyof typeof RECORD_TYPES;

/** Set on the Mark that a clean shutdown writes last. No write was in flight after it (D20). */
export const CLEAN_FLAG = 1;

export interface RecordHeader {
  /** The size of header and body, without the padding to a multiple of 8. */
  readonly sizeBytes: number;
  /** One of RECORD_TYPES, or a type that a newer version wrote. */
  readonly type: number;
  readonly flags: number;
  /** The log sequence number, which is one more than that of the previous record (D9). */
  readonly lsn: number;
  /**
   * The highest lsn that was known to be synced when this record was built. Recovery uses it to
   * tell damage to synced data from a torn write (D10).
   */
  readonly syncedLsn: number;
  /** The lowest index the record touches; firstIdx + count is the log's length after it. */
  readonly firstIdx: number;
  readonly count: number;
  readonly bodyCrc: number;
  readonly prevHeaderCrc: number;
}

export interface StoredRecordHeader extends RecordHeader {
  readonly headerCrc: number;
}

/*
 * Encoding of a record header. Each field is its byte offset, its name and its type or size in
 * bytes, and `|` separates fields:
 *
 *  0 length u32 | 4 type u8 | 5 flags u8 | 6 zero u16 | 8 lsn u64 | 16 syncedLsn u64
 * 24 firstIdx u64 | 32 count u32 | 36 bodyCrc u32 | 40 prevHeaderCrc u32 | 44 headerCrc u32
 */
export function writeRecordHeader(
  bytes: Uint8Array,
  offset: number,
  header: RecordHeader,
  seed: number,
): number {
  writeU32(bytes, offset, header.sizeBytes);
  bytes[offset + 4] = header.type;
  bytes[offset + 5] = header.flags;
  writeU64(bytes, offset + 8, header.lsn);
  writeU64(bytes, offset + 16, header.syncedLsn);
  writeU64(bytes, offset + 24, header.firstIdx);
  writeU32(bytes, offset + 32, header.count);
  writeU32(bytes, offset + 36, header.bodyCrc);
  writeU32(bytes, offset + 40, header.prevHeaderCrc);
  const headerCrc = crc32OfRange(bytes, offset, offset + 44, seed);
  writeU32(bytes, offset + 44, headerCrc);
  return headerCrc;
}

/**
 * Returns undefined if the 48 bytes at `offset` are not a valid header of this directory. Never
 * reads beyond `bytes`.
 */
export function readRecordHeader(
  bytes: Uint8Array,
  offset: number,
  seed: number,
): StoredRecordHeader | undefined {
  if (offset + RECORD_HEADER_BYTES > bytes.length) return undefined;
  const sizeBytes = readU32(bytes, offset);
  const type = bytes[offset + 4]!;
  // Do the cheap checks first, because recovery calls this at every eighth byte (D21).
  if (sizeBytes < RECORD_HEADER_BYTES || sizeBytes > MAX_RECORD_BYTES || type === 0) {
    return undefined;
  }
  if (readU16(bytes, offset + 6) !== 0) return undefined;
  const headerCrc = readU32(bytes, offset + 44);
  if (crc32OfRange(bytes, offset, offset + 44, seed) !== headerCrc) return undefined;
  const header = {
    sizeBytes,
    type,
    flags: bytes[offset + 5]!,
    lsn: readU64(bytes, offset + 8),
    syncedLsn: readU64(bytes, offset + 16),
    firstIdx: readU64(bytes, offset + 24),
    count: readU32(bytes, offset + 32),
    bodyCrc: readU32(bytes, offset + 36),
    prevHeaderCrc: readU32(bytes, offset + 40),
    headerCrc,
  };
  const isSafe =
    Number.isSafeInteger(header.lsn) &&
    Number.isSafeInteger(header.syncedLsn) &&
    Number.isSafeInteger(header.firstIdx);
  return isSafe ? header : undefined;
}

/** Whether the body of the record at `offset` is complete, undamaged and zero-padded. */
export function isBodyIntact(
  bytes: Uint8Array,
  offset: number,
  header: StoredRecordHeader,
): boolean {
  const bodyEnd = offset + header.sizeBytes;
  const recordEnd = offset + align8(header.sizeBytes);
  // Check the length against the remaining bytes before reading anything (D11).
  if (recordEnd > bytes.length) return false;
  return (
    bodyChecksum(bytes, offset + RECORD_HEADER_BYTES, bodyEnd) === header.bodyCrc &&
    isZero(bytes, bodyEnd, recordEnd)
  );
}

export function bodyChecksum(bytes: Uint8Array, from: number, to: number): number {
  return to - from < 64 ? crc32OfRange(bytes, from, to) : crc32(bytes.subarray(from, to));
}

/**
 * The location of an encoded record. `bytes` is a view of its header, body and padding in the write
 * buffer.
 */
export interface PlacedRecord {
  readonly seq: number;
  readonly offset: number;
  readonly sizeBytes: number;
  readonly lsn: number;
  readonly bytes: Uint8Array;
}

/**
 * A record that has no lsn and no location yet. Always create a draft with all properties in this
 * order: all drafts then share one hidden class, and V8 need not recompile the write path.
 */
export interface RecordDraft {
  readonly type: RecordType;
  readonly flags: number;
  readonly firstIdx: number;
  readonly count: number;
  readonly bodyBytes: number;
  readonly writeBody: (bytes: Uint8Array, offset: number) => void;
  /** Called with the record's location, before the write starts. */
  readonly placed: (record: PlacedRecord) => void;
}

const NOTHING = (): void => undefined;

/** The unit that a disk loses or garbles as a whole. */
const SECTOR_BYTES = 512;

const LARGEST_PROOF_BYTES = SECTOR_BYTES + 2 * RECORD_HEADER_BYTES;

/**
 * The space kept free at the end of every segment, for the Mark that an idle node writes and the
 * Mark of a clean shutdown.
 */
export const MARK_RESERVE_BYTES = LARGEST_PROOF_BYTES + RECORD_HEADER_BYTES;

export function markDraft(firstIdx: number, { flags = 0, bodyBytes = 0 } = {}): RecordDraft {
  return {
    type: 'mark',
    flags,
    firstIdx,
    count: 0,
    bodyBytes,
    writeBody: NOTHING,
    placed: NOTHING,
  };
}

/**
 * Returns the Marks that prove that the records before `offset` were synced (D10).
 *
 * The proof must start a new sector. If it shared one with those records, a single bad sector could
 * destroy both, and recovery would cut acknowledged data as a torn tail (D24). A first Mark with a
 * body of zeros fills the gap to the sector boundary.
 */
export function proofDrafts(offset: number, mark: RecordDraft): readonly RecordDraft[] {
  let gapBytes = (SECTOR_BYTES - (offset % SECTOR_BYTES)) % SECTOR_BYTES;
  if (gapBytes === 0) return [mark];
  if (gapBytes < RECORD_HEADER_BYTES) gapBytes += SECTOR_BYTES;
  const bodyBytes = gapBytes - RECORD_HEADER_BYTES;
  return [markDraft(mark.firstIdx, { flags: mark.flags, bodyBytes }), mark];
}

/** The size of the record in a segment, including padding. */
export function recordBytes(draft: RecordDraft): number {
  return align8(RECORD_HEADER_BYTES + draft.bodyBytes);
}

/** The header fields of the next record that depend on the records before it. */
export interface LogHead {
  readonly nextLsn: number;
  readonly prevHeaderCrc: number;
  readonly syncedLsn: number;
}

/** Encodes the draft at `offset` of zeroed `bytes`. Returns the head for the next record. */
export function writeRecord(
  bytes: Uint8Array,
  offset: number,
  draft: RecordDraft,
  { head, seed }: { readonly head: LogHead; readonly seed: number },
): LogHead {
  const bodyOffset = offset + RECORD_HEADER_BYTES;
  const sizeBytes = RECORD_HEADER_BYTES + draft.bodyBytes;
  draft.writeBody(bytes, bodyOffset);
  const header: RecordHeader = {
    sizeBytes,
    type: RECORD_TYPES[draft.type],
    flags: draft.flags,
    lsn: head.nextLsn,
    syncedLsn: head.syncedLsn,
    firstIdx: draft.firstIdx,
    count: draft.count,
    bodyCrc: bodyChecksum(bytes, bodyOffset, offset + sizeBytes),
    prevHeaderCrc: head.prevHeaderCrc,
  };
  const prevHeaderCrc = writeRecordHeader(bytes, offset, header, seed);
  return { nextLsn: head.nextLsn + 1, prevHeaderCrc, syncedLsn: head.syncedLsn };
}
