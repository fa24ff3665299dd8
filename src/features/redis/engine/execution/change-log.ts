/**
 * Remembers which keys the recent entries have changed, for WATCH (G15). It is not replicated, and
 * every node keeps one, so that a WATCH survives a change of leader.
 *
 * A record has a 62-bit hash instead of the key. A collision or a history that is too short can
 * only abort an EXEC, which clients expect and retry.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { REPLACEMENT_DATABASE } from '../../../../core/store/kv/model/format-constants.ts';
import type { Effect } from '../../../../core/store/kv/redis/model/effect.ts';
import { REDIS_CHANGE_RECORDS } from '../../../../core/base/limits.ts';
import type { Watch } from '../batch/batch.ts';
import type { Meter } from '../model/command.ts';

/** The first hash of a record that stands for a whole database. That of a key is never negative. */
const FLUSHED = -1;
const SWAPPED = -2;
/** The result of `hashKey`, which is on the path of every write and so allocates nothing. */
const hashes = new Int32Array(2);

export class ChangeLog {
  readonly #indices: Float64Array;
  /** Two for each record. The second of a flush or a swap is its database. */
  readonly #hashes: Int32Array;
  #count = 0;
  /** The position of the next record. */
  #next = 0;
  #firstIdx: number;
  /** The last key that was recorded. A command often changes one key several times. */
  readonly #last = { index: -1, db: 0, key: '' };

  /** The log is complete for all entries from `firstIdx` on. */
  constructor(firstIdx: number, capacity = REDIS_CHANGE_RECORDS) {
    this.#firstIdx = firstIdx;
    this.#indices = new Float64Array(capacity);
    this.#hashes = new Int32Array(2 * capacity);
  }

  addEffect(index: number, effect: Effect): void {
    const { kind } = effect;
    // Staged keys would push out the history that the clients' transactions need.
    if (kind === 'publish' || effect.db >= REPLACEMENT_DATABASE) return;
    if (kind === 'clear') this.#add(index, FLUSHED, effect.db);
    else if (kind === 'exchange') this.#add(index, SWAPPED, effect.db);
    else if (kind === 'swap') {
      this.#add(index, SWAPPED, effect.db);
      this.#add(index, SWAPPED, effect.otherDb);
    } else if (kind !== 'notify') this.addKey(index, effect.db, effect.key);
  }

  /**
   * Whether a watched key was changed by an applied entry or by `pending`, the effects of the current
   * round. As in Redis, a flush or a swap changes only a key that exists before or after it.
   */
  hasChanged(watches: readonly WatchedKey[], pending: readonly Effect[], meter: Meter): boolean {
    const sinceIdx = watches.reduce((min, watch) => Math.min(min, watch.sinceIdx), Infinity);
    if (sinceIdx < this.#firstIdx) return true;
    const isChange = matcherOf(watches, meter);
    const round = new ChangeLog(0, 2 * pending.length);
    meter.charge(8 * pending.length);
    for (const effect of pending) round.addEffect(Infinity, effect);
    return round.#some(0, isChange, meter) || this.#some(sinceIdx, isChange, meter);
  }

  #some(sinceIdx: number, isChange: Matcher, meter: Meter): boolean {
    const capacity = this.#indices.length;
    for (let number = this.#count - 1; number >= Math.max(0, this.#count - capacity); number--) {
      const at = number % capacity;
      const index = this.#indices[at]!;
      if (index < sinceIdx) return false;
      meter.charge(1);
      if (isChange(index, this.#hashes[2 * at]!, this.#hashes[2 * at + 1]!)) return true;
    }
    return false;
  }

  addKey(index: number, db: number, key: ByteString): void {
    const last = this.#last;
    if (index === last.index && db === last.db && key === last.key) return;
    last.index = index;
    last.db = db;
    last.key = key;
    hashKey(db, key);
    this.#add(index, hashes[0]!, hashes[1]!);
  }

  #add(index: number, first: number, second: number): void {
    const capacity = this.#indices.length;
    const at = this.#next;
    this.#next = at + 1 === capacity ? 0 : at + 1;
    if (this.#count >= capacity) this.#firstIdx = this.#indices[at]! + 1;
    this.#count += 1;
    this.#indices[at] = index;
    this.#hashes[2 * at] = first;
    this.#hashes[2 * at + 1] = second;
  }
}

export interface WatchedKey extends Watch {
  readonly existsNow: boolean;
}

type Matcher = (index: number, first: number, second: number) => boolean;

function matcherOf(watches: readonly WatchedKey[], meter: Meter): Matcher {
  const byHash = new Map<number, { readonly second: number; readonly sinceIdx: number }[]>();
  for (const { db, key, sinceIdx } of watches) {
    hashKey(db, key);
    const first = hashes[0]!;
    const same = byHash.get(first) ?? [];
    same.push({ second: hashes[1]!, sinceIdx });
    byHash.set(first, same);
  }
  const swapped = new Set<number>();
  return (index, first, second) => {
    const same = first >= 0 ? byHash.get(first) : watches;
    if (same === undefined) return false;
    meter.charge(same.length);
    if (first >= 0) {
      return byHash.get(first)!.some((each) => each.second === second && each.sinceIdx <= index);
    }
    // A key may have come with one swap, and gone with a later flush or swap.
    const mayHaveExisted = first === SWAPPED && swapped.has(second);
    swapped.add(second);
    return watches.some(
      (watch) =>
        watch.db === second &&
        watch.sinceIdx <= index &&
        (watch.existed || watch.existsNow || mayHaveExisted),
    );
  };
}

/** Computes two independent hashes in one pass. The first has 30 bits. */
function hashKey(db: number, key: ByteString): void {
  let first = 0x3c6ef372 + db;
  let second = 0x51ed270b - db;
  for (let at = 0; at < key.length; at++) {
    const byte = key.charCodeAt(at);
    first = Math.imul(first ^ (first >>> 15) ^ (byte << 8), 0x5bd1e995);
    second = Math.imul((second ^ (second >>> 13)) + byte, 0x2c1b3c6d);
  }
  hashes[0] = first >>> 2;
  hashes[1] = second;
}
