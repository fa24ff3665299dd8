/** Seeded random arguments over a few keys, with edge cases and invalid ones among them. */

import type { Prng } from '../../../../../src/lab/simulator/base/prng.ts';
import type { WireReply } from './exchange.ts';

export type Command = readonly string[];

/** The random commands for one type. A new one needs a row in `generators/index.ts`. */
export interface Generator {
  /** Returns one command, or a few that belong together. */
  next(choices: Choices): Command[];
  /** The commands that show all that a key of this type holds. */
  dump(key: string): Command[];
  /** Removes what may differ between two Redis servers from the reply to the named command. */
  readonly normalizers?: Readonly<Record<string, Normalizer>>;
}

/** `startMs` is the Unix time from which absolute times are counted. */
export type Normalizer = (reply: WireReply, command: Command, startMs: number) => WireReply;

/**
 * Every TTL is either over at once or a multiple of this, so no key expires during a run, and two
 * servers agree on the time left once it is rounded to a slot.
 */
export const TIME_SLOT_MS = 2_000_000;
const SLOT_COUNT = 100_003;

/** Most commands use the keys that are meant for their type, so that the values can grow. */
const KEYS_BY_TYPE = {
  string: ['a', 'n', 'user:1', '\xc3\xa9', 'x*[y]\\', '\xff\xfe'],
  hash: ['h', 'user:2', 'k\r\n'],
  list: ['l', 'queue', ''],
  set: ['s', 'tags', 'ids'],
  zset: ['z', 'delayed', 'a key that is longer than its record'],
  stream: ['x', 'events'],
};
export const KEYS = Object.values(KEYS_BY_TYPE).flat();

const words = (text: string) => text.split(' ');

const INTEGERS = words(
  '0 1 -1 2 5 -7 100 999999999999999 -999999999999999 9007199254740993 ' +
    '9223372036854775807 -9223372036854775808 9223372036854775806',
);
const NOT_INTEGERS = [
  ...['', ' 1', '1 ', '1\0'],
  ...words('+1 -0 - 007 1.0 1e3 abc 9223372036854775808 -9223372036854775809 18446744073709551615'),
];
const FLOATS = words(
  '0.1 0.2 -1.5 3.0e3 .5 5. 1e-17 5e-18 1e20 123456789.123456789 0x1.8p1 -0.0 inf -Infinity nan ' +
    '1e4932 1e5000 1e-4940 1e-5000 1e . 0x',
);
const TEXTS = [
  ...['', 'x', 'token', 'hello world', 'line\r\nbreak', 'y'.repeat(300)],
  ...['\xff\xfe\0', '\xc3\xa9', '\xc3', '\xef\xbb\xbfbom', '\xed\xa0\x80'],
];
const ELEMENTS = [...words('a b c ab 1 2 10 -3 2.5 \xff'), ''];
const PATTERN_PARTS = words(
  '* * ? a user: [a-c] [^a] [c-a] [ ] \\ \\* [\\]] ^ - x \xc3 [a-\xff] 1 [^ [] [a-]',
);
const BAD_TIMES = ['', ...words('0 -1 -100000 abc 1.5 -9223372036854775808')];
const ODD_WORDS = [
  ...['', 'a\r\nb', 'z'.repeat(200)],
  ...words('bogus NX xx GET EX KEEPTTL persist LIMIT COUNT WITHSCORES 1'),
];

export class Choices {
  readonly prng: Prng;
  readonly #startMs: number;
  #slot = 1;

  constructor(prng: Prng, startMs: number) {
    this.prng = prng;
    this.#startMs = startMs;
  }

  /** Picks one of the words, which spaces separate. */
  word(text: string): string {
    return this.prng.pick(words(text));
  }

  some<Item>(min: number, max: number, make: () => Item): Item[] {
    return Array.from({ length: this.prng.int(min, max) }, make);
  }

  /** Up to `max` of the options, in any order and with repeats. */
  options(max: number, ...options: (string | string[])[]): string[] {
    return this.some(0, max, () => this.prng.pick(options)).flat();
  }

  /** Builds one of the commands, and sometimes spoils it. */
  oneOf(...makers: (() => Command)[]): Command[] {
    return [this.spoil(this.prng.pick(makers)())];
  }

  /** Sometimes drops the last argument, adds one, or changes the case of the name. */
  spoil([name = '', ...args]: Command): Command {
    const { prng } = this;
    if (prng.chance(0.015)) args.pop();
    else if (prng.chance(0.015)) args.push(prng.pick(ODD_WORDS));
    return [prng.pick([name, name.toLowerCase(), name[0]! + name.slice(1).toLowerCase()]), ...args];
  }

