import type { Generator } from '../choices.ts';

/** The option WITHSCORE, which Redis 7.0 lacks. */
export const RANKS: Generator = {
  next(c) {
    const key = c.key('zset');
    const options = c.options(2, 'WITHSCORE', 'withscore', 'WITHSCORE', 'WITHSCORES');
    return c.oneOf(
      () => [c.word('ZRANK ZREVRANK'), key, c.element(), ...options],
      () => ['ZADD', key, c.word('1 2 0.1 -inf'), c.element()],
    );
  },
  dump: () => [],
};
