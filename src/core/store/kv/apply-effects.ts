/**
 * Applies the effects of one log entry to the Redis databases and the native table. Any sequence of
 * well-formed effects can be applied.
 */

import { ByteReader } from '../../base/codec/byte-reader.ts';
import type { ByteString } from '../../base/codec/byte-string.ts';
import { ExchangeApplier, type EffectTarget } from './apply-exchange.ts';
import { ENDLESS, type Lifetime } from './model/expiry.ts';
import { FIRST_STAGING_DATABASE, TABLE_SWAP_LEVEL } from './model/format-constants.ts';
import { NativeChanges, STEP_BYTES } from './native-changes.ts';
import type { Store } from './store.ts';
import {
  EditRuns,
  MAX_RUN_BYTES,
  MAX_RUN_SIZE,
  needsShortRuns,
  SHORT_RUN_SIZE,
  type RunTarget,
} from './redis/edit-runs.ts';
import { readEffect } from './redis/effect-codec.ts';
import type {
  Edit,
  EditEffect,
  Effect,
  Exchange,
  KeyEffect,
  RedisValue,
} from './redis/model/effect.ts';
import { countEviction } from './redis/eviction.ts';
import { fitsNativeValue, nativeKeyOf } from './redis/native-keys.ts';
import type { RedisData } from './redis/redis-data.ts';
import {
  collectionOfContent,
  isCollection,
  isString,
  lifetimeOfEffect,
  patched,
} from './redis/model/values.ts';
import { MAX_UNPAGED_BYTES, PagedString, type StringValue } from './model/paged-string.ts';
import { workOfCopy, workOfPass, workOfPatch, workOfRemoval } from './model/replay-work.ts';
import { stagingOf } from './redis/replacement.ts';

type RangeEdit = Extract<Edit, { readonly count: number }>;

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

export class EffectApplier implements RunTarget {
  readonly #store: Store;
  readonly #redis: RedisData;
  readonly #reader: ByteReader;
  readonly #index: number;
  readonly #target: EffectTarget;
  readonly #runs: EditRuns = new EditRuns(this);
  #live: NativeChanges;
  /** Undefined until an effect concerns the staged table. */
  #staged: NativeChanges | undefined;
  /** The work that precedes the next effect. It yields counts of steps done. */
  #unfinished: Iterator<number, void> | undefined;
  #hasCommitted = false;
  /** What the effects so far cost beyond their size (D44). */
  replayWork = 0;

