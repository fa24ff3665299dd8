/**
 * A piece of a Redis key as a JSON record, such as
 * `{"op":"redis","db":0,"key":"tags","type":"set","value":["a",{"base64":"/w=="}]}`.
 * Bytes are a JSON string if they are valid UTF-8, except that a large record uses base64 for control
 * characters. An older omnikv rejects the `op`.
 */

import * as z from 'zod/mini';

import { bytesOfText, textOfBytes, type ByteString } from '../../../core/base/codec/byte-string.ts';
import { REDIS_DATABASES } from '../../../core/store/kv/model/format-constants.ts';
import { utf8ByteLength } from '../../../core/base/text.ts';
import {
  bytesIn,
  type Content,
  type Field,
  type KeyPiece,
  type Times,
} from '../../redis/key-readers/key-piece.ts';
import { SHARED, type OwnedLibrary } from '../../../core/store/kv/redis/libraries.ts';
import { timesOf, ttlFromOf } from './export-fields.ts';
import { FormatError, MAX_RECORD_LENGTH } from './record.ts';

/** JSON needs six characters for each of these. */
const LONG_ESCAPE = /[\0-\x07\x0b\x0e-\x1f]/;
const MAX_ESCAPED_BYTES = MAX_RECORD_LENGTH / 6;

export interface NamedLibrary extends OwnedLibrary {
  readonly name: string;
}

export function jsonOfPiece(piece: KeyPiece): object {
  const { db, key, part, isLast, content } = piece;
  const value = content.type === 'hash' ? content.value.map(jsonOfField) : content.value;
  const isLarge = bytesIn(content) > MAX_ESCAPED_BYTES;
  return {
    op: 'redis',
    db,
    key: jsonOf(key, false),
    type: content.type,
    part: part === 0 && isLast ? undefined : part,
    more: isLast ? undefined : true,
    value: jsonOf(value, isLarge),
    ...jsonOfTimes(piece),
  };
}

function jsonOfField([name, value, times]: Field): readonly unknown[] {
  return times === undefined ? [name, value] : [name, value, jsonOfTimes(times)];
}

function jsonOfTimes(times: Times): object {
  return { ttlMs: times.ttlMs, ttlFrom: ttlFromOf(times) };
}

export function jsonOfLibrary({ name, owner, code }: NamedLibrary): object {
  const record = {
    op: 'redis',
    key: name,
    type: 'library',
    owner: owner === SHARED ? undefined : owner,
    value: code,
  };
  return jsonOf(record, true) as object;
}

/** Encodes every string in a value. Ids, scores and kinds are ASCII, so they stay as they are. */
function jsonOf(value: unknown, isLarge: boolean): unknown {
  if (typeof value === 'string') {
    const text = isLarge && LONG_ESCAPE.test(value) ? undefined : textOfBytes(value);
    return text ?? { base64: Buffer.from(value, 'latin1').toString('base64') };
  }
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((part) => jsonOf(part, isLarge));
  return Object.fromEntries(
    Object.entries(value).map(([name, part]) => [name, jsonOf(part, isLarge)]),
  );
}

const bytes = z.pipe(
  z.union(
    [
      z.string().check(z.refine((text) => utf8ByteLength(text) >= 0, 'must be valid Unicode')),
      z.strictObject({ base64: matching(isBase64, 'must be base64') }),
    ],
    'must be a string or {"base64":"…"}',
  ),
  z.transform((json): ByteString => {
    if (typeof json === 'string') return bytesOfText(json);
    return Buffer.from(json.base64, 'base64').toString('latin1');
  }),
);

function matching(isValid: (text: string) => boolean, message: string) {
  return z.string(message).check(z.refine(isValid, message));
}

function wholeNumber(min: number, max = Number.MAX_SAFE_INTEGER) {
  const message = `must be a whole number from ${min} to ${max}`;
  const isValid = (number: number): boolean =>
    Number.isInteger(number) && number >= min && number <= max;
  return z.number(message).check(z.refine(isValid, message));
}

function listOf<Item extends z.ZodMiniType>(item: Item) {
  return z.array(item, 'must be an array');
}

/** zod's own check decodes the text with `atob`, which is slow in some versions of Node. */
function isBase64(text: string): boolean {
  return text.length % 4 === 0 && !/[^A-Za-z0-9+/]/.test(text.replace(/==?$/, ''));
}

