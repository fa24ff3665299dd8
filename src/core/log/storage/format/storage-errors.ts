/** Constructors for storage errors. Each message names the file, and the offset if there is one. */

import { AssertionError } from '../../../base/assert.ts';
import { OmnikvError, type OmnikvErrorOptions } from '../../../base/errors.ts';
import { systemError } from '../../../base/system-error.ts';

export class DamageError extends OmnikvError {
  readonly offset: number;

  constructor(file: string, offset: number, what: string, options?: OmnikvErrorOptions) {
    super('OMNIKV_CORRUPT_DATA', `${file} at offset ${offset}: ${what}`, options);
    this.offset = offset;
  }
}

/** The log is valid, but ends before the point that its LOCK file has noted (D50). */
export class ShortLogError extends OmnikvError {
  readonly offset;

  constructor(message: string, offset = 0) {
    super('OMNIKV_CORRUPT_DATA', message);
    this.offset = offset;
  }
}

export function corruptData(file: string, offset: number, what: string): OmnikvError {
  return new DamageError(file, offset, what);
}

/**
 * The error for a missing snapshot. The entries that it replaced are gone, so this server has lost
 * data, just as with a damaged log.
 */
export function missingSnapshot(file: string): OmnikvError {
  return new OmnikvError(
    'OMNIKV_CORRUPT_DATA',
    `${file}: the snapshot that the log refers to is missing`,
    {
      suggestions: ['Replace this node with a new one. The other nodes have its data.'],
    },
  );
}

export function unsupportedFormat(file: string, what: string): OmnikvError {
  return new OmnikvError('OMNIKV_UNSUPPORTED_FORMAT', `${file}: ${what}`);
}

export function identityMismatch(file: string, what: string): OmnikvError {
  return new OmnikvError('OMNIKV_IDENTITY_MISMATCH', `${file}: ${what}`);
}

export function dataMissing(path: string, what: string): OmnikvError {
  return new OmnikvError('OMNIKV_DATA_MISSING', `${path}: ${what}`);
}

/** Adds the action and path to a file-system error. omnikv's own errors pass unchanged. */
export function ioError(path: string, action: string, cause: unknown): Error {
  if (cause instanceof OmnikvError || cause instanceof AssertionError) return cause;
  return systemError(cause, `${action} ${path}`);
}

/** Runs file-system calls, and converts what they throw with `ioError`. */
export function withIo<R>(path: string, action: string, run: () => R): R {
  try {
    return run();
  } catch (error) {
    throw ioError(path, action, error);
  }
}
