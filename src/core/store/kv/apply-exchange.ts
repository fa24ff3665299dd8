/**
 * Applies an `exchange` effect: the selected keys of one database move into the staging area, and the
 * staged keys take their place (G48). Every key keeps its deadline. The order of the moves depends
 * only on the state, so new native keys get the same rows on all nodes (O12).
 *
 * From feature level 8 on, the native strings of database 0 are staged in a table of their own. If all
 * native keys are selected, the two tables are swapped (O16).
 */

import {
  arrayOfBytes,
  bytesOfText,
  textOfBytes,
  type ByteString,
} from '../../base/codec/byte-string.ts';
import { REPLACEMENT_DATABASE, TABLE_SWAP_LEVEL } from './model/format-constants.ts';
import type { Value } from './model/value.ts';
import type { Database } from './redis/database.ts';
import { copiedBytesOf } from './redis/directory/record.ts';
import type { Exchange, RedisValue } from './redis/model/effect.ts';
import { bytesOfValue, fitsNativeValue, nativeKeyOf, valueOfBytes } from './redis/native-keys.ts';
import type { RedisData } from './redis/redis-data.ts';
import { keptNoteOf, KINDS_NOTE, stagingOf } from './redis/replacement.ts';
import type { Store } from './store.ts';
import { isString } from './redis/model/values.ts';

/** The state that Redis effects change. */
export interface EffectTarget {
  readonly store: Store;
  /** The native strings in the staging area. It is empty below feature level 8. */
  readonly staged: Store;
  readonly redis: RedisData;
  readonly level: number;
}

/** Each value is the number of bytes that were copied for one key. */
type Steps = Generator<number, void>;

const PAGE_KEYS = 256;
/** Checking the types of a page's keys takes about as long as copying this much. */
const PASSED_PAGE_BYTES = 64 * 1_024;

export class ExchangeApplier {
  readonly #store: Store;
  /** Undefined unless this exchange uses the staged table. */
  readonly #staged: Store | undefined;
  readonly #redis: RedisData;
  readonly #effect: Exchange;
  readonly #index: number;
  readonly #incoming: Database;
  readonly #kept: RedisValue | undefined;
  readonly #incomingKinds: RedisValue | undefined;

  constructor({ store, staged, redis, level }: EffectTarget, effect: Exchange, index: number) {
    this.#store = store;
    this.#staged = effect.db === 0 && level >= TABLE_SWAP_LEVEL ? staged : undefined;
    this.#redis = redis;
    this.#effect = effect;
    this.#index = index;
    this.#incoming = redis.writable(stagingOf(effect.db));
    const notes = redis.database(REPLACEMENT_DATABASE);
    this.#kept = notes.get(keptNoteOf(effect.db))?.value;
    this.#incomingKinds = notes.get(KINDS_NOTE)?.value;
  }

  *steps(): Steps {
    const { db, prefix, isNativeOnly } = this.#effect;
    const isWhole = prefix === '' && !isNativeOnly && this.#kept === undefined;
    const staged = this.#staged;
    if (staged !== undefined) yield* this.#completeTable(staged);
    if (isWhole) this.#redis.swap(db, stagingOf(db));
    else yield* this.#takeRedisKeys();
    if (staged !== undefined) yield* this.#exchangeTables(staged);
    else if (db === 0) yield* this.#takeNativeKeys();
    if (!isWhole) yield* this.#putStagedKeys();
    else if (db === 0 && staged === undefined) yield* this.#putNativeKeys();
  }

  /** Adds the strings that were staged before the level rose, and gives the values their noted kinds. */
  *#completeTable(staged: Store): Steps {
    yield* this.#putNativeKeys();
    const kinds = this.#incomingKinds;
    this.#redis.writable(REPLACEMENT_DATABASE).remove(KINDS_NOTE);
    if (typeof kinds !== 'object' || kinds.type !== 'hash') return;
    for (const [key] of kinds.entries()) {
      const name = nativeKeyOf(0, key);
      const bytes = name === undefined ? undefined : staged.stringOf(name)?.slice();
      if (bytes !== undefined) staged.set(name!, this.#valueOf(key, bytes), this.#index, 'keep');
      yield bytes?.length ?? 0;
    }
  }

