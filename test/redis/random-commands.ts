/**
 * Seeded random commands over a few keys, with odd arguments and wrong arity among them.
 *
 * Every TTL is either over at once or a multiple of `TIME_SLOT_MS`, so no key expires during a run,
 * and two servers agree on the time left once it is rounded to a slot.
 */

import type { Prng } from '../../src/core/simulator/base/prng.js';

export const TIME_SLOT_MS = 2_000_000;

export interface ScriptCase {
  readonly text: string;
  readonly sha1: string;
  /** One letter for each argument: `t` token, `m` ms, `s` seconds, `n` number, `b` 0 or 1. */
  readonly parameters: string;
  readonly maxKeys: number;
}

type Command = string[];

const KEYS = [
  'a',
  'b',
  'c',
  'n',
  'user:1',
  'user:2',
  'a key that is longer than its record',
  '\xc3\xa9',
  'x*[y]\\',
  'k\r\n',
];
const INTEGERS = [
  '0',
  '1',
  '-1',
  '2',
  '5',
  '-7',
  '100',
  '9223372036854775807',
  '-9223372036854775808',
  '9223372036854775806',
];
const NOT_INTEGERS = [
  '',
  ' 1',
  '1 ',
  '+1',
  '-0',
  '007',
  '1.0',
  '1e3',
  'abc',
  '9223372036854775808',
  '-9223372036854775809',
  '18446744073709551615',
  '18446744073709551616',
  '1\0',
];
const FLOATS = [
  '0.1',
  '0.2',
  '-1.5',
  '3.0e3',
  '.5',
  '5.',
  '1e-17',
  '5e-18',
  '1e20',
  '123456789.123456789',
  '0x1.8p1',
  '-0.0',
  'inf',
  '-Infinity',
  'nan',
  '1e4932',
  '1e5000',
  '1e-4940',
  '1e-5000',
  '1e',
  '.',
  '0x',
];
const TEXTS = [
  '',
  'x',
  'token',
  'hello world',
  '\xff\xfe\0',
  '\xc3\xa9',
  '\xc3',
  '\xef\xbb\xbfbom',
  '\xed\xa0\x80',
  'line\r\nbreak',
  'y'.repeat(300),
];
const TOKENS = ['token', 'x', '5', '-7', '\xff\xfe\0'];
const PATTERN_PARTS = [
  '*',
  '*',
  '?',
  'a',
  'user:',
  '[a-c]',
  '[^a]',
  '[c-a]',
  '[',
  ']',
  '\\',
  '\\*',
  '[\\]]',
  '^',
  '-',
  'x',
  '\xc3',
  '[a-\xff]',
  '1',
];
const BAD_TIMES = [
  '0',
  '-1',
  '-100000',
  'abc',
  '',
  '1.5',
  '9223372036854775807',
  '-9223372036854775808',
];
const ODD_WORDS = [
  '',
  'bogus',
  'NX',
  'xx',
  'GET',
  'EX',
  'KEEPTTL',
  'persist',
  'a\r\nb',
  'z'.repeat(200),
];

export class RandomCommands {
  readonly #prng: Prng;
  readonly #startMs: number;
  readonly #scripts: readonly ScriptCase[];

  /** `startMs` is the Unix time from which absolute times are counted. */
  constructor(prng: Prng, startMs: number, scripts: readonly ScriptCase[]) {
    this.#prng = prng;
    this.#startMs = startMs;
    this.#scripts = scripts;
  }

