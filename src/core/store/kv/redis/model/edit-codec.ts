/** The encoding of edits, in log entries and in snapshots: a tag, followed by the edit's fields. */

import type { ByteReader } from '../../../../base/codec/byte-reader.ts';
import type { ByteString } from '../../../../base/codec/byte-string.ts';
import type { ByteWriter } from '../../../../base/codec/byte-writer.ts';
import { DecodeFailure } from '../../../../base/codec/decode-failure.ts';
import { readExpiry, writeExpiry, type Lifetime } from '../../model/expiry.ts';
import { MAX_REDIS_VALUE_BYTES } from '../../model/format-constants.ts';
import { FLAT_HASH } from '../collections/hash.ts';
import type { LeafFormat } from '../collections/leaf.ts';
import { LIST } from '../collections/list.ts';
import type { CollectionType, Edit } from './effect.ts';
import { STREAM_EDIT_FORMATS } from '../stream/edit.ts';

export interface EditFormat<Of> {
  /** From 16 to 255. Effects use the lower tags. */
  readonly tag: number;
  readonly type: CollectionType;
  write(writer: ByteWriter, edit: Of): void;
  read(reader: ByteReader): Of;
}

/** A format for each kind of edit in a union. */
export type EditFormats<Of extends { readonly kind: string }> = {
  readonly [Kind in Of['kind']]: EditFormat<Extract<Of, { kind: Kind }>>;
};

export const EDIT_FORMATS: EditFormats<Edit> = {
  hashPut: {
    tag: 16,
    type: 'hash',
    write(writer, { field, value }) {
      writer.byteString(field);
      writer.byteString(value);
    },
    read: (reader) => ({
      kind: 'hashPut',
      field: readRecurring(reader),
      value: readElement(reader),
    }),
  },
  hashRemove: {
    tag: 17,
    type: 'hash',
    write: (writer, { field }) => writer.byteString(field),
    read: (reader) => ({ kind: 'hashRemove', field: readRecurring(reader) }),
  },
  listInsert: {
    tag: 18,
    type: 'list',
    write: writeListValue,
    read: (reader) => ({ kind: 'listInsert', at: reader.uint(), value: readElement(reader) }),
  },
  listReplace: {
    tag: 19,
    type: 'list',
    write: writeListValue,
    read: (reader) => ({ kind: 'listReplace', at: reader.uint(), value: readElement(reader) }),
  },
  listRemove: {
    tag: 20,
    type: 'list',
    write(writer, { at, count }) {
      writer.uint(at);
      writer.uint(count);
    },
    read: (reader) => ({ kind: 'listRemove', at: reader.uint(), count: reader.uint() }),
  },
  setAdd: {
    tag: 21,
    type: 'set',
    write: writeMember,
    read: (reader) => ({ kind: 'setAdd', member: readElement(reader) }),
  },
  setRemove: {
    tag: 22,
    type: 'set',
    write: writeMember,
    read: (reader) => ({ kind: 'setRemove', member: readElement(reader) }),
  },
  zsetPut: {
    tag: 23,
    type: 'zset',
    write(writer, { member, score }) {
      writer.byteString(member);
      scoreView.setFloat64(0, score, true);
      writer.fixedBytes(scoreBytes);
    },
    read: (reader) => ({ kind: 'zsetPut', member: readElement(reader), score: readScore(reader) }),
  },
  zsetRemove: {
    tag: 24,
    type: 'zset',
    write: writeMember,
    read: (reader) => ({ kind: 'zsetRemove', member: readElement(reader) }),
  },
  zsetRemoveRange: {
    tag: 25,
    type: 'zset',
    write(writer, { rank, count }) {
      writer.uint(rank);
      writer.uint(count);
    },
    read: (reader) => ({ kind: 'zsetRemoveRange', rank: reader.uint(), count: reader.uint() }),
  },
  hashPutAll: {
    tag: 26,
    type: 'hash',
    write: (writer, { value }) => writer.byteString(value),
    read: (reader) => ({ kind: 'hashPutAll', value: readLeaf(reader, FLAT_HASH) }),
  },
  listAppend: {
    tag: 27,
    type: 'list',
    write: (writer, { value }) => writer.byteString(value),
    read: (reader) => ({ kind: 'listAppend', value: readLeaf(reader, LIST) }),
  },
  hashPutExpiring: {
    tag: 64,
    type: 'hash',
    write(writer, edit) {
      writeExpiringField(writer, edit);
      writer.byteString(edit.value);
    },
    read(reader) {
      const { field, expiry, unixMs } = readExpiringField(reader);
      return { kind: 'hashPutExpiring', field, value: readElement(reader), expiry, unixMs };
    },
  },
  hashExpire: { tag: 65, type: 'hash', write: writeExpiringField, read: readExpiringField },
  hashEnd: {
    tag: 66,
    type: 'hash',
    write: (writer, { beforeMs }) => writer.uint(beforeMs),
    read: (reader) => ({ kind: 'hashEnd', beforeMs: reader.uint() }),
  },
  ...STREAM_EDIT_FORMATS,
};

const FORMAT_OF_TAG = new Map<number, EditFormat<Edit>>(
  Object.values(EDIT_FORMATS).map((format) => [format.tag, format]),
);

export function formatOfEdit(edit: Edit): EditFormat<Edit> {
  return EDIT_FORMATS[edit.kind];
}

export function formatOfTag(tag: number): EditFormat<Edit> {
  const format = FORMAT_OF_TAG.get(tag);
  if (format === undefined) throw new DecodeFailure(`unknown effect ${tag}`, 'unsupported');
  return format;
}

/** Reads a string value, a field or a member. */
export function readElement(reader: ByteReader): ByteString {
  return reader.byteString(MAX_REDIS_VALUE_BYTES, 'value length');
}

function readLeaf(reader: ByteReader, format: LeafFormat): ByteString {
  const leaf = readElement(reader);
  if (format.measure(leaf) === undefined) throw new DecodeFailure('an invalid leaf');
  return leaf;
}

/** Many small hashes have the same fields. */
function readRecurring(reader: ByteReader): ByteString {
  return reader.recurringByteString(MAX_REDIS_VALUE_BYTES, 'value length');
}

function writeExpiringField(writer: ByteWriter, edit: Lifetime & { field: ByteString }): void {
  writer.byteString(edit.field);
  writeExpiry(writer, edit.expiry);
  writer.uint(edit.unixMs ?? 0);
}

function readExpiringField(reader: ByteReader): Extract<Edit, { kind: 'hashExpire' }> {
  const [field, expiry, unixMs] = [readRecurring(reader), readExpiry(reader), reader.uint()];
  return { kind: 'hashExpire', field, expiry, unixMs: unixMs === 0 ? undefined : unixMs };
}

function writeMember(writer: ByteWriter, { member }: { member: ByteString }): void {
  writer.byteString(member);
}

function writeListValue(writer: ByteWriter, edit: { at: number; value: ByteString }): void {
  writer.uint(edit.at);
  writer.byteString(edit.value);
}

const scoreBytes = new Uint8Array(8);
const scoreView = new DataView(scoreBytes.buffer);

export function readScore(reader: ByteReader): number {
  for (let at = 0; at < scoreBytes.length; at++) scoreBytes[at] = reader.u8();
  const score = scoreView.getFloat64(0, true);
  if (Number.isNaN(score)) throw new DecodeFailure('a score that is not a number');
  return score;
}
