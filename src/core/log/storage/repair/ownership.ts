/** Tells whether a data directory still belongs to the process that has opened it. */

import { errorIdOf } from '../../../base/errors.ts';
import {
  GUARD_FILE,
  type FileSystem,
  type FileSystemError,
} from '../../../base/platform/ports/index.ts';
import { IDENTITY_FILE } from '../directory/data-directory.ts';
import { decodeIdentity } from '../format/identity.ts';

/**
 * `gone` means removed, exchanged or emptied, and `copy` means exchanged for a copy of itself that no
 * other process has locked. `taken` means another IDENTITY or another lock.
 */
export type Ownership = 'own' | 'gone' | 'copy' | 'taken';

/** The caller must hold the directory's lock now. */
export function watchOwnership(
  fileSystem: FileSystem,
  path: string,
  dirId: string,
): () => Ownership {
  const listGuards = (): string[] => fileSystem.list(path).filter((name) => GUARD_FILE.test(name));
  const directory = fileSystem.status(path)?.identity;
  const ownGuards = listGuards();
  return () => {
    const status = fileSystem.status(path);
    if (status?.kind !== 'directory') return 'gone';
    if (fileSystem.status(`${path}/${IDENTITY_FILE}`) === undefined) return 'gone';
    // If this process's socket file was deleted, another container can lock the directory (D36).
    const guards = listGuards();
    const isOwn = (name: string): boolean => ownGuards.includes(name);
    const foundId = readDirId(fileSystem, path);
    if (status.identity !== directory)
      return guards.every(isOwn) && foundId === dirId ? 'copy' : 'gone';
    const hasLock = guards.length === 0 || guards.some(isOwn);
    return hasLock && (foundId ?? dirId) === dirId ? 'own' : 'taken';
  };
}

/** Returns undefined if IDENTITY is missing, damaged or another user's, and so names no owner. */
export function readDirId(fileSystem: FileSystem, path: string): string | undefined {
  const file = `${path}/${IDENTITY_FILE}`;
  try {
    return decodeIdentity(fileSystem.readFile(file), file).dirId;
  } catch (error) {
    const { code } = error as FileSystemError;
    if (errorIdOf(error) !== undefined || code === 'ENOENT' || code === 'EACCES') return undefined;
    throw error;
  }
}
