/** The flag that encrypts and decrypts backups and archives. */

import { boolean, string } from '@oclif/core/flags';
import { OmnikvError } from '../../../core/base/errors.ts';
import { readKeyFile, type EncryptionKey } from '../object-store/index.ts';
import type { Output } from '../../../cli/terminal/output.ts';

export interface KeyFileFlags {
  readonly 'key-file'?: string | undefined;
  readonly 'no-encrypt'?: boolean | undefined;
}

export function keyFileFlag() {
  const description = 'the key of a backup or archive, from omnikv keygen (that of --backup)';
  return { 'key-file': string({ description, helpValue: 'FILE' }) };
}

export function noEncryptFlag() {
  const description = 'write plain data, although config/backup.toml has a key';
  return { 'no-encrypt': boolean({ description, exclusive: ['key-file'] }) };
}

/**
 * A command calls this once, because the file may be a pipe. With `output`, a source that is not
 * encrypted causes a warning.
 */
export async function keyOf(
  flags: KeyFileFlags,
  output?: Pick<Output, 'warn'>,
): Promise<EncryptionKey | undefined> {
  const path = flags['key-file'];
  // An unset variable in a script must not turn encryption off.
  if (path === '')
    throw new OmnikvError(
      'OMNIKV_USAGE',
      '--key-file needs the name of a file, but its value is empty',
    );
  if (path === undefined) return undefined;
  const key = await readKeyFile(path);
  key.onPlain = (name) =>
    output?.warn(
      `${name} is not encrypted, so it may have been written by someone without the key`,
    );
  return key;
}
