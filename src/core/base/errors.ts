/**
 * The error classes that callers see. Each error has an id from error-ids.ts and a message about
 * the specific call that failed.
 */

import { renderAll, type Advice } from './advice/index.ts';
import { adviceFor, describeError, isErrorId, type ErrorId } from './error-ids.ts';
import type { ExitStatus } from './exit-status.ts';

export {
  adviceFor,
  describeError,
  ERROR_IDS,
  isErrorId,
  type ErrorEntry,
  type ErrorId,
} from './error-ids.ts';
export { EXIT, type ExitStatus } from './exit-status.ts';

/** Optional details of an `OmnikvError`. */
export interface OmnikvErrorOptions {
  /** Commands to type next, most useful first. Default: the advice that belongs to the error id. */
  readonly suggestions?: readonly string[] | undefined;
  readonly cause?: unknown;
}

/** Like `OmnikvErrorOptions`, with suggestions that omnikv can still word for another reader. */
export interface AdvisedErrorOptions {
  readonly suggestions?: readonly Advice[] | undefined;
  readonly cause?: unknown;
}

/** Programs see only the rendered `suggestions`, so the actions behind them are kept apart. */
const ADVICE = new WeakMap<OmnikvError, readonly Advice[]>();

/** Returns the suggestions of an error as data. Pass these on when you wrap the error. */
export function adviceOf(error: OmnikvError): readonly Advice[] {
  return ADVICE.get(error) ?? error.suggestions;
}

/** Gives an error other suggestions, for a reader to whom its own do not apply. */
export function replaceAdvice(error: OmnikvError, advice: readonly Advice[]): void {
  Object.assign(error, { suggestions: renderAll(advice) });
  ADVICE.set(error, advice);
}

/**
 * The base class of the errors that omnikv reports to callers. `AssertionError` does not extend it.
 * Distinguish errors by `code`, which is stable.
 */
export class OmnikvError extends Error {
  override readonly name: string = 'OmnikvError';
  readonly code: ErrorId;
  readonly exit: ExitStatus;
  readonly suggestions: readonly string[];

  /** `message` says what happened to this call. */
  constructor(code: ErrorId, message: string, options: AdvisedErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.exit = describeError(code).exit;
    const advice = options.suggestions ?? [adviceFor(code)];
    this.suggestions = renderAll(advice);
    ADVICE.set(this, advice);
  }
}

/** The request was sent but not confirmed, so it may or may not take effect. */
export class UnknownOutcomeError extends OmnikvError {
  override readonly name = 'UnknownOutcomeError';
  /**
   * The idempotency key with which the request can be retried and still take effect at most once.
   * Undefined if the request had no idempotency key.
   */
  readonly requestId: string | undefined;

  /** The code is `OMNIKV_UNKNOWN_OUTCOME`, unless `options.code` says that a retry cannot help. */
  constructor(
    message: string,
    options: Omit<UnknownOutcomeErrorOptions, 'suggestions'> & AdvisedErrorOptions = {},
  ) {
    super(options.code ?? 'OMNIKV_UNKNOWN_OUTCOME', message, options);
    this.requestId = options.requestId;
  }
}

/** Optional details of an `UnknownOutcomeError`. */
export interface UnknownOutcomeErrorOptions extends OmnikvErrorOptions {
  /** Set if the cluster no longer remembers the request, so a retry cannot reveal its outcome. */
  readonly code?: 'OMNIKV_REQUEST_EXPIRED' | undefined;
  readonly requestId?: string | undefined;
}

/**
 * Like `instanceof Error`, but also works across realms. In test runners such as Jest, the global
 * `Error` is not the class that Node's own modules throw.
 */
export function isError(thrown: unknown): thrown is Error {
  return thrown instanceof Error || Object.prototype.toString.call(thrown) === '[object Error]';
}

export function reasonOf(thrown: unknown): string {
  return isError(thrown) ? thrown.message : String(thrown);
}

/** The `code` of a thrown value, such as the errno of a system call, or an empty string. */
export function codeOf(thrown: unknown): string {
  const { code = '' } = (thrown ?? {}) as { readonly code?: string | number };
  return String(code);
}

/** Returns undefined if the action throws. */
export function attempt<Result>(action: () => Result): Result | undefined {
  try {
    return action();
  } catch {
    return undefined;
  }
}

export function hasCode(thrown: unknown, code: string): boolean {
  return codeOf(thrown) === code;
}

/**
 * Returns the error id of a thrown value, if it has one. This avoids `instanceof` because a
 * program's storage or codec may come from a second copy of this package: one process can load one
 * copy through `import` and another through `require`.
 */
export function errorIdOf(thrown: unknown): ErrorId | undefined {
  const code = isError(thrown) ? codeOf(thrown) : '';
  return isErrorId(code) ? code : undefined;
}
