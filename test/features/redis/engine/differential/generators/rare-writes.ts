import { KEYS, type Generator } from '../choices.ts';

/** Writes that seldom succeed among the other random commands, so that their events would be missed. */
export const RARE_WRITES: Generator = {
  next: (c) => [
    ['DEL', 'z'],
    ['ZADD', 'z', '1', 'a', '2', 'b'],
    c.prng.pick([
      ['MOVE', 'z', c.word('0 15')],
      ['ZREMRANGEBYSCORE', 'z', c.word('1 2 3'), '2'],
      ['ZDIFFSTORE', c.key(), '2', 'z', c.key('zset')],
      ['SET', c.key(), 'v', 'PXAT', '1'],
    ]),
    ['EXISTS', ...KEYS],
  ],
  dump: () => [],
};
