/** The part of the log that a node has compacted, but keeps on its disk for an archive (Y2). */

import type { Scheduler } from '../../platform/ports/index.js';
import { BackgroundCalls } from '../directory/background-calls.js';
import { KeptReader, type KeptReaderOptions } from './kept-reader.js';
import { KeptSegments, type KeptSegmentsOptions } from './kept-segments.js';

export interface KeptLog {
  readonly segments: KeptSegments;
  readonly reader: KeptReader;
  /** The reads and removals, which the storage ends when it fails or closes. */
  readonly calls: BackgroundCalls;
}

export function openKeptLog(
  options: Omit<KeptSegmentsOptions & KeptReaderOptions, 'calls' | 'segments'>,
  scheduler: Scheduler,
): KeptLog {
  const calls = new BackgroundCalls(scheduler);
  const segments = new KeptSegments({ ...options, calls });
  const reader = new KeptReader({ ...options, calls, segments: () => segments.list() });
  return { segments, reader, calls };
}
