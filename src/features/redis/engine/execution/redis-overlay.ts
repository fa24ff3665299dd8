/**
 * The applied state with the effects of one round on top. The leader executes commands on an overlay
 * and then throws it away: the state itself changes only when the decided effects are applied, on the
 * leader as on its followers (G11).
 *
 * The state must not change while an overlay is in use.
 */

import {
  bytesOfText,
  textOfBytes,
  type ByteString,
} from '../../../../core/base/codec/byte-string.ts';
import type { KvApplication } from '../../../../core/store/kv/kv-application.ts';
import type { KeyPool } from '../../../../core/store/kv/model/eviction.ts';
import {
  ENDLESS,
  isDue,
  NO_EXPIRY,
  type Expiry,
  type Lifetime,
} from '../../../../core/store/kv/model/expiry.ts';
import {
  KEY_OVERHEAD_BYTES,
  REDIS_DATABASES,
  REPLACEMENT_DATABASE,
  SETTINGS_DATABASE,
  SUBSCRIPTIONS_DATABASE,
} from '../../../../core/store/kv/model/format-constants.ts';
import { parseU64 } from '../../../../core/store/kv/model/value.ts';
import type { Hash, Page } from '../../../../core/store/kv/redis/collections/collection.ts';
import { DeferredSortedSet } from './deferred-sorted-set.ts';
import type { QueuePage } from '../../../../core/store/kv/redis/directory/key-directory.ts';
import { copiedBytesOf } from '../../../../core/store/kv/redis/directory/record.ts';
import { EditRuns } from '../../../../core/store/kv/redis/edit-runs.ts';
import { isFlushNote } from '../../../../core/store/kv/redis/flush-note.ts';
import type {
  Collection,
  Edit,
  Effect,
  KeyEffect,
  RedisValue,
} from '../../../../core/store/kv/redis/model/effect.ts';
import { fitsNativeValue, nativeKeyOf } from '../../../../core/store/kv/redis/native-keys.ts';
import type { RedisDatabase, RedisEntry } from '../../../../core/store/kv/redis/redis-data.ts';
import {
  applyEdit,
  applyEdits,
  createCollection,
  fieldExpiriesOf,
  isDroppedWhenEmpty,
  isString,
  lifetimeOfEffect,
  patched,
  typeOfEdit,
  usageOf,
} from '../../../../core/store/kv/redis/model/values.ts';
import { MAX_KEY_BYTES } from '../../../../core/base/limits.ts';
import {
  MAX_UNPAGED_BYTES,
  type StringValue,
} from '../../../../core/store/kv/model/paged-string.ts';
import { isLibraryKey } from '../../../../core/store/kv/redis/libraries.ts';
import { currentValue, STORED_SETTINGS } from '../model/stored-settings.ts';
import { cursorOfRow, GENERATION_SETTING, rowOfCursor } from './row-cursors.ts';

/** The part of the state that commands read. */
export type State = Pick<
  KvApplication,
  | 'redis'
  | 'stringOf'
  | 'expiryOf'
  | 'unixTimeOf'
  | 'nextDeadlineMs'
  | 'listRows'
  | 'poolOf'
  | 'keyCount'
  | 'expiringKeyCount'
  | 'usedBytes'
  | 'nativeBytes'
  | 'quotaBytes'
>;

interface Slot extends RedisEntry {
  /**
   * Only this slot refers to the value. A collection can then be edited in place, and a further copy of
   * a string takes no more memory.
   */
  readonly isOwn?: boolean;
}

/** Every command reads slots, which is faster if they all have the same properties. */
function slotOf(value: RedisValue, { expiry, unixMs }: Lifetime, isOwn = false): Slot {
  return { value, expiry, unixMs, isOwn };
}

