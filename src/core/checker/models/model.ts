/**
 * What the checker knows of one operation: how it changes a key, and what it may answer.
 *
 * Written apart from the store on purpose: a mistake in both would have to be the same one. A step is
 * legal or not, and leads to one state. A result that is not known makes every state legal.
 */

import type { BasicOperation, BasicResult } from '../data/history.js';
import type { State, ValueTable } from '../data/value-table.js';

export const ILLEGAL: State = -1;

export type Result = BasicResult | undefined;

/** What the search needs to know of an operation, prepared once. */
export interface Step {
  /** The next state, or ILLEGAL if the result contradicts the state. */
  readonly apply: (state: State) => State;
  /** Legal everywhere and always to the same state: it hides what was before it. */
  readonly isBlind: boolean;
}

export const NEVER: Step = { apply: () => ILLEGAL, isBlind: false };

/** Alternatives; none: every state will do. Undefined: a list of states cannot tell. */
export type NeededStates = readonly State[] | undefined;

export interface Model<O extends BasicOperation> {
  readonly answers: readonly BasicResult['kind'][];
  /** The operation's fields in format version 1, besides `kind` and `key`. */
  readonly fields: readonly string[];
  step(operation: O, result: Result, values: ValueTable): Step;
  /** What a state must be for the operation to change it, if it may have happened. */
  wants(operation: O, values: ValueTable): NeededStates;
  /** The state after it; undefined if that depends on the state before. */
  writes(operation: O, values: ValueTable): State | undefined;
  /** With `writes` it tells two effects apart. */
  condition(operation: O, values: ValueTable): readonly unknown[];
}

export type OperationOf<K extends BasicOperation['kind']> = Extract<
  BasicOperation,
  { readonly kind: K }
>;

/** Whether the answer could have been given in a state. */
export function sightOf(
  { actual }: Extract<BasicResult, { kind: 'conditionFailed' }>,
  values: ValueTable,
): (state: State) => boolean {
  if (actual === undefined) return () => true;
  const seen = values.stateOf(actual.value);
  return (state) => state === seen;
}
