/** Compares the names of a source's keys with those of a cluster. */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { MAX_VALUE_BYTES } from '../../../core/base/limits.ts';
import { splitPrefixes } from '../../../core/store/kv/model/prefixes.ts';
import { nativeKeyOf } from '../../../core/store/kv/redis/native-keys.ts';
import { HIDDEN } from '../../redis/engine/batch/hidden-commands.ts';
import {
  DatabaseReader,
  scanKeys,
  type Exchange,
  type KeyPlace,
} from '../../redis/key-readers/index.ts';
import type { ImportData } from './import-data.ts';
import { DEADLINE_TOLERANCE_MS } from './key-summary.ts';
import { isDraftName } from './key-draft.ts';

const MAX_NAMED_KEYS = 100;
const GROUP_KEYS = 2_000;
const GROUP_BYTES = 256 * 1_024;

/** Counts keys, and remembers the first ones. */
export class KeyTally {
  count = 0;
  readonly named: KeyPlace[] = [];
  readonly #counts: number[] = [];

  countIn(db: number): number {
    return this.#counts[db] ?? 0;
  }

  add({ db, key }: KeyPlace): void {
    this.#counts[db] = this.countIn(db) + 1;
    if (this.count++ < MAX_NAMED_KEYS) this.named.push({ db, key });
  }
}

/** What one scan of a cluster shows about the keys in a source's scope. */
export interface NameComparison {
  /** The keys that only the cluster has. */
  readonly extra: KeyTally;
  /** Whether the cluster has a key of the source. Undefined if it has none of them. */
  readonly exists: ((place: KeyPlace) => boolean) | undefined;
}

/** Finds the source's keys that the cluster has. Unlike a scan, this needs no right beyond them. */
export async function findExisting(cluster: Exchange, data: ImportData): Promise<KeyTally> {
  const tally = new KeyTally();
  const sizes = new Map<number, unknown>();
  for (const { db, names } of groupsOf(data.keys())) {
    // A user with a prefix may not count, and gets a rejection instead of a number.
    if (!sizes.has(db)) sizes.set(db, (await cluster(db, [['DBSIZE']]))[0]);
    if (data.scope.databases.every((each) => sizes.get(each) === 0)) break;
    if (sizes.get(db) === 0) continue;
    const answers = await cluster(
      db,
      names.map((key) => ['EXISTS', key]),
    );
    for (const [at, answer] of answers.entries()) {
      if (answer instanceof Error) throw answer;
      if (answer === 1) tally.add({ db, key: names[at]! });
    }
  }
  return tally;
}

/** Finds those of the keys that hold a collection, which a native write cannot replace. */
export async function findCollections(
  cluster: Exchange,
  keys: Iterable<KeyPlace>,
): Promise<KeyTally> {
  const tally = new KeyTally();
  for (const { db, names } of groupsOf(keys)) {
    const types = await cluster(
      db,
      names.map((key) => ['TYPE', key]),
    );
    for (const [at, type] of types.entries()) {
      if (typeof type === 'string' && type !== 'none' && type !== 'string')
        tally.add({ db, key: names[at]! });
    }
  }
  return tally;
}

/** Returns the parts of a prefix that the user may use. The keys in the other parts are not the user's. */
export async function ownPrefixes(cluster: Exchange, prefix: ByteString): Promise<ByteString[]> {
  const [answer] = await cluster(0, [HIDDEN.checkTopics.encode(['channel'])]);
  const own = splitPrefixes(HIDDEN.checkTopics.tryDecode(answer) ?? '');
  if (own.some((each) => prefix.startsWith(each))) return [prefix];
  return own.filter((each) => each.startsWith(prefix));
}

/**
 * `ignoresPassing` leaves the drafts of an import, and the keys that are about to expire, out of `extra`.
 * `prefixes` limits the scan to some parts of the scope.
 */
