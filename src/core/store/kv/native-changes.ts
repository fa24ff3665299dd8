/**
 * Collects what the effects of one entry do to a native table, and writes it at the end. An entry thus
 * reports each key at most once, and a key that exists before and after keeps its row.
 */

import { ENDLESS, type Lifetime } from './model/expiry.ts';
import { TABLE_SWAP_LEVEL } from './model/format-constants.ts';
import type { StringValue } from './model/paged-string.ts';
import { valueOfBytes } from './redis/native-keys.ts';
import type { Store } from './store.ts';

type NativeChange =
  /** `value` is undefined if only the expiry has changed. */
  | { readonly kind: 'kept'; readonly value: StringValue | undefined; readonly lifetime: Lifetime }
  | { readonly kind: 'removed'; readonly isExpired: boolean };

const FLUSHED: NativeChange = { kind: 'removed', isExpired: false };
/** An effect counts as one step, and as another for each such amount of its bytes. */
export const STEP_BYTES = 2_048;
const FREED_ROWS_PER_STEP = 16;

/** A key is undefined if a Redis key has no native name. The table then has nothing for it. */
export class NativeChanges {
  readonly #store: Store;
  /** The order of first change determines the rows that new keys get (O12). */
  readonly #changes = new Map<string, NativeChange>();
  /** Whether a flush has deleted the keys that are not in `#changes`. */
  #isFlushed = false;

  constructor(store: Store) {
    this.#store = store;
  }

  get isEmpty(): boolean {
    return this.#changes.size === 0 && !this.#isFlushed;
  }

  lifetimeOf(key: string | undefined): Lifetime {
    if (key === undefined) return ENDLESS;
    const change = this.#changeOf(key);
    if (change === undefined)
      return { expiry: this.#store.expiryOf(key), unixMs: this.#store.unixTimeOf(key) };
    return change.kind === 'kept' ? change.lifetime : ENDLESS;
  }

  get(key: string | undefined): StringValue | undefined {
    if (key === undefined) return undefined;
    const change = this.#changeOf(key);
    if (change?.kind === 'removed') return undefined;
    const value = change?.value ?? this.#store.stringOf(key);
    return typeof value === 'object' ? value.detached() : value;
  }

  set(key: string, value: StringValue, lifetime: Lifetime): void {
    this.#changes.set(key, { kind: 'kept', value, lifetime });
  }

  remove(key: string | undefined, isExpired: boolean): void {
    if (key === undefined || !this.#has(key)) return;
    this.#changes.set(key, { kind: 'removed', isExpired });
  }

  expire(key: string | undefined, lifetime: Lifetime): void {
    if (key === undefined || !this.#has(key)) return;
    const change = this.#changes.get(key);
    const value = change?.kind === 'kept' ? change.value : undefined;
    this.#changes.set(key, { kind: 'kept', value, lifetime });
  }

  flush(): void {
    this.#changes.clear();
    this.#isFlushed = true;
  }

  /** Writes the changes, after which this object must not be used. It yields counts of steps done. */
  *commit(index: number, level: number): Generator<number, void> {
    const [store, changes] = [this.#store, this.#changes];
    if (this.#isFlushed && level >= TABLE_SWAP_LEVEL)
      store.flush(index, (key) => changes.get(key)?.kind === 'kept');
    else if (this.#isFlushed) {
      for (const count of store.flushKeepingRows(index, changes)) yield count / FREED_ROWS_PER_STEP;
    }
    for (const [key, change] of changes) {
      if (change.kind === 'removed') store.remove(key, index, change.isExpired);
      else if (change.value === undefined) store.setLifetime(key, change.lifetime);
      else {
        const { value, lifetime } = change;
        const stored = typeof value === 'string' ? valueOfBytes(value) : value;
        store.setWithLifetime(key, stored, index, lifetime);
      }
      yield change.kind === 'kept' ? 1 + copiedBytesOf(change.value) / STEP_BYTES : 1;
    }
  }

  #changeOf(key: string): NativeChange | undefined {
    // A lookup in a `Map`, even an empty one, makes V8 copy a new string into the old generation.
    const change = this.#changes.size === 0 ? undefined : this.#changes.get(key);
    return change ?? (this.#isFlushed ? FLUSHED : undefined);
  }

  #has(key: string): boolean {
    const change = this.#changeOf(key);
    return change === undefined ? this.#store.has(key) : change.kind === 'kept';
  }
}

function copiedBytesOf(value: StringValue | undefined): number {
  return typeof value === 'string' || value?.isInEntry === true ? value.length : 0;
}
