/**
 * The one place that decides how the process ends when something is wrong (D17).
 *
 * No caller may catch what comes here and go on. The reason is left in `run/nodeN.failure.json`
 * and in the log, as far as that is possible; then the process exits with the status of the error.
 */

import { realpathSync } from 'node:fs';

import { AssertionError } from '../assert.js';
import { EXIT, OmnikvError, reasonOf } from '../errors.js';
import { systemError } from '../system-error.js';
import type { FailureFile } from '../config/run-file.js';
import { withOwnerAdvice } from '../platform/node/ownership.js';

/** Errors of system calls carry these names; see errno(3). */
const ERRNO = /^E[A-Z0-9]+$/;

export interface FatalSinks {
  /** Best effort: nothing here may keep the process from ending. */
  readonly report: (failure: FailureFile, error: unknown) => void;
  readonly exit: (status: number) => never;
}

/** What an error means to the command that started the node. */
export function toFailure(error: unknown): FailureFile {
  const { code, message, exit, suggestions } = withOwnerAdvice(toOmnikvError(error));
  return {
    code,
    message: withFullPaths(message),
    exit,
    suggestions: suggestions.map(withFullPaths),
  };
}

/** A node uses paths relative to its cluster directory, and the user may be anywhere. */
function withFullPaths(text: string): string {
  return text.replaceAll(/(?<![\w/.-])(?:data|logs|run)(?=\/node\d)/g, (folder) => {
    try {
      return `${realpathSync.native('.')}/${folder}`;
    } catch {
      return folder;
    }
  });
}

function toOmnikvError(error: unknown): OmnikvError {
  if (error instanceof OmnikvError) return error;
  if (isSystemError(error)) return systemError(error);
  const isNamed = error instanceof Error && !(error instanceof AssertionError);
  const message = isNamed ? `${error.name}: ${error.message}` : reasonOf(error);
  return new OmnikvError('OMNIKV_INTERNAL', message);
}

export class FatalHandler {
  readonly #sinks: FatalSinks;
  #isEnding = false;

  constructor(sinks: FatalSinks) {
    this.#sinks = sinks;
  }

  /** Does not return. The first error is the reason; later ones are only its consequences. */
  readonly end = (error: unknown): never => {
    const what = toFailure(error);
    if (!this.#isEnding) {
      this.#isEnding = true;
      try {
        this.#sinks.report(what, error);
      } catch {
        // The process ends even if its last words cannot be written (D17).
      }
    }
    return this.#sinks.exit(what.exit === EXIT.done ? EXIT.failed : what.exit);
  };
}

function isSystemError(error: unknown): error is Error & { code: string } {
  if (!(error instanceof Error)) return false;
  const { code } = error as { code?: unknown };
  return typeof code === 'string' && ERRNO.test(code);
}
