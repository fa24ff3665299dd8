/**
 * Remembers when keys were last used, for the LRU policies. It is local to a node, so that a read
 * writes nothing to the log. Followers see only the writes.
 *
 * The table stores no keys: a use marks two slots that the key's hash selects, and the older mark
 * counts. A collision can make a key look more recent than it is, but never less. The hash ignores
 * the database, so a key keeps its age through MOVE and SWAPDB.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { hashKey } from '../../../../core/store/kv/table/key-hash.ts';

const MIN_SLOTS = 2 ** 14;
const MAX_SLOTS = 2 ** 25;
const SLOTS_PER_KEY = 2;
const MAX_USE = 2 ** 31 - 1;
const USES_PER_SIZE_CHECK = 1_024;

export class Recency {
  readonly #seed: number;
  readonly #keyCount: () => number;
  #lastUses = new Int32Array(MIN_SLOTS);
  #now = 0;

  /** `keyCount` returns how many keys the table must tell apart. */
  constructor(seed: number, keyCount: () => number) {
    this.#seed = seed;
    this.#keyCount = keyCount;
  }

  noteUse(key: ByteString): void {
    if (this.#now % USES_PER_SIZE_CHECK === 0) this.#grow();
    if (this.#now === MAX_USE) this.#halve();
    const lastUses = this.#lastUses;
    const hash = hashKey(key, this.#seed);
    const mask = lastUses.length - 1;
    lastUses[hash & mask] = lastUses[secondHashOf(hash) & mask] = ++this.#now;
  }

  /** A higher number means a later use. A key that this node has never seen in use has about 0. */
  lastUseOf(key: ByteString): number {
    const lastUses = this.#lastUses;
    const hash = hashKey(key, this.#seed);
    const mask = lastUses.length - 1;
    return Math.min(lastUses[hash & mask]!, lastUses[secondHashOf(hash) & mask]!);
  }

  /** A slot's keys spread over its copies in the larger table, so each keeps its last use. */
  #grow(): void {
    const wantedCount = Math.min(SLOTS_PER_KEY * this.#keyCount(), MAX_SLOTS);
    const old = this.#lastUses;
    if (wantedCount <= old.length) return;
    this.#lastUses = new Int32Array(2 ** Math.ceil(Math.log2(wantedCount)));
    for (let at = 0; at < this.#lastUses.length; at += old.length) this.#lastUses.set(old, at);
  }

  #halve(): void {
    this.#lastUses = this.#lastUses.map((use) => use >> 1);
    this.#now >>= 1;
  }
}

function secondHashOf(hash: number): number {
  return Math.imul(hash, 0x9e3779b1) >>> 7;
}
