/**
 * The checker's model of put. The search for a linearizable order does not track versions, so it
 * trusts the reported outcome of `ifVersion`, except that a success requires the key to have a
 * value.
 */

import { ABSENT } from '../data/value-table.ts';
import { ILLEGAL, NEVER, matcherOfActual, type Model, type OperationOf } from './model.ts';

export const put: Model<OperationOf<'put'>> = {
  answers: ['stored', 'conditionFailed'],
  fields: ['value', 'ifAbsent', 'ifVersion'],
  step: (operation, result, values) => {
    const written = values.stateOf(operation.value);
    const { ifAbsent = false, ifVersion } = operation;
    if (result?.kind === 'conditionFailed') {
      if (!ifAbsent && ifVersion === undefined) return NEVER;
      const saw = matcherOfActual(result, values);
      return {
        apply: (state) => (saw(state) && !(ifAbsent && state === ABSENT) ? state : ILLEGAL),
        isBlind: false,
      };
    }
    if (result !== undefined && result.kind !== 'stored') return NEVER;
    if (!ifAbsent && ifVersion === undefined) return { apply: () => written, isBlind: true };
    // Versions are not tracked, but `ifVersion` can hold only if the key has a value.
    const isMet = (state: number) => (state === ABSENT) === ifAbsent;
    const isCertain = result !== undefined;
    return {
      apply: (state) => (isMet(state) ? written : isCertain ? ILLEGAL : state),
      isBlind: false,
    };
  },
  wants: ({ ifAbsent, ifVersion }) => {
    if (ifAbsent === true) return [ABSENT];
    return ifVersion === undefined ? [] : undefined;
  },
  writes: ({ value }, values) => values.stateOf(value),
  condition: ({ ifAbsent, ifVersion }) => [ifAbsent === true, ifVersion !== undefined],
};
