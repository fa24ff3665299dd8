/** The flag that encrypts and decrypts backups and archives. */

import { string } from '@oclif/core/flags';
import { OmnikvError } from '../../core/base/errors.js';
import { readKeyFile, type EncryptionKey } from '../../core/tools/object-store/index.js';

export interface KeyFileFlags {
  readonly 'key-file'?: string | undefined;
}

export function keyFileFlag() {
  const description = 'the key of an encrypted backup or archive; see omnikv keygen';
  return { 'key-file': string({ description, helpValue: 'FILE' }) };
}

/** A command calls this once, because the file may be a pipe. */
export async function keyOf(flags: KeyFileFlags): Promise<EncryptionKey | undefined> {
  const path = flags['key-file'];
  // An unset variable in a script must not turn encryption off.
  if (path === '')
    throw new OmnikvError(
      'OMNIKV_USAGE',
      '--key-file needs the name of a file, but its value is empty',
    );
  return path === undefined ? undefined : await readKeyFile(path);
}
