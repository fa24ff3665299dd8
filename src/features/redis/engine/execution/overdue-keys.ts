/**
 * Collects the overdue keys that a batch of reads meets. The batch treats them as missing, so that
 * one attempt finds all of them, and its results are then thrown away (G14).
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Expiry } from '../../../../core/store/kv/model/expiry.ts';
import { DiscardError } from '../model/errors.ts';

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
  #error: ByteString | undefined;

  get keys(): readonly DatabaseKey[] {
    return this.#keys;
  }

  get isFull(): boolean {
    return this.#count >= MAX_KEY_COUNT;
  }

  /**
   * Starts an attempt. A key whose deadline is not below `cutoffMs` counts as existing. Such a key
   * was alive when the read arrived, and a read that waited for every new deadline might never end.
   *
   * `error` is given if no key can be removed now. A command that meets an overdue key then gets that
   * reply, and the other commands of its batch, which may belong to other clients, are served.
   */
  begin(cutoffMs: number, error?: ByteString): void {
    if (this.#count > 0) this.#keys = [];
    this.#count = 0;
    this.#cutoffMs = cutoffMs;
    this.#error = error;
  }

  /** Returns false if the key must count as existing. */
  add(db: number, key: ByteString, expiry: Expiry): boolean {
    if (expiry >= this.#cutoffMs) return false;
    if (this.#error !== undefined) throw new DiscardError(this.#error);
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
