/** Decides whether a command may overwrite a file, which it does only with its own kind of output. */

import { lstatSync, statSync } from 'node:fs';

import { attempt, errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import { isStandardOutput, type Input } from '../../../core/files/index.ts';
import { isBucketUrl } from './bucket-url.ts';
import type { EncryptionKey } from './key-file.ts';
import { hasObjectAt, openInput } from './locations.ts';

/** Returns a clause such as "it is not a backup", or undefined if the file may be overwritten. */
export type FindObjection = (input: Input) => Promise<string | undefined>;

/**
 * Returns whether the location has a file to overwrite. Throws OMNIKV_IO unless that file is empty, or
 * can be read with `key` and raises no objection.
 */
export async function checkOverwrite(
  location: string,
  key: EncryptionKey | undefined,
  findObjection: FindObjection,
): Promise<boolean> {
  if (!(isBucketUrl(location) ? await hasObjectAt(location) : hasFileAt(location))) return false;
  const input = await openInput(location, { key, hint: 'Choose another name.', id: 'OMNIKV_IO' });
  let objection: string | undefined;
  try {
    const isEmpty = (await input.peek((head) => head.length > 0)).length === 0;
    objection = isEmpty ? undefined : await findObjection(input);
  } catch (error) {
    const code = errorIdOf(error);
    if (code === 'OMNIKV_KEY_FILE') objection = 'it needs another key than the new file gets';
    else if (code === 'OMNIKV_CORRUPT_DATA') objection = 'it is too damaged to be recognised';
    else throw error;
  } finally {
    input.close();
  }
  if (objection !== undefined) throw notOverwritten(location, objection);
  return true;
}

function notOverwritten(location: string, objection: string): OmnikvError {
  return new OmnikvError('OMNIKV_IO', `${location} was not overwritten, because ${objection}`, {
    suggestions: ['Choose another name, or move that file away and run the command again.'],
  });
}

/** The write itself deals with a pipe, a device, a descriptor and a directory. */
function hasFileAt(path: string): boolean {
  if (isStandardOutput(path) || /^\/(?:dev|proc\/self)\/fd\//.test(path)) return false;
  if (attempt(() => statSync(path).isFile()) !== true) return false;
  if (lstatSync(path).isFile()) return true;
  throw notOverwritten(path, 'it is a symbolic link; name its target to overwrite that file');
}
