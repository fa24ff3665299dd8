/**
 * The encoding of effects. Each begins with a tag; an effect on a key continues with its database
 * and the key. The effects of an entry follow each other without a count, and none refers to an
 * earlier one.
 */

import { ByteReader } from '../../../base/codec/byte-reader.ts';
import { readByteString, type ByteString } from '../../../base/codec/byte-string.ts';
import { ByteWriter } from '../../../base/codec/byte-writer.ts';
import { DecodeFailure } from '../../../base/codec/decode-failure.ts';
import { oneOf } from '../../../base/codec/fields.ts';
import { readTtl, writeTtl } from '../model/expiry.ts';
import {
  MAX_EVENT_NAME_BYTES,
  MAX_LONG_TTL_MS,
  MAX_REDIS_KEY_BYTES,
  MAX_REDIS_VALUE_BYTES,
  REDIS_DATABASES,
  SAVED_NOTES_DATABASE,
} from '../model/format-constants.ts';
import { MAX_UNPAGED_BYTES } from '../model/paged-string.ts';
import { NO_CONTENT, type SmallContent } from './collections/leaf.ts';
import { compareMembers } from './collections/member-set.ts';
import { PackedTree } from './collections/packed-tree.ts';
import { formatOfEdit, formatOfTag, readElement } from './model/edit-codec.ts';
import type { Edit, Effect, KeyEffect } from './model/effect.ts';
import { smallFormatOf } from './model/values.ts';

/** An `edit` has the tag of its edit. */
const TAGS = {
  set: 1,
  patch: 2,
  drop: 3,
  copy: 4,
  expire: 5,
  clear: 6,
  swap: 7,
  publish: 8,
  notify: 11,
  exchange: 12,
  content: 13,
} as const satisfies Record<Exclude<Effect['kind'], 'edit'>, number>;
/** This tag is a whole effect: it clears database 0 together with the native keys. */
const CLEAR_WITH_NATIVE = 9;
/** An `expire` that ends with its Unix time, from feature level 5 on. */
const EXPIRE_AT_TAG = 10;
/** A `drop` ends with 0 for a deleted key, 1 for an expired one, or this. */
const EVICTED = 2;
/** A `patch` that ends with the number of bytes that it replaces, from feature level 5 on. */
const SPLICE_TAG = 15;

class LongSet {
  readonly db: number;
  readonly key: ByteString;
  readonly view: Uint8Array;
  readonly keepsTtl: boolean;
  readonly kind = 'set';

  constructor(db: number, key: ByteString, view: Uint8Array, keepsTtl: boolean) {
    this.db = db;
    this.key = key;
    this.view = view;
    this.keepsTtl = keepsTtl;
  }

  get value(): ByteString {
    return readByteString(this.view);
  }
}

export function writeEffect(writer: ByteWriter, effect: Effect): void {
  if (effect.kind === 'clear' && effect.hasNative === true) {
    writer.u8(CLEAR_WITH_NATIVE);
    return;
  }
  if (effect.kind === 'expire' && effect.unixMs !== undefined) writer.u8(EXPIRE_AT_TAG);
  else if (effect.kind === 'patch' && effect.replacedCount !== undefined) writer.u8(SPLICE_TAG);
  else writer.u8(effect.kind === 'edit' ? formatOfEdit(effect.edit).tag : TAGS[effect.kind]);
  if (effect.kind === 'publish') {
    writer.byteString(effect.channel);
    writer.byteString(effect.message);
    return;
  }
  writer.uint(effect.db);
  if (effect.kind === 'swap') writer.uint(effect.otherDb);
  else if (effect.kind === 'notify') {
    writer.byteString(effect.key);
    writer.byteString(effect.event);
  } else if (effect.kind === 'exchange') {
    writer.byteString(effect.prefix);
    writer.bool(effect.isNativeOnly);
  } else if (effect.kind !== 'clear') writeKeyEffect(writer, effect);
}

const scratch = new Uint8Array(16 * 1_024);

