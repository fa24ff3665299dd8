import { TIME_SLOT_MS, type Choices, type Generator, type Normalizer } from '../choices.ts';
import { HASHES } from './hashes.ts';

const FORMATS = [
  ['HEXPIRE', 'EX', 1_000, false],
  ['HPEXPIRE', 'PX', 1, false],
  ['HEXPIREAT', 'EXAT', 1_000, true],
  ['HPEXPIREAT', 'PXAT', 1, true],
] as const;

function fieldsOf(c: Choices, withValues = false): string[] {
  const names = c.prng.chance(0.02) ? c.manyElements() : c.some(1, 3, () => c.element());
  const count = c.prng.chance(0.95) ? String(names.length) : c.word('0 -1 x 1 9');
  return [
    'FIELDS',
    count,
    ...names.flatMap((name) => (withValues ? [name, c.word('1 7 v')] : [name])),
  ];
}

function inSlots(unitMs: number, isAbsolute: boolean): Normalizer {
  return (reply, _command, startMs) => {
    if (!Array.isArray(reply)) return reply;
    return reply.map((each) => {
      if (typeof each !== 'string' || !/^:\d/.test(each)) return each;
      const ms = Number(each.slice(1)) * unitMs - (isAbsolute ? startMs : 0);
      return `slot ${Math.round(ms / TIME_SLOT_MS)}`;
    });
  };
}

export const HASH_EXPIRY: Generator = {
  next(c) {
    const key = c.key('hash');
    const [name, option, unitMs, isAbsolute] = c.prng.pick(FORMATS);
    const time = c.time(unitMs, isAbsolute);
    const ttl = [option, time];
    const inAnyOrder = (...groups: string[][]) => c.prng.shuffle(groups).flat();
    if (c.prng.chance(0.04)) return [[c.word('COPY RENAME'), key, c.key('hash')]];
    if (c.prng.chance(0.04))
      return [c.prng.chance(0.2) ? ['SET', c.key('string'), '1'] : ['DEL', key]];
    return c.oneOf(
      () => [name, key, time, ...fieldsOf(c)],
      () => [name, key, time, ...inAnyOrder(c.options(2, 'NX', 'XX', 'GT', 'LT'), fieldsOf(c))],
      () => [c.word('HTTL HPTTL HEXPIRETIME HPEXPIRETIME'), key, ...fieldsOf(c)],
      () => [c.word('HPERSIST HGETDEL'), key, ...fieldsOf(c)],
      () => ['HGETEX', key, ...inAnyOrder(c.options(2, ttl, 'PERSIST'), fieldsOf(c))],
      () => ['HSETEX', key, ...ttl, ...fieldsOf(c, true)],
      () => [
        'HSETEX',
        key,
        ...inAnyOrder(c.options(2, ttl, 'KEEPTTL', 'FNX', 'FXX'), fieldsOf(c, true)),
      ],
      () => [c.word('HSET HSETNX HINCRBY HINCRBYFLOAT'), key, c.element(), '2'],
    );
  },
  dump: (key) => [...HASHES.dump(key), ['HPTTL', key, 'FIELDS', '6', 'a', 'b', 'c', '1', '2', '']],
  normalizers: {
    ...HASHES.normalizers,
    httl: inSlots(1_000, false),
    hpttl: inSlots(1, false),
    hexpiretime: inSlots(1_000, true),
    hpexpiretime: inSlots(1, true),
  },
};
