import type { Choices, Command, Generator } from '../choices.ts';
import type { WireReply } from '../exchange.ts';
import { shapeOf, unorderedPage } from '../normalizers.ts';

const ODD_SCORES =
  'inf -inf +inf Infinity nan 1e308 -1e308 1e309 1e-320 1e-400 0e5 0x10 -0x1.8p-2 0x 1e17 1e-5 ' +
  '9007199254740993 1234567890123456.25 2.98023223876953125e-08 007 +1 .5 5. . 1e x';

/** The commands whose replies contain scores. */
const SCORED = (
  'zadd zincrby zscore zmscore zrange zrevrange zrangebyscore zrevrangebyscore ' +
  'zpopmin zpopmax bzpopmin bzpopmax zmpop bzmpop zunion zinter zdiff'
).split(' ');

export const SORTED_SETS: Generator = {
  next: (c) => c.prng.pick([members, members, ranges, lexRanges, pops, algebra])(c),
  dump: (key) => [['ZRANGE', key, '0', '-1', 'WITHSCORES']],
  normalizers: {
    ...Object.fromEntries(SCORED.map((name) => [name, withoutNegativeZero])),
    zscan: (reply) => unorderedPage(withScoresAsNumbers(reply), 2),
    zrandmember: shapeOf,
  },
};

/** Redis keeps the score -0 only in a large sorted set, and omnikv never does. */
function withoutNegativeZero(reply: WireReply): WireReply {
  return Array.isArray(reply) ? reply.map(withoutNegativeZero) : reply.replace(/^([$,])-0$/, '$10');
}

/**
 * From 10^17 on, Redis 7.0 prints a score with an exponent, except in ZSCAN of a small sorted set.
 * Later versions and omnikv print up to 24 digits.
 */
function withScoresAsNumbers(reply: WireReply): WireReply {
  if (Array.isArray(reply)) return reply.map(withScoresAsNumbers);
  return /^\$-?(?:0|\d{18,}|[\d.]+e\+(?:1[7-9]|2[0-3]))$/.test(reply)
    ? `$${Number(reply.slice(1))}`
    : reply;
}

function score(c: Choices): string {
  const { prng } = c;
  if (prng.chance(0.1)) return prng.chance(0.1) ? prng.pick(['', ' 1', '1 ']) : c.word(ODD_SCORES);
  // The result of `**` depends on the version of Node, which would invalidate the recordings.
  if (prng.chance(0.2)) return String((prng.fraction() - 0.3) * Number(`1e${prng.int(0, 30) - 8}`));
  return String(prng.int(0, 9) - 3);
}

function members(c: Choices): Command[] {
  const key = c.key('zset');
  if (c.prng.chance(0.02)) {
    const pairs = c.manyElements().flatMap((member) => [String(c.prng.int(0, 40) / 4), member]);
    return [['ZADD', key, ...pairs]];
  }
  if (c.prng.chance(0.01)) return [['ZREM', key, ...c.manyElements()]];
  const pairs = (max: number) => c.some(1, max, () => [score(c), c.element()]).flat();
  return c.oneOf(
    () => ['ZADD', key, ...pairs(6)],
    () => ['ZADD', key, ...c.options(3, 'NX', 'XX', 'GT', 'lt', 'CH', 'CH', 'INCR'), ...pairs(2)],
    () => ['ZINCRBY', key, score(c), c.element()],
    () => [c.word('ZREM ZMSCORE'), key, ...c.some(1, 3, () => c.element())],
    () => [c.word('ZSCORE ZRANK ZREVRANK'), key, c.element()],
    () => [c.word('ZCARD ZRANDMEMBER'), key],
    () => ['ZRANDMEMBER', key, c.sampleCount(), ...c.options(1, 'WITHSCORES')],
    () => ['ZSCAN', key, ...c.scan()],
  );
}

function ranges(c: Choices): Command[] {
  const key = c.key('zset');
  const end = () =>
    c.prng.pick(['', '', '(']) + (c.prng.chance(0.3) ? c.word('-inf +inf') : score(c));
  const options = () => c.options(3, 'WITHSCORES', ['LIMIT', c.index(), c.index()], 'REV');
  const range = () => (c.prng.chance(0.5) ? ['ZRANGE', key] : ['ZRANGESTORE', c.key('zset'), key]);
  return c.oneOf(
    () => [...range(), c.index(), c.index(), ...options()],
    () => [...range(), end(), end(), 'BYSCORE', ...options()],
    () => ['ZREVRANGE', key, c.index(), c.index(), ...options()],
    () => [c.word('ZRANGEBYSCORE ZREVRANGEBYSCORE'), key, end(), end(), ...options()],
    () => [c.word('ZCOUNT ZCOUNT ZREMRANGEBYSCORE'), key, end(), end()],
    () => ['ZREMRANGEBYRANK', key, c.index(), c.index()],
  );
}

/** A range of bytes is defined only if all scores are equal, so it uses a copy with the weight 0. */
function lexRanges(c: Choices): Command[] {
  const { prng } = c;
  const end = () => (prng.chance(0.3) ? c.word('- + - + x +a') : c.word('( [') + c.element());
  const options = () =>
    c.options(2, ['LIMIT', c.index(), c.index()], 'REV', c.word('REV WITHSCORES BYSCORE'));
  return [
    ['ZUNIONSTORE', 'lex', '1', c.key('zset'), 'WEIGHTS', '0'],
    ...c.oneOf(
      () => ['ZRANGE', 'lex', end(), end(), 'BYLEX', ...options()],
      () => ['ZRANGESTORE', 'lex', 'lex', end(), end(), 'BYLEX', ...options()],
      () => [c.word('ZRANGEBYLEX ZREVRANGEBYLEX'), 'lex', end(), end(), ...options()],
      () => [c.word('ZLEXCOUNT ZREMRANGEBYLEX'), 'lex', end(), end()],
    ),
    ['ZRANGE', 'lex', '0', '20'],
    ['DEL', 'lex'],
  ];
}

function pops(c: Choices): Command[] {
  const key = () => c.key('zset');
  const end = c.word('MIN MAX min max x');
  const multiPop = [...c.countedKeys(key), end, ...c.options(2, ['COUNT', c.index()])];
  if (c.prng.chance(0.6)) {
    return c.oneOf(
      () => [c.word('ZPOPMIN ZPOPMAX'), key(), ...c.options(1, c.index())],
      () => ['ZMPOP', ...multiPop],
    );
  }
  return c.withoutBlocking(
    c.prng.pick([
      [c.word('BZPOPMIN BZPOPMAX'), ...c.some(1, 3, key), c.timeout()],
      ['BZMPOP', c.timeout(), ...multiPop],
    ]),
  );
}

function algebra(c: Choices): Command[] {
  const keys = c.countedKeys(() => c.key(c.prng.chance(0.8) ? 'zset' : 'set'));
  const weights = ['WEIGHTS', ...keys.slice(1).map(() => score(c))];
  const aggregate = ['AGGREGATE', c.word('SUM MIN max MIN MAX x')];
  const options = c.options(2, weights, weights, aggregate, 'WITHSCORES');
  const name = c.word('ZUNION ZINTER ZDIFF');
  return c.oneOf(
    () => [name, ...keys, ...options, 'WITHSCORES'],
    () => [name, ...keys, ...options],
    () => [`${name}STORE`, c.key('zset'), ...keys, ...options],
    () => ['ZINTERCARD', ...keys, ...c.options(2, ['LIMIT', c.index()], ['LIMIT', '2'], weights)],
  );
}