/** One database. SWAPDB exchanges two layers, and FLUSHDB replaces one. */
interface Layer {
  readonly base: RedisDatabase | undefined;
  /** Whether the native keys show through. */
  hasNative: boolean;
  /** Null stands for a deleted key. */
  readonly changes: Map<ByteString, Slot | null>;
  /** Collections of the base that were read, and null for missing keys. Scripts look up the same few. */
  readonly seen: Map<ByteString, RedisEntry | null>;
  keyCount: number;
  expiringCount: number;
  /** What the keys count under the quota. */
  usedBytes: number;
}

/**
 * A scan of database 0 walks the native rows first. From this cursor on it walks the other keys, in
 * the order of their 30-bit hashes (G4).
 */
export const FIRST_HASH_CURSOR = 2 ** 30;
/** Passing this many rows takes about as long as examining one key. */
const ROWS_PER_KEY = 20;
/** No budget counts the copies of these keys, which take up to about 1 MiB. */
const MAX_SEEN_KEYS = 64;
const MAX_U64_DIGITS = 20;
const DIGIT_9 = 0x39;

export class RedisOverlay {
  readonly #state: State;
  readonly #layers: (Layer | undefined)[] = [];
  /** The key that was found or changed last. */
  #lastLayer: Layer | undefined;
  #lastKey = '';
  #lastSlot: Slot | undefined;
  #eventFlags: number | undefined;
  /** By how much the effects change the usage under the quota. */
  growthBytes = 0;
  /** The memory of the values that the effects have copied from the state, and that the overlay keeps. */
  copiedBytes = 0;
  /** What the effects add to the staging area of a replacement, which is outside the quota. */
  stagedBytes = 0;
  /** The overlay cannot show the result of an exchange, so nothing may run on it after one (G49). */
  hasExchange = false;
  /** The gateways' numbers of subscribers by kind of topic, which one search finds for a whole round. */
  subscriberRecords: Map<string, readonly Hash[]> | undefined;

  constructor(state: State) {
    this.#state = state;
  }

