/**
 * Applies scanned records in physical order, and rejects a log that contradicts itself (D23).
 *
 * Recovery and inspection share this code. Checksums prove only that the bytes are undamaged.
 * Replay checks that they are consistent: each State record (the protocol state, which begins a
 * segment) matches the replayed state, entries are contiguous, decided <= accepted, and promise >=
 * accepted round.
 */

import { reasonOf } from '../../../base/errors.ts';
import { ballotsEqual, compareBallots } from '../../omnipaxos/model/ballot.ts';
import type { StoredState } from '../../omnipaxos/model/storage-port.ts';
import {
  readBatchBody,
  readStateBody,
  type BodyFailure,
  type StoredOperation,
} from '../format/batch-codec.ts';
import type { ScannedRecord } from './log-scan.ts';
import { CLEAN_FLAG, RECORD_TYPES } from '../format/record.ts';
import { SEGMENT_HEADER_BYTES } from '../format/segment-header.ts';
import { corruptData, unsupportedFormat } from '../format/storage-errors.ts';
import { applyOperations, EMPTY_STATE } from '../format/stored-state.ts';

export type ReplayedRecord =
  | { readonly kind: 'state'; readonly state: StoredState }
  | { readonly kind: 'batch'; readonly operations: readonly StoredOperation[] }
  | { readonly kind: 'mark'; readonly isClean: boolean };

export function isSameState(a: StoredState, b: StoredState): boolean {
  return (
    ballotsEqual(a.promise, b.promise) &&
    ballotsEqual(a.acceptedRound, b.acceptedRound) &&
    ballotsEqual(a.decidedRound, b.decidedRound) &&
    a.decidedIdx === b.decidedIdx &&
    a.acceptedIdx === b.acceptedIdx &&
    a.snapshotIdx === b.snapshotIdx &&
    a.configuration?.configurationId === b.configuration?.configurationId &&
    a.compactedIdx === b.compactedIdx
  );
}

export class LogReplay {
  #state: StoredState;
  /** The lowest index whose entry is in the records replayed so far. */
  #readFromIdx: number;

  /** `state` is the state before the first record to replay. */
  constructor(state = EMPTY_STATE) {
    this.#state = state;
    this.#readFromIdx = state.acceptedIdx;
  }

  get state(): StoredState {
    return this.#state;
  }

  /** Throws OMNIKV_CORRUPT_DATA or OMNIKV_UNSUPPORTED_FORMAT. */
  apply(bytes: Uint8Array, { offset, header }: ScannedRecord, file: string): ReplayedRecord {
    const refuse = (what: string): Error => corruptData(file, offset, what);
    if (header.syncedLsn >= header.lsn) throw refuse('the record claims to be synced itself');
    const isFirst = offset === SEGMENT_HEADER_BYTES;
    // A State record begins every segment, and appears nowhere else (D7).
    if (isFirst !== (header.type === RECORD_TYPES.state)) {
      if (Object.values<number>(RECORD_TYPES).includes(header.type)) {
        throw refuse(`a record of type ${header.type} in the wrong place`);
      }
    }
    const knownFlags = header.type === RECORD_TYPES.mark ? CLEAN_FLAG : 0;
    if ((header.flags & ~knownFlags) !== 0) {
      throw unsupportedFormat(file, `record ${header.lsn} has unknown flags ${header.flags}`);
    }
    const replayed = this.#applyBody(bytes, { offset, header }, file);
    if (header.firstIdx + header.count !== this.#state.acceptedIdx) {
      throw refuse(
        `entries ${header.firstIdx}+${header.count} do not end at ${this.#state.acceptedIdx}`,
      );
    }
    return replayed;
  }

  /** Checks the state after the last record of a segment (D23). */
  checkState(file: string, offset: number): void {
    const { promise, acceptedRound } = this.#state;
    const { compactedIdx, snapshotIdx, decidedIdx, acceptedIdx } = this.#state;
    if (compareBallots(promise, acceptedRound) < 0) {
      throw corruptData(file, offset, 'the accepted round is above the promise');
    }
    const lengths = [compactedIdx, snapshotIdx, decidedIdx, acceptedIdx];
    if (lengths.some((length, i) => length < (lengths[i - 1] ?? 0))) {
      throw corruptData(file, offset, `${lengths.join(' <= ')} fails`);
    }
  }

  /** Checks that the replayed records hold every entry that is not compacted (D33). */
  checkEntries(file: string, offset: number): void {
    const { compactedIdx, acceptedIdx } = this.#state;
    const fromIdx = this.#readFromIdx;
    if (fromIdx <= compactedIdx || compactedIdx === acceptedIdx) return;
    const what = `entries ${compactedIdx} to ${fromIdx} are missing: their segments are gone`;
    throw corruptData(file, offset, what);
  }

  #applyBody(bytes: Uint8Array, record: ScannedRecord, file: string): ReplayedRecord {
    const { offset, header } = record;
    switch (header.type) {
      case RECORD_TYPES.state: {
        const state = bodyOf(readStateBody(bytes, offset, header.sizeBytes), record, file);
        if (!isSameState(state, this.#state)) {
          throw corruptData(file, offset, 'the state does not follow from the records before it');
        }
        return { kind: 'state', state };
      }
      case RECORD_TYPES.batch: {
        const operations = bodyOf(readBatchBody(bytes, offset, header.sizeBytes), record, file);
        this.#applyBatch(operations, record, file);
        return { kind: 'batch', operations };
      }
      case RECORD_TYPES.mark:
        return { kind: 'mark', isClean: (header.flags & CLEAN_FLAG) !== 0 };
      default:
        // A newer version wrote this record, and skipping it could lose data (D4).
        throw unsupportedFormat(file, `record ${header.lsn} has unknown type ${header.type}`);
    }
  }

  #applyBatch(operations: readonly StoredOperation[], record: ScannedRecord, file: string): void {
    try {
      this.#state = applyOperations(this.#state, operations);
    } catch (error) {
      throw corruptData(file, record.offset, reasonOf(error));
    }
    for (const operation of operations) {
      if (operation.kind !== 'appendOnPrefix') continue;
      this.#readFromIdx = Math.min(this.#readFromIdx, operation.fromIdx);
    }
  }
}

/** Returns the decoded body, or throws the error for its decoding failure. */
export function bodyOf<R>(
  body: R | BodyFailure,
  { offset, header }: ScannedRecord,
  file: string,
): R {
  if (typeof body !== 'object' || body === null || !('what' in body)) return body;
  const { kind, what } = body;
  if (kind === 'unsupported') throw unsupportedFormat(file, `record ${header.lsn}: ${what}`);
  throw corruptData(file, offset, what);
}
