/**
 * An error that comes with a result. For example, `status` of a degraded cluster still shows the
 * nodes.
 *
 * Under --json, the result's fields appear next to `error` in the printed object.
 */

import type { OmnikvError } from '../../core/base/errors.ts';
import type { JsonObject } from './output.ts';

export class AnsweredError extends Error {
  override readonly name = 'AnsweredError';
  readonly error: OmnikvError;
  readonly answer: JsonObject;

  constructor(error: OmnikvError, answer: JsonObject) {
    super(error.message, { cause: error });
    this.error = error;
    this.answer = answer;
  }
}
