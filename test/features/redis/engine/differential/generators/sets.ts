import type { Generator } from '../choices.ts';
import { shapeOf, unordered, unorderedPage } from '../normalizers.ts';

export const SETS: Generator = {
  next(c) {
    const key = () => c.key('set');
    if (c.prng.chance(0.02)) return [[c.word('SADD SREM'), key(), ...c.manyElements()]];
    if (c.prng.chance(0.08)) {
      // The servers pop different members, so they pop from a copy.
      const source = key();
      return [
        ['COPY', source, 'popped'],
        c.spoil(['SPOP', 'popped', ...c.options(1, c.index())]),
        ['SINTERCARD', '2', 'popped', source],
        ['DEL', 'popped'],
      ];
    }
    return c.oneOf(
      () => ['SADD', key(), ...c.some(1, 6, () => c.element())],
      () => [c.word('SADD SREM SMISMEMBER'), key(), ...c.some(1, 3, () => c.element())],
      () => ['SISMEMBER', key(), c.element()],
      () => [c.word('SCARD SMEMBERS'), key()],
      () => ['SMOVE', key(), key(), c.element()],
      () => ['SRANDMEMBER', key(), ...c.options(1, c.sampleCount())],
      () => [c.word('SINTER SUNION SDIFF') + c.prng.pick(['', 'STORE']), ...c.some(1, 4, key)],
      () => ['SINTERCARD', ...c.countedKeys(key), ...c.options(2, ['LIMIT', c.index()])],
      () => ['SSCAN', key(), ...c.scan()],
    );
  },
  dump: (key) => [['SMEMBERS', key]],
  normalizers: {
    smembers: (reply) => unordered(reply),
    sinter: (reply) => unordered(reply),
    sunion: (reply) => unordered(reply),
    sdiff: (reply) => unordered(reply),
    sscan: (reply) => unorderedPage(reply),
    srandmember: shapeOf,
    spop: shapeOf,
  },
};
