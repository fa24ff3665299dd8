/**
 * Collects the overdue keys that a batch of reads meets. The batch treats them as missing, so that
 * one attempt finds all of them, and its results are then thrown away (G14).
 */

import type { ByteString } from '../../../base/codec/byte-string.js';
import type { Expiry } from '../../kv/model/expiry.js';

export interface DatabaseKey {
  readonly db: number;
  readonly key: ByteString;
}

/** An attempt ends once it has found this many keys. A long key counts as several. */
const MAX_KEY_COUNT = 16_384;
const BYTES_PER_COUNT = 256;

export class OverdueKeys {
  #keys: DatabaseKey[] = [];
  #count = 0;
  #cutoffMs = Infinity;

  get keys(): readonly DatabaseKey[] {
    return this.#keys;
  }

  get isFull(): boolean {
    return this.#count >= MAX_KEY_COUNT;
  }

  /**
   * Starts an attempt. A key whose deadline is not below `cutoffMs` counts as existing. Such a key
   * was alive when the read arrived, and a read that waited for every new deadline might never end.
   */
  begin(cutoffMs: number): void {
    if (this.#count > 0) this.#keys = [];
    this.#count = 0;
    this.#cutoffMs = cutoffMs;
  }

  /** Returns false if the key must count as existing. */
  add(db: number, key: ByteString, expiry: Expiry): boolean {
    if (expiry >= this.#cutoffMs) return false;
    const last = this.#keys.at(-1);
    if (last?.db === db && last.key === key) return true;
    this.#keys.push({ db, key });
    this.#count += countOf(key);
    return true;
  }
}

export function countOf(key: ByteString): number {
  return 1 + Math.floor(key.length / BYTES_PER_COUNT);
}
