/**
 * Counters that grow through both encodings. Their bytes are compared too, except for the cached count,
 * which Redis's PFCOUNT writes.
 */

import { createHash } from 'node:crypto';

import type { Choices, Command, Generator } from '../choices.ts';

/** The first is a native key in database 0, and the last is not. */
const COUNTERS = ['visitors', 'day:1', 'day:2', '\xff\xfe'];
const HEADER = 'HYLL\x01\0\0\0\0\0\0\0\0\0\0\x80';
/** These have the ranks 32, 33 and 51, of which the sparse encoding can hold only the first. */
const HIGH_RANKS = [
  '\x76\xf0\x4c\x7b\xfb\x6a\xaa\xee',
  '\x86\x6d\x36\xb3\x12\x9b\x3c\xe8',
  '\x22\x95\xe7\x76\xdc\x15\xca\x3f',
];

const BROKEN = [
  'text',
  HEADER.slice(0, 15),
  HEADER,
  `${HEADER}\x7f\xfe`,
  `${HEADER}\x7f\xff\0`,
  `${HEADER}\x7f\xffhello`,
  `HYLL\x02${HEADER.slice(5)}\x7f\xff`,
  `HYLL\0${HEADER.slice(5)}\x7f\xff`,
  `hyll${HEADER.slice(4)}\x7f\xff`,
];

function elements(c: Choices): string[] {
  const { prng } = c;
  if (prng.chance(0.3)) return c.some(0, 3, () => c.value());
  const count = prng.pick([1, 1, 2, 5, 40, 40, 400]);
  return c.some(count, count, () => String(prng.int(0, 1e6)).padEnd(prng.int(1, 20), '-'));
}

/** A sparse counter of short runs with few values, in which an addition often splits or joins runs. */
function crowded(c: Choices): string {
  const runs = c.some(500, 500, () =>
    c.prng.pick([0x00, 0x01, 0x80, 0x80, 0x81, 0x82, 0x83, 0x84]),
  );
  const zeros = 16_384 - runs.reduce((sum, run) => sum + (run & 3) + 1, 0) - 1;
  return HEADER + String.fromCharCode(...runs, 0x40 | (zeros >> 8), zeros & 0xff);
}

function onBroken(c: Choices): Command[] {
  const setUp = c.prng.chance(0.1) ? ['RPUSH', 'bad', 'x'] : ['SET', 'bad', c.prng.pick(BROKEN)];
  const other = c.prng.pick(COUNTERS);
  const command = c.prng.pick([
    ['PFADD', 'bad', 'a'],
    ['PFADD', 'bad'],
    ['PFCOUNT', 'bad'],
    ['PFCOUNT', other, 'bad'],
    ['PFMERGE', other, 'bad'],
    ['PFMERGE', 'bad', other],
  ]);
  return [setUp, command, ['DEL', 'bad']];
}

export const HYPERLOGLOGS: Generator = {
  next(c) {
    const { prng } = c;
    const key = prng.pick(COUNTERS);
    const sources = () => c.some(0, 2, () => prng.pick([...COUNTERS, 'missing']));
    if (prng.chance(0.08)) return onBroken(c);
    const change = prng.pick<() => Command>([
      ...Array.from({ length: 10 }, () => () => ['PFADD', key, ...elements(c)]),
      () => ['PFADD', key, prng.chance(0.3) ? prng.pick(HIGH_RANKS) : 'a'],
      () => ['PFMERGE', key, ...sources()],
      () => (prng.chance(0.7) ? ['DEL', key] : ['SET', key, crowded(c)]),
      () => ['EXPIRE', key, '1000000'],
    ])();
    return [
      ['WATCH', key],
      c.spoil(change),
      ['MULTI'],
      ['EXEC'],
      ['GETRANGE', key, '0', '7'],
      ['GETRANGE', key, '16', '-1'],
      ['PFCOUNT', key, ...(prng.chance(0.7) ? [] : sources())],
      ...(prng.chance(0.3) ? [['PERSIST', key]] : []),
    ];
  },
  dump: () => [],
  normalizers: {
    getrange: (reply) => createHash('sha1').update(String(reply)).digest('hex').slice(0, 8),
    // A spoiled SET can have the option GET, and then returns the whole counter.
    set: (reply) => (typeof reply === 'string' ? reply.replace(/^(\$HYLL.{4}).{8}/s, '$1') : reply),
  },
};
