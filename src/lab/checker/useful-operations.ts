/**
 * Drops the operations of unknown outcome that cannot help to explain any response.
 *
 * An operation is useful if it writes a state (a value of the key) that a "certain" operation, one
 * known to have executed, needs, or that another useful operation needs. Dropping the rest changes
 * no verdict and shortens the search for a linearizable order.
 */

import type { KeyHistory, PossibleOperation } from './key-history.ts';
import { modelOf, neededBy, type NeededStates } from './models/index.ts';
import type { State, ValueTable } from './data/value-table.ts';

class Needs {
  readonly #states = new Set<State>();
  /**
   * True if some operation depends on states that cannot be listed, so that every state is needed.
   */
  isAny = false;
  /** True once an increment is useful, because increments can lead from any number to any other. */
  isAnyNumber = false;
  readonly #values: ValueTable;

  constructor(values: ValueTable) {
    this.#values = values;
  }

  hasNumber(): boolean {
    for (const state of this.#states) if (this.#isNumber(state)) return true;
    return false;
  }

  has(state: State): boolean {
    return this.#states.has(state) || (this.isAnyNumber && this.#isNumber(state));
  }

  add(states: NeededStates): void {
    if (states === undefined) this.isAny = true;
    else for (const state of states) this.#states.add(state);
  }

  #isNumber(state: State): boolean {
    return this.#values.numberOf(state) !== undefined;
  }
}

export function usefulOperations(
  { certain, possible }: KeyHistory,
  values: ValueTable,
): readonly PossibleOperation[] {
  const needs = new Needs(values);
  for (const { entry } of certain) needs.add(neededBy(entry.operation, entry.result, values));
  let rest = possible;
  const useful: PossibleOperation[] = [];
  for (;;) {
    if (needs.isAny) return possible;
    const found = rest.filter((operation) => isNeeded(operation, needs));
    if (found.length === 0) return useful;
    rest = rest.filter((operation) => !isNeeded(operation, needs));
    for (const each of found) {
      useful.push(each);
      if (each.operation.kind === 'increment') needs.isAnyNumber = true;
      else needs.add(modelOf(each.operation).wants(each.operation, values));
    }
  }
}

function isNeeded({ operation, written }: PossibleOperation, needs: Needs): boolean {
  if (operation.kind === 'increment') return needs.isAnyNumber || needs.hasNumber();
  return written !== undefined && needs.has(written);
}