export async function compareNames(
  cluster: Exchange,
  data: ImportData,
  { ignoresPassing = false, prefixes = [data.scope.prefix] } = {},
): Promise<NameComparison> {
  const extra = new KeyTally();
  let known: NameIndex | undefined;
  let isLive: Uint8Array | undefined;
  const parts = data.scope.databases.flatMap((db) => prefixes.map((prefix) => ({ db, prefix })));
  for (const { db, prefix } of parts) {
    for await (const names of scanKeys(new DatabaseReader(cluster, db), prefix)) {
      let unknown: ByteString[] = [];
      for (const key of names) {
        known ??= new NameIndex(data.keyCount, data.keys(), [...data.skippedKeys()]);
        const at = known.positionOf({ db, key });
        if (at < 0) unknown.push(key);
        else (isLive ??= new Uint8Array(known.size))[at] = 1;
      }
      if (data.scope.isNativeOnly) unknown = await nativeOf(cluster, unknown);
      if (ignoresPassing) unknown = await lastingOf(cluster, db, unknown);
      for (const key of unknown) extra.add({ db, key });
    }
  }
  return { extra, exists: isLive && ((place) => isLive[known!.positionOf(place)] === 1) };
}

/** A key that has just expired in the source may last a moment longer in its copy. */
async function lastingOf(
  cluster: Exchange,
  db: number,
  names: readonly ByteString[],
): Promise<ByteString[]> {
  const ttls = await cluster(
    db,
    names.map((key) => ['PTTL', key]),
  );
  return names.filter((key, at) => {
    const ttlMs = ttls[at];
    if (typeof ttlMs !== 'number' || ttlMs === -1) return true;
    return ttlMs > DEADLINE_TOLERANCE_MS && !isDraftName(key);
  });
}

async function nativeOf(cluster: Exchange, names: readonly ByteString[]): Promise<ByteString[]> {
  const lengths = await cluster(
    0,
    names.map((key) => ['STRLEN', key]),
  );
  return names.filter((key, at) => {
    const length = lengths[at];
    return (
      typeof length === 'number' && length <= MAX_VALUE_BYTES && nativeKeyOf(0, key) !== undefined
    );
  });
}

export function* groupsOf(
  keys: Iterable<KeyPlace>,
): Generator<{ db: number; names: ByteString[] }, void> {
  let group = { db: 0, names: [] as ByteString[], sizeBytes: 0 };
  for (const { db, key } of keys) {
    if (db !== group.db || group.names.length === GROUP_KEYS || group.sizeBytes >= GROUP_BYTES) {
      if (group.names.length > 0) yield group;
      group = { db, names: [], sizeBytes: 0 };
    }
    group.names.push(key);
    group.sizeBytes += key.length;
  }
  if (group.names.length > 0) yield group;
}

/** Numbers a set of names. Each is held as a hash of 53 bits, so two of them can collide, though hardly ever. */
export class NameIndex {
  readonly #hashes: Float64Array;

  /** `keys` yields at most `count` names. */
  constructor(count: number, keys: Iterable<KeyPlace>, further: readonly KeyPlace[] = []) {
    const hashes = new Float64Array(count + further.length);
    let size = 0;
    for (const list of [keys, further]) for (const key of list) hashes[size++] = hashOf(key);
    this.#hashes = hashes.subarray(0, size).sort();
  }

  get size(): number {
    return this.#hashes.length;
  }

  /** Returns -1 for any other name. */
  positionOf(place: KeyPlace): number {
    return indexOf(this.#hashes, hashOf(place));
  }
}

/** Joins two independent hashes into 53 bits. */
function hashOf({ db, key }: KeyPlace): number {
  let high = Math.imul(db + 1, 0x9e3779b1);
  let low = Math.imul(db + 1, 0x85ebca6b);
  for (let at = 0; at < key.length; at++) {
    const byte = key.charCodeAt(at);
    high = Math.imul(high ^ (high >>> 15) ^ byte, 0x5bd1e995);
    low = Math.imul((low ^ (low >>> 13)) + byte, 0x2c1b3c6d);
  }
  return (high >>> 11) * 2 ** 32 + (low >>> 0);
}

/** Returns the first position of the value, or -1. */
function indexOf(sorted: Float64Array, value: number): number {
  let [from, to] = [0, sorted.length];
  while (from < to) {
    const middle = (from + to) >>> 1;
    if (sorted[middle]! < value) from = middle + 1;
    else to = middle;
  }
  return sorted[from] === value ? from : -1;
}
