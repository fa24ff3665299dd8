/**
 * Recovers a log: replays every record, classifies the end, and rewrites the last segment.
 *
 * The caller must hold the directory lock (D31). Nothing is changed until all segments are
 * validated, so a rejected directory stays as it was. The last segment is written again and synced
 * before it is used, because after a failed fsync the page cache may show bytes that are not on the
 * disk (D18).
 */

import type { StoredState } from '../../omnipaxos/model/storage-port.ts';
import type { FileSystem, FileSystemError, Logger } from '../../../base/platform/ports/index.ts';
import { logPathOf } from '../directory/data-directory.ts';
import { readTailNote, requireNotedRecord } from '../directory/tail-note.ts';
import { EntryIndex } from '../log/entry-index.ts';
import { recordSeed, type DirectoryIdentity } from '../format/identity.ts';
import { recoverKept, type KeptSegment } from '../kept/kept-segments.ts';
import type { LogFiles } from '../log/log-files.ts';
import type { ReplayedRecord } from './log-replay.ts';
import { writtenEnd, type ScannedRecord, type SegmentEnd } from './log-scan.ts';
import { LogWalk } from './log-walk.ts';
import { rewriteTail, saveTornBytes } from './tail-rewrite.ts';
import type { LogHead } from '../format/record.ts';
import {
  parseSegmentFileName,
  SEGMENT_HEADER_BYTES,
  type SegmentName,
} from '../format/segment-header.ts';
import type { OpenSegment, RecordsEnd } from '../log/segment-writer.ts';
import { corruptData, dataMissing, ShortLogError, withIo } from '../format/storage-errors.ts';

export interface RecoveryOptions {
  readonly fileSystem: FileSystem;
  readonly logFiles: LogFiles;
  readonly path: string;
  readonly identity: DirectoryIdentity;
  readonly segmentBytes: number;
  readonly logger: Logger | undefined;
  /** Called after the log is validated and before the first change. May throw to reject the log. */
  readonly onValidated: (state: StoredState) => void;
  /** Called once the recovered log is known to be on the disk, not only in the page cache (D18). */
  readonly onDurable: (state: StoredState) => void;
}

export interface RecoveredLog {
  readonly state: StoredState;
  readonly index: EntryIndex;
  /** Paths of all segments by sequence number. */
  readonly paths: Map<number, string>;
  /** Where the records of each segment ended before the last one was rewritten, by path. */
  readonly ends: ReadonlyMap<string, RecordsEnd>;
  /** See `SegmentWriter.dataLsn`. */
  readonly dataLsn: number;
  readonly kept: readonly KeptSegment[];
  readonly segment: OpenSegment;
  readonly offset: number;
  readonly head: LogHead;
  /** The size of the torn write that was truncated, or 0 if there was none. */
  readonly tornBytes: number;
}

/**
 * Lists the segments in order. The oldest ones may have been trimmed (removed after a snapshot),
 * but the rest must have no gap (D6), and must reach the noted last segment (D50). Throws
 * OMNIKV_DATA_MISSING or OMNIKV_CORRUPT_DATA.
 */
export function listSegments(fileSystem: FileSystem, path: string): readonly SegmentName[] {
  // The note is read first, because a running node may begin another segment at any time.
  const notedSeq = readTailNote(fileSystem, path).seq;
  return segmentsAmong(listLog(fileSystem, path), path, notedSeq);
}

function listLog(fileSystem: FileSystem, path: string): readonly string[] {
  try {
    return fileSystem.list(logPathOf(path));
  } catch (error) {
    const { code } = error as FileSystemError;
    throw code === 'ENOENT' || code === 'ENOTDIR' ? dataMissing(path, 'log/ is gone') : error;
  }
}

function segmentsAmong(
  files: readonly string[],
  path: string,
  notedSeq: number,
): readonly SegmentName[] {
  const logPath = logPathOf(path);
  const segments = files
    .map(parseSegmentFileName)
    .filter((name) => name !== undefined)
    .sort((a, b) => a.seq - b.seq);
  if (segments.length === 0) throw dataMissing(path, 'log/ holds no segment');
  segments.forEach((segment, i) => {
    const seq = segments[0]!.seq + i;
    if (segment.seq === seq) return;
    throw corruptData(`${logPath}/${segment.file}`, 0, `segment ${seq} is missing or duplicated`);
  });
  if (segments.at(-1)!.seq < notedSeq) {
    const message = `${logPath}: the last segment, number ${notedSeq}, is missing`;
    throw new ShortLogError(message);
  }
  return segments;
}

