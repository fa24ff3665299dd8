/**
 * From the store's own words to those of a history: what a client sent, what it was answered.
 */

import { OmnikvError } from '../errors.js';
import type { OperationReply } from '../kv/operations/command.js';
import type { Condition, Operation } from '../kv/operations/index.js';
import type { HistoryOperation, HistoryResult } from './data/history.js';

/** One operation a key: a delete of several keys is several, and says nothing of each. */
export function historyOperationsOf(operation: Operation): readonly HistoryOperation[] {
  switch (operation.kind) {
    case 'put':
      return [
        {
          kind: 'put',
          key: operation.key,
          value: operation.value,
          ...conditionOf(operation.condition),
        },
      ];
    case 'delete':
      return [...new Set(operation.keys)].map((key) => ({ kind: 'delete', key }));
    case 'increment':
    case 'compareAndSet':
      return [operation];
    default:
      throw notRecordable(operation.kind);
  }
}

/** Undefined if the reply says nothing of a single key. */
export function historyResultOf(
  operation: Operation,
  reply: OperationReply,
): HistoryResult | undefined {
  switch (reply.kind) {
    case 'stored':
      return { kind: 'stored' };
    case 'deleted':
      if (operation.kind === 'delete' && operation.keys.length > 1) return undefined;
      return { kind: 'deleted', wasPresent: reply.count > 0 };
    case 'number':
      return { kind: 'number', value: reply.value };
    case 'swapped':
      return { kind: 'swapped' };
    case 'conditionFailed':
      return { kind: 'conditionFailed', actual: { value: reply.actual?.value } };
    case 'notANumber':
      return { kind: 'notANumber' };
    case 'overflow':
      return { kind: 'overflow' };
    default:
      throw notRecordable(reply.kind);
  }
}

function conditionOf(condition: Condition | undefined): {
  readonly ifAbsent?: boolean;
  readonly ifVersion?: number;
} {
  if (condition === undefined) return {};
  if (condition.kind === 'version') return { ifVersion: condition.version };
  if (condition.kind === 'absent') return { ifAbsent: true };
  throw notRecordable(condition.kind);
}

function notRecordable(kind: string): OmnikvError {
  return new OmnikvError('OMNIKV_USAGE', `a history of version 1 cannot record ${kind}`);
}
