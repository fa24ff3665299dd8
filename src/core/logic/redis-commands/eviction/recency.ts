/**
 * Remembers when keys were last used, for the LRU policies. It is local to a node, so that a read
 * writes nothing to the log. Followers see only the writes.
 *
 * The table stores no keys: a use stamps two slots that the key's hash selects, and the older stamp
 * counts. A collision can make a key look more recent than it is, but never less. The hash ignores
 * the database, so a key keeps its age through MOVE and SWAPDB.
 */

import type { ByteString } from '../../../base/codec/byte-string.js';
import { hashKey } from '../../kv/table/key-hash.js';

const MIN_SLOTS = 2 ** 14;
const MAX_SLOTS = 2 ** 25;
const SLOTS_PER_KEY = 2;
const MAX_STAMP = 2 ** 31 - 1;
const USES_PER_SIZE_CHECK = 1_024;

export class Recency {
  readonly #seed: number;
  readonly #keyCount: () => number;
  #stamps = new Int32Array(MIN_SLOTS);
  #now = 0;

  /** `keyCount` returns how many keys the table must tell apart. */
  constructor(seed: number, keyCount: () => number) {
    this.#seed = seed;
    this.#keyCount = keyCount;
  }

  noteUse(key: ByteString): void {
    if (this.#now % USES_PER_SIZE_CHECK === 0) this.#grow();
    if (this.#now === MAX_STAMP) this.#halve();
    const stamps = this.#stamps;
    const hash = hashKey(key, this.#seed);
    const mask = stamps.length - 1;
    stamps[hash & mask] = stamps[secondHashOf(hash) & mask] = ++this.#now;
  }

  /** A higher number means a later use. A key that this node has never seen in use has about 0. */
  lastUseOf(key: ByteString): number {
    const stamps = this.#stamps;
    const hash = hashKey(key, this.#seed);
    const mask = stamps.length - 1;
    return Math.min(stamps[hash & mask]!, stamps[secondHashOf(hash) & mask]!);
  }

  /** A slot's keys spread over its copies in the larger table, so each keeps its stamp. */
  #grow(): void {
    const wantedCount = Math.min(SLOTS_PER_KEY * this.#keyCount(), MAX_SLOTS);
    const old = this.#stamps;
    if (wantedCount <= old.length) return;
    this.#stamps = new Int32Array(2 ** Math.ceil(Math.log2(wantedCount)));
    for (let at = 0; at < this.#stamps.length; at += old.length) this.#stamps.set(old, at);
  }

  #halve(): void {
    this.#stamps = this.#stamps.map((stamp) => stamp >> 1);
    this.#now >>= 1;
  }
}

function secondHashOf(hash: number): number {
  return Math.imul(hash, 0x9e3779b1) >>> 7;
}
