/**
 * Rewrites the last segment whenever the log is opened, before any byte of it is relied on (D18).
 *
 * After a failed fsync, the page cache may show bytes that are not on the disk, and another fsync
 * would not write them. A copy that was synced and then renamed over the old file can be trusted.
 * The copy holds the valid prefix, a Mark (a record without data) that proves that the prefix was
 * synced (D10), and zeros, so that no stale byte can later parse as a record (D22). A crash before
 * the rename leaves the old file.
 */

import type { StoredState } from '../../omnipaxos/model/storage-port.ts';
import type { FileSystem } from '../../../base/platform/ports/index.ts';
import { isOutOfSpace } from '../../../base/system-error.ts';
import { parentOf, writeNewFile } from '../../../base/platform/replace-file.ts';
import { stateDraft } from '../format/batch-codec.ts';
import type { ScanPosition } from './log-scan.ts';
import {
  MARK_RESERVE_BYTES,
  markDraft,
  proofDrafts,
  recordBytes,
  writeRecord,
  type LogHead,
  type RecordDraft,
} from '../format/record.ts';
import { SEGMENT_HEADER_BYTES } from '../format/segment-header.ts';

/** The space to allocate if a whole segment does not fit. Elections must still write records. */
const MIN_FREE_BYTES = 64 * 1024;

export interface TailRewrite {
  readonly file: string;
  /** The segment header and the valid records. */
  readonly kept: Uint8Array;
  readonly position: ScanPosition;
  readonly state: StoredState;
  readonly seed: number;
  readonly segmentBytes: number;
}

export interface RewrittenTail {
  readonly sizeBytes: number;
  readonly offset: number;
  readonly head: LogHead;
}

export function rewriteTail(fileSystem: FileSystem, rewrite: TailRewrite): RewrittenTail {
  const { file, kept, position, state, seed } = rewrite;
  const drafts: RecordDraft[] = [];
  // A crash right after a segment switch leaves a segment without its first record, which holds the
  // protocol state (D7).
  if (kept.length === SEGMENT_HEADER_BYTES) drafts.push(stateDraft(state));
  // This Mark also supersedes a clean-shutdown Mark. Otherwise recovery would treat a torn write
  // after this restart as corruption.
  const endOf = (): number => drafts.reduce((end, draft) => end + recordBytes(draft), kept.length);
  drafts.push(...proofDrafts(endOf(), markDraft(state.acceptedIdx)));
  const usedBytes = endOf();
  const leastBytes = usedBytes + MARK_RESERVE_BYTES;
  const bytes = new Uint8Array(Math.max(rewrite.segmentBytes, leastBytes));
  bytes.set(kept);
  // Each record may claim that its predecessors are synced, because the file becomes visible only
  // through the rename, which follows the sync.
  let head: LogHead = { ...position, syncedLsn: position.nextLsn - 1 };
  let offset = kept.length;
  for (const draft of drafts) {
    head = writeRecord(bytes, offset, draft, { head, seed });
    head = { ...head, syncedLsn: head.nextLsn - 1 };
    offset += recordBytes(draft);
  }
  const sizeBytes = writeWhatFits(fileSystem, `${file}.tmp`, bytes, leastBytes + MIN_FREE_BYTES);
  fileSystem.rename(`${file}.tmp`, file);
  fileSystem.syncDirectory(parentOf(file));
  return { sizeBytes, offset, head };
}

/**
 * Writes all bytes, or only the first `leastBytes` if the disk is full. Returns the size written.
 * An attempt that runs out of space leaves no file.
 */
function writeWhatFits(
  fileSystem: FileSystem,
  path: string,
  bytes: Uint8Array,
  leastBytes: number,
): number {
  try {
    writeNewFile(fileSystem, path, bytes);
    return bytes.length;
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
    if (fileSystem.status(path) !== undefined) fileSystem.remove(path);
    if (bytes.length <= leastBytes) throw error;
    return writeWhatFits(fileSystem, path, bytes.subarray(0, leastBytes), leastBytes);
  }
}

/** Saves the bytes of a torn tail for later diagnosis. Returns the path of the copy. */
export function saveTornBytes(
  fileSystem: FileSystem,
  {
    file,
    offset,
    bytes,
  }: { readonly file: string; readonly offset: number; readonly bytes: Uint8Array },
): string {
  const copy = `${file}.${offset.toString(16)}.torn`;
  // An interrupted recovery may already have saved the same bytes.
  if (fileSystem.status(copy) !== undefined) fileSystem.remove(copy);
  writeNewFile(fileSystem, copy, bytes);
  return copy;
}