  /** One command, or a whole transaction. */
  next(): Command[] {
    const prng = this.#prng;
    if (prng.chance(0.04)) return this.#transaction();
    // Redis counts an expired key until a command looks it up.
    if (prng.chance(0.04)) return [['EXISTS', ...KEYS], this.#spoil(this.#wholeStore())];
    if (prng.chance(0.01))
      return [prng.pick([['EXEC'], ['DISCARD'], ['UNWATCH'], ['EXEC', 'x'], ['WATCH']])];
    return [this.#command()];
  }

  #command(mayLoadScript = true): Command {
    if (this.#scripts.length > 0 && this.#prng.chance(0.15)) return this.#script(mayLoadScript);
    return this.#spoil(
      this.#prng
        .pick([this.#string, this.#string, this.#counter, this.#expiry, this.#keyCommand])
        .call(this),
    );
  }

  /**
   * This avoids two documented differences. omnikv's WATCH misses some changes other than a SET, and
   * omnikv loads the scripts of a transaction even if WATCH then cancels it.
   */
  #transaction(): Command[] {
    const prng = this.#prng;
    const before = prng.chance(0.3)
      ? [
          ['WATCH', ...this.#some(1, 3, this.#key)],
          ...this.#some(0, 2, () =>
            prng.pick([['SET', this.#key(), this.#value()], ['GET', this.#key()], ['UNWATCH']]),
          ),
        ]
      : [];
    const odd = [['MULTI'], ['WATCH', 'a'], ['UNWATCH'], ['ECHO', 'hi']];
    const queued = this.#some(0, 8, () =>
      prng.chance(0.04) ? prng.pick(odd) : this.#command(before.length === 0),
    );
    return [
      ...before,
      ['MULTI'],
      ...queued,
      prng.chance(0.93) ? ['EXEC'] : prng.pick([['DISCARD'], ['EXEC', 'x']]),
    ];
  }

  #string(): Command {
    const [key, value] = [this.#key(), this.#value()];
    const pairs = this.#some(1, 3, () => [this.#key(), this.#value()]).flat();
    const options = (words: string[]) =>
      this.#some(0, 3, () =>
        this.#prng.chance(0.6) ? [this.#prng.pick(words)] : this.#timeOption(),
      ).flat();
    return this.#prng.pick([
      ['GET', key],
      ['MGET', ...this.#some(1, 4, this.#key)],
      ['SET', key, value],
      ['SET', key, value, ...this.#timeOption()],
      ['SET', key, value, ...options(['NX', 'XX', 'GET', 'get', 'KEEPTTL', 'nx'])],
      ['SET', key, value, ...options(['NX', 'XX', 'GET', 'PERSIST'])],
      ['SETNX', key, value],
      ['SETEX', key, this.#time(1_000, false), value],
      ['PSETEX', key, this.#time(1, false), value],
      [this.#prng.pick(['MSET', 'MSETNX']), ...pairs],
      ['GETSET', key, value],
      ['GETDEL', key],
      ['GETEX', key, ...options(['PERSIST', 'PERSIST', 'NX'])],
      ['STRLEN', key],
      ['APPEND', key, value],
      [this.#prng.pick(['GETRANGE', 'SUBSTR']), key, this.#integer(), this.#integer()],
      ['SETRANGE', key, this.#prng.pick(['0', '1', '7', '40', '-1', 'x', '536870912']), value],
    ]);
  }

  #counter(): Command {
    const prng = this.#prng;
    const key = this.#key();
    const float = `${prng.int(0, 99_999) - 50_000}.${prng.int(0, 999_999)}e${prng.int(0, 30) - 20}`;
    return prng.pick([
      ['INCR', key],
      ['DECR', key],
      ['INCRBY', key, this.#integer()],
      ['DECRBY', key, this.#integer()],
      // Redis's long double has another precision on other processors.
      [
        'INCRBYFLOAT',
        key,
        process.arch === 'x64' ? prng.pick([float, prng.pick(FLOATS), this.#integer()]) : 'abc',
      ],
    ]);
  }

  #expiry(): Command {
    const prng = this.#prng;
    const key = this.#key();
    const conditions = this.#some(0, 2, () => prng.pick(['NX', 'XX', 'GT', 'LT', 'gt', 'lt']));
    return prng.pick([
      ['EXPIRE', key, this.#time(1_000, false), ...conditions],
      ['PEXPIRE', key, this.#time(1, false), ...conditions],
      ['EXPIREAT', key, this.#time(1_000, true), ...conditions],
      ['PEXPIREAT', key, this.#time(1, true), ...conditions],
      ['PERSIST', key],
      [prng.pick(['TTL', 'PTTL']), key],
      [prng.pick(['EXPIRETIME', 'PEXPIRETIME']), key],
    ]);
  }

  #keyCommand(): Command {
    const prng = this.#prng;
    const [key, other] = [this.#key(), this.#key()];
    const options = [
      ['REPLACE'],
      ['replace'],
      ['DB', prng.pick(['0', '0', '1', '-1', 'x', '4294967296'])],
    ];
    return prng.pick([
      [prng.pick(['DEL', 'UNLINK']), ...this.#some(1, 3, this.#key)],
      [prng.pick(['EXISTS', 'TOUCH']), ...this.#some(1, 3, this.#key)],
      ['TYPE', key],
      [prng.pick(['RENAME', 'RENAMENX']), key, other],
      ['COPY', key, other, ...this.#some(0, 2, () => prng.pick(options)).flat()],
    ]);
  }

  #wholeStore(): Command {
    const prng = this.#prng;
    const pattern = this.#some(0, 4, () => prng.pick(PATTERN_PARTS)).join('');
    const options = [
      ['MATCH', pattern],
      ['TYPE', prng.pick(['string', 'STRING', 'list'])],
      ['COUNT', prng.pick(['0', '-1', 'x'])],
    ];
    const mode = this.#some(0, 1, () => prng.pick(['SYNC', 'async', 'now']));
    if (prng.chance(0.05)) return [prng.pick(['FLUSHDB', 'FLUSHALL']), ...mode];
    return prng.pick([
      ['KEYS', pattern],
      ['KEYS', `*${pattern}`],
      // With this COUNT, Redis also returns all keys in one page.
      [
        'SCAN',
        prng.pick(['0', '0', '0', '', '+0', 'x', ' 0', '18446744073709551616']),
        'COUNT',
        '1000',
        ...this.#some(0, 2, () => prng.pick(options)).flat(),
      ],
      ['DBSIZE'],
      ['RANDOMKEY'],
      [prng.pick(['SCRIPT', 'FUNCTION']), prng.pick(['FLUSH', 'flush', 'bogus']), ...mode],
      ['SCRIPT', 'EXISTS', 'x', ...this.#scripts.map(({ sha1 }) => sha1)],
      ['EVALSHA', prng.pick(['x', '0'.repeat(40)]), this.#integer(), 'a'],
      ['NOSUCHCOMMAND', ...this.#some(0, 3, () => prng.pick([...ODD_WORDS, 'a\0b']))],
    ]);
  }

  #script(mayLoad: boolean): Command {
    const prng = this.#prng;
    const { text, sha1, parameters, maxKeys } = prng.pick(this.#scripts);
    const keys = this.#some(1, maxKeys, this.#key);
    const argv = Array.from(parameters, (letter) => {
      if (letter === 't') return prng.pick(TOKENS);
      if (letter === 'n') return String(prng.int(0, 10) - 5);
      if (letter === 'b') return prng.pick(['0', '1']);
      return String((prng.int(1, 1_000) * TIME_SLOT_MS) / (letter === 's' ? 1_000 : 1));
    });
    if (!mayLoad) return ['EVALSHA', sha1, String(keys.length), ...keys, ...argv];
    if (prng.chance(0.05)) return ['SCRIPT', 'LOAD', text];
    return [
      ...prng.pick([
        ['EVAL', text],
        ['EVALSHA', sha1],
      ]),
      String(keys.length),
      ...keys,
      ...argv,
    ];
  }

  /** Sometimes drops the last argument, adds one, or changes the case of the name. */
  #spoil([name, ...args]: Command): Command {
    const prng = this.#prng;
    if (prng.chance(0.015) && name !== 'SCAN') args.pop();
    // An added word may be taken for a key, and omnikv has no empty key.
    else if (prng.chance(0.015)) args.push(prng.pick(ODD_WORDS.slice(1)));
    const spellings = [name!, name!.toLowerCase(), name![0]! + name!.slice(1).toLowerCase()];
    return [prng.pick(spellings), ...args];
  }

  #timeOption(): string[] {
    const option = this.#prng.pick(['EX', 'px', 'EXAT', 'PXAT']);
    return [option, this.#time(option.startsWith('EX') ? 1_000 : 1, option.endsWith('AT'))];
  }

  #time(unitMs: number, isAbsolute: boolean): string {
    const prng = this.#prng;
    if (prng.chance(0.15)) {
      const time = prng.pick([...BAD_TIMES, ...(isAbsolute ? ['1', '1000'] : [])]);
      // Redis accepts the largest PXAT, which is beyond omnikv's limit of ten years.
      return isAbsolute && time === BAD_TIMES[6] && unitMs === 1 ? '1' : time;
    }
    const timeMs = prng.int(1, 100_000) * TIME_SLOT_MS + (isAbsolute ? this.#startMs : 0);
    return String(Math.floor(timeMs / unitMs));
  }

  #key(): string {
    return this.#prng.pick(KEYS);
  }

  #value(): string {
    return this.#prng.pick(
      this.#prng.pick([INTEGERS, INTEGERS, NOT_INTEGERS, FLOATS, TEXTS, TOKENS, TOKENS]),
    );
  }

  #integer(): string {
    return this.#prng.pick(this.#prng.chance(0.85) ? INTEGERS : NOT_INTEGERS);
  }

  #some<T>(min: number, max: number, make: (this: RandomCommands) => T): T[] {
    return Array.from({ length: this.#prng.int(min, max) }, () => make.call(this));
  }
}