  constructor(target: EffectTarget, effects: Uint8Array, index: number) {
    this.#target = target;
    this.#store = target.store;
    this.#redis = target.redis;
    this.#live = new NativeChanges(target.store);
    this.#reader = new ByteReader(effects, 'views');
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
        this.#runs.add(effect, reader.offset - from);
        if (reader.remainingBytes === 0) this.#runs.flush();
        steps +=
          1 + (reader.offset - from) / STEP_BYTES + (this.replayWork - replayWork) / STEP_WORK;
        if (effect.kind === 'edit' && effect.edit.kind === 'listAppend') steps += LEAF_STEPS;
      } else if (this.#hasCommitted || (this.#live.isEmpty && this.#staged === undefined))
        return true;
      else {
        this.#hasCommitted = true;
        this.#unfinished = this.#commit();
      }
    }
    return false;
  }

  applyOne(effect: Effect): void {
    this.#apply(effect);
    this.#store.observer.onEffect?.(this.#index, effect);
  }

  /** The first effect has already removed any native key of that name. */
  applyRun({ db, key }: EditEffect, edits: readonly Edit[]): void {
    this.#redis.writable(db).edit(key, edits);
    for (const edit of edits)
      this.#store.observer.onEffect?.(this.#index, { kind: 'edit', db, key, edit });
  }

  needsShortRuns({ db, key }: EditEffect): boolean {
    return needsShortRuns(this.#redis.database(db).get(key)?.value);
  }

  #apply(effect: Effect): void {
    if (effect.kind === 'clear') {
      this.#reportClearing(effect.db);
      this.#redis.clear(effect.db);
      if (effect.db === FIRST_STAGING_DATABASE) this.#staged = undefined;
      if (effect.hasNative !== true) return;
      this.#live.flush();
      this.replayWork += workOfPass(this.#store.rows.rowCount);
    } else if (effect.kind === 'swap') this.#redis.swap(effect.db, effect.otherDb);
    else if (effect.kind === 'exchange') this.#unfinished = this.#exchange(effect);
    else if (effect.kind === 'edit' && removesMany(effect.edit)) {
      this.#unfinished = this.#removeMany(effect, effect.edit);
    } else if (effect.kind !== 'publish' && effect.kind !== 'notify') this.#applyToKey(effect);
  }

  /** The native table is still whole, because an entry's changes reach it at the end. */
  #reportClearing(db: number): void {
    const { size, usedBytes } = this.#redis.database(db);
    const native = db === 0 ? this.#store : { size: 0, usedBytes: 0 };
    this.#store.observer.onClearing?.(db, size + native.size, usedBytes + native.usedBytes);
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
    const valueOf = (): RedisValue | undefined => this.#redis.database(db).get(key)?.value;
    const sizeOf = (): number => {
      const value = valueOf();
      return isCollection(value) ? value.size : 0;
    };
    const stepCount = removedAtOnce(valueOf(), edit);
    for (let left = edit.count; left > 0; left -= stepCount) {
      const [count, oldSize] = [Math.min(left, stepCount), sizeOf()];
      this.#applyToKey({ kind: 'edit', db, key, edit: { ...edit, count } });
      if (oldSize - sizeOf() < count) return;
      yield count;
    }
  }

  /** An exchange works on the native table itself, which must have the earlier changes first. */
  *#exchange(effect: Exchange): Generator<number, void> {
    yield* this.#commit();
    this.#live = new NativeChanges(this.#store);
    this.#staged = undefined;
    this.replayWork += this.#workOfExchange(effect);
    const applier = new ExchangeApplier(this.#target, effect, this.#index);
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
    yield* this.#live.commit(this.#index, this.#target.level);
    if (this.#staged !== undefined) yield* this.#staged.commit(this.#index, this.#target.level);
  }

  #applyToKey(effect: KeyEffect): void {
    const { db, key } = effect;
    if (effect.kind === 'drop' && effect.isEvicted === true) countEviction(this.#redis);
    const database = this.#redis.writable(db);
    // A key that the database has is not a native key as well, so the table is not searched for it.
    if (effect.kind === 'edit' && database.edit(key, [effect.edit])) return;
    if (effect.kind === 'drop' && database.remove(key)) return;
    if (effect.kind === 'expire' && database.setLifetime(key, lifetimeOfEffect(effect))) return;
    const native = this.#nativeKeyOf(db, key);
    const table = this.#tableOf(db);
    switch (effect.kind) {
      case 'set': {
        const lifetime = effect.keepsTtl ? this.#lifetimeOf(effect, native) : ENDLESS;
        this.#setString(effect, native, stringOfSet(effect, native), lifetime);
        return;
      }
      case 'patch': {
        const old = database.get(key)?.value ?? table.get(native);
        const value = patched(isString(old) ? old : '', effect);
        this.replayWork += workOfPatch(value.length, effect.replacedCount !== undefined);
        const stored = typeof value === 'string' ? value : value.compacted();
        this.#setString(effect, native, stored, this.#lifetimeOf(effect, native));
        return;
      }
      case 'drop':
        table.remove(native, effect.isExpired);
        return;
      case 'copy': {
        const source = this.#redis.writable(effect.fromDb);
        const entry = source.get(effect.fromKey);
        const value =
          entry?.value ??
          this.#tableOf(effect.fromDb).get(this.#nativeKeyOf(effect.fromDb, effect.fromKey));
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
        table.remove(native, false);
        return;
      }
      case 'expire':
        table.expire(native, lifetimeOfEffect(effect));
        return;
      case 'content': {
        const old = database.get(key);
        const lifetime = effect.keepsTtl ? (old ?? ENDLESS) : ENDLESS;
        if (effect.content.size === 0) database.remove(key);
        else database.put(key, collectionOfContent(effect.type, effect.content), lifetime);
        if (old === undefined) table.remove(native, false);
        return;
      }
      case 'edit':
        table.remove(native, false);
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
      this.#tableOf(db).remove(native, false);
      return;
    }
    if (database.size > 0) database.remove(key);
    this.#tableOf(db).set(native, value, lifetime);
  }

  #lifetimeOf({ db, key }: KeyEffect, native: string | undefined): Lifetime {
    return this.#redis.writable(db).get(key) ?? this.#tableOf(db).lifetimeOf(native);
  }

  #hasStagedTable(db: number): boolean {
    return db === FIRST_STAGING_DATABASE && this.#target.level >= TABLE_SWAP_LEVEL;
  }

  #nativeKeyOf(db: number, key: ByteString): string | undefined {
    return nativeKeyOf(this.#hasStagedTable(db) ? 0 : db, key);
  }

  /** The table for the results of `#nativeKeyOf`. */
  #tableOf(db: number): NativeChanges {
    if (!this.#hasStagedTable(db)) return this.#live;
    return (this.#staged ??= new NativeChanges(this.#target.staged));
  }
}

/** The native table copies a long value straight from the entry. */
function stringOfSet(
  effect: Extract<Effect, { kind: 'set' }>,
  native: string | undefined,
): StringValue {
  const { view } = effect;
  const isLongNative = view !== undefined && native !== undefined && fitsNativeValue(view);
  return isLongNative ? PagedString.ofEntry(view) : effect.value;
}

/** A sorted set updates its index in one pass for each step, or indexes the few members that stay. */
function removedAtOnce(value: RedisValue | undefined, edit: RangeEdit): number {
  if (!isCollection(value) || value.type !== 'zset' || edit.kind !== 'zsetRemoveRange')
    return MAX_RANGE_COUNT;
  const { size } = value;
  const { rank, count } = edit;
  if (count <= MAX_RANGE_COUNT || rank + count > size) return MAX_RANGE_COUNT;
  const removedBytes = value.bytesBetween(rank, rank + count);
  const restBytes = value.bytesBetween(0, size) - removedBytes;
  const isRestFew = size - count < Math.min(count, MAX_RUN_SIZE);
  if (isRestFew && restBytes <= Math.min(removedBytes, MAX_RUN_BYTES)) return count;
  const fittingCount = Math.floor((MAX_RUN_BYTES * count) / removedBytes);
  const maxCount = needsShortRuns(value) ? SHORT_RUN_SIZE : MAX_RUN_SIZE;
  return Math.max(MAX_RANGE_COUNT, Math.min(fittingCount, maxCount));
}

function removesMany(edit: Edit): boolean {
  const { kind } = edit;
  if (kind === 'listRemove' || kind === 'zsetRemoveRange' || kind === 'streamTrim')
    return edit.count > 1;
  return kind === 'groupRemove' || kind === 'consumerRemove';
}