/** The size of the effect's encoding. The frequent effects are not encoded for this. */
export function sizeOfEffect(effect: Effect): number {
  if (effect.kind === 'publish') return 1 + sizeOf(effect.channel) + sizeOf(effect.message);
  if ('key' in effect) {
    const fieldBytes = sizeOfFields(effect.kind === 'edit' ? effect.edit : effect);
    if (fieldBytes !== undefined) return 2 + sizeOf(effect.key) + fieldBytes;
  }
  const writer = new ByteWriter(scratch);
  writeEffect(writer, effect);
  return writer.sizeBytes;
}

function sizeOfFields(change: Effect | Edit): number | undefined {
  const { kind } = change;
  if (kind === 'set') return sizeOf(change.value) + 1;
  if (kind === 'hashPut') return sizeOf(change.field) + sizeOf(change.value);
  if (kind === 'hashPutAll' || kind === 'listAppend') return sizeOf(change.value);
  if (kind === 'streamAdd') return sizeOf(change.entry);
  if (kind === 'listInsert' || kind === 'listReplace')
    return sizeOfUint(change.at) + sizeOf(change.value);
  if (kind === 'listRemove') return sizeOfUint(change.at) + sizeOfUint(change.count);
  if (kind === 'zsetPut') return sizeOf(change.member) + 8;
  if (kind === 'setAdd' || kind === 'setRemove' || kind === 'zsetRemove')
    return sizeOf(change.member);
  if (kind === 'hashRemove') return sizeOf(change.field);
  if (kind === 'pendingPut') {
    const nameBytes = sizeOf(change.group) + sizeOf(change.consumer) + sizeOf(change.id);
    return nameBytes + sizeOfUint(change.deliveredMs) + sizeOfUint(change.deliveryCount);
  }
  return kind === 'drop' ? 1 : undefined;
}

function sizeOf({ length }: ByteString): number {
  return sizeOfUint(length) + length;
}

function sizeOfUint(value: number): number {
  return value < 0x80 ? 1 : 1 + sizeOfUint(value / 0x80);
}

/** Yields the effects of an entry. Throws `DecodeFailure` when it reaches malformed bytes. */
export function* readEffects(bytes: Uint8Array): Generator<Effect, void> {
  const reader = new ByteReader(bytes);
  while (reader.remainingBytes > 0) yield readEffect(reader);
}

export function readEffect(reader: ByteReader): Effect {
  const tag = reader.u8();
  if (tag === TAGS.publish) {
    return { kind: 'publish', channel: readRedisKey(reader), message: readElement(reader) };
  }
  if (tag === CLEAR_WITH_NATIVE) return { kind: 'clear', db: 0, hasNative: true };
  const db = readDatabase(reader);
  if (tag === TAGS.clear) return { kind: 'clear', db };
  if (tag === TAGS.swap) return { kind: 'swap', db, otherDb: readDatabase(reader) };
  const key = readRedisKey(reader);
  switch (tag) {
    case TAGS.set:
      return readSet(reader, db, key);
    case TAGS.patch:
    case SPLICE_TAG: {
      const offset = reader.uint();
      const bytes = readElement(reader);
      if (offset + bytes.length > MAX_REDIS_VALUE_BYTES)
        throw new DecodeFailure('a patch is too long');
      if (tag === TAGS.patch) return { kind: 'patch', db, key, offset, bytes };
      return { kind: 'patch', db, key, offset, bytes, replacedCount: reader.uint() };
    }
    case TAGS.drop: {
      const cause = reader.uintUpTo(EVICTED, 'cause of a drop');
      if (cause === EVICTED) return { kind: 'drop', db, key, isExpired: false, isEvicted: true };
      return { kind: 'drop', db, key, isExpired: cause === 1 };
    }
    case TAGS.copy:
      return { kind: 'copy', db, key, fromDb: readDatabase(reader), fromKey: readRedisKey(reader) };
    case TAGS.expire:
      return { kind: 'expire', db, key, ttlMs: readTtl(reader, MAX_LONG_TTL_MS) };
    case EXPIRE_AT_TAG: {
      const [ttlMs, unixMs] = [readTtl(reader, MAX_LONG_TTL_MS), reader.uint()];
      if (ttlMs === undefined || unixMs === 0) throw new DecodeFailure('an expiry time of 0');
      return { kind: 'expire', db, key, ttlMs, unixMs };
    }
    case TAGS.exchange:
      if (db >= REDIS_DATABASES) throw new DecodeFailure('an exchange of a hidden database');
      return { kind: 'exchange', db, prefix: key, isNativeOnly: reader.bool() };
    case TAGS.content:
      return readContent(reader, db, key);
    case TAGS.notify:
      return { kind: 'notify', db, key, event: readEventName(reader) };
    default:
      return { kind: 'edit', db, key, edit: formatOfTag(tag).read(reader) };
  }
}

