/**
 * Prepares the operations of one key for the search for a linearizable order (order-search.ts). A
 * "certain" operation is known to have executed; a "possible" one may have.
 *
 * A possible operation has a call time but no return time, and the search may leave it out of the
 * order. Reads without a result are dropped, because they neither reveal nor change anything.
 */

import type { BasicEntry, BasicOperation } from './data/history.ts';
import { hasEffect, modelOf, type Step } from './models/index.ts';
import type { State, ValueTable } from './data/value-table.ts';

/** An operation that executed between its call and its return. */
export interface CertainOperation extends Step {
  readonly entry: BasicEntry;
  readonly call: number;
  readonly return: number;
  /** True if the operation leaves the state unchanged. */
  readonly isObserver: boolean;
}

export interface PossibleOperation extends Step {
  readonly operation: BasicOperation;
  readonly call: number;
  /** The state that the operation writes, or undefined if that depends on the previous state. */
  readonly written: State | undefined;
  /** Operations with equal names have equal effects, and are therefore interchangeable. */
  readonly name: string;
}

export interface KeyHistory {
  readonly certain: readonly CertainOperation[];
  readonly possible: readonly PossibleOperation[];
}

export function keyHistoryOf(entries: readonly BasicEntry[], values: ValueTable): KeyHistory {
  const certain: CertainOperation[] = [];
  const possible: PossibleOperation[] = [];
  for (const entry of entries) {
    const known = certainOperation(entry, values);
    if (known !== undefined) certain.push(known);
    else if (entry.operation.kind !== 'get') possible.push(possibleOperation(entry, values));
  }
  return { certain, possible };
}

/** Returns the operation as if its outcome were unknown, or undefined if it changed nothing. */
export function relaxed(
  { entry }: CertainOperation,
  values: ValueTable,
): PossibleOperation | undefined {
  return hasEffect(entry.operation, entry.result) ? possibleOperation(entry, values) : undefined;
}

function certainOperation(entry: BasicEntry, values: ValueTable): CertainOperation | undefined {
  const { operation, result } = entry;
  if (entry.return === undefined) return undefined;
  if (result === undefined) {
    if (operation.kind === 'get') return undefined;
    // Without a result, it is unknown whether the version matched, so the write is only possible.
    if (operation.kind === 'put' && operation.ifVersion !== undefined) return undefined;
  }
  const step = modelOf(operation).step(operation, result, values);
  const isObserver = !hasEffect(operation, result);
  return { ...step, entry, call: entry.call, return: entry.return, isObserver };
}

function possibleOperation(entry: BasicEntry, values: ValueTable): PossibleOperation {
  const { operation, call } = entry;
  const model = modelOf(operation);
  const written = model.writes(operation, values);
  const name = [operation.kind, written, ...model.condition(operation, values)].join(' ');
  return { ...model.step(operation, undefined, values), operation, call, written, name };
}
