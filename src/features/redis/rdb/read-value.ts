/** Reads a value in any of Redis's encodings, as a string or as the edits that build a collection. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { expiryOfTtl } from '../../../core/store/kv/model/expiry.ts';
import { MAX_FIELD_UNIX_MS } from '../../../core/store/kv/model/format-constants.ts';
import type { Edit } from '../../../core/store/kv/redis/model/effect.ts';
import type { Cursor } from './cursor.ts';
import { check, TYPE, UnknownEncodingError } from './format.ts';
import { skipModuleData } from './modules.ts';
import { intset, listpack, nextElement, nextInteger, ziplist, zipmap } from './packed.ts';
import type { Element, Elements } from './packed.ts';
import { readStream } from './read-stream.ts';
import type { ValueInput } from './value-input.ts';

/** A string is one part. A collection may have none, if all its elements have expired. */
export type ValuePart = ByteString | Edit;

type Reader = (input: ValueInput) => Iterable<ValuePart>;
type Unpack = (cursor: Cursor) => Elements;
/** Turns an element and those that belong to it into an edit, or returns undefined to omit them. */
type Convert = (input: ValueInput, first: ByteString, rest: Elements) => Edit | undefined;

const PLAIN_NODE = 1;
const PACKED_NODE = 2;
const MAX_SCORE_LENGTH = 2_048;

const member: Convert = (_input, first) => ({ kind: 'setAdd', member: first });
const field: Convert = (input, first, rest) => hashPut(first, input.bytesOf(nextElement(rest)));
const scored: Convert = (_input, first, rest) => zsetPut(first, scoreOf(nextElement(rest)));

const COMMON_READERS: Readonly<Record<number, Reader>> = {
  [TYPE.string]: (input) => [input.element()],
  [TYPE.list]: (input) => appended(input, input.cursor.length(), () => [input.element()]),
  [TYPE.listZiplist]: (input) => appended(input, 1, () => input.packed(ziplist)),
  [TYPE.listOfZiplists]: (input) =>
    appended(input, input.cursor.length(), () => input.packed(ziplist)),
  [TYPE.listOfListpacks]: (input) => appended(input, input.cursor.length(), () => listNode(input)),
  [TYPE.set]: counted((input) => ({ kind: 'setAdd', member: input.element() })),
  [TYPE.setIntset]: packed(intset, member),
  [TYPE.setListpack]: packed(listpack, member),
  [TYPE.hash]: counted((input) => hashPut(input.element(), input.element())),
  [TYPE.hashZipmap]: packed(zipmap, field),
  [TYPE.hashZiplist]: packed(ziplist, field),
  [TYPE.hashListpack]: packed(listpack, field),
  [TYPE.zset]: counted((input) => zsetPut(input.element(), input.cursor.double())),
  [TYPE.zsetWithTextScores]: counted((input) => zsetPut(input.element(), textScore(input.cursor))),
  [TYPE.zsetZiplist]: packed(ziplist, scored),
  [TYPE.zsetListpack]: packed(listpack, scored),
  [TYPE.stream1]: (input) => readStream(input, 1),
  [TYPE.stream2]: (input) => readStream(input, 2),
  [TYPE.stream3]: (input) => readStream(input, 3),
  [TYPE.module]: (input) => foreign(input, skipModuleData(input.cursor)),
};

const REDIS_READERS: Readonly<Record<number, Reader>> = {
  ...COMMON_READERS,
  [TYPE.hashWithTtls]: countedWithTtls((input) => {
    return hashPut(input.element(), input.element());
  }),
  [TYPE.setWithTtls]: countedWithTtls((input) => {
    return { kind: 'setAdd', member: input.element() };
  }),
  [TYPE.hashListpackWithTtls]: packedWithTtls(field),
  [TYPE.setListpackWithTtls]: packedWithTtls(member),
  [TYPE.hashListpackOfTemplate]: packedTemplateValues,
  [TYPE.hashOfTemplate]: templateValues,
  [TYPE.stream4]: (input) => readStream(input, 4),
  [TYPE.stream5]: (input) => readStream(input, 5),
  [TYPE.array]: (input) => foreign(input, skipArray(input.cursor)),
};

const VALKEY_READERS: Readonly<Record<number, Reader>> = {
  ...COMMON_READERS,
  [TYPE.valkeyHashWithTtls]: counted((input) => {
    const edit = hashPut(input.element(), input.element());
    return unlessExpired(input, edit, Number(input.cursor.int64()));
  }),
};

/**
 * Every part is within omnikv's limits: the parts end as soon as `input.obstacle` is set. The caller
 * must exhaust the generator to reach the end of the value. Throws `MalformedError` or
 * `UnknownEncodingError`.
 */
export function* readValue(input: ValueInput, type: number): Generator<ValuePart, void> {
  const reader = readerOf(input, type);
  for (const part of reader(input)) if (input.obstacle === undefined) yield part;
}

