/**
 * Writes whole files through the `FileSystem` port. `node/node-async-files.ts` has the asynchronous
 * form of `replaceFile`. Errors of the file system pass unchanged, and the caller names the file.
 */

import type { FileSystem } from './ports/index.ts';

export interface ReplaceOptions {
  /**
   * The name of the new content until the rename, in the same directory. The default, `<path>.tmp`,
   * suits a file with one writer at a time. Processes that share a file each need their own name.
   */
  readonly temporary?: string;
  /**
   * Whether the new content is durable when the call returns. Defaults to true. Without the syncs, a
   * power cut can leave an empty file, which the reader must then tolerate.
   */
  readonly isDurable?: boolean;
  /** Runs when the temporary file is complete, for example to change its owner. */
  readonly beforeRename?: (temporary: string) => void;
}

/**
 * Creates or replaces a file atomically, with mode 0600. A reader sees either the old content or the
 * new, also after a crash. A symbolic link at `path` is replaced, and not followed.
 */
export function replaceFile(
  fileSystem: FileSystem,
  path: string,
  content: Uint8Array | string,
  { temporary = `${path}.tmp`, isDurable = true, beforeRename }: ReplaceOptions = {},
): void {
  const bytes = typeof content === 'string' ? new TextEncoder().encode(content) : content;
  if (fileSystem.status(temporary) !== undefined) fileSystem.remove(temporary);
  try {
    // The sync comes first, because a disk may store the rename before the content.
    writeNewFile(fileSystem, temporary, bytes, isDurable);
    beforeRename?.(temporary);
    fileSystem.rename(temporary, path);
  } catch (error) {
    try {
      fileSystem.remove(temporary);
    } catch {
      // The first error is the one to report.
    }
    throw error;
  }
  if (isDurable) fileSystem.syncDirectory(parentOf(path));
}

/** A temporary name for a file that several processes write. It shows when its writer has exited. */
export function temporaryOf(path: string, osPid: number): string {
  return `${path}.${osPid}.tmp`;
}

/** Creates a file, or throws EEXIST. Its name is durable only after a sync of the directory. */
export function writeNewFile(
  fileSystem: FileSystem,
  path: string,
  bytes: Uint8Array,
  isDurable = true,
): void {
  const handle = fileSystem.open(path, 'create');
  try {
    handle.writeSync(bytes, 0);
    if (isDurable) handle.syncNow();
  } finally {
    handle.close();
  }
}

export function parentOf(path: string): string {
  const slash = path.lastIndexOf('/');
  if (slash < 0) return '.';
  return slash === 0 ? '/' : path.slice(0, slash);
}
