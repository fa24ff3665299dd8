import type { Choices, Command, Generator } from '../choices.ts';

export const STRINGS: Generator = {
  next: (choices) => choices.prng.pick([values, values, counters, bits])(choices),
  dump: (key) => [['GET', key]],
};

function values(c: Choices): Command[] {
  const key = c.key('string');
  const pairs = () => c.some(1, 3, () => [c.key('string'), c.value()]).flat();
  const timeOption = () => {
    const option = c.word('EX px EXAT PXAT');
    return [option, c.time(option.startsWith('EX') ? 1_000 : 1, option.endsWith('AT'))];
  };
  const minLength = ['MINMATCHLEN', c.index()];
  const commands = c.oneOf(
    () => [c.word('GET GETDEL STRLEN'), key],
    () => ['MGET', ...c.some(1, 4, () => c.key())],
    () => [c.word('SET SET SETNX GETSET APPEND APPEND'), key, c.value()],
    () => ['SET', key, c.value(), ...timeOption()],
    () => [
      'SET',
      key,
      c.value(),
      ...c.options(3, 'NX', 'XX', 'GET', 'KEEPTTL', 'nx', timeOption()),
    ],
    () => [
      'SET',
      key,
      c.value(),
      ...c.options(3, 'NX', 'get', 'PERSIST', timeOption(), timeOption()),
    ],
    () => ['SETEX', key, c.time(1_000, false), c.value()],
    () => ['PSETEX', key, c.time(1, false), c.value()],
    () => [c.word('MSET MSETNX'), ...pairs()],
    () => ['GETEX', key, ...c.options(2, 'PERSIST', 'PERSIST', 'NX', timeOption(), timeOption())],
    () => [c.word('GETRANGE SUBSTR'), key, c.index(), c.index()],
    () => ['SETRANGE', key, c.word('0 1 7 40 -1 x 536870912'), c.value()],
    () => [
      'LCS',
      key,
      c.key('string'),
      ...c.options(3, 'IDX', 'IDX', 'LEN', 'WITHMATCHLEN', minLength),
    ],
  );
  // Redis keeps a key that was set with a time in the past until a command looks it up.
  return [...commands, ['EXISTS', key]];
}

function counters(c: Choices): Command[] {
  const key = c.key('string');
  return c.oneOf(
    () => [c.word('INCR DECR'), key],
    () => [c.word('INCRBY DECRBY'), key, c.integer()],
    () => ['INCRBYFLOAT', key, c.float()],
  );
}

function bits(c: Choices): Command[] {
  const { prng } = c;
  const key = c.key('string');
  const offset = () =>
    prng.chance(0.95) ? String(prng.int(0, 90)) : c.word('-1 x 4294967296 #x 999');
  const range = () =>
    [c.index(), c.index(), c.word('BIT BIT byte x'), 'x'].slice(
      0,
      prng.pick([0, 1, 2, 2, 3, 3, 3, 4]),
    );
  const field = () => [
    prng.chance(0.97)
      ? c.word('i1 u1 i5 u4 u8 i8 i16 u31 i32 u63 i63 i64')
      : c.word('u64 i0 i65 x8 U8 I8 i'),
    prng.chance(0.3) ? `#${prng.int(0, 5)}` : offset(),
  ];
  const operation = () =>
    prng.pick([
      ['GET', ...field()],
      ['SET', ...field(), c.negatableIndex()],
      ['incrby', ...field(), c.negatableIndex()],
      ['OVERFLOW', c.word('WRAP SAT SAT FAIL FAIL sat x')],
    ]);
  return c.oneOf(
    () => ['GETBIT', key, offset()],
    () => ['SETBIT', key, offset(), c.word('0 1 0 1 1 2 -1 x')],
    () => ['BITCOUNT', key, ...range()],
    () => ['BITPOS', key, c.word('0 1 0 1 0 1 2 x'), ...range()],
    () => ['BITOP', c.word('AND or XOR NOT x'), key, ...c.some(1, 3, () => c.key('string'))],
    () => [
      c.word('BITFIELD BITFIELD BITFIELD BITFIELD_RO'),
      key,
      ...c.some(0, 5, operation).flat(),
    ],
  );
}
