/** What keys take in memory. That can grow while their size under the quota does not. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { EXPIRY_MEMORY_BYTES } from '../../../../core/store/kv/memory-use.ts';
import type { SpaceUse } from '../../../../core/store/kv/model/eviction.ts';
import { NO_EXPIRY } from '../../../../core/store/kv/model/expiry.ts';
import { REDIS_DATABASES } from '../../../../core/store/kv/model/format-constants.ts';
import { PagedString, type StringValue } from '../../../../core/store/kv/model/paged-string.ts';
import { sizesOfKey } from '../../../../core/store/kv/redis/directory/key-sizes.ts';
import type { Effect } from '../../../../core/store/kv/redis/model/effect.ts';
import { valueOfBytes } from '../../../../core/store/kv/redis/native-keys.ts';
import type { RedisEntry } from '../../../../core/store/kv/redis/redis-data.ts';
import {
  MAX_SLOT_VALUE_BYTES,
  storedHeapBytesOf,
} from '../../../../core/store/kv/table/row-values.ts';
import { MAX_INLINE_KEY } from '../../../../core/store/kv/table/rows.ts';
import { isNative, usageIn, type RedisOverlay } from './redis-overlay.ts';

export type MemoryKind = 'heapBytes' | 'memoryBytes';

export function sizesIn(db: number, key: ByteString, { value, expiry }: RedisEntry): SpaceUse {
  if (!isNative(db, key, value)) return sizesOfKey(key, value, expiry);
  // The native table keeps only long keys and large strings on the heap.
  const heapBytes =
    (key.length > MAX_INLINE_KEY ? key.length : 0) + nativeHeapBytesOf(value as StringValue);
  const sizeBytes = usageIn(db, key, value);
  const expiryBytes = expiry === NO_EXPIRY ? 0 : EXPIRY_MEMORY_BYTES;
  return { sizeBytes, memoryBytes: Math.max(sizeBytes, heapBytes) + expiryBytes, heapBytes };
}

function nativeHeapBytesOf(value: StringValue): number {
  if (value instanceof PagedString) return value.heapBytes;
  return value.length > MAX_SLOT_VALUE_BYTES ? storedHeapBytesOf(valueOfBytes(value)) : 0;
}

/**
 * The largest growth in one of these kinds of memory, for the keys that the effects replace or give a
 * TTL. The quota's figure covers what an edit adds to a collection.
 */
export function memoryGrowthOf(
  effects: readonly Effect[],
  [before, after]: readonly [RedisOverlay, RedisOverlay],
  kinds: readonly MemoryKind[],
): number {
  const growth = { heapBytes: 0, memoryBytes: 0 };
  const add = (db: number, key: ByteString, entry: RedisEntry | undefined, sign: 1 | -1): void => {
    const sizes = entry && sizesIn(db, key, entry);
    for (const kind of kinds) growth[kind] += sign * (sizes?.[kind] ?? 0);
  };
  const changed = new Map<string, { db: number; key: ByteString; isOnlyTtl: boolean }>();
  for (const effect of effects) {
    if (!('key' in effect) || effect.kind === 'edit' || effect.db >= REDIS_DATABASES) continue;
    const { db, key } = effect;
    if (effect.kind === 'notify') continue;
    const isOnlyTtl = effect.kind === 'expire' && changed.get(`${db} ${key}`)?.isOnlyTtl !== false;
    changed.set(`${db} ${key}`, { db, key, isOnlyTtl });
  }
  for (const { db, key, isOnlyTtl } of changed.values()) {
    const entry = after.find(db, key);
    // An earlier unit of the round may have written the value, and has paid for it.
    const old = isOnlyTtl
      ? entry && { ...entry, expiry: before.expiryOf(db, key) }
      : before.find(db, key);
    add(db, key, old, -1);
    add(db, key, entry, 1);
  }
  return Math.max(0, growth.heapBytes, growth.memoryBytes);
}
