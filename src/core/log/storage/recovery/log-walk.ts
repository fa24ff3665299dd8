/**
 * Reads a log segment by segment, and checks that each one continues the previous one (D6).
 *
 * Every segment begins with a State record, which holds the protocol state. Earlier segments may
 * have been trimmed (removed after a snapshot), so the oldest remaining one supplies the initial
 * state (D7, D33). Recovery and inspection share this code, so they reject the same logs.
 */

import type { StoredState } from '../../omnipaxos/model/storage-port.ts';
import { readStateBody } from '../format/batch-codec.ts';
import { recordSeed, type DirectoryIdentity } from '../format/identity.ts';
import { bodyOf, LogReplay, type ReplayedRecord } from './log-replay.ts';
import { scanSegment, type ScannedRecord, type ScanPosition, type SegmentEnd } from './log-scan.ts';
import { isBodyIntact, readRecordHeader, RECORD_TYPES } from '../format/record.ts';
import {
  decodeSegmentHeader,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
  type SegmentName,
} from '../format/segment-header.ts';
import { corruptData } from '../format/storage-errors.ts';

export interface SegmentBytes {
  readonly bytes: Uint8Array;
  readonly file: string;
  readonly name: SegmentName;
  readonly segment: 'last' | 'notLast';
}

export class LogWalk {
  readonly #identity: DirectoryIdentity;
  #replay = new LogReplay();
  #position: ScanPosition | undefined;

  constructor(identity: DirectoryIdentity) {
    this.#identity = identity;
  }

  /** The state after the last record that was read. */
  get state(): StoredState {
    return this.#replay.state;
  }

  /** Checks the header against the identity, the file name and the previous segment (D2, D6). */
  enter({ bytes, file, name }: SegmentBytes): SegmentHeader {
    const header = decodeSegmentHeader(bytes, this.#identity, file);
    if (header.seq !== name.seq || header.firstIdx !== name.firstIdx) {
      throw corruptData(file, 48, `the header says segment ${header.seq} from ${header.firstIdx}`);
    }
    const position = this.#position ?? this.#begin(bytes, header, file);
    const { nextLsn, prevHeaderCrc } = position;
    if (header.firstLsn !== nextLsn || header.chain !== prevHeaderCrc) {
      throw corruptData(file, 44, `the segment does not continue the one before at lsn ${nextLsn}`);
    }
    const { acceptedIdx } = this.state;
    if (header.firstIdx !== acceptedIdx) {
      throw corruptData(file, 64, `the segment begins at ${header.firstIdx}, not ${acceptedIdx}`);
    }
    this.#position = position;
    return header;
  }

  /** Calls `accept` for each valid record, and returns how the segment ends. Call `enter` first. */
  read(
    { bytes, file, segment }: SegmentBytes,
    accept: (record: ScannedRecord, replayed: ReplayedRecord) => void,
  ): SegmentEnd {
    const position = this.#position!;
    const seed = recordSeed(this.#identity);
    const end = scanSegment({ bytes, seed, segment, position }, (record) => {
      accept(record, this.#replay.apply(bytes, record, file));
    });
    this.#position = end.position;
    return end;
  }

  /** Checks the state at the end of a segment (D23). */
  checkSegment(file: string, offset: number): void {
    this.#replay.checkState(file, offset);
  }

  /** Checks at the end of the log that no needed entry was removed with an older segment (D33). */
  checkLog(file: string, offset: number): void {
    this.#replay.checkEntries(file, offset);
  }

  /**
   * Starts the replay at the oldest segment. If earlier ones were trimmed, an invalid State record
   * is never treated as a torn write, because the server's promise would be lost with it.
   */
  #begin(bytes: Uint8Array, header: SegmentHeader, file: string): ScanPosition {
    const { seq, firstLsn, chain } = header;
    if (seq === 1) return { nextLsn: 1, prevHeaderCrc: 0 };
    const offset = SEGMENT_HEADER_BYTES;
    const record = readRecordHeader(bytes, offset, recordSeed(this.#identity));
    const isState = record?.type === RECORD_TYPES.state && isBodyIntact(bytes, offset, record);
    if (!isState || record.lsn !== firstLsn || record.prevHeaderCrc !== chain) {
      throw corruptData(file, offset, 'the oldest segment does not begin with a State');
    }
    const body = readStateBody(bytes, offset, record.sizeBytes);
    this.#replay = new LogReplay(bodyOf(body, { offset, header: record }, file));
    return { nextLsn: firstLsn, prevHeaderCrc: chain };
  }
}
