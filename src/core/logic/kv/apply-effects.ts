/**
 * Applies the effects of one log entry to the Redis databases and the native table. Any sequence of
 * well-formed effects can be applied.
 *
 * Changes of native keys are collected and written at the end, so that an entry reports each key at
 * most once, and a key that exists before and after keeps its row.
 */

import { ByteReader } from '../../base/codec/byte-reader.js';
import { ExchangeApplier } from './apply-exchange.js';
import { ENDLESS, type Lifetime } from './model/expiry.js';
import type { Store } from './store.js';
import { readEffect } from './redis/effect-codec.js';
import type { Edit, Effect, Exchange, KeyEffect } from './redis/model/effect.js';
import { countEviction } from './redis/eviction.js';
import { fitsNativeValue, nativeKeyOf, valueOfBytes } from './redis/native-keys.js';
import type { RedisData } from './redis/redis-data.js';
import {
  collectionOfContent,
  isCollection,
  isString,
  lifetimeOfEffect,
  patched,
} from './redis/model/values.js';
import { MAX_UNPAGED_BYTES, PagedString, type StringValue } from './model/paged-string.js';
import { workOfCopy, workOfPass, workOfPatch, workOfRemoval } from './model/replay-work.js';
import { stagingOf } from './redis/replacement.js';

type NativeChange =
  /** `value` is undefined if only the expiry has changed. */
  | { readonly kind: 'kept'; readonly value: StringValue | undefined; readonly lifetime: Lifetime }
  | { readonly kind: 'removed'; readonly isExpired: boolean };

type RangeEdit = Extract<Edit, { readonly count: number }>;

const FLUSHED: NativeChange = { kind: 'removed', isExpired: false };
/** An effect counts as one step, and as another for each such amount of its bytes. */
const STEP_BYTES = 2_048;
/** A small effect may copy a long string, so its replay work counts too. */
const STEP_WORK = workOfCopy(STEP_BYTES);
/** What it takes to append the up to 128 elements of a packed leaf. */
const LEAF_STEPS = 16;
/**
 * An exchange moves each key between two tables and their indexes, and can go on for many seconds. Its
 * slices must be short, or one more pause for garbage collection makes clients give the node up (R8).
 */
const EXCHANGED_KEY_STEPS = 8;
/** A longer range of a collection is removed in several steps. */
const MAX_RANGE_COUNT = 256;

export class EffectApplier {
  readonly #store: Store;
  readonly #redis: RedisData;
  readonly #reader: ByteReader;
  readonly #index: number;
  /** The order of first change determines the rows that new keys get (O12). */
  readonly #changes = new Map<string, NativeChange>();
  /** Whether a flush has deleted the native keys that are not in `#changes`. */
  #isFlushed = false;
  /** The work that precedes the next effect. Each value is a number of steps. */
  #unfinished: Iterator<number, void> | undefined;
  #hasCommitted = false;
  /** What the effects so far cost beyond their size (D44). */
  replayWork = 0;

  constructor(store: Store, redis: RedisData, effects: Uint8Array, index: number) {
    this.#store = store;
    this.#redis = redis;
    this.#reader = new ByteReader(effects);
    this.#index = index;
  }

