/**
 * The checker's model of an operation: how it changes a key, and which results it can have.
 *
 * The models deliberately share no code with the store, so a bug goes unnoticed only if both have
 * it. A state is the value of the key, and a step is an operation with its result. In a given
 * state, a step is either illegal or leads to exactly one next state. A step with an unknown result
 * is legal in every state.
 */

import type { BasicOperation, BasicResult } from '../data/history.ts';
import type { State, ValueTable } from '../data/value-table.ts';

export const ILLEGAL: State = -1;

export type Result = BasicResult | undefined;

/** An operation with its result, precomputed for the search. */
export interface Step {
  /** Returns the next state, or ILLEGAL if the result contradicts the state. */
  readonly apply: (state: State) => State;
  /** True for a blind write: it is legal in every state, and always leads to the same state. */
  readonly isBlind: boolean;
}

export const NEVER: Step = { apply: () => ILLEGAL, isBlind: false };

/**
 * The acceptable states. Empty if every state is acceptable; undefined if they cannot be listed.
 */
export type NeededStates = readonly State[] | undefined;

export interface Model<O extends BasicOperation> {
  readonly answers: readonly BasicResult['kind'][];
  /** The operation's fields in format version 1, besides `kind` and `key`. */
  readonly fields: readonly string[];
  step(operation: O, result: Result, values: ValueTable): Step;
  /** Returns the states in which the operation would change the key. */
  wants(operation: O, values: ValueTable): NeededStates;
  /**
   * Returns the state that the operation writes, or undefined if it is a read or if that depends on
   * the previous state.
   */
  writes(operation: O, values: ValueTable): State | undefined;
  /** Returns the parameters that, together with `writes`, identify the operation's effect. */
  condition(operation: O, values: ValueTable): readonly unknown[];
}

export type OperationOf<K extends BasicOperation['kind']> = Extract<
  BasicOperation,
  { readonly kind: K }
>;

/** Returns a test for whether a state matches the value that a failed condition reported. */
export function matcherOfActual(
  { actual }: Extract<BasicResult, { kind: 'conditionFailed' }>,
  values: ValueTable,
): (state: State) => boolean {
  if (actual === undefined) return () => true;
  const seen = values.stateOf(actual.value);
  return (state) => state === seen;
}
