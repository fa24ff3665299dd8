/** Reads the token that `run --members` and `backup --members` share. */

import { constants, statSync } from 'node:fs';

import { readFlagText } from './read-input.ts';
import { usageError } from '../base/to-omnikv-error.ts';

/** `onPublic` is called if every user can read the file. */
export async function readToken(
  command: string,
  file: string | undefined,
  onPublic: () => void,
): Promise<string> {
  const inherited = process.env.OMNIKV_TOKEN;
  // No child process needs the token.
  delete process.env.OMNIKV_TOKEN;
  if (file !== undefined) {
    const token = await readFlagText(file, '--token-file');
    const status = statSync(file, { throwIfNoEntry: false });
    if (status?.isFile() === true && (status.mode & constants.S_IROTH) !== 0) onPublic();
    return token;
  }
  if (inherited !== undefined) return inherited;
  throw usageError(command, '--members needs a token, in OMNIKV_TOKEN or --token-file');
}