  *#exchangeTables(staged: Store): Steps {
    const [store, kept] = [this.#store, this.#kept];
    let selectsAll = this.#effect.prefix === '';
    for (const key of typeof kept === 'object' && kept.type === 'set' ? kept.members() : []) {
      selectsAll &&= !hasNative(store, key) && !hasNative(staged, key);
      yield 0;
    }
    if (selectsAll) {
      store.exchange(staged, this.#index);
      return;
    }
    const incoming = staged.take();
    const index = this.#index;
    // The keys leave `incoming` as they arrive, so that the memory never holds a third copy.
    const arrive = (name: string): number => {
      const sizeBytes = copyNative(name, incoming, store, index);
      incoming.remove(name, index);
      return sizeBytes;
    };
    yield* this.#forSelected(store, (name) => {
      const sizeBytes = copyNative(name, store, staged, index);
      // A key that stays native is overwritten, so that it keeps its row and is reported once.
      if (incoming.has(name)) return sizeBytes + arrive(name);
      this.#removeNative(name);
      return sizeBytes;
    });
    yield* this.#forSelected(incoming, arrive);
  }

  *#forSelected({ rows }: Store, visit: (name: string) => number): Steps {
    for (let row = 0; row < rows.rowCount; row++) {
      if ((row + 1) % PAGE_KEYS === 0) yield PASSED_PAGE_BYTES;
      const name = rows.keyOf(row);
      if (name !== undefined && this.#isSelected(bytesOfText(name))) yield visit(name);
    }
  }

  *#putStagedKeys(): Steps {
    for (const key of namesOf(this.#incoming)) {
      if (!this.#isSelected(key)) yield 0;
      else yield this.#putNative(key) ?? move(key, this.#incoming, this.#live());
    }
  }

  /** Moves those incoming keys that belong in a native table. */
  *#putNativeKeys(): Steps {
    let cursor = 0;
    do {
      const page = this.#incoming.stringPage(cursor, PAGE_KEYS);
      for (const key of page.items) yield this.#putNative(key) ?? 0;
      yield PASSED_PAGE_BYTES;
      ({ cursor } = page);
    } while (cursor !== 0);
  }

  *#takeRedisKeys(): Steps {
    const { db, isNativeOnly } = this.#effect;
    this.#redis.renew(stagingOf(db));
    for (const key of namesOf(this.#live())) {
      const leaves = this.#isSelected(key) && (!isNativeOnly || this.#isIncoming(key));
      yield leaves ? move(key, this.#live(), this.#outgoing()) : 0;
    }
  }

  /** A key that stays native is overwritten, so that it keeps its row and is reported once. */
  *#takeNativeKeys(): Steps {
    const store = this.#store;
    this.#redis.writable(REPLACEMENT_DATABASE).remove(KINDS_NOTE);
    for (let row = 0; row < store.rows.rowCount; row++) {
      const name = store.rows.keyOf(row);
      if (name === undefined || !this.#isSelected(bytesOfText(name))) {
        yield 0;
        continue;
      }
      const oldBytes = this.#copyOut(name);
      const newBytes = this.#putNative(bytesOfText(name));
      if (newBytes === undefined) this.#removeNative(name);
      yield oldBytes + (newBytes ?? 0);
    }
  }

  /** A collection or large string of this name arrives first, so that watches see that the key exists (W11). */
  #removeNative(name: string): void {
    const [key, live] = [bytesOfText(name), this.#live()];
    if (live !== this.#incoming && this.#incoming.get(key) !== undefined)
      move(key, this.#incoming, live);
    this.#store.remove(name, this.#index);
  }

  #copyOut(name: string): number {
    const store = this.#store;
    const { value } = store.get(name)!;
    const [key, bytes] = [bytesOfText(name), bytesOfValue(value)];
    const lifetime = { expiry: store.expiryOf(name), unixMs: store.unixTimeOf(name) };
    this.#outgoing().put(key, bytes, lifetime);
    if (value.kind !== valueOfBytes(bytes).kind) {
      const edit = { kind: 'hashPut', field: key, value: value.kind } as const;
      this.#redis.writable(REPLACEMENT_DATABASE).edit(KINDS_NOTE, [edit]);
    }
    return bytes.length;
  }

  /** Moves a staged string into its native table, or returns undefined if none belongs there. */
  #putNative(key: ByteString): number | undefined {
    const name = nativeKeyOf(this.#effect.db, key);
    if (name === undefined) return undefined;
    const entry = this.#incoming.get(key);
    if (entry === undefined || !isString(entry.value) || !fitsNativeValue(entry.value))
      return undefined;
    const value = this.#valueOf(key, entry.value.slice());
    (this.#staged ?? this.#store).setWithLifetime(name, value, this.#index, entry);
    // After a swap, the incoming database is the live one, whose sums must follow the change.
    const live = this.#live();
    if (this.#staged !== undefined || !live.remove(key)) this.#incoming.remove(key);
    return entry.value.length;
  }

  #valueOf(key: ByteString, bytes: ByteString): Value {
    const kinds = this.#incomingKinds;
    const kind = typeof kinds === 'object' && kinds.type === 'hash' ? kinds.get(key) : undefined;
    if (kind === undefined) return valueOfBytes(bytes);
    const text = kind === 'text' ? textOfBytes(bytes) : undefined;
    return text === undefined
      ? { kind: 'bytes', value: arrayOfBytes(bytes) }
      : { kind: 'text', value: text };
  }

  #isIncoming(key: ByteString): boolean {
    return this.#incoming.get(key) !== undefined || hasNative(this.#staged, key);
  }

  #isSelected(key: ByteString): boolean {
    const kept = this.#kept;
    if (!key.startsWith(this.#effect.prefix)) return false;
    return !(typeof kept === 'object' && kept.type === 'set' && kept.has(key));
  }

  /**
   * `writable` tells the store that its cached totals, such as the used bytes, are out of date. The node
   * may read and cache them again between two steps, so each change must call it anew.
   */
  #live(): Database {
    return this.#redis.writable(this.#effect.db);
  }

  #outgoing(): Database {
    return this.#redis.writable(stagingOf(this.#effect.db));
  }
}

function copyNative(name: string, from: Store, to: Store, index: number): number {
  const { value } = from.get(name)!;
  const lifetime = { expiry: from.expiryOf(name), unixMs: from.unixTimeOf(name) };
  to.setWithLifetime(name, value, index, lifetime);
  return value.kind === 'u64' ? 0 : value.value.length;
}

function hasNative(store: Store | undefined, key: ByteString): boolean {
  const name = nativeKeyOf(0, key);
  return name !== undefined && store?.has(name) === true;
}

/** The caller may remove the keys that it has been given. */
function* namesOf(database: Database): Generator<ByteString, void> {
  let cursor = 0;
  do {
    const page = database.page(cursor, PAGE_KEYS);
    yield* page.items;
    ({ cursor } = page);
  } while (cursor !== 0);
}

function move(key: ByteString, from: Database, to: Database): number {
  const entry = from.get(key)!;
  from.remove(key);
  to.put(key, entry.value, entry);
  return key.length + copiedBytesOf(entry.value);
}
