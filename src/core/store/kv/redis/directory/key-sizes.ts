/** What Redis keys count under the quota, and take in memory. All figures depend only on the content. */

import type { ByteString } from '../../../../base/codec/byte-string.ts';
import type { SpaceUse } from '../../model/eviction.ts';
import { NO_EXPIRY, type Expiry } from '../../model/expiry.ts';
import { KEY_OVERHEAD_BYTES } from '../../model/format-constants.ts';
import { sizeBytesOf, storedBytesOf } from '../collections/usage.ts';
import type { RedisValue } from '../model/effect.ts';
import { fieldExpiriesOf, isString, usageOf } from '../model/values.ts';
import { smallContentOf, type RecordHead } from './record.ts';

export interface KeySizes extends SpaceUse {
  /** The estimated size of the key in a snapshot. */
  readonly storedBytes: number;
}

/** The estimated bytes that a snapshot stores for a key besides its name and value. */
const STORED_KEY_BYTES = 6;
/** A record's head, its row, and its place in the order of keys. */
const RECORD_BYTES = 48;
/** The objects of a key without a record, and the first branch of its tree. */
const OBJECT_BYTES = 768;
/** An item's share of its leaf and of the branches, and its hash. */
const ITEM_BYTES = 8;
/** A leaf counts twice, because a snapshot in progress or a long script may hold its old version. */
const LEAF_COPIES = 2;
/** An item in the index of expiries, besides its key. */
const EXPIRY_BYTES = 16;

export function sizesOfKey(key: ByteString, value: RedisValue, expiry: Expiry): KeySizes {
  const sizeBytes = usageOf(key, value);
  const valueBytes = isString(value) ? value.length : value.storedBytes;
  const expiries = fieldExpiriesOf(value);
  const indexCount = Number(expiry !== NO_EXPIRY) + Number(expiries !== undefined);
  if (smallContentOf(key, value) !== undefined)
    return sizesOfSmall(key.length, sizeBytes, valueBytes, indexCount);
  let heapBytes = sizeBytes;
  if (!isString(value)) {
    let leafBytes = (value.type === 'zset' ? 2 : 1) * (valueBytes + ITEM_BYTES * value.size);
    // `valueBytes` includes only one of the two trees of expiries.
    if (expiries !== undefined) leafBytes += expiryBytesOf(expiries.size, expiries.contentBytes);
    // Large items are never copied, and their size under the quota is close to their memory.
    heapBytes = Math.min(sizeBytes, OBJECT_BYTES + key.length + LEAF_COPIES * leafBytes);
  }
  heapBytes += indexCount * expiryBytesOf(1, key.length);
  const storedBytes = STORED_KEY_BYTES + key.length + valueBytes;
  return { sizeBytes, storedBytes, memoryBytes: RECORD_BYTES + heapBytes, heapBytes };
}

/** Equals `sizesOfKey` for the key of a record without expiring fields. */
export function sizesOfRecord(head: RecordHead): KeySizes {
  const { type, size, contentBytes, keyLength, expiry } = head;
  const isString = type === 'string';
  const usedBytes = isString ? contentBytes : sizeBytesOf(type, size, contentBytes);
  const valueBytes = isString ? contentBytes : storedBytesOf(type, size, contentBytes);
  const sizeBytes = KEY_OVERHEAD_BYTES + keyLength + usedBytes;
  return sizesOfSmall(keyLength, sizeBytes, valueBytes, Number(expiry !== NO_EXPIRY));
}

/** `indexCount` is the number of indexes of expiries that list the key. */
function sizesOfSmall(
  keyLength: number,
  sizeBytes: number,
  valueBytes: number,
  indexCount: number,
): KeySizes {
  const ownBytes = keyLength + valueBytes;
  const heapBytes = indexCount * expiryBytesOf(1, keyLength);
  const memoryBytes = recordBytesOf(1, ownBytes) + heapBytes;
  return { sizeBytes, storedBytes: STORED_KEY_BYTES + ownBytes, memoryBytes, heapBytes };
}

/** The memory of small keys without a TTL, whose names and values have this many bytes in all. */
export function recordBytesOf(keyCount: number, ownBytes: number): number {
  // A slot can be an eighth larger than its record.
  return keyCount * RECORD_BYTES + ownBytes + Math.floor(ownBytes / 8);
}

/** What the index of expiries takes for keys with this many bytes in all. */
export function expiryBytesOf(keyCount: number, keyBytes: number): number {
  return keyCount * EXPIRY_BYTES + keyBytes;
}

export class SizeSum implements KeySizes {
  sizeBytes = 0;
  storedBytes = 0;
  memoryBytes = 0;
  heapBytes = 0;

  add(sizes: KeySizes, sign: 1 | -1): void {
    this.sizeBytes += sign * sizes.sizeBytes;
    this.storedBytes += sign * sizes.storedBytes;
    this.memoryBytes += sign * sizes.memoryBytes;
    this.heapBytes += sign * sizes.heapBytes;
  }
}
