/**
 * The table of operation models, which say how each operation changes the state (the value) of a
 * key. state-demand.ts and useful-operations.ts query it to prune the search for a linearizable
 * order.
 */

import type { BasicOperation, HistoryOperation } from '../data/history.ts';
import { ABSENT, type State, type ValueTable } from '../data/value-table.ts';
import { compareAndSet } from './compare-and-set.ts';
import { deletion } from './delete.ts';
import { get } from './get.ts';
import { increment } from './increment.ts';
import type { Model, NeededStates, OperationOf, Result } from './model.ts';
import { put } from './put.ts';

export type { NeededStates, Step } from './model.ts';
export { ILLEGAL } from './model.ts';

export const MODELS: { readonly [K in BasicOperation['kind']]: Model<OperationOf<K>> } = {
  put,
  get,
  delete: deletion,
  increment,
  compareAndSet,
};

export function modelOf({ kind }: BasicOperation): Model<BasicOperation> {
  return MODELS[kind];
}

export function isBasicOperation(operation: HistoryOperation): operation is BasicOperation {
  if (!Object.hasOwn(MODELS, operation.kind)) return false;
  const { fields } = modelOf(operation as BasicOperation);
  return Object.entries(operation).every(
    ([name, field]) =>
      name === 'kind' || name === 'key' || field === undefined || fields.includes(name),
  );
}

/** False if the operation is a read, or its result shows that it changed nothing. */
export function hasEffect({ kind }: BasicOperation, result: Result): boolean {
  if (kind === 'get') return false;
  if (result === undefined) return true;
  if (result.kind === 'deleted') return result.wasPresent;
  return result.kind === 'stored' || result.kind === 'number' || result.kind === 'swapped';
}

/**
 * Returns the states in which the operation can have this result. The list is empty if every state
 * allows the result, and undefined if the states cannot be listed.
 */
export function neededBy(
  operation: BasicOperation,
  result: Result,
  values: ValueTable,
): NeededStates {
  switch (result?.kind) {
    case undefined:
      return modelOf(operation).wants(operation, values)?.length === 0 ? [] : undefined;
    case 'stored':
    case 'swapped':
      return modelOf(operation).wants(operation, values);
    case 'value':
      return [values.stateOf(result.value)];
    case 'conditionFailed':
      return result.actual === undefined ? undefined : [values.stateOf(result.actual.value)];
    case 'deleted':
      return result.wasPresent ? undefined : [ABSENT];
    case 'number':
      return 'by' in operation ? summands(result.value - operation.by, values) : undefined;
    case 'notANumber':
    case 'overflow':
      return undefined;
  }
}

/**
 * Returns the state that the operation writes, if that is known, or `anyNumber` for an increment
 * with an unknown result.
 */
export function madeBy(
  operation: BasicOperation,
  result: Result,
  values: ValueTable,
): State | 'anyNumber' | undefined {
  if (result?.kind === 'conditionFailed') return undefined;
  if (result?.kind === 'number') return values.stateOfNumber(result.value);
  if (result === undefined && 'by' in operation) return 'anyNumber';
  return modelOf(operation).writes(operation, values);
}

function summands(before: bigint, values: ValueTable): readonly State[] {
  const state = values.stateOfNumber(before);
  return before === 0n ? [state, ABSENT] : [state];
}