function isId(text: string): boolean {
  return /^\d{1,20}-\d{1,20}$/.test(text) && text.split('-').every((n) => BigInt(n) < 2n ** 64n);
}

/** As in Redis, a number must neither overflow nor underflow. */
function isScore(text: string): boolean {
  if (/^[+-]?inf$/.test(text)) return true;
  if (Number(text) === 0 && /^[^eE]*[1-9]/.test(text)) return false;
  return /^[+-]?\d{1,400}(?:\.\d{1,400})?(?:e[+-]?\d{1,3})?$/i.test(text) && Number.isFinite(+text);
}

const id = matching(isId, 'must be an id such as "1700000000000-0"');
const score = matching(isScore, 'must be a number in a string, such as "1.5" or "-inf"');
const counter = wholeNumber(0);
const ttlFrom = z.optional(z.unknown());
const fieldTimes = z.strictObject(
  { ttlMs: wholeNumber(1), ttlFrom },
  'must be a TTL such as {"ttlMs":1000}',
);
const fields = listOf(bytes).check(
  z.refine(({ length }) => length > 0 && length % 2 === 0, 'must hold fields and their values'),
);

const streamItem = z.discriminatedUnion(
  'kind',
  [
    z.strictObject({
      kind: z.literal('group'),
      group: bytes,
      lastId: id,
      entriesRead: z.optional(counter),
    }),
    z.strictObject({ kind: z.literal('consumer'), group: bytes, consumer: bytes }),
    z.strictObject({
      kind: z.literal('pending'),
      group: bytes,
      consumer: bytes,
      id,
      deliveredMs: counter,
      deliveryCount: counter,
    }),
    z.strictObject({ kind: z.literal('entry'), id, fields }),
    z.strictObject({
      kind: z.literal('counters'),
      lastId: id,
      entriesAdded: counter,
      maxDeletedId: id,
    }),
  ],
  'must be group, consumer, pending, entry or counters',
);

function recordOf<Type extends string, Value extends z.ZodMiniType>(type: Type, value: Value) {
  return z.strictObject({
    op: z.literal('redis'),
    db: wholeNumber(0, REDIS_DATABASES - 1),
    key: bytes,
    type: z.literal(type),
    part: z.optional(counter),
    more: z.optional(z.boolean('must be true or false')),
    value,
    ttlMs: z.optional(wholeNumber(1)),
    ttlFrom,
    exportedRecords: z.nullish(counter),
  });
}

const RECORD = z.discriminatedUnion(
  'type',
  [
    recordOf('string', bytes),
    recordOf('list', listOf(bytes)),
    recordOf('set', listOf(bytes)),
    recordOf(
      'hash',
      listOf(z.tuple([bytes, bytes, z.optional(fieldTimes)], 'must be a field and its value')),
    ),
    recordOf('zset', listOf(z.tuple([bytes, score], 'must be a member and its score'))),
    recordOf('stream', listOf(streamItem)),
    z.strictObject({
      op: z.literal('redis'),
      key: bytes,
      type: z.literal('library'),
      owner: z.optional(bytes),
      value: bytes,
      exportedRecords: z.nullish(counter),
    }),
  ],
  'must be string, list, set, hash, zset, stream or library',
);

/** Throws FormatError. */
export function pieceOfJson(json: unknown, line: number): KeyPiece | OwnedLibrary {
  const result = RECORD.safeParse(json);
  if (result.success) {
    if (result.data.type === 'library')
      return { owner: result.data.owner ?? SHARED, code: result.data.value };
    const { data } = result;
    const { db, key, type, part = 0, more } = data;
    const value =
      data.type === 'hash'
        ? data.value.map(([name, text, times]): Field => {
            return times ? [name, text, timesOf(times.ttlMs, times.ttlFrom, line)] : [name, text];
          })
        : data.value;
    const times = timesOf(data.ttlMs, data.ttlFrom, line);
    return { db, key, part, isLast: more !== true, ...times, content: { type, value } as Content };
  }
  const issue = result.error.issues[0]!;
  const [path, problem] =
    issue.code === 'unrecognized_keys'
      ? [[...issue.path, issue.keys[0]!.slice(0, 60)], 'is not known']
      : [issue.path, issue.message];
  const field = JSON.stringify(path.join('.'));
  throw new FormatError(line, `the field ${field} of a Redis record ${problem}`);
}
