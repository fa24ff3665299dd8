/** The server-side encryption that each upload asks for, because a bucket's policy may demand it. */

import { OmnikvError } from '../../../core/base/errors.ts';

export const SSE_KINDS = ['AES256', 'aws:kms', 'aws:kms:dsse'] as const;
export const SSE_VARIABLES = { kind: 'OMNIKV_S3_SSE', keyId: 'OMNIKV_S3_SSE_KMS_KEY_ID' } as const;

/** The fields have the names of AWS's client. */
export interface ServerEncryption {
  readonly ServerSideEncryption?: (typeof SSE_KINDS)[number];
  readonly SSEKMSKeyId?: string;
}

/** Reads the variables. Throws OMNIKV_USAGE. */
export function serverEncryption(): ServerEncryption {
  const { [SSE_VARIABLES.kind]: text = '', [SSE_VARIABLES.keyId]: keyId = '' } = process.env;
  const kind = SSE_KINDS.find((each) => each === text);
  if (kind === undefined && text !== '')
    throw usage(`${SSE_VARIABLES.kind} must be one of ${SSE_KINDS.join(', ')}`);
  if (keyId === '') return kind === undefined ? {} : { ServerSideEncryption: kind };
  const keyName = `--sse-kms-key-id or ${SSE_VARIABLES.keyId}`;
  if (kind === undefined || kind === 'AES256') throw usage(`${keyName} needs --sse aws:kms`);
  if (!/^[!-~]+$/.test(keyId)) throw usage(`${keyName} is not the id, alias or ARN of a key`);
  return { ServerSideEncryption: kind, SSEKMSKeyId: keyId };
}

function usage(message: string): OmnikvError {
  return new OmnikvError('OMNIKV_USAGE', message);
}