/** Throws `UnknownEncodingError`. */
export function readerOf(input: ValueInput, type: number): Reader {
  const reader = (input.origin.isValkey ? VALKEY_READERS : REDIS_READERS)[type];
  if (reader === undefined) throw new UnknownEncodingError(`a value of the RDB type ${type}`);
  return reader;
}

function counted(read: (input: ValueInput) => Edit | undefined): Reader {
  return function* (input) {
    for (let left = input.cursor.length(); left > 0; left--) {
      const edit = read(input);
      if (edit !== undefined) yield edit;
    }
  };
}

function packed(unpack: Unpack, convert: Convert): Reader {
  return function* (input) {
    const elements = input.packed(unpack);
    for (const first of elements ?? []) {
      const edit = convert(input, input.bytesOf(first), elements!);
      if (edit !== undefined) yield edit;
    }
  };
}

/** The earliest expiry comes first. Each element follows 0, or 1 more than its distance from that. */
function countedWithTtls(read: (input: ValueInput) => Edit): Reader {
  return (input) => {
    const earliestMs = Number(input.cursor.int64());
    return counted(() => {
      const offset = input.cursor.length();
      return unlessExpired(input, read(input), offset === 0 ? 0 : earliestMs + offset - 1);
    })(input);
  };
}

/** The earliest expiry comes first. Each element is followed by its own, or by 0. */
function packedWithTtls(convert: Convert): Reader {
  const read = packed(listpack, (input, first, rest) =>
    unlessExpired(input, convert(input, first, rest)!, Number(nextInteger(rest))),
  );
  return (input) => {
    input.cursor.skip(8);
    return read(input);
  };
}

function unlessExpired(input: ValueInput, edit: Edit, atMs: number): Edit | undefined {
  if (atMs <= 0) return edit;
  const unixMs = Math.min(atMs, MAX_FIELD_UNIX_MS);
  const ttlMs = Math.ceil(unixMs - input.origin.nowMs);
  if (ttlMs <= 0) {
    input.hasExpiredElements = true;
    return undefined;
  }
  if (edit.kind === 'hashPut')
    return { ...edit, kind: 'hashPutExpiring', expiry: expiryOfTtl(ttlMs), unixMs };
  input.loss ??= 'the TTLs of set members';
  return edit;
}

function* appended(
  input: ValueInput,
  nodeCount: number,
  readNode: () => Iterable<Element> | undefined,
): Generator<Edit, void> {
  let at = 0;
  for (let left = nodeCount; left > 0; left--) {
    for (const element of readNode() ?? []) {
      yield { kind: 'listInsert', at: at++, value: input.bytesOf(element) };
    }
  }
}

function listNode(input: ValueInput): Iterable<Element> | undefined {
  const kind = input.cursor.length();
  check(kind === PLAIN_NODE || kind === PACKED_NODE, 'a list has an invalid node');
  return kind === PLAIN_NODE ? [input.element()] : input.packed(listpack);
}

function templateOf(input: ValueInput, id: number): readonly ByteString[] {
  const fields = input.origin.templates.get(id);
  check(fields !== undefined, 'a hash refers to a template that is not defined');
  return fields;
}

/** The values follow the id of their template. */
function* packedTemplateValues(input: ValueInput): Generator<Edit, void> {
  const elements = input.packed(listpack);
  if (elements === undefined) return;
  for (const name of templateOf(input, Number(nextInteger(elements)))) {
    yield hashPut(name, input.bytesOf(nextElement(elements)));
  }
  check(elements.next().done === true, 'a hash has more values than its template');
}

function* templateValues(input: ValueInput): Generator<Edit, void> {
  for (const name of templateOf(input, input.cursor.length())) yield hashPut(name, input.element());
}

function skipArray(cursor: Cursor): string {
  const count = cursor.length();
  const hasInsertIndex = cursor.length() !== 0;
  if (hasInsertIndex) cursor.length();
  // Each element has an index, a tag and a value. The tags 1 and 2 stand for numbers.
  for (let left = count; left > 0; left--) {
    cursor.length();
    if ([1, 2].includes(cursor.length())) cursor.skip(8);
    else cursor.skipString();
  }
  return 'array';
}

function foreign(input: ValueInput, type: string): [] {
  input.obstacle ??= `omnikv does not have its type, ${type}`;
  return [];
}

function hashPut(name: ByteString, value: ByteString): Edit {
  return { kind: 'hashPut', field: name, value };
}

function zsetPut(name: ByteString, score: number): Edit {
  check(!Number.isNaN(score), 'a score is not a number');
  return { kind: 'zsetPut', member: name, score };
}

function scoreOf(element: Element): number {
  if (typeof element !== 'string') return Number(element);
  if (element === '' || element.length > MAX_SCORE_LENGTH) return NaN;
  return Number(element.replace(/inf$/, 'Infinity'));
}

function textScore(cursor: Cursor): number {
  const length = cursor.u8();
  return length < 253 ? scoreOf(cursor.raw(length)) : [NaN, Infinity, -Infinity][length - 253]!;
}
