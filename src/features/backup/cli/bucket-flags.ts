/** The flags of every command that can write to a bucket. */

import { option, string } from '@oclif/core/flags';
import { OmnikvError } from '../../../core/base/errors.ts';
import { isBucketUrl, serverEncryption, SSE_KINDS, SSE_VARIABLES } from '../object-store/index.ts';

export interface BucketFlags {
  readonly sse?: string | undefined;
  readonly 'sse-kms-key-id'?: string | undefined;
}

const VARIABLES = [
  ['sse', SSE_VARIABLES.kind],
  ['sse-kms-key-id', SSE_VARIABLES.keyId],
] as const;

export function bucketFlags() {
  return {
    sse: option({ options: SSE_KINDS })({
      description: 'server-side encryption in a bucket: AES256, aws:kms or aws:kms:dsse',
      helpValue: 'KIND',
    }),
    'sse-kms-key-id': string({ description: 'the key for --sse aws:kms', helpValue: 'KEY' }),
  };
}

/**
 * A bucket gets all its settings from variables, so the flags override those for this process.
 * `target` is the place that the command writes to.
 */
export function applyBucketFlags(flags: BucketFlags, target: string | undefined): void {
  const isBucket = isBucketUrl(target ?? '');
  // The key of another kind of encryption must not outlive it.
  if (flags.sse === 'AES256') process.env[SSE_VARIABLES.keyId] = '';
  for (const [flag, variable] of VARIABLES) {
    const value = flags[flag];
    if (value === undefined) continue;
    if (value === '') throw new OmnikvError('OMNIKV_USAGE', `--${flag} is empty`);
    if (!isBucket) {
      throw new OmnikvError('OMNIKV_USAGE', `--${flag} applies only to what is written to s3://`, {
        suggestions: ['--key-file encrypts data for any place.'],
      });
    }
    process.env[variable] = value;
  }
  if (isBucket) serverEncryption();
}

/** Repeats the flags in a command that is suggested to the user. */
export function bucketFlagWords(flags: BucketFlags): string[] {
  return VARIABLES.flatMap(([flag]) =>
    flags[flag] === undefined ? [] : [`--${flag}`, flags[flag]],
  );
}