  /** Does about this many steps of the work, and returns true if all of it is done. */
  run(stepCount: number): boolean {
    const reader = this.#reader;
    for (let steps = 0; steps < stepCount;) {
      if (this.#unfinished !== undefined) {
        const next = this.#unfinished.next();
        if (next.done === true) this.#unfinished = undefined;
        else steps += next.value;
      } else if (reader.remainingBytes > 0) {
        const from = reader.offset;
        const { replayWork } = this;
        const effect = readEffect(reader);
        this.#apply(effect);
        this.#store.observer.onEffect?.(this.#index, effect);
        steps +=
          1 + (reader.offset - from) / STEP_BYTES + (this.replayWork - replayWork) / STEP_WORK;
        if (effect.kind === 'edit' && effect.edit.kind === 'listAppend') steps += LEAF_STEPS;
      } else if (this.#hasCommitted || (this.#changes.size === 0 && !this.#isFlushed)) return true;
      else {
        this.#hasCommitted = true;
        this.#unfinished = this.#commit();
      }
    }
    return false;
  }

  #apply(effect: Effect): void {
    if (effect.kind === 'clear') {
      this.#redis.clear(effect.db);
      if (effect.hasNative !== true) return;
      this.#changes.clear();
      this.#isFlushed = true;
      this.replayWork += workOfPass(this.#store.rows.rowCount);
    } else if (effect.kind === 'swap') this.#redis.swap(effect.db, effect.otherDb);
    else if (effect.kind === 'exchange') this.#unfinished = this.#exchange(effect);
    else if (effect.kind === 'edit' && removesMany(effect.edit)) {
      this.#unfinished = this.#removeMany(effect, effect.edit);
    } else if (effect.kind !== 'publish' && effect.kind !== 'notify') this.#applyToKey(effect);
  }

  /** A copy of a collection is free, so no earlier entry need have paid for the removed elements. */
  *#removeMany(effect: KeyEffect, edit: Edit): Generator<number, void> {
    const database = this.#redis.database(effect.db);
    const oldBytes = database.usedBytes;
    if ('count' in edit) yield* this.#removeRange(effect, edit);
    else this.#applyToKey(effect);
    const freedBytes = Math.max(0, oldBytes - database.usedBytes);
    this.replayWork += workOfRemoval(freedBytes, 'count' in edit ? edit.count : undefined);
  }

