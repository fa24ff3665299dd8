import { rmSync } from 'node:fs';

/**
 * Removes a directory in which running nodes may create files. The `maxRetries` of `rmSync` does not
 * help there, because it repeats only the final `rmdir` and never lists the directory again.
 */
export function removeDirectoryInUse(path: string): void {
  for (;;) {
    try {
      rmSync(path, { recursive: true });
      return;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOTEMPTY') throw error;
    }
  }
}
