/**
 * Reads a log without taking the directory lock, for commands such as `omnikv entries` and
 * `omnikv verify --files`.
 *
 * Inspection never repairs, removes or creates anything (D31). It shares its scan, decision table
 * and replay with recovery, so both reach the same result. While a node is writing, the end of the
 * log may look torn.
 */

import { OmnikvError } from '../../base/errors.ts';
import type { StorageOperation, StoredState } from '../omnipaxos/model/storage-port.ts';
import type { FileSystem, FileSystemError } from '../../base/platform/ports/index.ts';
import { entryAt, skipEntries, type StoredOperation } from './format/batch-codec.ts';
import {
  logPathOf,
  readIdentity,
  snapshotFileName,
  snapshotIdxOf,
  snapshotPathOf,
  withoutTrailingSlash,
} from './directory/data-directory.ts';
import { readTailNote, requireNotedRecord, type NotedTail } from './directory/tail-note.ts';
import type { ReplayedRecord } from './recovery/log-replay.ts';
import { writtenEnd, type ScannedRecord, type SegmentEnd } from './recovery/log-scan.ts';
import { LogWalk, type SegmentBytes } from './recovery/log-walk.ts';
import { describeEnd, listSegments } from './recovery/recovery.ts';
import type { SegmentName } from './format/segment-header.ts';
import { EMPTY_STATE } from './format/stored-state.ts';
import { DamageError, missingSnapshot, ShortLogError, withIo } from './format/storage-errors.ts';

/** A storage operation whose entries are still encoded. */
export type InspectedOperation = StorageOperation<Uint8Array>;

export interface LogProblem {
  readonly file: string;
  readonly offset: number;
  readonly what: string;
  /** Set if the only fault is that the log's end is missing (D50). */
  readonly isShort?: true;
}

export type InspectedItem =
  | {
      readonly kind: 'segment';
      readonly file: string;
      readonly seq: number;
      readonly firstIdx: number;
      readonly firstLsn: number;
      readonly sizeBytes: number;
    }
  | {
      readonly kind: 'record';
      readonly file: string;
      readonly offset: number;
      readonly sizeBytes: number;
      readonly lsn: number;
      readonly syncedLsn: number;
      readonly firstIdx: number;
      readonly count: number;
      readonly record:
        | { readonly kind: 'state'; readonly state: StoredState }
        | { readonly kind: 'batch'; readonly operations: readonly InspectedOperation[] }
        | { readonly kind: 'mark'; readonly isClean: boolean };
      /** The state of the log after the record. */
      readonly state: StoredState;
    }
  | {
      /** Follows the records of a segment that is not corrupt, and says how the segment ends. */
      readonly kind: 'end';
      readonly file: string;
      readonly offset: number;
      readonly verdict: 'clean' | 'tornTail';
      /** The size of the torn tail. */
      readonly tornBytes: number;
    }
  /** Reports corrupt data. No item follows it. */
  | ({ readonly kind: 'problem' } & LogProblem);

export interface InspectionOptions {
  readonly fileSystem: FileSystem;
  /** The data directory. */
  readonly path: string;
}

/**
 * Yields the contents of the log, holding one segment in memory at a time. If a running node
 * removes the next segment after a snapshot, this continues with the oldest remaining one. Damage
 * is yielded as a final `problem` item. Throws OMNIKV_DATA_MISSING, OMNIKV_UNSUPPORTED_FORMAT or an
 * I/O error. With `fromIdx`, the segments that have only earlier entries are skipped.
 */
