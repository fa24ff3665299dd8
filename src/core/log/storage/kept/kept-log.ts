/** The files that a node has compacted, but keeps for an archive (Y2) or for its retention (Y50). */

import type { StoredState } from '../../omnipaxos/model/storage-port.ts';
import type { AsyncFiles } from '../../../base/platform/ports/async-files.ts';
import type { FileSystem, Logger, Scheduler } from '../../../base/platform/ports/index.ts';
import { BackgroundCalls } from '../directory/background-calls.ts';
import { KeptReader, type KeptReaderOptions } from './kept-reader.ts';
import { KeptSegments, type KeptSegmentsOptions, type SegmentRetention } from './kept-segments.ts';

/**
 * Keeps compacted segments and replaced snapshots for reasons that the log does not know. The store's
 * retention keeps the state before a flush (`store/undo/undo-files.ts`).
 */
export interface Retention extends SegmentRetention {
  /** The disk space of the snapshots that `adoptSnapshot` has taken over. */
  readonly sizeBytes: number;
  /** Takes over a snapshot that a later one has replaced. Returns false if the caller must remove it. */
  adoptSnapshot(snapshotIdx: number): boolean;
  snapshotBegins(snapshotIdx: number): void;
  /** Is called after each sync of the log, with the number of the current segment. */
  synced(decidedIdx: number, seq: number): void;
  /** Gives up the files that are no longer needed, and calls `KeptSegments.release`. */
  poll(): void;
}

/** What a retention uses of the open log. */
export interface RetainedLog extends Omit<KeptSegmentsOptions, 'found' | 'retention'> {
  readonly asyncFiles: AsyncFiles | undefined;
  /** The data directory. */
  readonly path: string;
  /** The seed of the directory's checksums. */
  readonly seed: number;
  readonly segments: Pick<KeptSegments, 'release' | 'forgetDeleted'>;
  readonly state: () => StoredState;
}

/** What recovery has found, before it removes the snapshots that the log does not refer to (D34). */
export interface FoundRecord {
  readonly fileSystem: FileSystem;
  readonly logger: Logger | undefined;
  /** The path of the file FLUSHES, in which a retention stores its record, or undefined if there is none. */
  readonly file: string | undefined;
  readonly seed: number;
  readonly state: StoredState;
}

export interface RecoveredRetention {
  /** The replaced snapshots that recovery must leave in place. */
  readonly snapshotIndices: readonly number[];
  start(log: RetainedLog): Retention;
}

export type RecoverRetention = (found: FoundRecord) => RecoveredRetention;

export interface KeptLog {
  readonly segments: KeptSegments;
  readonly retention: Retention | undefined;
  readonly reader: KeptReader;
  /**
   * The disk space of all kept files.
   * @internal
   */
  readonly sizeBytes: number;
  /**
   * Starts to remove the files that are no longer needed, and those beyond a bound.
   * @internal
   */
  release(): void;
  /** The reads and removals, which the storage ends when it fails or closes. */
  readonly calls: BackgroundCalls;
}

export function openKeptLog(
  options: Omit<
    KeptSegmentsOptions & KeptReaderOptions & RetainedLog,
    'calls' | 'segments' | 'retention'
  >,
  recovered: RecoveredRetention | undefined,
  scheduler: Scheduler,
): KeptLog {
  const calls = new BackgroundCalls(scheduler);
  const segments = new KeptSegments({ ...options, calls, retention: () => retention });
  const retention: Retention | undefined = recovered?.start({ ...options, calls, segments });
  const reader = new KeptReader({ ...options, calls, segments: () => segments.list() });
  return {
    segments,
    retention,
    reader,
    calls,
    get sizeBytes() {
      return segments.sizeBytes + (retention?.sizeBytes ?? 0);
    },
    release: () => (retention === undefined ? segments.release() : retention.poll()),
  };
}
