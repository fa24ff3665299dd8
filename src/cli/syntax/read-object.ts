/**
 * Reads an operation from one JSON object: {"op":"put","key":"a","value":5}.
 *
 * Unknown fields are rejected, so that a misspelled condition cannot become an unconditional put.
 * A value is a whole number below 2^53, or {"kind":"u64"|"text"|"bytes","value":"…"} as in
 * responses. A bare string is rejected, because "5" could mean the number or the text.
 */

import type { Advice } from '../../core/base/advice/index.ts';
import { jsonPositionIn } from '../../core/base/error-texts.ts';
import type { Value } from '../../core/client/index.ts';
import { nearest } from '../../core/base/text.ts';
import { parseSize, parseTtl } from '../base/units.ts';
import { checked, numberArgument, parsePid } from '../base/value-argument.ts';
import { quoteForMessage, type JsonObject } from '../terminal/output.ts';
import { fromBase64, parseKey, type Field, type FieldValue, type FieldValues } from './fields.ts';
import { LineError } from './line-error.ts';
import { readFields, type Syntax } from './verb.ts';

interface JsonContext {
  readonly name: string;
  readonly field: Field;
  readonly wrong: (name: string, problem: string, next: readonly Advice[]) => LineError;
}

const JSON_READERS: {
  readonly [T in keyof FieldValues]: (json: unknown, context: JsonContext) => FieldValues[T];
} = {
  key: keyFromJson,
  keys: (json, context) => {
    if (Array.isArray(json)) return json.map((item) => keyFromJson(item, context));
    throw context.wrong(context.name, 'is not a list of keys', [`"${context.name}":["a","b"]`]);
  },
  value: valueFromJson,
  amount: (json, context) => {
    if (typeof json === 'number') return exactNumber(json, context);
    // A JSON number cannot hold every u64, so a string of digits is accepted as well.
    if (typeof json === 'string') return numberArgument(json);
    throw context.wrong(context.name, 'is not a number', [`"${context.name}":1`]);
  },
  count: countFromJson,
  pid: (json, context) => parsePid(String(countFromJson(json, context))),
  ttl: (json, context) => (json === null ? 'never' : parseTtl(`${countFromJson(json, context)}ms`)),
  size: (json, context) => (json === null ? 'none' : parseSize(`${countFromJson(json, context)}B`)),
  text: (json, { name, wrong }) => {
    if (typeof json === 'string') return json;
    throw wrong(name, 'is not a string', [`"${name}":"…"`]);
  },
  script: scriptFromJson,
  switch: (json, { name, wrong }) => {
    if (typeof json === 'boolean' || json === null) return json === true;
    throw wrong(name, 'is neither true nor false', [`"${name}":true`]);
  },
};