  *#removeRange({ db, key }: KeyEffect, edit: RangeEdit): Generator<number, void> {
    const sizeOf = (): number => {
      const value = this.#redis.database(db).get(key)?.value;
      return isCollection(value) ? value.size : 0;
    };
    for (let left = edit.count; left > 0; left -= MAX_RANGE_COUNT) {
      const [count, oldSize] = [Math.min(left, MAX_RANGE_COUNT), sizeOf()];
      this.#applyToKey({ kind: 'edit', db, key, edit: { ...edit, count } });
      if (oldSize - sizeOf() < count) return;
      yield count;
    }
  }

  /** An exchange works on the native table itself, which must have the earlier changes first. */
  *#exchange(effect: Exchange): Generator<number, void> {
    yield* this.#commit();
    this.#changes.clear();
    this.#isFlushed = false;
    this.replayWork += this.#workOfExchange(effect);
    const applier = new ExchangeApplier(this.#store, this.#redis, effect, this.#index);
    for (const copiedBytes of applier.steps()) yield EXCHANGED_KEY_STEPS + copiedBytes / STEP_BYTES;
  }

  #workOfExchange({ db }: Exchange): number {
    const [live, staged] = [this.#redis.database(db), this.#redis.database(stagingOf(db))];
    const keyCount = live.size + staged.size;
    if (db !== 0) return workOfPass(0, keyCount);
    const { rows, size, usedBytes } = this.#store;
    return workOfPass(rows.rowCount, keyCount + size) + workOfCopy(usedBytes + staged.usedBytes);
  }

  *#commit(): Generator<number, void> {
    const [store, index] = [this.#store, this.#index];
    for (let row = 0; this.#isFlushed && row < store.rows.rowCount; row++) {
      const key = store.rows.keyOf(row);
      if (key !== undefined && !this.#changes.has(key)) store.remove(key, index);
      yield 1;
    }
    for (const [key, change] of this.#changes) {
      if (change.kind === 'removed') store.remove(key, index, change.isExpired);
      else if (change.value === undefined) store.setLifetime(key, change.lifetime);
      else {
        const { value, lifetime } = change;
        store.setWithLifetime(
          key,
          typeof value === 'string' ? valueOfBytes(value) : value,
          index,
          lifetime,
        );
      }
      yield change.kind === 'kept' && typeof change.value === 'string'
        ? 1 + change.value.length / STEP_BYTES
        : 1;
    }
  }

  #applyToKey(effect: KeyEffect): void {
    const { db, key } = effect;
    if (effect.kind === 'drop' && effect.isEvicted === true) countEviction(this.#redis);
    const database = this.#redis.writable(db);
    // A key that the database has is not a native key as well, so the table is not searched for it.
    if (effect.kind === 'edit' && database.edit(key, [effect.edit])) return;
    if (effect.kind === 'drop' && database.remove(key)) return;
    if (effect.kind === 'expire' && database.setLifetime(key, lifetimeOfEffect(effect))) return;
    const native = nativeKeyOf(db, key);
    switch (effect.kind) {
      case 'set': {
        const lifetime = effect.keepsTtl ? this.#lifetimeOf(effect, native) : ENDLESS;
        this.#setString(effect, native, effect.value, lifetime);
        return;
      }
      case 'patch': {
        const old = database.get(key)?.value ?? this.#nativeValue(native);
        const value = patched(isString(old) ? old : '', effect);
        this.replayWork += workOfPatch(value.length, effect.replacedCount !== undefined);
        const stored = typeof value === 'string' ? value : value.compacted();
        this.#setString(effect, native, stored, this.#lifetimeOf(effect, native));
        return;
      }
      case 'drop':
        this.#removeNative(native, effect.isExpired);
        return;
      case 'copy': {
        const source = this.#redis.writable(effect.fromDb);
        const entry = source.get(effect.fromKey);
        const value = entry?.value ?? this.#nativeValue(nativeKeyOf(effect.fromDb, effect.fromKey));
        if (isString(value)) {
          // The next patch of either key may have to copy the string.
          this.replayWork += workOfCopy(value.length);
          const shared = value.length > MAX_UNPAGED_BYTES ? PagedString.of(value) : value;
          this.#setString(effect, native, shared, ENDLESS);
          return;
        }
        if (entry === undefined) return;
        // Storing the original again marks it as shared, so that both keys fork it before an edit.
        source.put(effect.fromKey, entry.value, entry);
        database.put(key, entry.value, ENDLESS);
        this.#removeNative(native, false);
        return;
      }
      case 'expire':
        this.#expireNative(native, lifetimeOfEffect(effect));
        return;
      case 'content': {
        const old = database.get(key);
        const lifetime = effect.keepsTtl ? (old ?? ENDLESS) : ENDLESS;
        if (effect.content.size === 0) database.remove(key);
        else database.put(key, collectionOfContent(effect.type, effect.content), lifetime);
        if (old === undefined) this.#removeNative(native, false);
        return;
      }
      case 'edit':
        this.#removeNative(native, false);
    }
  }

  #setString(
    { db, key }: KeyEffect,
    native: string | undefined,
    value: StringValue,
    lifetime: Lifetime,
  ): void {
    const database = this.#redis.writable(db);
    if (native === undefined || !fitsNativeValue(value)) {
      database.put(key, value, lifetime);
      this.#removeNative(native, false);
      return;
    }
    if (database.size > 0) database.remove(key);
    this.#changes.set(native, { kind: 'kept', value, lifetime });
  }

  #lifetimeOf({ db, key }: KeyEffect, native: string | undefined): Lifetime {
    const entry = this.#redis.database(db).get(key);
    if (entry !== undefined || native === undefined) return entry ?? ENDLESS;
    const change = this.#changeOf(native);
    if (change === undefined)
      return { expiry: this.#store.expiryOf(native), unixMs: this.#store.unixTimeOf(native) };
    return change.kind === 'kept' ? change.lifetime : ENDLESS;
  }

  #nativeValue(native: string | undefined): StringValue | undefined {
    if (native === undefined) return undefined;
    const change = this.#changeOf(native);
    if (change?.kind === 'removed') return undefined;
    const value = change?.value ?? this.#store.stringOf(native);
    return typeof value === 'object' ? value.detached() : value;
  }

  #changeOf(native: string): NativeChange | undefined {
    return this.#changes.get(native) ?? (this.#isFlushed ? FLUSHED : undefined);
  }

  #hasNative(native: string): boolean {
    const change = this.#changeOf(native);
    return change === undefined ? this.#store.has(native) : change.kind === 'kept';
  }

  #removeNative(native: string | undefined, isExpired: boolean): void {
    if (native === undefined || !this.#hasNative(native)) return;
    this.#changes.set(native, { kind: 'removed', isExpired });
  }

  #expireNative(native: string | undefined, lifetime: Lifetime): void {
    if (native === undefined || !this.#hasNative(native)) return;
    const change = this.#changes.get(native);
    const value = change?.kind === 'kept' ? change.value : undefined;
    this.#changes.set(native, { kind: 'kept', value, lifetime });
  }
}

function removesMany(edit: Edit): boolean {
  const { kind } = edit;
  if (kind === 'listRemove' || kind === 'zsetRemoveRange' || kind === 'streamTrim')
    return edit.count > 1;
  return kind === 'groupRemove' || kind === 'consumerRemove';
}
