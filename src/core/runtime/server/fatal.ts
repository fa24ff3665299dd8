/**
 * Ends the process after a fatal error (D17).
 *
 * No caller may continue after such an error. The reason is written to `run/nodeN.failure.json` and
 * to the log if possible, and the process then exits with the error's status.
 */

import { realpathSync } from 'node:fs';

import { AssertionError } from '../../base/assert.js';
import { EXIT, OmnikvError, reasonOf } from '../../base/errors.js';
import { systemError } from '../../base/system-error.js';
import type { FailureFile } from '../../io/config/run-file.js';
import { withOwnerAdvice } from '../../io/platform/node/ownership.js';

/** Matches the error codes of system calls; see errno(3). */
const ERRNO = /^E[A-Z0-9]+$/;

export interface FatalSinks {
  /** Records the failure. This is best effort, and must not keep the process from exiting. */
  readonly report: (failure: FailureFile, error: unknown) => void;
  readonly exit: (status: number) => never;
}

/** Converts an error to the report for the command that started the node. */
export function toFailure(error: unknown): FailureFile {
  const { code, message, exit, suggestions } = withOwnerAdvice(toOmnikvError(error));
  return {
    code,
    message: withFullPaths(message),
    exit,
    suggestions: suggestions.map(withFullPaths),
  };
}

/** Makes the node's relative paths absolute, because the user may be in another directory. */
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

  /** Exits the process. Only the first error is reported, as later ones are its consequences. */
  readonly end = (error: unknown): never => {
    const what = toFailure(error);
    if (!this.#isEnding) {
      this.#isEnding = true;
      try {
        this.#sinks.report(what, error);
      } catch {
        // The process must exit even if the report cannot be written (D17).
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
