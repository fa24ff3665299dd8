/** The checker's model of get. */

import { ILLEGAL, NEVER, type Model, type OperationOf } from './model.ts';

export const get: Model<OperationOf<'get'>> = {
  answers: ['value'],
  fields: [],
  step: (_, result, values) => {
    if (result === undefined) return { apply: (state) => state, isBlind: false };
    if (result.kind !== 'value') return NEVER;
    const seen = values.stateOf(result.value);
    return { apply: (state) => (state === seen ? state : ILLEGAL), isBlind: false };
  },
  wants: () => undefined,
  writes: () => undefined,
  condition: () => [],
};
