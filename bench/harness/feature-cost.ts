/** Measures what a feature costs, which needs more rounds than a comparison of two systems. */

import { measurePair, type Rates } from '../gate/pairs.ts';
import { intervalOf } from '../gate/verdict.ts';
import { format, type Comparison } from './comparison.ts';
import { say } from './targets.ts';

export interface FeatureCost extends Pick<Comparison, 'what' | 'against' | 'goal'> {
  readonly pairCount: number;
  readonly rateWith: () => Promise<number>;
  readonly rateWithout: () => Promise<number>;
}

/** The figures are geometric means, so their quotient is the mean ratio of the pairs. */
export async function compareInPairs(cost: FeatureCost): Promise<Comparison> {
  const { what, against, goal, pairCount, rateWith, rateWithout } = cost;
  const pairs: Rates[] = [];
  while (pairs.length < pairCount) {
    const pair = await measurePair({ head: rateWith, base: rateWithout }, pairs.length);
    say(`${what}: ${format(pair.head, '/s')} against ${format(pair.base, '/s')}`);
    pairs.push(pair);
  }
  const own = intervalOf(pairs.map(({ head }) => head)).ratio;
  const other = intervalOf(pairs.map(({ base }) => base)).ratio;
  const interval = intervalOf(pairs.map(({ head, base }) => head / base));
  return { what, unit: '/s', against, goal, own, other, interval };
}
