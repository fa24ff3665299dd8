/**
 * Database 0 of Redis and the native keys are one key space. A native operation may delete a key
 * that holds a collection, but cannot read or write it.
 */

import { bytesOfText } from '../../../base/codec/byte-string.ts';
import type { Expiry, TtlChange } from '../model/expiry.ts';
import type { Value, VersionedValue } from '../model/value.ts';
import type { WrongType } from '../operations/replies.ts';
import type { RedisData, RedisEntry } from '../redis/redis-data.ts';
import { usageOf } from '../redis/model/values.ts';
import type { KeySpace } from '../model/key-space.ts';

/** What a native key holds in the Redis data, instead of a value. */
export function redisEntryOf(redis: RedisData, key: string): RedisEntry | undefined {
  const database = redis.database(0);
  return database.size === 0 ? undefined : database.get(bytesOfText(key));
}

/** Returns the reply to a read or write of the key, if it holds a collection. */
export function wrongTypeOf(redis: RedisData, key: string): WrongType | undefined {
  const value = redisEntryOf(redis, key)?.value;
  if (value === undefined) return undefined;
  return { kind: 'wrongType', key, type: typeof value === 'string' ? 'string' : value.type };
}

/**
 * Collects the deletions of collections on top of uncommitted native changes. The caller must
 * discard both if `wrongType` is set in the end.
 */
export class SharedKeySpace implements KeySpace {
  /** The first collection that the operation tried to read or write. */
  wrongType: WrongType | undefined;
  readonly removedKeys = new Set<string>();
  /** What the removed collections count under the quota. */
  freedBytes = 0;
  readonly #native: KeySpace;
  readonly #redis: RedisData;

  constructor(native: KeySpace, redis: RedisData) {
    this.#native = native;
    this.#redis = redis;
  }

  get(key: string): VersionedValue | undefined {
    return this.#checked(key).get(key);
  }

  expiryOf(key: string): Expiry {
    return this.#checked(key).expiryOf(key);
  }

  set(key: string, value: Value, version: number, ttl: TtlChange): void {
    this.#checked(key).set(key, value, version, ttl);
  }

  touch(key: string, ttlMs: number | undefined): boolean {
    return this.#checked(key).touch(key, ttlMs);
  }

  remove(key: string, index: number): boolean {
    const entry = this.removedKeys.has(key) ? undefined : redisEntryOf(this.#redis, key);
    if (entry === undefined) return this.#native.remove(key, index);
    this.removedKeys.add(key);
    this.freedBytes += usageOf(bytesOfText(key), entry.value);
    return true;
  }

  #checked(key: string): KeySpace {
    if (!this.removedKeys.has(key)) this.wrongType ??= wrongTypeOf(this.#redis, key);
    return this.#native;
  }
}
