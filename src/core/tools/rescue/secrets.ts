/**
 * The secrets that a rescue may need and that a node's host should not store. They arrive as one text,
 * which can be several files in a row, and stay in memory.
 */

import { OmnikvError } from '../../base/errors.js';
import { parseAuthority, type Authority } from '../../io/certificates/index.js';
import { parseKey, type EncryptionKey } from '../object-store/index.js';

export interface Secrets {
  readonly key?: EncryptionKey | undefined;
  /** The settings and credentials of a bucket. */
  readonly variables?: Readonly<Record<string, string>> | undefined;
  readonly authority?: Authority | undefined;
}

/** Other variables are ignored, so that the output of `env` or a unit's file can be passed as it is. */
const VARIABLE =
  /^(?:export +)?((?:AWS|OMNIKV_S3)_\w+|(?:HTTPS?|NO)_PROXY|(?:https?|no)_proxy)=(.*)$/;

/** No error quotes the text. */
export async function parseSecrets(text: string, name: string): Promise<Secrets> {
  const lines = text.split('\n').map((line) => line.trim());
  const identities = lines.filter((line) => line.startsWith('AGE-SECRET-KEY-'));
  // A file without a final newline joins its last line to the first line of the next file.
  if (lines.some((line) => !line.startsWith('#') && line.indexOf('AGE-SECRET-KEY-') > 0))
    throw new OmnikvError('OMNIKV_USAGE', `${name} has a key that does not begin its line`);
  const variables = lines.flatMap((line) => {
    const [, variable, value] = VARIABLE.exec(line) ?? [];
    return variable === undefined ? [] : [[variable, unquoted(value!)] as const];
  });
  return {
    key: identities.length === 0 ? undefined : await parseKey(name, identities.join('\n')),
    variables: variables.length === 0 ? undefined : Object.fromEntries(variables),
    authority: text.includes('-----BEGIN ') ? parseAuthority(name, text) : undefined,
  };
}

function unquoted(value: string): string {
  return /^(['"])(.*)\1$/.exec(value)?.[2] ?? value;
}

/** Sets the variables, and returns a function that takes them back before a node could inherit them. */
export function setVariables(variables: Readonly<Record<string, string>> = {}): () => void {
  const before = Object.keys(variables).map((name) => [name, process.env[name]] as const);
  Object.assign(process.env, variables);
  return () => {
    for (const [name, value] of before) {
      if (value === undefined) Reflect.deleteProperty(process.env, name);
      else process.env[name] = value;
    }
  };
}

export function hasBucketVariables(): boolean {
  return ['AWS_ACCESS_KEY_ID', 'AWS_PROFILE', 'AWS_ROLE_ARN'].some((name) => process.env[name]);
}
