/** Tells whether a data directory still belongs to the process that has opened it. */

import { GUARD_FILE, type FileSystem } from '../../platform/ports/index.js';
import { IDENTITY_FILE, readIdentity } from '../directory/data-directory.js';

/** `gone` means removed, exchanged or emptied. `taken` means another IDENTITY or another lock. */
export type Ownership = 'own' | 'gone' | 'taken';

/** The caller must hold the directory's lock now. */
export function watchOwnership(fileSystem: FileSystem, path: string): () => Ownership {
  const listGuards = (): string[] => fileSystem.list(path).filter((name) => GUARD_FILE.test(name));
  const directory = fileSystem.status(path)?.identity;
  const { dirId } = readIdentity({ fileSystem, path });
  const ownGuards = listGuards();
  return () => {
    if (fileSystem.status(path)?.identity !== directory) return 'gone';
    if (fileSystem.status(`${path}/${IDENTITY_FILE}`) === undefined) return 'gone';
    // If this process's socket file was deleted, another container can lock the directory (D36).
    const guards = listGuards();
    const hasLock = guards.length === 0 || guards.some((name) => ownGuards.includes(name));
    return hasLock && readIdentity({ fileSystem, path }).dirId === dirId ? 'own' : 'taken';
  };
}