/** No operation name begins with a brace, so a line that does must be JSON. */
export function isObjectLine(line: string): boolean {
  return /^[ \t]*\{/.test(line);
}

/** Throws LineError. */
export function readObject<R>(verbs: ReadonlyMap<string, Syntax<R>>, line: string): R {
  const object = readJson(line);
  // The first occurrence of the name is close enough for an error message.
  const placeOf = (name: string) => Math.max(0, line.indexOf(JSON.stringify(name)));
  const wrong = (name: string, problem: string, next: readonly Advice[]) => {
    const isMissing = !(name in object) && placeOf(name) === 0;
    return new LineError(
      placeOf(name),
      `${quoteForMessage(name)} ${isMissing ? 'is missing' : problem}`,
      next,
    );
  };
  const op = typeof object.op === 'string' ? object.op : '';
  const verb = verbs.get(op);
  if (verb === undefined) {
    const names = [...verbs.keys()];
    const guess = nearest(op, names);
    throw wrong('op', 'names no operation', [
      guess === undefined ? `one of ${names.join(', ')}` : `"op":"${guess}"`,
    ]);
  }
  const fields = { ...verb.args, ...verb.flags };
  const jsonNameOf = (name: string) => fields[name]?.jsonName ?? name;
  const known = Object.entries(fields).flatMap(([name, { type, notIn }]) => {
    if (notIn?.includes('json') === true) return [];
    return type === 'keys' ? [name, 'key'] : [jsonNameOf(name)];
  });
  const unknown = Object.keys(object).find((name) => name !== 'op' && !known.includes(name));
  if (unknown !== undefined) {
    const guess = nearest(unknown, known);
    const next = guess === undefined ? `the fields are ${known.join(', ')}` : `"${guess}"`;
    throw wrong(unknown, 'is not a field of this operation', [next]);
  }
  const read = (name: string, field: Field): FieldValue | undefined => {
    if (field.type === 'keys') {
      if (!(name in object)) return [read('key', { ...field, type: 'key' }) as string];
      if ('key' in object) throw wrong(name, 'and "key" exclude each other', []);
    }
    if (!(name in object) && field.isRequired !== true) return undefined;
    return LineError.within(placeOf(name), () =>
      JSON_READERS[field.type](object[name], { name, field, wrong }),
    );
  };
  return readFields(verb, {
    read: (name, field) => read(jsonNameOf(name), field),
    label: (name) => quoteForMessage(jsonNameOf(name)),
    placeOf: (name) => placeOf(jsonNameOf(name)),
  });
}

function readJson(line: string): JsonObject {
  let at = 0;
  try {
    const parsed: unknown = JSON.parse(line);
    if (isJsonObject(parsed)) return parsed;
  } catch (error) {
    at = jsonPositionIn(String(error)) ?? line.trimEnd().length;
  }
  throw new LineError(at, 'this is not a JSON object', ['{"op":"put","key":"a","value":5}']);
}

function isJsonObject(json: unknown): json is JsonObject {
  return typeof json === 'object' && json !== null && !Array.isArray(json);
}

function keyFromJson(json: unknown, { name, wrong }: JsonContext): string {
  if (typeof json === 'string') return parseKey(json);
  throw wrong(name, 'is not a key: a string of 1 to 1024 bytes', [`"${name}":"a"`]);
}

function scriptFromJson(json: unknown, { name, wrong }: JsonContext): string {
  if (typeof json === 'string') return json;
  try {
    if (Array.isArray(json)) {
      return json
        .map((line) => (typeof line === 'string' ? line : JSON.stringify(line)))
        .join('\n');
    }
  } catch (error) {
    // JSON.parse accepts deeper nesting than JSON.stringify does.
    if (!(error instanceof RangeError)) throw error;
  }
  throw wrong(name, 'is not a list of statements', [`"${name}":[{"op":"incr","key":"a"}]`]);
}

const VALUE_FORMS = [
  '{"kind":"u64","value":"5"}',
  '{"kind":"text","value":"hello"}',
  '{"kind":"bytes","value":"aGVsbG8="}',
];

function valueFromJson(json: unknown, context: JsonContext): Value {
  const { name, wrong } = context;
  if (typeof json === 'number') return { kind: 'u64', value: exactNumber(json, context) };
  if (!isJsonObject(json) || typeof json.value !== 'string') {
    throw wrong(name, 'is not a value: a number, or an object that names its kind', VALUE_FORMS);
  }
  const { kind, value } = json;
  // Responses include `version`, and must be valid as input.
  const extra = Object.keys(json).find((key) => !['kind', 'value', 'version'].includes(key));
  if (extra !== undefined) throw wrong(extra, 'is not a field of a value', VALUE_FORMS);
  if (kind === 'u64') return { kind, value: numberArgument(value) };
  if (kind === 'text') return checked({ kind, value });
  if (kind === 'bytes') return fromBase64(value);
  throw wrong(name, 'has an unknown kind', VALUE_FORMS);
}

function countFromJson(json: unknown, { name, field: { min = 0 }, wrong }: JsonContext): number {
  if (typeof json === 'number' && Number.isSafeInteger(json) && json >= min) return json;
  throw wrong(name, `is not a whole number from ${min}`, [`"${name}":${min + 1}`]);
}

function exactNumber(json: number, { name, wrong }: JsonContext): bigint {
  if (Number.isSafeInteger(json) && json >= 0 && !Object.is(json, -0)) return BigInt(json);
  const next = '{"kind":"u64","value":"18446744073709551615"} is exact';
  throw wrong(name, 'is not a whole number from 0 to 2^53 - 1', [next]);
}
