/**
 * An operation as one JSON object: {"op":"put","key":"a","value":5}.
 *
 * Unknown fields are rejected, so that a misspelled condition cannot become an unconditional put.
 */

import { nearest } from '../../core/text.js';
import { quoteForMessage, type JsonObject } from '../terminal/output.js';
import { FIELD_TYPES, isJsonObject, type Field, type FieldValue } from './fields.js';
import { VERBS, VERB_NAMES } from './index.js';
import { LineError } from './line-error.js';
import { readFields, type KeyOperation } from './verb.js';

/** Throws LineError. */
export function parseObject(line: string): KeyOperation {
  const object = readJson(line);
  // The first occurrence of the name is close enough for an error message.
  const placeOf = (name: string) => Math.max(0, line.indexOf(JSON.stringify(name)));
  const wrong = (name: string, problem: string, next: readonly string[]) => {
    const isMissing = !(name in object) && placeOf(name) === 0;
    return new LineError(
      placeOf(name),
      `${quoteForMessage(name)} ${isMissing ? 'is missing' : problem}`,
      next,
    );
  };
  const op = typeof object.op === 'string' ? object.op : '';
  const verb = VERBS.get(op);
  if (verb === undefined) {
    const guess = nearest(op, VERB_NAMES);
    throw wrong('op', 'names no operation', [
      guess === undefined ? `one of ${VERB_NAMES.join(', ')}` : `"op":"${guess}"`,
    ]);
  }
  const known = Object.entries({ ...verb.args, ...verb.flags }).flatMap(
    ([name, { type, notIn }]) => {
      if (notIn?.includes('json') === true) return [];
      return type === 'keys' ? [name, 'key'] : [name];
    },
  );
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
      FIELD_TYPES[field.type].fromJson(object[name], { name, field, wrong }),
    );
  };
  return readFields(verb, { read, label: quoteForMessage, placeOf });
}

function readJson(line: string): JsonObject {
  let at = 0;
  try {
    const parsed: unknown = JSON.parse(line);
    if (isJsonObject(parsed)) return parsed;
  } catch (error) {
    at = Number(/at position (\d+)/.exec(String(error))?.[1] ?? line.trimEnd().length);
  }
  throw new LineError(at, 'this is not a JSON object', ['{"op":"put","key":"a","value":5}']);
}