/** A reader of views leaves a long value in place, from where the native table copies its bytes. */
function readSet(reader: ByteReader, db: number, key: ByteString): Effect {
  if (reader.bytesAs !== 'views' || reader.peekUint() <= MAX_UNPAGED_BYTES)
    return { kind: 'set', db, key, value: readElement(reader), keepsTtl: reader.bool() };
  return new LongSet(db, key, reader.view(MAX_REDIS_VALUE_BYTES, 'value'), reader.bool());
}

export function readDatabase(reader: ByteReader): number {
  return reader.uintUpTo(SAVED_NOTES_DATABASE, 'database');
}

export function readRedisKey(reader: ByteReader): ByteString {
  return reader.recurringByteString(MAX_REDIS_KEY_BYTES, 'key length');
}

function readEventName(reader: ByteReader): string {
  return reader.recurringByteString(MAX_EVENT_NAME_BYTES, 'event length');
}

function writeKeyEffect(writer: ByteWriter, effect: KeyEffect): void {
  writer.byteString(effect.key);
  switch (effect.kind) {
    case 'set':
      writer.byteString(effect.value);
      writer.bool(effect.keepsTtl);
      return;
    case 'patch':
      writer.uint(effect.offset);
      writer.byteString(effect.bytes);
      if (effect.replacedCount !== undefined) writer.uint(effect.replacedCount);
      return;
    case 'drop':
      writer.uint(effect.isEvicted === true ? EVICTED : Number(effect.isExpired));
      return;
    case 'copy':
      writer.uint(effect.fromDb);
      writer.byteString(effect.fromKey);
      return;
    case 'expire':
      writeTtl(writer, effect.ttlMs);
      if (effect.unixMs !== undefined) writer.uint(effect.unixMs);
      return;
    case 'content':
      writeContent(writer, effect);
      return;
    case 'edit':
      formatOfEdit(effect.edit).write(writer, effect.edit);
  }
}

/** The effect that replaces a small collection by its packed leaf. */
type Content = Extract<Effect, { kind: 'content' }>;

const CONTENT_TYPE = oneOf<Content['type']>(
  { hash: 1, list: 2, set: 3, zset: 4 },
  'collection type',
);

function writeContent(writer: ByteWriter, effect: Content): void {
  CONTENT_TYPE.write(writer, effect.type);
  writer.byteString(effect.content.leaf);
  writer.bool(effect.keepsTtl);
  writer.uint(effect.takenCount);
}

function readContent(reader: ByteReader, db: number, key: ByteString): Content {
  const type = CONTENT_TYPE.read(reader);
  const leaf = readElement(reader);
  const content = leaf === '' ? NO_CONTENT : smallFormatOf(type).measure(leaf);
  if (content === undefined || !isCanonical(type, content))
    throw new DecodeFailure('an invalid leaf');
  const keepsTtl = reader.bool();
  return { kind: 'content', db, key, type, content, keepsTtl, takenCount: reader.uint() };
}

/** Nodes store the leaf as it is, so it must be one that single edits could have built (G54). */
function isCanonical(type: Content['type'], content: SmallContent): boolean {
  if (type === 'list') return true;
  const format = smallFormatOf(type);
  if (type !== 'set' && !format.hasUniqueNames(content.leaf)) return false;
  if (type === 'hash') return true;
  return new PackedTree(format, content).items().every(({ name, score }, rank, items) => {
    if (rank === 0) return !Number.isNaN(score);
    const before = items[rank - 1]!;
    if (type === 'set') return compareMembers(before.name, name) < 0;
    return before.score < score || (before.score === score && before.name < name);
  });
}
