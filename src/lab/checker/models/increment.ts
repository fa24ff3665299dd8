/** The checker's model of increment. A key without a value counts as 0. */

import type { State } from '../data/value-table.ts';
import { ILLEGAL, NEVER, type Model, type OperationOf } from './model.ts';

const MAX_NUMBER = 2n ** 64n - 1n;

export const increment: Model<OperationOf<'increment'>> = {
  answers: ['number', 'notANumber', 'overflow'],
  fields: ['by'],
  step: ({ by }, result, values) => {
    const sumOf = (state: State): bigint | undefined => {
      const number = values.numberOf(state);
      return number === undefined ? undefined : number + by;
    };
    const isInRange = (sum: bigint): boolean => sum >= 0n && sum <= MAX_NUMBER;
    const step = (apply: (state: State) => State) => ({ apply, isBlind: false });
    switch (result?.kind) {
      case undefined:
        return step((state) => {
          const sum = sumOf(state);
          return sum !== undefined && isInRange(sum) ? values.stateOfNumber(sum) : state;
        });
      case 'number': {
        const told = result.value;
        if (!isInRange(told)) return NEVER;
        const after = values.stateOfNumber(told);
        return step((state) => (sumOf(state) === told ? after : ILLEGAL));
      }
      case 'notANumber':
        return step((state) => (sumOf(state) === undefined ? state : ILLEGAL));
      case 'overflow':
        return step((state) => {
          const sum = sumOf(state);
          return sum !== undefined && !isInRange(sum) ? state : ILLEGAL;
        });
      default:
        return NEVER;
    }
  },
  wants: () => undefined,
  writes: () => undefined,
  condition: ({ by }) => [by],
};