  /** A blocking command does not wait inside a transaction. */
  withoutBlocking(command: Command): Command[] {
    return [['MULTI'], command, ['EXEC']];
  }

  key(type?: keyof typeof KEYS_BY_TYPE): string {
    return this.prng.pick(type === undefined || this.prng.chance(0.05) ? KEYS : KEYS_BY_TYPE[type]);
  }

  /** A number of keys, which is sometimes wrong, and the keys. */
  countedKeys(key: () => string): string[] {
    const keys = this.some(1, 4, key);
    return [this.prng.chance(0.93) ? String(keys.length) : this.integer(), ...keys];
  }

  value(): string {
    return this.prng.pick(
      this.prng.pick([INTEGERS, INTEGERS, NOT_INTEGERS, FLOATS, TEXTS, ELEMENTS]),
    );
  }

  /** A member or field, which is likely to exist already. */
  element(): string {
    const { prng } = this;
    if (prng.chance(0.25)) return String(prng.int(0, 700));
    return prng.pick(prng.chance(0.93) ? ELEMENTS : TEXTS);
  }

  /** Enough distinct elements to bring a collection near or across a threshold of its encoding. */
  manyElements(): string[] {
    const { prng } = this;
    const prefix = prng.pick(['', '', 'e']);
    const length = prng.pick([20, 125, 128, 129, 510, 513, 700]);
    return prng.shuffle(Array.from({ length }, (_, i) => `${prefix}${i}`));
  }

  integer(): string {
    return this.prng.pick(this.prng.chance(0.85) ? INTEGERS : NOT_INTEGERS);
  }

  /** A position or count, which is mostly small. */
  index(): string {
    const { prng } = this;
    if (prng.chance(0.12)) return this.integer();
    return String(prng.chance(0.85) ? prng.int(0, 10) - 4 : prng.int(0, 600) - 300);
  }

  /** Like `index`, for the commands in which Redis's own arithmetic overflows at the smallest integer. */
  negatableIndex(): string {
    return this.index().replace('-9223372036854775808', '-4611686018427387904');
  }

  /** The count of a random sample. Redis would try to serve a huge negative one. */
  sampleCount(): string {
    if (this.prng.chance(0.9)) return String(this.prng.int(0, 40) - 20);
    return this.word('x 1000 -1000 9223372036854775807 -9223372036854775808');
  }

  /** An operand of INCRBYFLOAT. */
  float(): string {
    const { prng } = this;
    const float = `${prng.int(0, 99_999) - 50_000}.${prng.int(0, 999_999)}e${prng.int(0, 30) - 20}`;
    return prng.pick([float, prng.pick(FLOATS), this.integer()]);
  }

  timeout(): string {
    if (this.prng.chance(0.85)) return this.word('0 1 0.001 2.5 1e2');
    return this.word('-1 -0.0001 x 1e17 0x7FFFFFFFFFFFFF inf -inf nan');
  }

  pattern(): string {
    return this.some(0, 4, () => this.prng.pick(PATTERN_PARTS)).join('');
  }

  /** The cursor and options of a scan. With this COUNT, both servers return everything in one page. */
  scan(...more: string[][]): string[] {
    const cursor = this.prng.pick([
      '0',
      '0',
      '0',
      '0',
      '',
      '+0',
      'x',
      ' 0',
      '18446744073709551616',
    ]);
    const badCount = ['COUNT', this.word('0 -1 x')];
    const match = ['MATCH', this.pattern()];
    return [
      cursor,
      'COUNT',
      '9000',
      ...this.options(2, match, match, badCount, ...more),
      'COUNT',
      '9000',
    ];
  }

  /** No two times are equal, because GT and LT would then depend on the servers' clocks. */
  time(unitMs: number, isAbsolute: boolean): string {
    const { prng } = this;
    // The largest PXAT is valid in Redis, but omnikv shortens it.
    const largest = isAbsolute && unitMs === 1 ? [] : ['9223372036854775807'];
    if (prng.chance(0.15))
      return prng.pick([...BAD_TIMES, ...largest, ...(isAbsolute ? ['1000'] : [])]);
    this.#slot = (this.#slot * 7_919) % SLOT_COUNT;
    return String(
      Math.floor((this.#slot * TIME_SLOT_MS + (isAbsolute ? this.#startMs : 0)) / unitMs),
    );
  }
}
