/**
 * Every opening rewrites the unsealed tail before it relies on any byte of it (D18).
 *
 * After a failed fsync, the page cache may show what is not on the disk. A copy that was synced and
 * then renamed over the old file can be trusted. The copy holds the valid prefix, a Mark that
 * proves it (D10), and zeros: no stale byte can parse later (D22). The old file stays until then.
 */

import type { StoredState } from '../../omnipaxos/model/storage-port.js';
import type { FileSystem } from '../../platform/ports/index.js';
import { isOutOfSpace } from '../../system-error.js';
import { stateDraft } from '../format/batch-codec.js';
import { parentOf, writeNewFile } from '../directory/data-directory.js';
import type { ScanPosition } from './log-scan.js';
import {
  MARK_RESERVE_BYTES,
  markDraft,
  proofDrafts,
  recordBytes,
  writeRecord,
  type LogHead,
  type RecordDraft,
} from '../format/record.js';
import { SEGMENT_HEADER_BYTES } from '../format/segment-header.js';

/** Elections write a few records each, also on a disk that has no room for a whole segment. */
const SCARCE_ROOM_BYTES = 64 * 1024;

export interface TailRewrite {
  readonly file: string;
  /** Segment header and valid records. */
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
  // A crash between the switch and the first record leaves a segment without its State (D7).
  if (kept.length === SEGMENT_HEADER_BYTES) drafts.push(stateDraft(state));
  // After this Mark, the last one is no longer that of a clean shutdown, so later records may be
  // torn again.
  const endOf = (): number => drafts.reduce((end, draft) => end + recordBytes(draft), kept.length);
  drafts.push(...proofDrafts(endOf(), markDraft(state.acceptedIdx)));
  const usedBytes = endOf();
  const leastBytes = usedBytes + MARK_RESERVE_BYTES;
  const bytes = new Uint8Array(Math.max(rewrite.segmentBytes, leastBytes));
  bytes.set(kept);
  // All of it becomes visible by the rename, which comes after the sync: so all of it is synced.
  let head: LogHead = { ...position, syncedLsn: position.nextLsn - 1 };
  let offset = kept.length;
  for (const draft of drafts) {
    head = writeRecord(bytes, offset, draft, { head, seed });
    head = { ...head, syncedLsn: head.nextLsn - 1 };
    offset += recordBytes(draft);
  }
  const sizeBytes = writeWhatFits(fileSystem, `${file}.tmp`, bytes, leastBytes + SCARCE_ROOM_BYTES);
  fileSystem.rename(`${file}.tmp`, file);
  fileSystem.syncDirectory(parentOf(file));
  return { sizeBytes, offset, head };
}

/** All bytes or, on a full disk, the first `leastBytes`. Gives the size; what fails leaves no file. */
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

/** Keeps what is cut for a person to look at. Gives the name of the copy. */
export function saveTornBytes(
  fileSystem: FileSystem,
  {
    file,
    offset,
    bytes,
  }: { readonly file: string; readonly offset: number; readonly bytes: Uint8Array },
): string {
  const copy = `${file}.${offset.toString(16)}.torn`;
  // The same cut was made by an opening that did not finish.
  if (fileSystem.status(copy) !== undefined) fileSystem.remove(copy);
  writeNewFile(fileSystem, copy, bytes);
  return copy;
}