/** Describes how a segment ends, for error messages. */
export function describeEnd({ decision, lost, position }: SegmentEnd): string {
  switch (decision) {
    case 'corruptIdentityKnown': {
      const entries = lost ? `, entries ${lost.firstIdx} to ${lost.firstIdx + lost.count}` : '';
      return `the body of record ${position.nextLsn} is damaged${entries}`;
    }
    case 'hole':
      return `zeroes where record ${position.nextLsn} was`;
    case 'outOfOrder':
      return `record ${lost?.lsn ?? '?'} does not follow record ${position.nextLsn - 1}`;
    case 'corrupt':
      return `record ${position.nextLsn} is damaged`;
    case 'tornTail':
      return `record ${position.nextLsn} is torn`;
    case 'endOfLog':
      return 'the log ends';
  }
}

export function recoverLog(options: RecoveryOptions): RecoveredLog {
  const { fileSystem, path, identity } = options;
  const logPath = logPathOf(path);
  const files = withIo(logPath, 'listing', () => listLog(fileSystem, path));
  const noted = readTailNote(fileSystem, path);
  const names = segmentsAmong(files, path, noted.seq);
  const walk = new LogWalk(identity);
  const index = new EntryIndex();
  const paths = new Map<number, string>();
  const ends = new Map<string, RecordsEnd>();
  let dataLsn = 1;
  let tail: Tail | undefined;
  for (const name of names) {
    const file = `${logPath}/${name.file}`;
    paths.set(name.seq, file);
    const bytes = withIo(file, 'reading', () => fileSystem.readFile(file));
    // Do not compare `seq` with the number of segments: a trimmed log does not begin at 1.
    const isLast = name === names.at(-1);
    const segment = { bytes, file, name, segment: isLast ? 'last' : 'notLast' } as const;
    walk.enter(segment);
    let lastOffset = SEGMENT_HEADER_BYTES;
    const end = walk.read(segment, (record, replayed) => {
      indexRecord(index, replayed, name.seq, record);
      lastOffset = record.offset;
      if (replayed.kind === 'batch') dataLsn = record.header.lsn;
    });
    if (end.decision !== 'endOfLog' && end.decision !== 'tornTail') {
      throw corruptData(file, end.offset, describeEnd(end));
    }
    walk.checkSegment(file, end.offset);
    if (isLast) walk.checkLog(file, end.offset);
    ends.set(file, { offset: end.offset, lastOffset, headerCrc: end.position.prevHeaderCrc });
    tail = { name, file, bytes, end };
  }
  if (tail === undefined) throw dataMissing(path, 'log/ holds no segment');
  requireNotedRecord(noted, tail.file, tail.end);
  const { state } = walk;
  options.onValidated(state);
  const all = files.map((file) => `${logPath}/${file}`);
  const kept = withIo(logPath, 'listing', () => recoverKept(fileSystem, all, names[0]!.seq));
  return { state, index, paths, ends, dataLsn, kept, ...reopenTail(options, tail, state) };
}

interface Tail {
  readonly name: SegmentName;
  readonly file: string;
  readonly bytes: Uint8Array;
  readonly end: SegmentEnd;
}

function reopenTail(
  options: RecoveryOptions,
  { name, file, bytes, end }: Tail,
  state: StoredState,
): Pick<RecoveredLog, 'segment' | 'offset' | 'head' | 'tornBytes'> {
  const { fileSystem, identity, segmentBytes, logger } = options;
  const isTorn = end.decision === 'tornTail';
  const torn = bytes.subarray(end.offset, isTorn ? writtenEnd(bytes, end.offset) : end.offset);
  return withIo(file, 'rewriting', () => {
    if (isTorn) {
      const copy = saveTornBytes(fileSystem, { file, offset: end.offset, bytes: torn });
      logger?.warn('storage.tornTailCut', {
        file,
        offset: end.offset,
        sizeBytes: torn.length,
        copy,
        lastLsn: end.position.nextLsn - 1,
      });
    }
    const { sizeBytes, offset, head } = rewriteTail(fileSystem, {
      file,
      kept: bytes.subarray(0, end.offset),
      position: end.position,
      state,
      seed: recordSeed(identity),
      segmentBytes,
    });
    options.onDurable(state);
    const segment = {
      seq: name.seq,
      path: file,
      sizeBytes,
      file: options.logFiles.openTail(file, offset),
    };
    return { segment, offset, head, tornBytes: torn.length };
  });
}

function indexRecord(
  index: EntryIndex,
  replayed: ReplayedRecord,
  seq: number,
  { offset, header }: ScannedRecord,
): void {
  if (replayed.kind !== 'batch') return;
  for (const operation of replayed.operations) {
    if (operation.kind === 'setSnapshot') {
      index.compact(operation.compactedIdx, operation.snapshotIdx);
    }
    if (operation.kind !== 'appendOnPrefix') continue;
    const extent = index.append(operation.fromIdx, operation.entryCount);
    if (extent === undefined) continue;
    const { entriesOffset } = operation;
    index.setPlace(extent, { seq, offset, sizeBytes: header.sizeBytes, entriesOffset });
  }
}
