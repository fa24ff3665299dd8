/**
 * A slow, obviously correct linearizability check: exhaustive search, with the real store as the
 * model.
 */

import type { BasicEntry, BasicResult } from '../../../src/lab/checker/index.ts';
import type { OperationReply, Value } from '../../../src/core/store/kv/index.ts';
import type { KeyOperation as Operation } from '../../../src/core/store/kv/operations/index.ts';
import { Store } from '../../../src/core/store/kv/store.ts';
import { isEqualValue } from '../../../src/core/store/kv/model/value.ts';
import { executeStatement } from '../../../src/core/store/kv/execute/execute-statement.ts';

/**
 * Checks one key by trying every order that the times allow, with and without each unknown
 * operation.
 */
export function isOrderable(entries: readonly BasicEntry[], state?: Value): boolean {
  if (entries.every((entry) => entry.return === undefined)) return true;
  const firstReturn = Math.min(...entries.map((entry) => entry.return ?? Infinity));
  return entries.some((entry, at) => {
    if (entry.call > firstReturn) return false;
    const next = stepWithStore(entry, state);
    if (next === undefined) return false;
    return isOrderable(
      entries.filter((_, other) => other !== at),
      next.state,
    );
  });
}

/** Returns undefined if the store would have responded differently. */
export function stepWithStore(
  { operation, result }: Pick<BasicEntry, 'operation' | 'result'>,
  state: Value | undefined,
): { readonly state: Value | undefined } | undefined {
  const { key } = operation;
  if (operation.kind === 'get') {
    if (result === undefined) return { state };
    return result.kind === 'value' && isSame(result.value, state) ? { state } : undefined;
  }
  const store = new Store();
  if (state !== undefined) {
    executeStatement(store, { kind: 'put', key, value: state, condition: undefined }, 0);
  }
  const reply = executeStatement(store, asStored(operation), 1);
  if (result !== undefined && !isAnswer(reply, result)) return undefined;
  return { state: store.get(key)?.value };
}

function asStored(operation: Exclude<BasicEntry['operation'], { kind: 'get' }>): Operation {
  if (operation.kind === 'delete') return { kind: 'delete', keys: [operation.key] };
  if (operation.kind !== 'put') return operation;
  const { key, value, ifAbsent } = operation;
  return { kind: 'put', key, value, condition: ifAbsent === true ? { kind: 'absent' } : undefined };
}

function isAnswer(reply: OperationReply, result: BasicResult): boolean {
  switch (reply.kind) {
    case 'deleted':
      return result.kind === 'deleted' && result.wasPresent === reply.count > 0;
    case 'number':
      return result.kind === 'number' && result.value === reply.value;
    case 'conditionFailed':
      if (result.kind !== 'conditionFailed') return false;
      return result.actual === undefined || isSame(result.actual.value, reply.actual?.value);
    default:
      return result.kind === reply.kind;
  }
}

export function isSame(a: Value | undefined, b: Value | undefined): boolean {
  return a === undefined || b === undefined ? a === b : isEqualValue(a, b);
}
