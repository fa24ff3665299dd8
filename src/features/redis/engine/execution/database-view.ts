/** One database as a command sees it: with the user's rights, the limits, and overdue keys removed. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { ENDLESS, isDue, timeLeftMs, type Expiry } from '../../../../core/store/kv/model/expiry.ts';
import {
  MAX_REDIS_KEY_BYTES,
  REPLACEMENT_DATABASE,
  SUBSCRIPTIONS_DATABASE,
  MAX_LONG_TTL_MS,
} from '../../../../core/store/kv/model/format-constants.ts';
import type { Page } from '../../../../core/store/kv/redis/collections/collection.ts';
import type {
  Collection,
  CollectionOf,
  CollectionType,
  Edit,
  Effect,
  RedisValue,
} from '../../../../core/store/kv/redis/model/effect.ts';
import { copiedBytesOf } from '../../../../core/store/kv/redis/directory/record.ts';
import type { RedisEntry } from '../../../../core/store/kv/redis/redis-data.ts';
import { MAX_FLUSHED_NATIVE_KEYS, MAX_VALUE_BYTES } from '../../../../core/base/limits.ts';
import { bytesIn, conversionWork, type Indexable } from '../commands/common/costs.ts';
import type { Database, Meter, Ttl } from '../model/command.ts';
import { DiscardError, wrongType } from '../model/errors.ts';
import { WORK_PER_CHANGE } from './budget.ts';
import { arePackable, packed } from './packed-edits.ts';
import { isNative, type RedisOverlay } from './redis-overlay.ts';
import { checkValueSize } from './size-limits.ts';
import {
  checkDatabase,
  checkName,
  checkWriter,
  mayUse,
  mayUseDatabase,
  type Rights,
} from '../model/rights.ts';
import {
  fieldExpiriesOf,
  isCollection,
  isString,
  lifetimeOfField,
} from '../../../../core/store/kv/redis/model/values.ts';
import {
  MAX_UNPAGED_BYTES,
  type StringValue,
} from '../../../../core/store/kv/model/paged-string.ts';

/** What a view needs from the command, script or EXEC that uses it. */
export interface ViewOwner extends Meter {
  readonly overlay: RedisOverlay;
  /** The log time by the leader's clock. */
  readonly logMs: number;
  /** Adds work to the budget, for a step that is certain to end in a change. */
  earn(work: number): void;
  /** Discards the unit now if further effects of this size would exceed a limit. */
  expectChanges(sizeBytes: number): void;
  /** Counts a hit or a miss, if the running command only reads. */
  noteLookup(key: ByteString, isFound: boolean): void;
  random(): number;
  /** Reports that a command has fetched the value of a key, for the LRU policies. */
  noteUse(db: number, key: ByteString): void;
  emit(effect: Effect): Collection | undefined;
  /** Emits further edits of the key that `emit` has just edited. They are charged before they are applied. */
  emitFurther(db: number, key: ByteString, edits: readonly Edit[]): Collection;
  /** Removes a key whose deadline has passed. Returns false if the key must count as existing. */
  removeOverdue(db: number, key: ByteString, expiry: Expiry): boolean;
  /** Ends the overdue fields of a hash. `expiry` is the earliest of their deadlines. */
  endOverdueFields(db: Database, key: ByteString, expiry: Expiry, oldSize: number): void;
}

const LOOKUP_WORK = 20;
/** A page costs less for a key that it passes than for one that has the prefix. */
const EXAMINED_KEY_WORK = 5;
const LISTED_KEY_WORK = 10;
const QUEUE_KEY_WORK = 50;
/** The expiry of a field changes two further trees. */
const FIELD_EXPIRY_WORK = 200;
const PACKED_ELEMENT_WORK = 50;
const BYTES_PER_WORK = 32;
/** SWAPDB also examines the keys that it does not move, and earns the work for that as it goes. */
const SWAPPED_KEY_WORK = 200;
/** The memory of a string that SWAPDB moves, besides its key and value. */
const MOVED_KEY_BYTES = 64;
const MAX_PAGE_KEYS = 10_000;
/** A page of queues has this many keys and consumer groups, which takes a few milliseconds. */
const QUEUE_PAGE_COST = 5_000;
const RANDOM_KEY_ATTEMPTS = 16;
/** A sample favours a native key that follows many free rows, so a small database is listed instead. */
const MAX_LISTED_RANDOM_KEYS = 64;

