/** The checker's model of compareAndSet. Values must be equal in both kind and content. */

import { ILLEGAL, NEVER, matcherOfActual, type Model, type OperationOf } from './model.ts';

export const compareAndSet: Model<OperationOf<'compareAndSet'>> = {
  answers: ['swapped', 'conditionFailed'],
  fields: ['expected', 'replacement'],
  step: (operation, result, values) => {
    const expected = values.stateOf(operation.expected);
    const replacement = values.stateOf(operation.replacement);
    switch (result?.kind) {
      case undefined:
        return { apply: (state) => (state === expected ? replacement : state), isBlind: false };
      case 'swapped':
        return { apply: (state) => (state === expected ? replacement : ILLEGAL), isBlind: false };
      case 'conditionFailed': {
        const saw = matcherOfActual(result, values);
        return {
          apply: (state) => (state !== expected && saw(state) ? state : ILLEGAL),
          isBlind: false,
        };
      }
      default:
        return NEVER;
    }
  },
  wants: ({ expected }, values) => [values.stateOf(expected)],
  writes: ({ replacement }, values) => values.stateOf(replacement),
  condition: ({ expected }, values) => [values.stateOf(expected)],
};
