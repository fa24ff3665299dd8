/**
 * Interns the values of one key as small integers, so that states compare and hash quickly. 0 means
 * that the key has no value.
 */

import { unreachable } from '../../../core/base/assert.ts';
import type { Value } from '../../../core/store/kv/model/value.ts';

/** The state of a key: an index into the table of its values. */
export type State = number;

export const ABSENT: State = 0;

export class ValueTable {
  readonly #values: (Value | undefined)[] = [undefined];
  readonly #states = new Map<string, State>();

  stateOf(value: Value | undefined): State {
    if (value === undefined) return ABSENT;
    const name = nameOf(value);
    let state = this.#states.get(name);
    if (state === undefined) {
      state = this.#values.push(value) - 1;
      this.#states.set(name, state);
    }
    return state;
  }

  stateOfNumber(value: bigint): State {
    return this.stateOf({ kind: 'u64', value });
  }

  valueOf(state: State): Value | undefined {
    return this.#values[state];
  }

  /**
   * Returns the number that an increment would start from: 0 if the key has no value, and undefined
   * if its value is not a number.
   */
  numberOf(state: State): bigint | undefined {
    if (state === ABSENT) return 0n;
    const value = this.#values[state];
    return value?.kind === 'u64' ? value.value : undefined;
  }
}

/** Returns a string that is equal for two values exactly if their kind and content are equal. */
export function nameOf(value: Value): string {
  switch (value.kind) {
    case 'u64':
      return `u${value.value}`;
    case 'text':
      return `t${value.value}`;
    case 'bytes':
      return `b${value.value.join(',')}`;
    default:
      return unreachable(value);
  }
}
