/**
 * Ends the process after a fatal error (D17).
 *
 * No caller may continue after such an error. The reason is written to `run/nodeN.failure.json` and
 * to the log if possible, and the process then exits with the error's status.
 */

import { existsSync, realpathSync } from 'node:fs';
import { resolve } from 'node:path';

import {
  forNode,
  mapActions,
  type Action,
  type Advice,
  type Supervision,
} from '../../base/advice/index.ts';
import { AssertionError } from '../../base/assert.ts';
import { adviceOf, EXIT, OmnikvError, reasonOf } from '../../base/errors.ts';
import { systemError } from '../../base/system-error.ts';
import { failureFileOf, type FailureFile } from '../../config/run-file.ts';
import { withOwnerAdvice } from '../../base/platform/node/ownership.ts';
import { exitAudience } from '../../base/platform/supervisor.ts';

/** Matches the error codes of system calls; see errno(3). */
const ERRNO = /^E[A-Z0-9]+$/;

export interface FatalSinks {
  /** Records the failure. This is best effort, and must not keep the process from exiting. */
  readonly report: (failure: FailureFile, error: unknown) => void;
  readonly exit: (status: number) => never;
}

/** Converts an error to the report for the command that started the node. */
export function toFailure(error: unknown): FailureFile {
  const known = withOwnerAdvice(toOmnikvError(error));
  return failureFileOf(known, adviceOf(known));
}

export interface ExitingNode {
  readonly pid: number;
  readonly directory: string;
  /** Undefined unless the process is `omnikv run`. */
  readonly supervision: Supervision | undefined;
}

/** Fits a failure to the node. Its paths are relative, and the reader may be in another directory. */
export function describeExit(
  { code, message, exit }: FailureFile,
  advice: readonly Advice[],
  node: ExitingNode | undefined,
): FailureFile {
  if (node === undefined) return failureFileOf({ code, message }, advice);
  const { pid, supervision } = node;
  const directory = currentPathOf(node.directory);
  const withFullPath = (action: Action): Action =>
    'path' in action ? { ...action, path: resolve(directory, action.path) } : action;
  const isAboutFiles =
    exit === EXIT.corrupt || (exit === EXIT.ioError && code !== 'OMNIKV_PROCESS_LIMIT');
  return failureFileOf(
    { code, message: isAboutFiles ? `${message} (in ${directory})` : message },
    advice.map((item) => mapActions(forNode(item, pid), withFullPath)),
    supervision && exitAudience(supervision, directory),
  );
}

/** A node works in its cluster directory, which may have been moved since it started. */
function currentPathOf(directory: string): string {
  try {
    return existsSync(directory) ? directory : realpathSync.native('.');
  } catch {
    return directory;
  }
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
