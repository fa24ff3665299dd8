import { existsSync, rmSync } from 'node:fs';

/**
 * Removes a directory in which running nodes may create and rename files. One `rmSync` is not enough:
 * it fails if an entry appears, and it returns early, without an error, if an entry vanishes.
 */
export function removeDirectoryInUse(path: string): void {
  do {
    try {
      rmSync(path, { recursive: true });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOTEMPTY') throw error;
    }
  } while (existsSync(path));
}
