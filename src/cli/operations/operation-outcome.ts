/**
 * Runs one operation of a batch or a shell, and returns its outcome: ok, failed or unknown (C4).
 *
 * An interactive write is sent with a request id (an idempotency key), so that an unknown outcome
 * comes with a line that retries it without a second effect (C5). Bulk writes are instead numbered
 * within client sessions, so that they do not evict the stored replies of other clients' request
 * ids (K6). A bulk write that names a request id or a node is sent like an interactive one. Only
 * errors that are not an operation's outcome are thrown.
 */

import { omnikv } from '../../core/base/advice/index.ts';
import type { Client } from '../../core/client/index.ts';
import { OmnikvError, UnknownOutcomeError } from '../../core/base/errors.ts';
import { AnsweredError } from '../terminal/answered-error.ts';
import type { JsonObject, Output } from '../terminal/output.ts';
import { formatOperation, verbOf } from '../verbs/index.ts';
import {
  keyCommand,
  keysOf,
  type Answer,
  type KeyOperation,
  type RunOptions,
} from '../syntax/verb.ts';

export type Outcome =
  | { readonly kind: 'ok'; readonly answer: Answer }
  /** `facts` are additional JSON fields to print with the error. */
  | {
      readonly kind: 'failed' | 'unknown';
      readonly error: OmnikvError;
      readonly facts: JsonObject;
      /** Prints a partial result, which precedes the error. */
      readonly print?: Answer['print'];
    };

const MAX_SHOWN_LINE = 1_000;

export async function runOperation(
  client: Client,
  operation: KeyOperation,
  options: RunOptions,
): Promise<Outcome> {
  try {
    return { kind: 'ok', answer: await verbOf(operation).run(client, operation, options) };
  } catch (error) {
    if (error instanceof AnsweredError) {
      return { kind: 'failed', error: error.error, facts: error.answer };
    }
    if (error instanceof UnknownOutcomeError) return unknown(operation, error);
    if (error instanceof OmnikvError) return { kind: 'failed', error, facts: {} };
    throw error;
  }
}

const MAY_STILL_LAND =
  'The write may still take effect later, even if a read does not show it now. Repeat it only if it has a condition such as --if-version.';

function unknown(operation: KeyOperation, error: UnknownOutcomeError): Outcome {
  const { requestId } = error;
  if (error.code === 'OMNIKV_REQUEST_EXPIRED')
    return { kind: 'unknown', error: withReads(error, operation), facts: {} };
  if (requestId === undefined || operation.kind !== 'change') {
    const options = { suggestions: [MAY_STILL_LAND], cause: error };
    return {
      kind: 'unknown',
      error: new OmnikvError(error.code, error.message, options),
      facts: {},
    };
  }
  const line = formatOperation({ ...operation, requestId });
  const isShort = line.length <= MAX_SHOWN_LINE;
  const next = isShort ? line : `the same operation with the request id ${requestId}`;
  const message = `${error.message}; request id ${requestId}`;
  return {
    kind: 'unknown',
    error: new OmnikvError(error.code, message, { suggestions: [next], cause: error }),
    facts: { requestId },
  };
}

/** An expired request can no longer take effect, so only here does a read show the outcome. */
function withReads(error: UnknownOutcomeError, operation: KeyOperation): OmnikvError {
  const suggestions = keysOf(operation).map((key) => keyCommand('get', [key]));
  return new OmnikvError(error.code, error.message, {
    suggestions: suggestions.length === 0 ? [omnikv`quota`] : suggestions.slice(0, 3),
    cause: error,
  });
}

/** Prints the result of a successful operation. */
export function writeAnswer(output: Output, operation: KeyOperation, answer: Answer): void {
  output.success({ ...named(operation), ...answer.json });
  answer.print?.(output);
}

/** Returns the JSON object for one operation in a stream of results. */
export function outcomeToJson(operation: KeyOperation | undefined, outcome: Outcome): JsonObject {
  const head = {
    ok: outcome.kind === 'ok',
    outcome: outcome.kind,
    ...(operation === undefined ? {} : { op: verbOf(operation).name, ...named(operation) }),
  };
  if (outcome.kind === 'ok') return { ...head, ...outcome.answer.json };
  const { code, message, exit, suggestions } = outcome.error;
  return { ...head, error: { code, message, exit, suggestions }, ...outcome.facts };
}

function named(operation: KeyOperation): JsonObject {
  const kind = operation.kind === 'change' ? operation.operation.kind : operation.kind;
  if (kind === 'scan' || kind === 'usage' || kind === 'setQuota') return {};
  const keys = keysOf(operation);
  if (kind === 'getMany' || kind === 'transaction') return { keys };
  return keys.length === 1 ? { key: keys[0] } : { keys };
}
