/**
 * The operations of one key, ready to be ordered: those that happened, and those that may have.
 *
 * An operation that may have happened need not be placed; it has a first moment and no last one. An
 * operation that says nothing and changes nothing is left out.
 */

import type { BasicEntry, BasicOperation } from './data/history.js';
import { hasEffect, modelOf, type Step } from './models/index.js';
import type { State, ValueTable } from './data/value-table.js';

/** It was executed between its call and its return. */
export interface CertainOperation extends Step {
  readonly entry: BasicEntry;
  readonly call: number;
  readonly return: number;
  /** It changes no state in which it is legal. */
  readonly isObserver: boolean;
}

export interface PossibleOperation extends Step {
  readonly operation: BasicOperation;
  readonly call: number;
  /** The state that it makes; undefined if that depends on the state before. */
  readonly written: State | undefined;
  /** Equal names: equal effects, so that one of them is as good as another. */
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

/** The same operation if nobody had seen its answer; undefined if it changed nothing. */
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
    // Whether its version was the right one cannot be said.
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
