/** Collects changes on top of the store, so that they can be measured, discarded or committed. */

import { utf8SizeBytes } from '../../../base/codec/utf8.ts';
import { expiryOfTtl, type Expiry, type TtlChange } from '../model/expiry.ts';
import { KEY_OVERHEAD_BYTES } from '../model/format-constants.ts';
import { valueSizeBytes, type Value, type VersionedValue } from '../model/value.ts';
import type { KeySpace } from '../model/key-space.ts';

interface Change {
  /** The new value, `removed`, or `unchanged` if only the expiry has changed. */
  readonly content: VersionedValue | 'removed' | 'unchanged';
  readonly ttl: TtlChange;
}

type ReadableKeys = Pick<KeySpace, 'get' | 'expiryOf'>;

export class StoreOverlay implements KeySpace {
  readonly #base: ReadableKeys;
  /**
   * A Map keeps the order of first change, which determines the slots ("rows") that new keys get in
   * the store, and so the digests of snapshots (O12).
   */
  readonly #changes = new Map<string, Change>();

  constructor(base: ReadableKeys) {
    this.#base = base;
  }

  get(key: string): VersionedValue | undefined {
    const content = this.#changes.get(key)?.content ?? 'unchanged';
    if (content === 'unchanged') return this.#base.get(key);
    return content === 'removed' ? undefined : content;
  }

  expiryOf(key: string): Expiry {
    const ttl = this.#ttlOf(key);
    return ttl === 'keep' ? this.#base.expiryOf(key) : expiryOfTtl(ttl);
  }

  set(key: string, value: Value, version: number, ttl: TtlChange): void {
    const content = { value, version };
    this.#changes.set(key, { content, ttl: ttl === 'keep' ? this.#ttlOf(key) : ttl });
  }

  touch(key: string, ttlMs: number | undefined): boolean {
    if (this.get(key) === undefined) return false;
    this.#changes.set(key, { content: this.#changes.get(key)?.content ?? 'unchanged', ttl: ttlMs });
    return true;
  }

  remove(key: string): boolean {
    if (this.get(key) === undefined) return false;
    this.#changes.set(key, { content: 'removed', ttl: undefined });
    return true;
  }

  /** By how much a commit would change the usage under the quota. */
  get growthBytes(): number {
    let growthBytes = 0;
    for (const [key, { content }] of this.#changes) {
      if (content === 'unchanged') continue;
      if (content !== 'removed') growthBytes += usageOf(key, content);
      const old = this.#base.get(key);
      if (old !== undefined) growthBytes -= usageOf(key, old);
    }
    return growthBytes;
  }

  /**
   * Writes the changes to `store`, which must be the base. Each key is written once, so a key that
   * exists before and after keeps its row.
   */
  commit(store: KeySpace, index: number): void {
    for (const [key, { content, ttl }] of this.#changes) {
      if (content === 'removed') store.remove(key, index);
      else if (content !== 'unchanged') store.set(key, content.value, content.version, ttl);
      else if (ttl !== 'keep') store.touch(key, ttl);
    }
  }

  #ttlOf(key: string): TtlChange {
    const change = this.#changes.get(key);
    return change === undefined ? 'keep' : change.ttl;
  }
}

/**
 * What one key counts under the quota; the store tracks the sum. A numeric value is included in
 * KEY_OVERHEAD_BYTES.
 */
function usageOf(key: string, { value }: VersionedValue): number {
  const valueBytes = value.kind === 'u64' ? 0 : valueSizeBytes(value);
  return KEY_OVERHEAD_BYTES + utf8SizeBytes(key)! + valueBytes;
}
