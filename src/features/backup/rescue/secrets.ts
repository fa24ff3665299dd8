/**
 * The secrets that a rescue may need and that a node's host should not store. They arrive as one text,
 * which can be several files in a row, and stay in memory.
 */

import { OmnikvError } from '../../../core/base/errors.ts';
import { parseAuthority, type Authority } from '../../hosts/certificates/index.ts';
import { bucketVariablesIn } from '../cluster/bucket-variables.ts';
import { parseKey, type EncryptionKey } from '../object-store/index.ts';

export interface Secrets {
  readonly key?: EncryptionKey | undefined;
  /** The settings and credentials of a bucket. */
  readonly variables?: Readonly<Record<string, string>> | undefined;
  readonly authority?: Authority | undefined;
}

/** No error quotes the text. */
export async function parseSecrets(text: string, name: string): Promise<Secrets> {
  const lines = text.split('\n').map((line) => line.trim());
  const identities = lines.filter((line) => line.startsWith('AGE-SECRET-KEY-'));
  // A file without a final newline joins its last line to the first line of the next file.
  if (lines.some((line) => !line.startsWith('#') && line.indexOf('AGE-SECRET-KEY-') > 0))
    throw new OmnikvError('OMNIKV_USAGE', `${name} has a key that does not begin its line`);
  return {
    key: identities.length === 0 ? undefined : await parseKey(name, identities.join('\n')),
    variables: bucketVariablesIn(text),
    authority: text.includes('-----BEGIN ') ? parseAuthority(name, text) : undefined,
  };
}

export function hasBucketVariables(): boolean {
  return ['AWS_ACCESS_KEY_ID', 'AWS_PROFILE', 'AWS_ROLE_ARN'].some((name) => process.env[name]);
}
