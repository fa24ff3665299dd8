/** A syntax or validation error in a line of operations, with its position. */

import type { Advice } from '../../core/base/advice/index.ts';
import { adviceOf, OmnikvError } from '../../core/base/errors.ts';
import type { ErrorId } from '../../core/base/errors.ts';

export class LineError extends OmnikvError {
  override readonly name = 'LineError';
  /** The offset in the line, in UTF-16 code units from 0. */
  readonly at: number;

  constructor(at: number, message: string, next: readonly Advice[], code?: ErrorId) {
    super(code ?? 'OMNIKV_USAGE', message, { suggestions: next });
    this.at = at;
  }

  /** Runs `work`, and converts an OmnikvError that it throws into a LineError at `at`. */
  static within<Result>(at: number, work: () => Result): Result {
    try {
      return work();
    } catch (error) {
      if (!(error instanceof OmnikvError) || error instanceof LineError) throw error;
      throw new LineError(at, error.message, adviceOf(error), error.code);
    }
  }
}
