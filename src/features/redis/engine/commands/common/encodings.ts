/** The encodings that Redis 7.4 would choose if it loaded a value with its default settings. */

import type { ByteString } from '../../../../../core/base/codec/byte-string.ts';
import { parseI64 } from '../../../../../core/store/kv/model/signed.ts';
import type { CollectionOf, RedisValue } from '../../../../../core/store/kv/redis/model/effect.ts';
import { fieldExpiriesOf } from '../../../../../core/store/kv/redis/model/values.ts';
import type { Meter } from '../../model/command.ts';
import { SEEK_WORK, type Indexable } from './costs.ts';

const MAX_EMBEDDED_BYTES = 44;
const MAX_PACKED_BYTES = 64;
const MAX_PACKED_SIZES = { hash: 512, set: 512, zset: 128 };
/** Only a set of integers may be larger. */
const MAX_PACKED_STRINGS = 128;
/** A list's packed form has a header, and at least two bytes besides each element. */
const MAX_PACKED_LIST_BYTES = 8_192 - 7;
const ELEMENT_BYTES = 2;

export function encodingOf(meter: Meter, value: RedisValue): string {
  if (typeof value === 'string') {
    if (isInteger(value)) return 'int';
    return value.length <= MAX_EMBEDDED_BYTES ? 'embstr' : 'raw';
  }
  switch (value.type) {
    case 'string':
      return 'raw';
    case 'hash':
      if (!isCompact(meter, value)) return 'hashtable';
      return value.expiries === undefined ? 'listpack' : 'listpackex';
    case 'set':
      if (!isCompact(meter, value)) return 'hashtable';
      return [...value.members()].every(isInteger) ? 'intset' : 'listpack';
    case 'zset':
      return isCompact(meter, value) ? 'listpack' : 'skiplist';
    case 'list':
      return isShortList(meter, value) ? 'listpack' : 'quicklist';
    case 'stream':
      return 'stream';
  }
}

function isShortList(meter: Meter, list: CollectionOf<'list'>): boolean {
  let sizeBytes = 0;
  for (const element of list.range(0, list.size)) {
    meter.charge(SEEK_WORK);
    if ((sizeBytes += element.length + ELEMENT_BYTES) > MAX_PACKED_LIST_BYTES) return false;
  }
  return true;
}

/** Whether the collection would be one small array, which a scan returns whole. */
export function isCompact(meter: Meter, collection: Indexable): boolean {
  const { type, size } = collection;
  if (fieldExpiriesOf(collection)?.endedCount) return false;
  if (size > MAX_PACKED_SIZES[type]) return false;
  // Most larger sets have no integer at all, which spares each page of their scans a pass.
  if (type === 'set' && size > MAX_PACKED_STRINGS && !isInteger(collection.at(0))) return false;
  meter.charge(size * SEEK_WORK);
  if (type === 'hash') return [...collection.entries()].every((pair) => pair.every(isShort));
  if (type === 'set')
    return [...collection.members()].every(size > MAX_PACKED_STRINGS ? isInteger : isShort);
  return [...collection.range(0, size)].every(({ member }) => isShort(member));
}

function isInteger(bytes: ByteString): boolean {
  return parseI64(bytes) !== undefined;
}

function isShort(bytes: ByteString): boolean {
  return bytes.length <= MAX_PACKED_BYTES;
}
