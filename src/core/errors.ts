/**
 * What is thrown at a caller: an id of error-ids.ts, and what happened to *this* call.
 */

import { describeError, isErrorId, type ErrorId } from './error-ids.js';
import type { ExitStatus } from './exit-status.js';

export { describeError, ERROR_IDS, isErrorId, type ErrorEntry, type ErrorId } from './error-ids.js';
export { EXIT, type ExitStatus } from './exit-status.js';

/** What goes with an error. */
export interface OmnikvErrorOptions {
  /** Commands to type next, most useful first. Default: the advice that belongs to the error id. */
  readonly suggestions?: readonly string[] | undefined;
  readonly cause?: unknown;
}

/** Every error that omnikv throws. Tell them apart by `code`, which never changes. */
export class OmnikvError extends Error {
  override readonly name: string = 'OmnikvError';
  readonly code: ErrorId;
  readonly exit: ExitStatus;
  readonly suggestions: readonly string[];

  /** `message` says what happened to this call. */
  constructor(code: ErrorId, message: string, options: OmnikvErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    const { exit, next } = describeError(code);
    this.exit = exit;
    this.suggestions = [...(options.suggestions ?? [next])];
  }
}

/** The request was sent and not confirmed: the caller may conclude nothing about its effect. */
export class UnknownOutcomeError extends OmnikvError {
  override readonly name = 'UnknownOutcomeError';
  /** Names the request for a repetition that takes effect at most once; only one-shots have one. */
  readonly requestId: string | undefined;

  /** The code is `OMNIKV_UNKNOWN_OUTCOME` unless `options` says that asking again cannot help. */
  constructor(message: string, options: UnknownOutcomeErrorOptions = {}) {
    super(options.code ?? 'OMNIKV_UNKNOWN_OUTCOME', message, options);
    this.requestId = options.requestId;
  }
}

/** The same, with the name of the request. */
export interface UnknownOutcomeErrorOptions extends OmnikvErrorOptions {
  /** The cluster no longer remembers the request: a repetition would learn nothing. */
  readonly code?: 'OMNIKV_REQUEST_EXPIRED' | undefined;
  readonly requestId?: string | undefined;
}

/** What a test runner gives its tests as `Error` (Jest, for one) is not the `Error` of the file system. */
export function isError(thrown: unknown): thrown is Error {
  return thrown instanceof Error || Object.prototype.toString.call(thrown) === '[object Error]';
}

export function reasonOf(thrown: unknown): string {
  return isError(thrown) ? thrown.message : String(thrown);
}

/**
 * For what a program brings along: its storage or codec may come from another copy of this package, as
 * one process can hold one for `import` and one for `require`.
 */
export function errorIdOf(thrown: unknown): ErrorId | undefined {
  if (!isError(thrown) || !('code' in thrown)) return undefined;
  const code = String(thrown.code);
  return isErrorId(code) ? code : undefined;
}
