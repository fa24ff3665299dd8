/**
 * Translates internal errors for programs, with suggestions that name API calls.
 *
 * Each translation creates a new error at the point where the program awaits, so that its stack
 * trace includes the caller. Only a `ConditionFailedError` is passed on as it is. Programs should
 * distinguish errors by `code`, because a process may load two copies of this module.
 */

import type { Advice } from '../../base/advice/index.ts';
import { adviceForProgram } from '../../base/error-ids.ts';
import { adviceOf, OmnikvError, UnknownOutcomeError, type ErrorId } from '../../base/errors.ts';
import { ConditionFailedError } from '../results.ts';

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

function nextStep(code: ErrorId): { readonly suggestions?: readonly Advice[] } {
  const step = adviceForProgram(code);
  return step === undefined ? {} : { suggestions: [step] };
}