export function* inspectLog(
  options: InspectionOptions,
  fromIdx = 0,
): Generator<InspectedItem, void> {
  const { fileSystem } = options;
  const path = withoutTrailingSlash(options.path);
  const logPath = logPathOf(path);
  const list = (): readonly SegmentName[] =>
    withIo(logPath, 'listing', () => listSegments(fileSystem, path));
  let file = path;
  try {
    const identity = readIdentity({ fileSystem, path });
    const noted = readTailNote(fileSystem, path);
    let names = list();
    let walk = new LogWalk(identity);
    // The log was shorter than `fromIdx` when this segment began, so no earlier one has a wanted entry.
    const firstAt = Math.max(
      0,
      names.findLastIndex(({ firstIdx }) => firstIdx < fromIdx),
    );
    for (let at = firstAt; at < names.length; at++) {
      const name = names[at]!;
      file = `${logPath}/${name.file}`;
      const bytes = readUnlessGone(fileSystem, file, () => list()[0]!.seq > name.seq);
      if (bytes === undefined) {
        names = list();
        walk = new LogWalk(identity);
        at = -1;
        continue;
      }
      const segment = at === names.length - 1 ? 'last' : 'notLast';
      const last = yield* inspectSegment(
        walk,
        { bytes, file, name, segment },
        firstAt === 0,
        noted,
      );
      if (last.kind === 'problem') return;
    }
    const { snapshotIdx } = walk.state;
    file = `${snapshotPathOf(path)}/${snapshotFileName(snapshotIdx)}`;
    if (!hasSnapshotFrom(fileSystem, path, snapshotIdx)) throw missingSnapshot(file);
  } catch (error) {
    const problem = problemOf(error, file);
    if (problem === undefined) throw error;
    yield { kind: 'problem', ...problem };
  }
}

/** Accepts a newer snapshot too, because a running node may have replaced this one meanwhile. */
function hasSnapshotFrom(fileSystem: FileSystem, path: string, snapshotIdx: number): boolean {
  if (snapshotIdx === 0) return true;
  const directory = snapshotPathOf(path);
  const names = withIo(directory, 'listing', () => fileSystem.list(directory));
  return names.some((name) => (snapshotIdxOf(name) ?? 0) >= snapshotIdx);
}

/** Returns undefined if the file is missing and `isTrimmed` confirms that the log was trimmed. */
function readUnlessGone(
  fileSystem: FileSystem,
  file: string,
  isTrimmed: () => boolean,
): Uint8Array | undefined {
  return withIo(file, 'reading', () => {
    try {
      return fileSystem.readFile(file);
    } catch (error) {
      if ((error as FileSystemError).code === 'ENOENT' && isTrimmed()) return undefined;
      throw error;
    }
  });
}

/**
 * Converts an error about damaged data, or about a file of another data directory, to a finding.
 * Returns undefined for any other error.
 */
export function problemOf(error: unknown, file: string): LogProblem | undefined {
  const codes: readonly string[] = ['OMNIKV_CORRUPT_DATA', 'OMNIKV_IDENTITY_MISMATCH'];
  if (!(error instanceof OmnikvError) || !codes.includes(error.code)) return undefined;
  if (error instanceof ShortLogError)
    return { file, offset: error.offset, what: error.message, isShort: true };
  return { file, offset: error instanceof DamageError ? error.offset : 0, what: error.message };
}

/** Yields the segment, its records and its end, and returns that last item. */
function* inspectSegment(
  walk: LogWalk,
  segment: SegmentBytes,
  isWholeLog: boolean,
  noted: NotedTail,
): Generator<InspectedItem, InspectedItem> {
  const { bytes, file } = segment;
  const { seq, firstIdx, firstLsn } = walk.enter(segment);
  yield { kind: 'segment', file, seq, firstIdx, firstLsn, sizeBytes: bytes.length };
  const items: InspectedItem[] = [];
  let failure: unknown;
  let end: SegmentEnd | undefined;
  try {
    end = walk.read(segment, (scanned, replayed) => {
      items.push(recordItem(segment, scanned, { replayed, state: walk.state }));
    });
    walk.checkSegment(file, end.offset);
    if (isWholeLog && segment.segment === 'last') walk.checkLog(file, end.offset);
  } catch (error) {
    failure = error;
  }
  // Report the intact records before reporting the damage.
  yield* items;
  if (end === undefined || failure !== undefined) throw failure;
  const last = endItem(end, segment);
  if (last.kind === 'end' && segment.segment === 'last') requireNotedRecord(noted, file, end);
  yield last;
  return last;
}

