/**
 * An operation as one JSON object: {"op":"put","key":"a","value":5}.
 *
 * A value is a whole number below 2^53, or {"kind":"u64"|"text"|"bytes","value":"…"} as answers have
 * it; a bare string is refused, since nobody can say whether "5" is the number or the text. Unknown
 * fields are refused: a misspelled condition must not be a put without one.
 */

import type { Value } from '../../core/client/index.js';
import type { Arguments } from './index.js';
import { nearest } from '../terminal/edit-distance.js';
import { decodeBase64, parseKey } from './fields.js';
import { LineError } from './line-error.js';
import { quoteForMessage, toJson } from '../terminal/output.js';
import { checked, numberArgument, parsePid } from '../base/value-argument.js';
import { VERBS, VERB_NAMES, type KeyOperation } from './index.js';

type Fields = Readonly<Record<string, unknown>>;

const VALUE_FORMS = [
  '{"kind":"u64","value":"5"}',
  '{"kind":"text","value":"hello"}',
  '{"kind":"bytes","value":"aGVsbG8="}',
];

/** LineError. */
export function parseObject(line: string): KeyOperation {
  const fields = readJson(line);
  const reader = new FieldReader(line, fields);
  const verb = reader.verb();
  const { words, switches, options, parse } = VERBS.get(verb)!;
  // A value says its kind itself.
  const own = switches.filter((name) => name !== 'text' && name !== 'base64');
  reader.refuseUnknown([...words, ...(words.includes('keys') ? ['key'] : []), ...own, ...options]);
  return parse(reader);
}

function readJson(line: string): Fields {
  try {
    const parsed: unknown = JSON.parse(line);
    if (isFields(parsed)) return parsed;
  } catch (error) {
    const message = error instanceof Error ? error.message : '';
    const position = /at position (\d+)/.exec(message)?.[1];
    const at = position === undefined ? line.trimEnd().length : Number(position);
    throw new LineError(at, 'this is not a JSON object', ['{"op":"put","key":"a","value":5}']);
  }
  throw new LineError(0, 'this is not a JSON object', ['{"op":"put","key":"a","value":5}']);
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

class FieldReader implements Arguments {
  readonly #line: string;
  readonly #fields: Fields;

  constructor(line: string, fields: Fields) {
    this.#line = line;
    this.#fields = fields;
  }

  verb(): string {
    const op = this.#fields.op;
    const verb = VERB_NAMES.find((name) => name === op);
    if (verb !== undefined) return verb;
    const guess = typeof op === 'string' ? nearest(op, VERB_NAMES) : undefined;
    const next = guess === undefined ? `one of ${VERB_NAMES.join(', ')}` : `"op":"${guess}"`;
    throw this.wrong('op', 'names no operation', [next]);
  }

  refuseUnknown(known: readonly string[]): void {
    for (const name of Object.keys(this.#fields)) {
      if (name === 'op' || known.includes(name)) continue;
      const guess = nearest(name, known);
      const next = guess === undefined ? `the fields are ${known.join(', ')}` : `"${guess}"`;
      throw this.wrong(name, 'is not a field of this operation', [next]);
    }
  }

  text(name: string): string | undefined {
    const value = this.#fields[name];
    if (value === undefined || typeof value === 'string') return value;
    throw this.wrong(name, 'is not a string', [`"${name}":"…"`]);
  }

  key(name: string): string {
    return this.#checkedKey(name, this.#fields[name]);
  }

  keys(): readonly string[] {
    const { key, keys } = this.#fields;
    if (keys === undefined) return [this.key('key')];
    if (key !== undefined) throw this.wrong('keys', 'and "key" exclude each other', []);
    if (!Array.isArray(keys)) throw this.wrong('keys', 'is not a list', ['"keys":["a","b"]']);
    return keys.map((item: unknown) => this.#checkedKey('keys', item));
  }

  value(name: string): Value {
    const value = this.#fields[name];
    if (typeof value === 'number') return { kind: 'u64', value: this.#exact(name, value) };
    if (!isFields(value) || typeof value.value !== 'string') {
      throw this.wrong(
        name,
        'is not a value: a number, or an object that names its kind',
        VALUE_FORMS,
      );
    }
    const { kind, value: content } = value;
    // `version` is what answers have: they can be read back.
    const extra = Object.keys(value).find((key) => !['kind', 'value', 'version'].includes(key));
    if (extra !== undefined) throw this.wrong(extra, 'is not a field of a value', VALUE_FORMS);
    return LineError.within(this.#placeOf(name), () => {
      if (kind === 'u64') return { kind, value: numberArgument(content) };
      if (kind === 'text') return checked({ kind, value: content });
      if (kind === 'bytes') return checked({ kind, value: decodeBase64(content) });
      throw this.wrong(name, 'has no kind of ours', VALUE_FORMS);
    });
  }

  /** What incr adds: digits as a string, too, so that every u64 can be written. */
  amount(name: string): bigint | undefined {
    const value = this.#fields[name];
    if (value === undefined) return undefined;
    if (typeof value === 'number') return this.#exact(name, value);
    if (typeof value !== 'string') throw this.wrong(name, 'is not a number', [`"${name}":1`]);
    return LineError.within(this.#placeOf(name), () => numberArgument(value));
  }

  count(name: string, min: number): number | undefined {
    const value = this.#fields[name];
    if (value === undefined) return undefined;
    if (typeof value === 'number' && Number.isSafeInteger(value) && value >= min) return value;
    throw this.wrong(name, `is not a whole number from ${min}`, [`"${name}":${min + 1}`]);
  }

  pid(name: string): number | undefined {
    const value = this.count(name, 1);
    if (value === undefined) return undefined;
    return LineError.within(this.#placeOf(name), () => parsePid(String(value)));
  }

  isTrue(name: string): boolean {
    const value = this.#fields[name] ?? false;
    if (typeof value === 'boolean') return value;
    throw this.wrong(name, 'is neither true nor false', [`"${name}":true`]);
  }

  wrong(name: string, problem: string, next: readonly string[] = []): LineError {
    const isMissing = !(name in this.#fields) && this.#placeOf(name) === 0;
    const message = isMissing ? `"${name}" is missing` : `${quoteForMessage(name)} ${problem}`;
    return new LineError(this.#placeOf(name), message, next);
  }

  #checkedKey(name: string, value: unknown): string {
    if (typeof value !== 'string') {
      throw this.wrong(name, 'is not a key: a string of 1 to 1024 bytes', [`"${name}":"a"`]);
    }
    return parseKey({ at: this.#placeOf(name), text: value });
  }

  #exact(name: string, value: number): bigint {
    if (Number.isSafeInteger(value) && value >= 0 && !Object.is(value, -0)) return BigInt(value);
    const next = '{"kind":"u64","value":"18446744073709551615"} is exact';
    throw this.wrong(name, `is not a whole number from 0 to 2^53 - 1`, [next]);
  }

  /** The first place where the name stands: good enough to look at. */
  #placeOf(name: string): number {
    return Math.max(0, this.#line.indexOf(toJson(name)));
  }
}