  /** The flags of the key-space notifications, or 0 if they are off. Every write reads this. */
  get eventFlags(): number {
    return (this.#eventFlags ??= currentValue(STORED_SETTINGS.eventFlags, this));
  }

  setting(name: string): ByteString | undefined {
    return this.find(SETTINGS_DATABASE, name)?.value as ByteString | undefined;
  }

  /** Returns the key, even if it is overdue. */
  find(db: number, key: ByteString): RedisEntry | undefined {
    return this.#find(this.#layerOf(db), key);
  }

  /** Unlike `find`, this does not copy the value of a native key. */
  expiryOf(db: number, key: ByteString): Expiry {
    const { base, hasNative, changes } = this.#layerOf(db);
    const entry = changes.has(key) ? (changes.get(key) ?? ENDLESS) : base?.get(key);
    const nativeKey = entry === undefined && hasNative ? nativeKeyOf(0, key) : undefined;
    return nativeKey === undefined ? (entry?.expiry ?? NO_EXPIRY) : this.#state.expiryOf(nativeKey);
  }

  /** Like `expiryOf`, unless a field of the key's hash has an earlier deadline. */
  nextDeadlineOf(db: number, key: ByteString): Expiry {
    const { base, changes } = this.#layerOf(db);
    const entry = changes.has(key) ? changes.get(key) : base?.get(key);
    const [ofKey, ofField] = [this.expiryOf(db, key), fieldExpiriesOf(entry?.value)?.nextDeadline];
    return ofField && !isDue(ofKey, ofField) ? ofField : ofKey;
  }

  mayHaveOverdue(logMs: number): boolean {
    return this.#state.nextDeadlineMs < logMs;
  }

  counts(db: number): Record<'keyCount' | 'expiringCount' | 'expiringHashCount', number> {
    const { keyCount, expiringCount, base } = this.#layerOf(db);
    return { keyCount, expiringCount, expiringHashCount: base?.expiringHashCount ?? 0 };
  }

  /** A lower bound for the size of the native keys and values that are not overdue. */
  minNativeBytes(logMs: number): number {
    const { hasNative, changes } = this.#layerOf(0);
    if (!hasNative || changes.size > 0 || this.mayHaveOverdue(logMs)) return 0;
    return this.#state.nativeBytes - this.#state.keyCount * KEY_OVERHEAD_BYTES;
  }

  usedBytesOf(db: number): number {
    return this.#layerOf(db).usedBytes;
  }

  /** Returns the collection that an edit has changed, even if it was dropped as empty. */
  apply(effect: Effect): Collection | undefined {
    switch (effect.kind) {
      case 'publish':
      case 'notify':
        return undefined;
      case 'exchange':
        this.hasExchange = true;
        return undefined;
      case 'clear':
        if (effect.db < REDIS_DATABASES) this.growthBytes -= this.#layerOf(effect.db).usedBytes;
        this.#layers[effect.db] = emptyLayer();
        return undefined;
      case 'swap': {
        const [a, b] = [this.#layerOf(effect.db), this.#layerOf(effect.otherDb)];
        // Earlier effects have dropped the native keys.
        a.hasNative = b.hasNative = false;
        this.#lastLayer = undefined;
        this.#layers[effect.db] = b;
        this.#layers[effect.otherDb] = a;
        return undefined;
      }
      default:
        return this.#applyToKey(effect);
    }
  }

  /** Equals `apply` for each edit. Only the last may leave the collection empty. */
  applyEdits(db: number, key: ByteString, edits: readonly Edit[]): Collection | undefined {
    return this.#applyToKey({ kind: 'edit', db, key, edit: edits[0]! }, edits);
  }

  /** Equals `apply` for each effect. */
  applyAll(effects: readonly Effect[]): void {
    if (effects.length === 0) return;
    const runs = new EditRuns({
      applyOne: (effect) => this.apply(effect),
      applyRun: ({ db, key }, edits) => this.applyEdits(db, key, edits),
    });
    for (const effect of effects) runs.add(effect, 0);
    runs.flush();
  }

  /** Turns the TTLs that the effects have set into deadlines, as a clock entry will. */
  startTtls(nowMs: number): void {
    for (const layer of this.#layers) {
      for (const [key, slot] of layer?.changes ?? []) {
        if (slot === null || slot.expiry >= 0) continue;
        const lifetime = { expiry: nowMs - slot.expiry, unixMs: slot.unixMs };
        this.#put(layer!, key, slotOf(slot.value, lifetime, slot.isOwn));
      }
    }
  }

  /** `examined` is about how many keys the page has passed. */
  page(db: number, cursor: number, count: number, prefix: ByteString): ExaminedPage {
    const layer = this.#layerOf(db);
    const page = this.#basePage(layer, { db, cursor, count, prefix });
    const { changes } = layer;
    if (changes.size === 0) return page;
    const items = page.items.filter((key) => changes.get(key) !== null);
    if (cursor !== 0) return { ...page, items };
    // The keys that only the overlay has come with the first page.
    for (const [key, slot] of changes) {
      const isNew = slot !== null && this.#findInBase(layer, key) === undefined;
      if (isNew && key.startsWith(prefix)) items.push(key);
    }
    return { items, cursor: page.cursor, examined: page.examined + 4 * changes.size };
  }

  /** Returns keys of the base, which the overlay may have changed or deleted. */
  queuePage(db: number, cursor: number, maxCost: number): QueuePage | undefined {
    return this.#layerOf(db).base?.queuePage(cursor, maxCost);
  }

  /** Returns a key of the base, which the overlay may have deleted. `random` is from 0 up to 1. */
  sampleKey(db: number, random: number): ByteString | undefined {
    const { base, hasNative } = this.#layerOf(db);
    const nativeCount = hasNative ? this.#state.keyCount : 0;
    const rank = Math.floor(random * (nativeCount + (base?.size ?? 0)));
    if (rank >= nativeCount) {
      return base?.size ? base.sample((rank - nativeCount + 0.5) / base.size) : undefined;
    }
    const fromRow = Math.floor((rank / nativeCount) * this.#rowCount());
    const [key] = this.#state.listRows({ fromRow, limit: 1, prefix: '' }).keys;
    return key && bytesOfText(key);
  }

  /** The keys of the applied state that the database still shows, or those with a TTL. */
  poolsOf(db: number, isExpiringOnly: boolean): Record<'redis' | 'native', KeyPool | undefined> {
    const { base, hasNative } = this.#layerOf(db);
    const native = hasNative ? this.#state.poolOf(isExpiringOnly) : undefined;
    return { redis: base?.poolOf(isExpiringOnly), native };
  }

  /** What the keys with a TTL count under the quota. */
  expiringBytesOf(db: number): number {
    const layer = this.#layerOf(db);
    const bytesOf = (key: ByteString, entry: RedisEntry | null | undefined): number =>
      entry && entry.expiry !== NO_EXPIRY ? usageIn(db, key, entry.value) : 0;
    const { redis, native } = this.poolsOf(db, true);
    let sizeBytes = (redis?.sizeBytes ?? 0) + (native?.sizeBytes ?? 0);
    for (const [key, slot] of layer.changes)
      sizeBytes += bytesOf(key, slot) - bytesOf(key, this.#findInBase(layer, key));
    return sizeBytes;
  }

  /** The keys that the effects have written or deleted. */
  changedKeys(db: number): Iterable<ByteString> {
    return this.#layerOf(db).changes.keys();
  }

  /** Yields the keys of database 0 that are, or will be, stored in the native table. */
  *nativeKeys(): Generator<ByteString> {
    const { changes, hasNative } = this.#layerOf(0);
    const changed = [...changes].filter(([key, slot]) => isNative(0, key, slot?.value));
    const skipped = new Set(changes.keys());
    for (const [key] of changed) yield key;
    if (!hasNative || this.#state.keyCount === 0) return;
    let fromRow = 0;
    do {
      const page = this.#state.listRows({ fromRow, limit: 1_024, prefix: '' });
      yield* page.keys.map(bytesOfText).filter((key) => !skipped.has(key));
      fromRow = page.nextRow;
    } while (fromRow !== 0);
  }

  #rowCount(): number {
    return this.#state.listRows({ fromRow: 0, limit: 0, prefix: '' }).rowCount;
  }

  #basePage({ base, hasNative }: Layer, { db, cursor, count, prefix }: PageRequest): ExaminedPage {
    const offset = db === 0 ? FIRST_HASH_CURSOR : 0;
    let items: ByteString[] = [];
    let examined = 0;
    if (cursor < offset && hasNative && this.#state.keyCount > 0) {
      const generation = this.setting(GENERATION_SETTING);
      const fromRow = rowOfCursor(cursor, generation, this.#rowCount());
      const range = { fromRow, limit: count, prefix: textPrefixOf(prefix) };
      const { keys, nextRow } = this.#state.listRows(range);
      items = keys.map(bytesOfText).filter((key) => key.startsWith(prefix));
      // Deleted keys leave free rows, which a page must pass.
      const passedRows = Math.max(0, (nextRow || this.#rowCount()) - fromRow);
      examined = Math.min(count, this.#state.keyCount) + Math.floor(passedRows / ROWS_PER_KEY);
      if (nextRow !== 0) return { items, cursor: cursorOfRow(nextRow, generation), examined };
    }
    const from = Math.max(0, cursor - offset);
    if (base === undefined || from >= FIRST_HASH_CURSOR) return { items, cursor: 0, examined };
    const page = base.page(from, count);
    for (const key of page.items) if (key.startsWith(prefix)) items.push(key);
    examined += page.items.length;
    return { items, cursor: page.cursor === 0 ? 0 : page.cursor + offset, examined };
  }

  #applyToKey(effect: KeyEffect, edits?: readonly Edit[]): Collection | undefined {
    const { db, key } = effect;
    const layer = this.#layerOf(db);
    const old = this.#find(layer, key);
    const oldBytes = old === undefined ? 0 : usageIn(db, key, old.value);
    if (
      old !== undefined &&
      effect.kind !== 'set' &&
      effect.kind !== 'drop' &&
      !layer.changes.has(key)
    ) {
      this.copiedBytes += isNative(db, key, old.value)
        ? Math.min(oldBytes, MAX_UNPAGED_BYTES)
        : copiedBytesOf(old.value);
    }
    const changed = this.#changed(old, effect, edits);
    const edited = effect.kind === 'edit' ? (changed!.value as Collection) : undefined;
    const slot = edited !== undefined && isDroppedWhenEmpty(edited) ? undefined : changed;
    if (slot !== old) this.#put(layer, key, slot);
    layer.keyCount += Number(slot !== undefined) - Number(old !== undefined);
    layer.expiringCount += Number(hasTtl(slot)) - Number(hasTtl(old));
    if (db === SUBSCRIPTIONS_DATABASE) {
      // The entry that sets such a note drops it again, so it needs no space.
      if (isFlushNote(effect)) return undefined;
      this.subscriberRecords = undefined;
    }
    if (db === SETTINGS_DATABASE && !isLibraryKey(key)) {
      this.#eventFlags = undefined;
      // Settings count as no growth, because one of them may be the remedy for a full store.
      return undefined;
    }
    const growthBytes = (slot === undefined ? 0 : usageIn(db, key, slot.value)) - oldBytes;
    layer.usedBytes += growthBytes;
    if (db >= REPLACEMENT_DATABASE) {
      this.stagedBytes += Math.max(0, growthBytes);
      return edited;
    }
    // Hidden keys take memory but are outside the quota, so dropping one frees none of it.
    if (growthBytes > 0 || db < REDIS_DATABASES) this.growthBytes += growthBytes;
    return edited;
  }

  #changed(old: Slot | undefined, effect: KeyEffect, edits?: readonly Edit[]): Slot | undefined {
    const lifetime = old ?? ENDLESS;
    switch (effect.kind) {
      case 'set':
        return slotOf(effect.value, effect.keepsTtl ? lifetime : ENDLESS);
      case 'patch': {
        const before = (old?.value ?? '') as StringValue;
        const value = patched(before, effect);
        if (typeof value === 'string' || old?.isOwn === true)
          return slotOf(value, lifetime, old?.isOwn);
        const copiedBytes = value.bytesNotIn(before);
        this.copiedBytes += copiedBytes;
        return slotOf(value, lifetime, copiedBytes >= value.length);
      }
      case 'drop':
        return undefined;
      case 'expire':
        return old && slotOf(old.value, lifetimeOfEffect(effect), old.isOwn);
      case 'copy': {
        // Both keys share the collection from now on, so each forks it before its next edit.
        const from = this.#layerOf(effect.fromDb);
        const source = this.#find(from, effect.fromKey)!;
        if (source.isOwn === true) this.#put(from, effect.fromKey, slotOf(source.value, source));
        this.copiedBytes += copiedBytesOf(source.value);
        return slotOf(source.value, ENDLESS);
      }
      case 'content':
        throw new RangeError('the overlay takes single edits, not their net result');
      case 'edit': {
        const shared = old?.value as Collection | undefined;
        const isOwn = old?.isOwn === true;
        const own = isOwn
          ? shared!
          : deferring(shared?.fork() ?? createCollection(typeOfEdit(effect.edit)));
        if (edits === undefined) applyEdit(own, effect.edit);
        else applyEdits(own, edits);
        return isOwn ? old : slotOf(own, lifetime, true);
      }
    }
  }

  #find(layer: Layer, key: ByteString): Slot | undefined {
    // A command usually looks a key up, and then changes it.
    if (layer === this.#lastLayer && key === this.#lastKey) return this.#lastSlot;
    const slot = layer.changes.size === 0 ? undefined : layer.changes.get(key);
    this.#lastLayer = layer;
    this.#lastKey = key;
    return (this.#lastSlot =
      slot === undefined ? this.#findUnchanged(layer, key) : (slot ?? undefined));
  }

  #findUnchanged(layer: Layer, key: ByteString): RedisEntry | undefined {
    const seen = layer.seen.size === 0 ? undefined : layer.seen.get(key);
    if (seen !== undefined) return seen ?? undefined;
    const entry = this.#findInBase(layer, key);
    if (typeof entry?.value !== 'string' && layer.seen.size < MAX_SEEN_KEYS)
      layer.seen.set(key, entry ?? null);
    return entry;
  }

  #put(layer: Layer, key: ByteString, slot: Slot | undefined): void {
    layer.changes.set(key, slot ?? null);
    this.#lastLayer = layer;
    this.#lastKey = key;
    this.#lastSlot = slot;
  }

  #findInBase({ base, hasNative }: Layer, key: ByteString): RedisEntry | undefined {
    const entry = base?.size ? base.get(key) : undefined;
    if (entry !== undefined || !hasNative) return entry;
    const nativeKey = nativeKeyOf(0, key);
    const found = nativeKey === undefined ? undefined : this.#state.stringOf(nativeKey);
    if (found === undefined) return undefined;
    const expiry = this.#state.expiryOf(nativeKey!);
    const unixMs = expiry === NO_EXPIRY ? undefined : this.#state.unixTimeOf(nativeKey!);
    return slotOf(found, { expiry, unixMs });
  }

  #layerOf(db: number): Layer {
    const known = this.#layers[db];
    if (known !== undefined) return known;
    const base = this.#state.redis.database(db);
    const native = db === 0 ? this.#state : undefined;
    return (this.#layers[db] = {
      base,
      hasNative: db === 0,
      changes: new Map(),
      seen: new Map(),
      keyCount: base.size + (native?.keyCount ?? 0),
      expiringCount: base.expiringCount + (native?.expiringKeyCount ?? 0),
      usedBytes: base.usedBytes + (native?.nativeBytes ?? 0),
    });
  }
}

interface PageRequest {
  readonly db: number;
  readonly cursor: number;
  readonly count: number;
  readonly prefix: ByteString;
}

export interface ExaminedPage extends Page<ByteString> {
  readonly examined: number;
}

/** Whether this value at this key belongs in the native table. */
export function isNative(db: number, key: ByteString, value: RedisValue | undefined): boolean {
  return isString(value) && fitsNativeValue(value) && nativeKeyOf(db, key) !== undefined;
}

function deferring(collection: Collection): Collection {
  return collection.type === 'zset' ? DeferredSortedSet.of(collection) : collection;
}

function emptyLayer(): Layer {
  return {
    base: undefined,
    hasNative: false,
    changes: new Map(),
    seen: new Map(),
    keyCount: 0,
    expiringCount: 0,
    usedBytes: 0,
  };
}

function hasTtl(entry: RedisEntry | undefined): boolean {
  return entry !== undefined && entry.expiry !== NO_EXPIRY;
}

/** The native table stores a number in its key's record, so a counter never grows. */
export function usageIn(db: number, key: ByteString, value: RedisValue): number {
  const mayBeNumber =
    typeof value === 'string' && value.length <= MAX_U64_DIGITS && value.charCodeAt(0) <= DIGIT_9;
  const isNumber = mayBeNumber && parseU64(value) !== undefined && isNative(db, key, value);
  return isNumber ? KEY_OVERHEAD_BYTES + key.length : usageOf(key, value);
}

/** The literal bytes of a pattern may end inside a character, or be no UTF-8 at all. */
function textPrefixOf(prefix: ByteString): string {
  const bytes = prefix.slice(0, MAX_KEY_BYTES);
  for (let cut = 0; cut < 4; cut++) {
    const text = textOfBytes(bytes.slice(0, bytes.length - cut));
    if (text !== undefined) return text;
  }
  return '';
}