function recordItem(
  { bytes, file }: SegmentBytes,
  { offset, header }: ScannedRecord,
  { replayed, state }: { readonly replayed: ReplayedRecord; readonly state: StoredState },
): InspectedItem {
  return {
    kind: 'record',
    file,
    offset,
    sizeBytes: header.sizeBytes,
    lsn: header.lsn,
    syncedLsn: header.syncedLsn,
    firstIdx: header.firstIdx,
    count: header.count,
    record: withEntries(replayed, bytes, offset),
    state,
  };
}

function endItem(end: SegmentEnd, { bytes, file }: SegmentBytes): InspectedItem {
  const { decision, offset } = end;
  if (decision === 'endOfLog' || decision === 'tornTail') {
    const verdict = decision === 'endOfLog' ? 'clean' : 'tornTail';
    return { kind: 'end', file, offset, verdict, tornBytes: writtenEnd(bytes, offset) - offset };
  }
  return { kind: 'problem', file, offset, what: describeEnd(end) };
}

type InspectedRecord = Extract<InspectedItem, { kind: 'record' }>['record'];

function withEntries(
  replayed: ReplayedRecord,
  bytes: Uint8Array,
  recordOffset: number,
): InspectedRecord {
  if (replayed.kind !== 'batch') return replayed;
  const operations = replayed.operations.map((operation) =>
    inspectOperation(operation, bytes, recordOffset),
  );
  return { kind: 'batch', operations };
}

function inspectOperation(
  operation: StoredOperation,
  bytes: Uint8Array,
  recordOffset: number,
): InspectedOperation {
  if (operation.kind !== 'appendOnPrefix') return operation;
  const { kind, fromIdx, entryCount, entriesOffset } = operation;
  const entries: Uint8Array[] = [];
  let at = recordOffset + entriesOffset;
  for (let i = 0; i < entryCount; i++) {
    entries.push(entryAt(bytes, at));
    at = skipEntries(bytes, at, 1);
  }
  return { kind, fromIdx, entries };
}

export interface LogVerification {
  readonly verdict: 'clean' | 'tornTail' | 'corrupt';
  readonly problems: readonly LogProblem[];
  readonly segmentCount: number;
  readonly recordCount: number;
  /** The number of entries in the log, up to the first problem. */
  readonly entryCount: number;
  readonly lastLsn: number;
  /** Whether the log ends with the record that a clean shutdown writes. */
  readonly isCleanlyClosed: boolean;
  readonly state: StoredState;
}

/** Verifies the whole log. A torn tail is normal after a crash, and recovery truncates it. */
export function verifyLog(options: InspectionOptions): LogVerification {
  let verdict: LogVerification['verdict'] = 'clean';
  let segmentCount = 0;
  let recordCount = 0;
  let lastLsn = 0;
  let isCleanlyClosed = false;
  let state = EMPTY_STATE;
  const problems: LogProblem[] = [];
  for (const item of inspectLog(options)) {
    if (item.kind === 'segment') segmentCount += 1;
    if (item.kind === 'record') {
      recordCount += 1;
      ({ lsn: lastLsn, state } = item);
      isCleanlyClosed = item.record.kind === 'mark' && item.record.isClean;
    }
    if (item.kind === 'end' && item.verdict === 'tornTail') {
      verdict = 'tornTail';
      const what = `the last ${item.tornBytes} bytes are a torn write`;
      problems.push({ file: item.file, offset: item.offset, what });
    }
    if (item.kind === 'problem') {
      verdict = 'corrupt';
      const { file, offset, what, isShort } = item;
      problems.push({ file, offset, what, ...(isShort && { isShort }) });
    }
  }
  const entryCount = state.acceptedIdx - state.compactedIdx;
  const counts = { segmentCount, recordCount, entryCount, lastLsn };
  return { verdict, problems, ...counts, isCleanlyClosed, state };
}
