/** The files that a node has compacted, but keeps for an archive (Y2) or the undo of a flush (Y50). */

import type { Scheduler } from '../../../base/platform/ports/index.ts';
import { BackgroundCalls } from '../directory/background-calls.ts';
import { UndoFiles, type UndoFilesOptions } from '../../../store/undo/undo-files.ts';
import { KeptReader, type KeptReaderOptions } from './kept-reader.ts';
import { KeptSegments, type KeptSegmentsOptions } from './kept-segments.ts';

export interface KeptLog {
  readonly segments: KeptSegments;
  /** @internal */
  readonly flushes: UndoFiles;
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
    KeptSegmentsOptions & KeptReaderOptions & UndoFilesOptions,
    'calls' | 'segments' | 'hasFlush' | 'chooseForUndo'
  >,
  scheduler: Scheduler,
): KeptLog {
  const calls = new BackgroundCalls(scheduler);
  const segments = new KeptSegments({
    ...options,
    calls,
    hasFlush: () => !options.record.isEmpty,
    chooseForUndo: (kept) => flushes.choose(kept),
  });
  const flushes: UndoFiles = new UndoFiles({ ...options, calls, segments });
  const reader = new KeptReader({ ...options, calls, segments: () => segments.list() });
  return {
    segments,
    flushes,
    reader,
    calls,
    get sizeBytes() {
      return segments.sizeBytes + flushes.sizeBytes;
    },
    release: () => flushes.poll(),
  };
}
