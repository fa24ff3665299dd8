/** Searches a directory in which nodes are running. */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Returns the paths of the files that contain the text. If a node renames or deletes a file during
 * the search, the search starts again, so that it misses no file under its new name.
 */
export function filesWith(text: string, directory: string): string[] {
  for (;;) {
    try {
      return readdirSync(directory, { recursive: true, withFileTypes: true })
        .filter((entry) => entry.isFile())
        .map(({ parentPath, name }) => join(parentPath, name))
        .filter((path) => readFileSync(path).includes(text));
    } catch (error) {
      const { code, path } = error as NodeJS.ErrnoException;
      if (code !== 'ENOENT' || path === directory) throw error;
    }
  }
}
