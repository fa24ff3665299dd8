/** The checker's model of a single-key delete. */

import { ABSENT } from '../data/value-table.ts';
import { ILLEGAL, NEVER, type Model, type OperationOf } from './model.ts';

export const deletion: Model<OperationOf<'delete'>> = {
  answers: ['deleted'],
  fields: [],
  step: (_, result) => {
    if (result === undefined) return { apply: () => ABSENT, isBlind: true };
    if (result.kind !== 'deleted') return NEVER;
    const { wasPresent } = result;
    return {
      apply: (state) => (wasPresent === (state !== ABSENT) ? ABSENT : ILLEGAL),
      isBlind: false,
    };
  },
  wants: () => [],
  writes: () => ABSENT,
  condition: () => [],
};
