/** The only check of a log whose files are not watched, as in the library (D50). */

import { isOutOfSpace } from '../../../base/system-error.ts';
import type { FileSystem } from '../../../base/platform/ports/index.ts';
import { parentOf } from '../../../base/platform/replace-file.ts';
import { TailNote } from '../directory/tail-note.ts';
import type { DirectoryIdentity } from '../format/identity.ts';
import { RECORD_HEADER_BYTES } from '../format/record.ts';
import { corruptData } from '../format/storage-errors.ts';
import type { SegmentWriter } from '../log/segment-writer.ts';
import { isLastHeader } from './file-contents.ts';
import { readDirId } from './ownership.ts';

interface Directory {
  readonly fileSystem: FileSystem;
  readonly path: string;
  readonly identity: DirectoryIdentity;
}

/**
 * Throws OMNIKV_CORRUPT_DATA if the writer's records have gone to a file that no longer has the
 * segment's name. The next open then rejects the log, unless that file is put back.
 */
export function requireSegmentInPlace(directory: Directory, writer: SegmentWriter): void {
  const { fileSystem, path, identity } = directory;
  // A program may remove or move its whole directory before it closes the storage.
  if (writer.isInPlace() || readDirId(fileSystem, path) !== identity.dirId) return;
  if (syncIfComplete(directory, writer)) return;
  const note = new TailNote(fileSystem, path);
  try {
    note.writeDurably({ seq: writer.seq, lsn: writer.dataLsn });
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
  } finally {
    note.close();
  }
  const what = 'the segment was deleted or replaced while it was open, and lacks the later writes';
  throw corruptData(writer.path, writer.end.lastOffset, what);
}

/** A file with the last record is a complete copy, or the same file with another inode number. */
function syncIfComplete({ fileSystem, identity }: Directory, writer: SegmentWriter): boolean {
  const { path, end } = writer;
  if (fileSystem.status(path) === undefined) return false;
  const file = fileSystem.open(path, 'read');
  try {
    const header = file.read(end.lastOffset, RECORD_HEADER_BYTES);
    if (!writer.isAtStart && !isLastHeader(header, end, identity)) return false;
    file.syncNow();
    fileSystem.syncDirectory(parentOf(path));
    return true;
  } finally {
    file.close();
  }
}