export class DatabaseView implements Database {
  readonly index: number;
  readonly #owner: ViewOwner;
  readonly #rights: Rights;

  constructor(index: number, owner: ViewOwner, rights: Rights) {
    this.index = index;
    this.#owner = owner;
    this.#rights = rights;
  }

  counts(): ReturnType<Database['counts']> {
    this.#checkAccess('');
    return this.#owner.overlay.counts(this.index);
  }

  get(key: ByteString): RedisValue | undefined {
    const value = this.#find(key)?.value;
    if (value !== undefined) this.#owner.noteUse(this.index, key);
    return value;
  }

  peek(key: ByteString): RedisValue | undefined {
    return this.#find(key)?.value;
  }

  has(key: ByteString): boolean {
    return this.#find(key) !== undefined;
  }

  string(key: ByteString): ByteString | undefined {
    const value = this.stringView(key);
    return typeof value === 'object' ? bytesIn(this.#owner, value) : value;
  }

  stringView(key: ByteString): StringValue | undefined {
    const value = this.get(key);
    if (isCollection(value)) throw wrongType();
    return value;
  }

  collection<Type extends CollectionType>(
    key: ByteString,
    type: Type,
  ): CollectionOf<Type> | undefined {
    const value = this.get(key);
    if (value === undefined) return undefined;
    if (typeof value === 'string' || value.type !== type) throw wrongType();
    return value as CollectionOf<Type>;
  }

  ttl(key: ByteString, field?: ByteString): Ttl | undefined {
    const entry = this.#find(key);
    const { expiry, unixMs } =
      field === undefined ? (entry ?? ENDLESS) : lifetimeOfField(entry?.value, field);
    const ms = timeLeftMs(expiry, this.#owner.logMs);
    return ms === undefined ? undefined : { ms, unixMs };
  }

  set(key: ByteString, value: ByteString, ttl?: number | Ttl | 'keep'): void {
    checkValueSize(value.length);
    const keptTtl = this.#dropCollection(key);
    const keepsTtl = ttl === 'keep';
    this.#write({ kind: 'set', db: this.index, key, value, keepsTtl });
    const newTtl = keepsTtl ? keptTtl : ttl;
    if (newTtl !== undefined) this.expire(key, newTtl);
  }

  patch(key: ByteString, offset: number, bytes: ByteString, count = bytes.length): number {
    const restLength = Math.max(0, (this.stringView(key)?.length ?? 0) - offset - count);
    const length = offset + bytes.length + restLength;
    const replacedCount = count === bytes.length ? undefined : count;
    checkValueSize(length);
    // Every node copies a short string whole, and about that much of a long one on average.
    const copiedBytes = replacedCount === undefined ? Math.min(length, MAX_UNPAGED_BYTES) : length;
    this.#owner.earn(copiedBytes >> 2);
    this.#owner.charge(copiedBytes >> 4);
    this.#write({ kind: 'patch', db: this.index, key, offset, bytes, replacedCount });
    return length;
  }

  expire(key: ByteString, ttl: number | Ttl | undefined): void {
    if (this.has(key)) this.#write(expireEffect(this.index, key, ttl));
  }

  delete(key: ByteString): boolean {
    if (!this.has(key)) return false;
    this.#write({ kind: 'drop', db: this.index, key, isExpired: false });
    return true;
  }

  copy(key: ByteString, target: Database, targetKey: ByteString): void {
    const value = this.get(key);
    if (value === undefined || (target.index === this.index && targetKey === key)) return;
    const ttl = this.ttl(key);
    if (isString(value) && value.length <= MAX_UNPAGED_BYTES) {
      target.set(targetKey, bytesIn(this.#owner, value), ttl);
      return;
    }
    // This also checks the rights on the target.
    target.delete(targetKey);
    this.#write({
      kind: 'copy',
      db: target.index,
      key: targetKey,
      fromDb: this.index,
      fromKey: key,
    });
    if (ttl !== undefined) target.expire(targetKey, ttl);
  }

  edit<Type extends CollectionType>(key: ByteString, type: Type, edit: Edit): CollectionOf<Type> {
    const old = this.collection(key, type);
    const oldSize = old?.size ?? 0;
    const oldForm = formOf(old);
    this.#admit(edit);
    const edited = this.#write({ kind: 'edit', db: this.index, key, edit })!;
    // Each new field earns a script as much work as an edit of its own would.
    if (edit.kind === 'hashPutAll') this.#owner.earn(WORK_PER_CHANGE * (edited.size - oldSize - 1));
    this.#chargeConversion(edited, oldForm);
    return edited as CollectionOf<Type>;
  }

  editAll(key: ByteString, type: CollectionType, singles: readonly Edit[]): number {
    let edits = singles;
    if (arePackable(singles, () => this.collection(key, type)?.size ?? 0)) {
      this.#owner.earn(WORK_PER_CHANGE * singles.length);
      // One large charge would count as a step that the clock cannot interrupt.
      for (let left = singles.length; left > 0; left--) this.#owner.charge(PACKED_ELEMENT_WORK);
      edits = packed(singles);
    }
    const first: Collection = this.edit(key, type, edits[0]!);
    if (edits.length === 1) return first.size;
    const [further, oldForm] = [edits.slice(1), formOf(first)];
    for (const edit of further) this.#admit(edit);
    const edited = this.#owner.emitFurther(this.index, key, further);
    this.#chargeConversion(edited, oldForm);
    return edited.size;
  }

  clear(): void {
    if (this.counts().keyCount === 0) return;
    const nativeKeys = this.index === 0 ? this.#nativeKeys() : [];
    if (nativeKeys === undefined) {
      this.#clearWithNativeKeys();
      return;
    }
    for (const key of nativeKeys) this.delete(key);
    this.#write({ kind: 'clear', db: this.index });
  }

  /** Native keys must stay in database 0, so the strings that can have one move by themselves. */
  swap(other: DatabaseView): void {
    this.#checkAccess('');
    other.#checkAccess('');
    if (other.index === this.index) return;
    const hasNative = this.index === 0 || other.index === 0;
    if (hasNative) this.#owner.expectChanges(this.#owner.overlay.minNativeBytes(this.#owner.logMs));
    const leaving = hasNative ? this.#takeNativeStrings() : [];
    const arriving = hasNative ? other.#takeNativeStrings() : [];
    this.#write({ kind: 'swap', db: this.index, otherDb: other.index });
    for (const { key, value, ttl } of leaving) other.set(key, value, ttl);
    for (const { key, value, ttl } of arriving) this.set(key, value, ttl);
  }

  page(cursor: number, count: number, prefix: ByteString): Page<ByteString> {
    this.#checkAccess(prefix);
    const limit = Math.max(1, Math.min(count, MAX_PAGE_KEYS));
    const page = this.#owner.overlay.page(this.index, cursor, limit, prefix);
    const keyWork = page.examined * EXAMINED_KEY_WORK + page.items.length * LISTED_KEY_WORK;
    this.#owner.charge(LOOKUP_WORK + keyWork);
    return page;
  }

  queuePage(cursor: number, prefix: ByteString): ReturnType<Database['queuePage']> {
    const { index } = this;
    const isOpen = mayUseDatabase(this.#rights, index);
    const page = isOpen ? this.#owner.overlay.queuePage(index, cursor, QUEUE_PAGE_COST) : undefined;
    if (page === undefined) return { items: [], cursor: 0 };
    this.#owner.charge(LOOKUP_WORK + page.cost * QUEUE_KEY_WORK);
    const items = page.items.filter(
      ({ key }) => key.startsWith(prefix) && mayUse(this.#rights, index, key),
    );
    return { items, cursor: page.cursor };
  }

  withoutOverdue(keys: readonly ByteString[]): readonly ByteString[] {
    const { overlay, logMs } = this.#owner;
    if (!overlay.mayHaveOverdue(logMs)) return keys;
    this.#owner.charge(keys.length * LISTED_KEY_WORK);
    return keys.filter(
      (key) => !isDue(overlay.nextDeadlineOf(this.index, key), logMs) || this.has(key),
    );
  }

  randomKey(): ByteString | undefined {
    const { keyCount } = this.counts();
    if (keyCount === 0) return undefined;
    const attemptCount = keyCount > MAX_LISTED_RANDOM_KEYS ? RANDOM_KEY_ATTEMPTS : 0;
    for (let attempt = 0; attempt < attemptCount; attempt++) {
      const key = this.#owner.overlay.sampleKey(this.index, this.#owner.random());
      if (key !== undefined && this.has(key)) return key;
    }
    const keys: ByteString[] = [];
    for (const key of this.#allKeys()) {
      if (this.has(key) && keys.push(key) === MAX_LISTED_RANDOM_KEYS) break;
    }
    return keys[Math.floor(this.#owner.random() * keys.length)];
  }

  #find(key: ByteString): RedisEntry | undefined {
    this.#checkAccess(key);
    if (key.length > MAX_REDIS_KEY_BYTES) throw keyTooLong(key);
    const owner = this.#owner;
    const entry = owner.overlay.find(this.index, key);
    // Reading a native value converts it, unless it is long.
    const length = typeof entry?.value === 'string' ? entry.value.length : 0;
    const valueLength = length > MAX_UNPAGED_BYTES ? 0 : length;
    const copiedWork =
      length > 0 ? Math.floor(valueLength / BYTES_PER_WORK) : copiedBytesOf(entry?.value) >> 7;
    owner.charge(LOOKUP_WORK + (key.length >> 2) + copiedWork);
    owner.noteLookup(key, entry !== undefined && !isDue(entry.expiry, owner.logMs));
    if (entry === undefined) return undefined;
    if (!isDue(entry.expiry, owner.logMs)) return this.#withoutOverdueFields(key, entry);
    // Only a clock entry ends a gateway's record, because its renewal may be waiting (V15).
    if (this.index === SUBSCRIPTIONS_DATABASE) return entry;
    // The same holds for the lease of a replacement, whose staged keys must end with it (G50).
    if (this.index === REPLACEMENT_DATABASE) return entry;
    return owner.removeOverdue(this.index, key, entry.expiry)
      ? undefined
      : this.#withoutOverdueFields(key, entry);
  }

  #withoutOverdueFields(key: ByteString, entry: RedisEntry): RedisEntry | undefined {
    const deadline = fieldExpiriesOf(entry.value)?.nextDeadline;
    if (deadline === undefined || !isDue(deadline, this.#owner.logMs)) return entry;
    this.#owner.endOverdueFields(this, key, deadline, (entry.value as Collection).size);
    return this.#owner.overlay.find(this.index, key);
  }

  /**
   * Drops a collection that a string is about to replace, and returns its TTL. Gateways learn of
   * drops but not of strings, and a client that is blocked on a stream must wake up.
   */
  #dropCollection(key: ByteString): Ttl | undefined {
    if (!isCollection(this.get(key))) return undefined;
    const ttl = this.ttl(key);
    this.delete(key);
    return ttl;
  }

  #admit(edit: Edit): void {
    // A stream entry packs several values, and XADD has checked it against a limit of its own.
    if (edit.kind !== 'streamAdd') checkEdit(edit);
    if (edit.kind === 'hashExpire' || edit.kind === 'hashPutExpiring') {
      this.#owner.earn(FIELD_EXPIRY_WORK);
      this.#owner.charge(FIELD_EXPIRY_WORK);
    }
  }

  /** A conversion visits the elements of the flat form, and every node repeats it. */
  #chargeConversion(edited: Collection, oldForm: Indexable['form']): void {
    if (formOf(edited) !== oldForm) this.#owner.charge(conversionWork(edited as Indexable));
  }

  /** Returns undefined if there are too many to delete them one by one. */
  #nativeKeys(): readonly ByteString[] | undefined {
    const keys: ByteString[] = [];
    let sizeBytes = 0;
    for (const key of this.#owner.overlay.nativeKeys()) {
      sizeBytes += key.length;
      if (keys.push(key) > MAX_FLUSHED_NATIVE_KEYS || sizeBytes > MAX_VALUE_BYTES) return undefined;
    }
    return keys;
  }

  #clearWithNativeKeys(): void {
    checkWriter(this.#rights);
    this.#write({ kind: 'clear', db: 0, hasNative: true });
  }

  /** Deletes and returns the strings whose keys would be native keys in database 0. */
  #takeNativeStrings(): { key: ByteString; value: ByteString; ttl: Ttl | undefined }[] {
    const strings = [];
    for (const key of this.#allKeys()) {
      this.#owner.earn(SWAPPED_KEY_WORK + key.length);
      const value = this.get(key);
      if (!isString(value) || !isNative(0, key, value)) continue;
      this.#owner.allocate(MOVED_KEY_BYTES + key.length + value.length);
      strings.push({ key, value: value.slice(), ttl: this.ttl(key) });
      // The overlay remembers only the last lookup, so deleting the key later would read it again.
      this.delete(key);
    }
    return strings;
  }

  *#allKeys(): Generator<ByteString> {
    let cursor = 0;
    do {
      const page = this.page(cursor, MAX_PAGE_KEYS, '');
      yield* page.items;
      cursor = page.cursor;
    } while (cursor !== 0);
  }

