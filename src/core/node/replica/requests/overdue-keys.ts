/**
 * Collects the overdue keys that a read meets, which the log must remove first (V9, G14). A batch of
 * Redis reads treats them as missing, so that one attempt finds all of them, and its results are then
 * thrown away.
 */

import { bytesOfText, type ByteString } from '../../../base/codec/byte-string.ts';
import { MAX_SCAN_LIMIT } from '../../../base/limits.ts';
import { isDue, type Expiry } from '../../../store/kv/model/expiry.ts';
import type { RequestOf } from '../../../store/wire/requests.ts';
import type { StateMachine } from '../ports/state-machine.ts';
import type { Read } from './request.ts';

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
  #obstacle: string | undefined;

  get keys(): readonly DatabaseKey[] {
    return this.#keys;
  }

  /** Why no key can be removed during this attempt, or undefined if keys can. */
  get obstacle(): string | undefined {
    return this.#obstacle;
  }

  get isFull(): boolean {
    return this.#count >= MAX_KEY_COUNT;
  }

  /**
   * Starts an attempt. A key whose deadline is not below `cutoffMs` counts as existing. Such a key
   * was alive when the read arrived, and a read that waited for every new deadline might never end.
   *
   * With an `obstacle`, no key is collected. A Redis command that meets an overdue key then fails, and
   * the other commands of its batch, which may belong to other clients, are served.
   */
  begin(cutoffMs: number, obstacle?: string): void {
    if (this.#count > 0) this.#keys = [];
    this.#count = 0;
    this.#cutoffMs = cutoffMs;
    this.#obstacle = obstacle;
  }

  /** Returns false if the key must count as existing. */
  add(db: number, key: ByteString, expiry: Expiry): boolean {
    if (expiry >= this.#cutoffMs) return false;
    if (this.#obstacle !== undefined) return true;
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

/**
 * Adds a native read's keys that are due at `nowMs` to `found`. Returns the number of keys that it had to
 * scan for them.
 */
export function findOverdue(
  { store }: StateMachine,
  body: Read['body'],
  found: OverdueKeys,
  nowMs: number,
): number {
  const addIfDue = (key: string): boolean => {
    const expiry = store.expiryOfAnyType(key);
    return isDue(expiry, nowMs) && found.add(0, bytesOfText(key), expiry);
  };
  if (body.kind === 'get') addIfDue(body.key);
  else if (body.kind === 'getMany') body.keys.forEach(addIfDue);
  else if (body.kind === 'scan') return searchRange(store, body.range, found, addIfDue);
  else if (body.kind === 'rows') {
    const { keys } = store.listRows(body);
    keys.forEach(addIfDue);
    return keys.length;
  }
  return 0;
}

/**
 * Later keys move into the page once its overdue keys are removed. The search therefore goes on until
 * it has seen a page of live keys, or a scan would wait for one removal after another.
 */
function searchRange(
  store: StateMachine['store'],
  range: RequestOf<'scan'>['range'],
  found: OverdueKeys,
  addIfDue: (key: string) => boolean,
): number {
  let missingCount = Math.min(range.limit, MAX_SCAN_LIMIT);
  let scannedCount = 0;
  for (let rest = { ...range, isKeysOnly: true }; ;) {
    const { items, hasMore } = store.scan(rest);
    scannedCount += items.length;
    for (const { key } of items) {
      if (!addIfDue(key) && --missingCount === 0) return scannedCount;
    }
    if (!hasMore || found.keys.length === 0 || found.isFull) return scannedCount;
    const lastKey = items.at(-1)!.key;
    const bound = range.isReverse ? { to: lastKey } : { from: `${lastKey}\0` };
    rest = { ...rest, ...bound, limit: MAX_SCAN_LIMIT };
  }
}
