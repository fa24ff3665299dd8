/** The errors for writes that the state machine rejected. None of them changed anything. */

import type { Advice } from '../../core/base/advice/index.ts';
import type { Condition, OperationReply, Value, VersionedValue } from '../../core/client/index.ts';
import { OmnikvError, type ErrorId } from '../../core/base/errors.ts';
import type { KeyOperation } from '../../core/store/kv/operations/index.ts';
import { AnsweredError } from '../terminal/answered-error.ts';
import { valueToLine, versionedToJson } from '../terminal/render-value.ts';
import { keyCommand } from '../syntax/verb.ts';

/** `reply` is any reply but the successful one of this operation. */
export function errorOfWrite(
  operation: KeyOperation,
  reply: OperationReply,
): OmnikvError | AnsweredError {
  const key = 'key' in operation ? operation.key : operation.keys[0]!;
  switch (reply.kind) {
    case 'conditionFailed':
      if (operation.kind === 'compareAndSet') {
        const { expected: value, replacement } = operation;
        const isText = reply.actual?.value.kind === 'text';
        const words = [key, String(value.value), String(replacement.value)];
        const next = keyCommand('cas', words, isText ? ['--text'] : []);
        return conditionError(key, { kind: 'equal', value }, reply.actual, next);
      }
      if (!('condition' in operation) || operation.condition === undefined) break;
      return conditionError(key, operation.condition, reply.actual);
    case 'notANumber':
      return unchanged('OMNIKV_NOT_A_NUMBER', key, 'holds text or bytes, not a number', [
        'Native numbers are unsigned integers. A counter such as -1 or 1.5 is text, and needs a Redis client.',
      ]);
    case 'overflow':
      return unchanged('OMNIKV_OVERFLOW', key, 'would be larger than 18446744073709551615');
    case 'underflow':
      return unchanged('OMNIKV_UNDERFLOW', key, 'would go below zero');
    case 'quotaExceeded':
      return quotaError(`writing ${JSON.stringify(key)}`);
    default:
  }
  return foreignReplyError();
}

export function quotaError(what: string): OmnikvError {
  return new OmnikvError('OMNIKV_QUOTA_EXCEEDED', `${what} would exceed the quota`);
}

/** A repeated request id gets the stored reply, whatever operation comes with it. */
export function foreignReplyError(): OmnikvError {
  return new OmnikvError('OMNIKV_USAGE', 'the request id belongs to another operation', {
    suggestions: ['use --request-id only to repeat the operation that reported this id'],
  });
}

/** `kindAdvice` is shown if the key holds the expected digits, but as the other kind of value. */
export function conditionError(
  key: string,
  condition: Condition,
  actual: VersionedValue | undefined,
  kindAdvice: Advice = 'digits are a number, unless --text is given',
): AnsweredError {
  const mixUp = condition.kind === 'equal' ? kindMixUp(condition.value, actual?.value) : undefined;
  const problem = mixUp ?? describeMismatch(condition, actual);
  const next = mixUp === undefined ? [] : [kindAdvice];
  return new AnsweredError(unchanged('OMNIKV_CONDITION_FAILED', key, problem, next), {
    actual: actual === undefined ? null : versionedToJson(actual),
  });
}

function describeMismatch(condition: Condition, actual: VersionedValue | undefined): string {
  if (condition.kind === 'equal') {
    return `${describeContent(actual)}, and ${shortValue(condition.value)} was asked for`;
  }
  if (condition.kind === 'version') {
    if (actual === undefined) return `has no value, and version ${condition.version} was asked for`;
    return `${describeContent(actual)}, not at version ${condition.version}`;
  }
  if (actual === undefined) return 'has no value';
  return `already has a value: ${shortValue(actual.value)} (version ${actual.version})`;
}

function kindMixUp(expected: Value, held: Value | undefined): string | undefined {
  const kinds = [held?.kind, expected.kind];
  if (!kinds.includes('u64') || !kinds.includes('text')) return undefined;
  const digits = String(expected.value);
  if (digits !== String(held?.value)) return undefined;
  const [heldKind, wantedKind] = kinds.map((kind) => (kind === 'u64' ? 'number' : kind));
  return `holds the ${heldKind} ${digits}, not the ${wantedKind} ${digits}`;
}

function unchanged(
  code: ErrorId,
  key: string,
  problem: string,
  next: readonly Advice[] = [],
): OmnikvError {
  return new OmnikvError(code, `${JSON.stringify(key)} ${problem}`, {
    suggestions: [...next, keyCommand('get', [key], ['--meta'])],
  });
}

export function describeContent(actual: VersionedValue | undefined): string {
  if (actual === undefined) return 'has no value';
  return `holds ${shortValue(actual.value)} at version ${actual.version}`;
}

function shortValue(value: Value): string {
  return shortened(valueToLine(value));
}

export function shortened(line: string): string {
  return line.length > 60 ? `${line.slice(0, 60)}…` : line;
}
