/**
 * Applies the effects of one log entry to the Redis databases and the native table. Any sequence of
 * well-formed effects can be applied.
 *
 * Changes of native keys are collected and written at the end, so that an entry reports each key at
 * most once, and a key that exists before and after keeps its row.
 */

import { ByteReader } from '../codec/byte-reader.js';
import type { ByteString } from '../codec/byte-string.js';
import { expiryOfTtl, NO_EXPIRY, type Expiry } from './model/expiry.js';
import type { Store } from './store.js';
import { readEffect } from './redis/effect-codec.js';
import type { Effect, KeyEffect } from './redis/effect.js';
import { bytesOfValue, nativeKeyOf, valueOfBytes } from './redis/native-keys.js';
import type { RedisData } from './redis/redis-data.js';
import { patched } from './redis/values.js';

type NativeChange =
  /** `value` is undefined if only the expiry has changed. */
  | { readonly kind: 'kept'; readonly value: ByteString | undefined; readonly expiry: Expiry }
  | { readonly kind: 'removed'; readonly isExpired: boolean };

export function applyEffects(
  store: Store,
  redis: RedisData,
  effects: Uint8Array,
  index: number,
): void {
  const applier = new EffectApplier(store, redis);
  // This loop runs for every Redis write, so it avoids the generator of `readEffects`.
  const reader = new ByteReader(effects);
  while (reader.remainingBytes > 0) {
    const effect = readEffect(reader);
    applier.apply(effect);
    store.observer.onEffect?.(index, effect);
  }
  applier.commit(index);
}

class EffectApplier {
  readonly #store: Store;
  readonly #redis: RedisData;
  /** The order of first change determines the rows that new keys get (O12). */
  readonly #changes = new Map<string, NativeChange>();

  constructor(store: Store, redis: RedisData) {
    this.#store = store;
    this.#redis = redis;
  }

  apply(effect: Effect): void {
    if (effect.kind === 'clear') this.#redis.clear(effect.db);
    else if (effect.kind === 'swap') this.#redis.swap(effect.db, effect.otherDb);
    else if (effect.kind !== 'publish') this.#applyToKey(effect);
  }

  commit(index: number): void {
    for (const [key, change] of this.#changes) {
      if (change.kind === 'removed') this.#store.remove(key, index, change.isExpired);
      else if (change.value === undefined) this.#store.setExpiry(key, change.expiry);
      else this.#store.setWithExpiry(key, valueOfBytes(change.value), index, change.expiry);
    }
  }

  #applyToKey(effect: KeyEffect): void {
    const { db, key } = effect;
    const database = this.#redis.writable(db);
    // A key that the database has is not a native key as well, so the table is not searched for it.
    if (effect.kind === 'edit' && database.edit(key, effect.edit)) return;
    if (effect.kind === 'drop' && database.remove(key)) return;
    if (effect.kind === 'expire' && database.setExpiry(key, expiryOfTtl(effect.ttlMs))) return;
    const native = nativeKeyOf(db, key);
    switch (effect.kind) {
      case 'set': {
        const expiry = effect.keepsTtl ? this.#expiryOf(effect, native) : NO_EXPIRY;
        this.#setString(effect, native, effect.value, expiry);
        return;
      }
      case 'patch': {
        const old = database.get(key)?.value ?? this.#nativeValue(native);
        const value = patched(typeof old === 'string' ? old : '', effect.offset, effect.bytes);
        this.#setString(effect, native, value, this.#expiryOf(effect, native));
        return;
      }
      case 'drop':
        this.#removeNative(native, effect.isExpired);
        return;
      case 'copy': {
        const source = this.#redis.writable(effect.fromDb);
        const entry = source.get(effect.fromKey);
        if (entry === undefined || typeof entry.value === 'string') return;
        // Storing the original again marks it as shared, so that both keys fork it before an edit.
        source.put(effect.fromKey, entry.value, entry.expiry);
        database.put(key, entry.value, NO_EXPIRY);
        this.#removeNative(native, false);
        return;
      }
      case 'expire':
        this.#expireNative(native, expiryOfTtl(effect.ttlMs));
        return;
      case 'edit':
        this.#removeNative(native, false);
    }
  }

  #setString(
    { db, key }: KeyEffect,
    native: string | undefined,
    value: ByteString,
    expiry: Expiry,
  ): void {
    const database = this.#redis.writable(db);
    if (native === undefined) {
      database.put(key, value, expiry);
      return;
    }
    if (database.size > 0) database.remove(key);
    this.#changes.set(native, { kind: 'kept', value, expiry });
  }

  #expiryOf({ db, key }: KeyEffect, native: string | undefined): Expiry {
    const entry = this.#redis.database(db).get(key);
    if (entry !== undefined || native === undefined) return entry?.expiry ?? NO_EXPIRY;
    const change = this.#changes.get(native);
    if (change === undefined) return this.#store.expiryOf(native);
    return change.kind === 'kept' ? change.expiry : NO_EXPIRY;
  }

  #nativeValue(native: string | undefined): ByteString | undefined {
    if (native === undefined) return undefined;
    const change = this.#changes.get(native);
    if (change?.kind === 'removed') return undefined;
    if (change?.value !== undefined) return change.value;
    const found = this.#store.get(native);
    return found && bytesOfValue(found.value);
  }

  #hasNative(native: string): boolean {
    const change = this.#changes.get(native);
    return change === undefined ? this.#store.has(native) : change.kind === 'kept';
  }

  #removeNative(native: string | undefined, isExpired: boolean): void {
    if (native === undefined || !this.#hasNative(native)) return;
    this.#changes.set(native, { kind: 'removed', isExpired });
  }

  #expireNative(native: string | undefined, expiry: Expiry): void {
    if (native === undefined || !this.#hasNative(native)) return;
    const change = this.#changes.get(native);
    const value = change?.kind === 'kept' ? change.value : undefined;
    this.#changes.set(native, { kind: 'kept', value, expiry });
  }
}
