/**
 * Scans the records of one segment, and reports where and how it ends.
 *
 * The scan never repairs anything; recovery-table.ts classifies what it finds. After the first
 * invalid record it trusts only headers with a valid checksum (D21).
 */

import { align8, isZero } from '../format/little-endian.ts';
import {
  CLEAN_FLAG,
  isBodyIntact,
  readRecordHeader,
  RECORD_HEADER_BYTES,
  RECORD_TYPES,
  type StoredRecordHeader,
} from '../format/record.ts';
import { decide, type RecoveryCase, type RecoveryDecision } from './recovery-table.ts';
import { SEGMENT_HEADER_BYTES } from '../format/segment-header.ts';

/**
 * The log sequence number that the next record must have, and the checksum of the previous record's
 * header, which it must repeat.
 */
export interface ScanPosition {
  readonly nextLsn: number;
  readonly prevHeaderCrc: number;
}

export interface ScannedRecord {
  readonly offset: number;
  readonly header: StoredRecordHeader;
}

export interface SegmentScan {
  readonly bytes: Uint8Array;
  readonly seed: number;
  readonly segment: RecoveryCase['segment'];
  readonly position: ScanPosition;
}

export interface SegmentEnd {
  readonly decision: Exclude<RecoveryDecision, 'accept'>;
  /** The offset after the last valid record. */
  readonly offset: number;
  readonly position: ScanPosition;
  /** The header at `offset`, if it is intact. It says which entries are lost. */
  readonly lost: StoredRecordHeader | undefined;
}

/** Calls `accept` for every record in order, up to the end. */
export function scanSegment(
  { bytes, seed, segment, position }: SegmentScan,
  accept: (record: ScannedRecord) => void,
): SegmentEnd {
  let offset = SEGMENT_HEADER_BYTES;
  let { nextLsn, prevHeaderCrc } = position;
  let isClean = false;
  for (;;) {
    const header = readRecordHeader(bytes, offset, seed);
    const isInOrder = header?.lsn === nextLsn && header.prevHeaderCrc === prevHeaderCrc;
    if (!isInOrder || !isBodyIntact(bytes, offset, header)) {
      const found = examine({ bytes, seed, segment, offset, header, nextLsn, isInOrder, isClean });
      const decision = decide(found);
      const end = decision === 'accept' ? 'corrupt' : decision;
      return { decision: end, offset, position: { nextLsn, prevHeaderCrc }, lost: header };
    }
    accept({ offset, header });
    isClean = header.type === RECORD_TYPES.mark && (header.flags & CLEAN_FLAG) !== 0;
    nextLsn += 1;
    prevHeaderCrc = header.headerCrc;
    offset += align8(header.sizeBytes);
  }
}

interface Examination {
  readonly bytes: Uint8Array;
  readonly seed: number;
  readonly segment: RecoveryCase['segment'];
  readonly offset: number;
  readonly header: StoredRecordHeader | undefined;
  readonly nextLsn: number;
  readonly isInOrder: boolean;
  readonly isClean: boolean;
}

/** Computes the columns of the recovery table for the offset at which the scan stopped. */
function examine(place: Examination): RecoveryCase {
  const { bytes, offset, header } = place;
  const headerEnd = Math.min(offset + RECORD_HEADER_BYTES, bytes.length);
  const isBlank = isZero(bytes, offset, headerEnd);
  const isBodyOk = header !== undefined && isBodyIntact(bytes, offset, header);
  const isRestZero = isZero(bytes, offset, bytes.length);
  return {
    segment: place.segment,
    header: header !== undefined ? 'ok' : isBlank ? 'zero' : 'bad',
    body: header === undefined ? 'none' : isBodyOk ? 'ok' : 'bad',
    order: isBodyOk ? (place.isInOrder ? 'ok' : 'broken') : 'none',
    // Skip the search if only zeros follow. The last segment usually ends in megabytes of them, and
    // searching those would take a tenth of the startup time.
    laterProof: !isRestZero && hasLaterProof(place) ? 'yes' : 'no',
    cleanMark: place.isClean ? 'yes' : 'no',
    rest: isRestZero ? 'zero' : 'nonZero',
  };
}

/**
 * Whether a later valid header says that this record had been synced. If so, the record is damaged
 * and not torn. No length can be trusted here, so every eighth byte is tried (D21).
 */
function hasLaterProof({ bytes, seed, offset, nextLsn }: Examination): boolean {
  for (let at = offset + 8; at + RECORD_HEADER_BYTES <= bytes.length; at += 8) {
    const later = readRecordHeader(bytes, at, seed);
    if (later !== undefined && later.lsn > nextLsn && later.syncedLsn >= nextLsn) return true;
  }
  return false;
}

/** Returns the offset after the last non-zero byte, which is where a torn write ends. */
export function writtenEnd(bytes: Uint8Array, from: number): number {
  let end = bytes.length;
  while (end > from && bytes[end - 1] === 0) end -= 1;
  return end;
}
