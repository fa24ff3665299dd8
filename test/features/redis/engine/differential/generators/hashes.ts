import type { Generator } from '../choices.ts';
import { shapeOf, unordered, unorderedPage } from '../normalizers.ts';

export const HASHES: Generator = {
  next(c) {
    const key = c.key('hash');
    if (c.prng.chance(0.01))
      return [['HSET', key, ...c.manyElements().flatMap((each) => [each, '1'])]];
    if (c.prng.chance(0.01)) return [['HDEL', key, ...c.manyElements()]];
    return c.oneOf(
      () => [
        c.word('HSET HSET HMSET'),
        key,
        ...c.some(1, 3, () => [c.element(), c.value()]).flat(),
      ],
      () => ['HSETNX', key, c.element(), c.value()],
      () => [c.word('HGET HEXISTS HSTRLEN'), key, c.element()],
      () => [c.word('HMGET HDEL'), key, ...c.some(1, 4, () => c.element())],
      () => [c.word('HLEN HGETALL HKEYS HVALS HRANDFIELD'), key],
      () => ['HINCRBY', key, c.element(), c.integer()],
      () => ['HINCRBYFLOAT', key, c.element(), c.float()],
      () => ['HRANDFIELD', key, c.sampleCount(), ...c.options(1, 'WITHVALUES')],
      () => ['HSCAN', key, ...c.scan(['TYPE', 'hash'])],
    );
  },
  dump: (key) => [['HGETALL', key]],
  normalizers: {
    hgetall: (reply) => unordered(reply, 2),
    hkeys: (reply) => unordered(reply),
    hvals: (reply) => unordered(reply),
    hscan: (reply) => unorderedPage(reply, 2),
    hrandfield: shapeOf,
  },
};
