/**
 * Translates internal errors for programs, with suggestions that name API calls.
 *
 * Each translation creates a new error at the point where the program awaits, so that its stack
 * trace includes the caller. Only a `ConditionFailedError` is passed on as it is. Programs should
 * distinguish errors by `code`, because a process may load two copies of this module.
 */

import { adviceOf, OmnikvError, UnknownOutcomeError, type ErrorId } from '../../../base/errors.js';
import { ConditionFailedError } from '../results.js';

/** Replaces the suggestions that the error registry words for the command line. */
const NEXT_STEPS: Partial<Record<ErrorId, string>> = {
  OMNIKV_USAGE: 'Correct the call as the message says. Nothing was sent.',
  OMNIKV_INVALID_VALUE:
    'A value is a string, a bigint or a Uint8Array. A space with { json: true } takes JSON; kv.get() reads what is there as it is.',
  OMNIKV_NOT_A_CLUSTER:
    'connect({ dir }) or OMNIKV_DIR names the directory of a cluster; `omnikv init --nodes 3` makes one.',
  OMNIKV_NO_CREDENTIALS:
    'Name the tls/client.pem that `omnikv join` wrote in the URL: ?credentials=/path/client.pem.',
  OMNIKV_UNREACHABLE:
    'Start the cluster (`omnikv start`) and call again: the handle connects by itself.',
  OMNIKV_WRONG_CLUSTER:
    'A handle belongs to one cluster, and a restore creates a new one. Close the handle and call connect() again. Versions and watch cursors of the old cluster no longer apply.',
  OMNIKV_CERTIFICATE:
    'If the cluster was restored or created again, join it with a new invitation, or run `omnikv authority renew` after `restore --keep-clients`, and call connect() again. Otherwise check the credentials file and the clock of this host.',
  OMNIKV_NO_QUORUM:
    'Call again once a majority of the nodes runs (`omnikv recover`): the handle finds them by itself.',
  OMNIKV_TIMEOUT: 'Call again, with a longer deadlineMs if the cluster is busy.',
  OMNIKV_OVERLOADED: 'Await earlier calls before you make more, then call again.',
  OMNIKV_TOO_MANY_CLIENTS: 'Share one handle in the whole process, and close those you do not use.',
  OMNIKV_SHUTTING_DOWN:
    'If the program closed the handle, connect() gives a new one. If the nodes stop, call again later.',
  OMNIKV_UNKNOWN_OUTCOME:
    'Read the key before you decide. A put with ifVersion can be repeated: only one of the two can take effect.',
  OMNIKV_NOT_A_NUMBER:
    'increment() and decrement() are for keys that hold a bigint; put(key, 0n) makes it one.',
  OMNIKV_OVERFLOW: 'put(key, 0n) starts again.',
  OMNIKV_UNDERFLOW: 'Numbers are unsigned. Read the key to see how much is left.',
  OMNIKV_HISTORY_GONE:
    'Read the current state again. watch({ isFromState: true }) does that by itself.',
  OMNIKV_LOCK_TIMEOUT:
    'Call again, or pass a longer waitMs. `omnikv lock list` shows the holder and the queue.',
  OMNIKV_LOCK_LOST: 'Stop the work that the lock protected, and acquire the lock again.',
};

/** Rethrows the error of a call, translated by `forProgram` if it is an `OmnikvError`. */
export function throwForProgram(error: unknown): never {
  if (!(error instanceof OmnikvError)) throw error;
  const translated = forProgram(error);
  Error.captureStackTrace(translated, throwForProgram);
  throw translated;
}

export function forProgram(error: OmnikvError): OmnikvError {
  const { code, message, cause } = error;
  if (error instanceof ConditionFailedError) return error;
  const options = { cause, suggestions: adviceOf(error), ...nextStep(code) };
  if (error instanceof UnknownOutcomeError) return new UnknownOutcomeError(message, options);
  return new OmnikvError(code, message, options);
}

export function invalidValue(message: string, cause?: unknown): OmnikvError {
  return new OmnikvError('OMNIKV_INVALID_VALUE', message, {
    cause,
    ...nextStep('OMNIKV_INVALID_VALUE'),
  });
}

export function wrongCall(message: string): OmnikvError {
  return new OmnikvError('OMNIKV_USAGE', message, nextStep('OMNIKV_USAGE'));
}

function nextStep(code: ErrorId): { readonly suggestions?: readonly string[] } {
  const step = NEXT_STEPS[code];
  return step === undefined ? {} : { suggestions: [step] };
}
