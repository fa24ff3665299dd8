/**
 * Provides a directory that only the current user can access, inside a shared one such as /tmp
 * (N1).
 */

import { lstatSync, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';

/** Creates the directory if needed. Returns why it cannot be used, or undefined if it can. */
export function tryPrivateDirectory(path: string): string | undefined {
  try {
    mkdirSync(path, { mode: 0o700 });
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== 'EEXIST') return message;
  }
  return refusalOf(path);
}

export function refusalOf(path: string): string | undefined {
  const status = lstatSync(path, { throwIfNoEntry: false });
  if (status === undefined) return `${dirname(path)} does not exist`;
  if (!status.isDirectory()) return 'it is not a directory';
  if (status.uid !== process.getuid?.()) return 'it belongs to another user';
  if ((status.mode & 0o077) !== 0) return 'other users can access it';
  return undefined;
}
