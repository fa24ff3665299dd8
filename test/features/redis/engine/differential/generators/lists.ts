import type { Choices, Command, Generator } from '../choices.ts';

export const LISTS: Generator = {
  next: (c) => (c.prng.chance(0.3) ? pops(c) : elements(c)),
  dump: (key) => [['LRANGE', key, '0', '-1']],
};

function elements(c: Choices): Command[] {
  const key = c.key('list');
  if (c.prng.chance(0.01)) return [[c.word('LPUSH RPUSH'), key, ...c.manyElements()]];
  const element = () => (c.prng.chance(0.6) ? c.word('1 2 3') : c.element());
  const search = () => [c.word('RANK COUNT MAXLEN'), c.negatableIndex()];
  return c.oneOf(
    () => [c.word('LPUSH RPUSH'), key, ...c.some(1, 8, element)],
    () => [c.word('LPUSH RPUSH LPUSHX RPUSHX'), key, ...c.some(1, 3, element)],
    () => ['LINSERT', key, c.word('BEFORE AFTER after x'), element(), element()],
    () => ['LLEN', key],
    () => ['LINDEX', key, c.index()],
    () => [c.word('LRANGE LRANGE LTRIM'), key, c.index(), c.index()],
    // Redis 7.2 cuts the index of LSET to 32 bits.
    () => ['LSET', key, c.index().slice(0, 9), element()],
    () => ['LREM', key, c.index(), element()],
    () => ['LPOS', key, element(), ...c.options(3, search(), search(), search())],
  );
}

function pops(c: Choices): Command[] {
  const key = () => c.key('list');
  const end = () => c.word('LEFT RIGHT left right LEFT RIGHT x');
  const multiPop = () => [...c.countedKeys(key), end(), ...c.options(2, ['COUNT', c.index()])];
  if (c.prng.chance(0.6)) {
    return c.oneOf(
      () => [c.word('LPOP RPOP'), key(), ...c.options(1, c.index())],
      () => ['RPOPLPUSH', key(), key()],
      () => ['LMOVE', key(), key(), end(), end()],
      () => ['LMPOP', ...multiPop()],
    );
  }
  return c.withoutBlocking(
    c.prng.pick([
      [c.word('BLPOP BRPOP'), ...c.some(1, 3, key), c.timeout()],
      ['BRPOPLPUSH', key(), key(), c.timeout()],
      ['BLMOVE', key(), key(), end(), end(), c.timeout()],
      ['BLMPOP', c.timeout(), ...multiPop()],
    ]),
  );
}
