/**
 * ZADD on so few members and scores that most commands meet an existing member, and often its own
 * score. The general generator rarely reaches these cases for each combination of options.
 */

import type { Choices, Command, Generator } from '../choices.ts';
import { SORTED_SETS } from './sorted-sets.ts';

const KEY = 'z';
const CONDITIONS = [[], ['NX'], ['XX'], ['GT'], ['LT'], ['XX', 'GT'], ['XX', 'LT']];

const FINITE = '-1 0 0 1 1 2.5';
/** The sum of two opposite infinities is not a number. */
const INFINITE = 'inf -inf';

function zadd(c: Choices, scores: string): Command {
  const { prng } = c;
  const isIncrement = prng.chance(0.35);
  const options = [
    ...(prng.chance(0.9) ? prng.pick(CONDITIONS) : c.options(3, 'nx', 'xx', 'gt', 'lt')),
    ...c.options(1, 'CH'),
    ...(isIncrement ? ['INCR'] : []),
  ];
  const score = () => c.word(prng.chance(0.85) ? scores : 'inf -inf 0.1 x');
  const maxPairs = isIncrement && prng.chance(0.9) ? 1 : 3;
  const pairs = c.some(1, maxPairs, () => [score(), c.word('a b c')]);
  return ['ZADD', KEY, ...prng.shuffle(options), ...pairs.flat()];
}

function prepare(c: Choices): Command {
  if (c.prng.chance(0.08)) return ['DEL', KEY];
  return c.prng.chance(0.3) ? ['ZREM', KEY, c.word('a b c')] : ['EXPIRE', KEY, '1000000'];
}

export const SCORE_UPDATES: Generator = {
  next: (c) => [
    prepare(c),
    // The empty transaction shows whether ZADD has had an effect, and PERSIST whether it kept the TTL.
    ['WATCH', KEY],
    zadd(c, c.prng.chance(0.7) ? FINITE : INFINITE),
    ['MULTI'],
    ['EXEC'],
    ['PERSIST', KEY],
    ['ZRANGE', KEY, '0', '-1', 'WITHSCORES'],
  ],
  dump: () => [],
  normalizers: SORTED_SETS.normalizers!,
};