  #write(effect: Effect): Collection | undefined {
    checkWriter(this.#rights);
    return this.#owner.emit(effect);
  }

  #checkAccess(name: ByteString): void {
    checkDatabase(this.#rights, this.index);
    checkName(this.#rights, name);
  }
}

export function keyTooLong({ length }: ByteString): DiscardError {
  return new DiscardError(
    `ERR a key or channel in omnikv has at most ${MAX_REDIS_KEY_BYTES} bytes, not ${length}`,
  );
}

function formOf(collection: Collection | undefined): Indexable['form'] {
  const isAlwaysFlat =
    collection === undefined || collection.type === 'list' || collection.type === 'stream';
  return isAlwaysFlat ? 'flat' : collection.form;
}

/** Checks every string of an edit against the limit on values. */
function checkEdit(part: unknown): void {
  if (typeof part === 'string') checkValueSize(part.length);
  else if (typeof part === 'object' && part !== null) {
    for (const name in part) checkEdit((part as Record<string, unknown>)[name]);
  }
}

/** `ttl` is a number of milliseconds, a `Ttl`, or undefined to remove the expiry. */
function expireEffect(db: number, key: ByteString, ttl: number | Ttl | undefined): Effect {
  if (ttl === undefined) return { kind: 'expire', db, key, ttlMs: undefined, unixMs: undefined };
  const givenMs = typeof ttl === 'number' ? ttl : ttl.ms;
  const ttlMs = Math.min(Math.max(1, Math.ceil(givenMs)), MAX_LONG_TTL_MS);
  const keepsTime = typeof ttl !== 'number' && givenMs <= MAX_LONG_TTL_MS;
  return { kind: 'expire', db, key, ttlMs, unixMs: keepsTime ? ttl.unixMs : undefined };
}
