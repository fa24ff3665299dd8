/**
 * Tells the clients of one gateway that keys which they cache have changed (CLIENT TRACKING).
 *
 * Invariant: after a reply that shows a key as of some index, the client gets an invalidation of that
 * key, or of all keys, if an entry from that index on changes it (G35). The changes come from the log.
 * Whenever the gateway may have missed one, or cannot tell, it invalidates every key that the client
 * has read. It names these keys, because Lettuce cannot handle the message that stands for all keys.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import { CommandError } from '../../engine/model/errors.ts';
import { REDIS_DATABASES } from '../../../../core/store/kv/model/format-constants.ts';
import { REDIS_TRACKING_LEASE_MS } from '../../../../core/base/limits.ts';
import type { Timer } from '../../../../core/base/platform/ports/index.ts';
import { KeyChanges, type KeyChange } from '../events/key-changes.ts';
import type { Users } from '../events/users.ts';
import { commandUnit, copyOf, GATEWAY } from '../model/units.ts';
import type { Batcher } from '../requests/batcher.ts';
import type { Cluster, ClusterPorts } from '../requests/cluster.ts';

/** A connection that has tracking on. */
export interface Cache {
  /** The keys that the client has read, and when. Only `Tracking` changes them, and the prefixes. */
  readonly keys: Map<ByteString, number>;
  readonly prefixes: Set<ByteString>;
  /** Whether the client may learn of changes in this database, and of this key if one is given. */
  maySee(db: number, key?: ByteString): boolean;
  /** Whether the client has made the change itself, and does not want to hear of it (NOLOOP). */
  ignores(change: KeyChange): boolean;
  /** Whether a reply that has not arrived yet may show that the client ignores a change. */
  readonly mayIgnoreLater: boolean;
  /** Queues an invalidation, of all keys if none is given. */
  invalidate(key?: ByteString): void;
  /** Sends the queued invalidations. */
  send(): void;
}

/** How often the gateway checks that it still follows the log. A poll waits no longer. */
const CHECK_MS = 500;
/** CLIENT TRACKING ON waits at most this long for the feed's first response. */
const START_MS = 1_000;
/** The feed can be faster than the reply to a write, which NOLOOP needs to recognise the change. */
const OWN_REPLY_MS = 50;
/** A client has put a reply into its cache after this long. */
const STORE_MS = 1_000;
/** The memory of a tracked key or prefix, besides its name. */
const ENTRY_BYTES = 320;

export class Tracking {
  readonly #ports: ClusterPorts;
  readonly #batcher: Batcher;
  readonly #changes: KeyChanges;
  readonly #maxBytes: number;
  readonly #caches = new Set<Cache>();
  /** For each key, in the order of their first reads, the lowest index at which each cache has read it. */
  readonly #readers = new Map<ByteString, Map<Cache, number>>();
  /** The caches in the broadcasting mode, by the length of a prefix and then by the prefix. */
  readonly #listeners = new Map<number, Map<ByteString, Set<Cache>>>();
  #keyBytes = 0;
  #prefixBytes = 0;
  /** The caches with queued invalidations. */
  readonly #due = new Set<Cache>();
  readonly #postponed: { readonly cache: Cache; readonly change: KeyChange }[] = [];
  /** The invalidations that are sent once more, in the order of their times. */
  readonly #repeats: { readonly cache: Cache; readonly key: ByteString; readonly atMs: number }[] =
    [];

  /** Every change before this index has been handled. Undefined until the feed has answered. */
  #cursor: number | undefined;
  /** The index of the latest change in each database. */
  readonly #changedIdxs = Array.from({ length: REDIS_DATABASES }, () => -1);
  /** The callers of `start` that wait for the feed. */
  readonly #starting = new Set<() => void>();
  /** No cache holds a value that was already outdated at this time. */
  #currentAtMs = 0;
  /** A linearizable read that began at `atMs`, and its index once it has been answered. */
  #probe: { readonly atMs: number; index: number } | undefined;
  #timer: Timer | undefined;

  constructor(cluster: Cluster, batcher: Batcher, users: Users, maxBytes: number) {
    this.#ports = cluster.ports;
    this.#batcher = batcher;
    this.#maxBytes = maxBytes;
    this.#changes = new KeyChanges(cluster, {
      isExtended: true,
      pollMs: CHECK_MS,
      hasWaiters: true,
      // A broadcast names keys, which no user may learn after its revocation (G19).
      beforeChanges: () => (this.#listeners.size > 0 ? users.checkSubscribers() : undefined),
      onChange: (change) => this.#onChange(change),
      onProgress: (nextIdx) => this.#onProgress(nextIdx),
      onGap: () => {
        this.#invalidateAll();
        for (const done of this.#starting) done();
        if (this.#timer !== undefined) this.#changes.follow(this.#cursor ?? 0);
      },
    });
  }

  /**
   * Starts the feed. Its first response says that any key may have changed, so a cache that is added
   * only after this has resolved is spared that invalidation.
   */
  start(): Promise<void> | undefined {
    this.#run();
    if (this.#cursor !== undefined) return undefined;
    return new Promise((resolve) => {
      const done = (): void => {
        timer.cancel();
        this.#starting.delete(done);
        resolve();
      };
      const timer = this.#ports.scheduler.after(START_MS, done);
      this.#starting.add(done);
    });
  }

  /** Adds the cache if it is new, and these new prefixes. Throws a `CommandError` if they do not fit. */
  add(cache: Cache, prefixes: readonly ByteString[]): void {
    const sizeBytes = prefixes.reduce((sum, prefix) => sum + sizeOf(prefix), this.#prefixBytes);
    if (sizeBytes > this.#maxBytes / 2) {
      throw new CommandError('ERR this gateway has no memory for further prefixes; use fewer');
    }
    this.#prefixBytes = sizeBytes;
    this.#caches.add(cache);
    for (const prefix of prefixes.map(copyOf)) {
      const byPrefix = this.#listeners.getOrInsert(prefix.length, new Map());
      byPrefix.getOrInsert(prefix, new Set()).add(cache);
      cache.prefixes.add(prefix);
    }
    this.#run();
  }

  remove(cache: Cache): void {
    this.#caches.delete(cache);
    this.#due.delete(cache);
    for (const key of cache.keys.keys()) this.#forget(cache, key);
    for (const prefix of cache.prefixes) {
      const byPrefix = this.#listeners.get(prefix.length)!;
      const caches = byPrefix.get(prefix)!;
      caches.delete(cache);
      if (caches.size === 0) byPrefix.delete(prefix);
      if (byPrefix.size === 0) this.#listeners.delete(prefix.length);
      this.#prefixBytes -= sizeOf(prefix);
    }
    cache.prefixes.clear();
  }

  /** Call this after writing a reply that shows the key as it was before the entry at `sinceIdx`. */
  noteRead(cache: Cache, key: ByteString, sinceIdx: number): void {
    const isBroadcast = cache.prefixes.size > 0;
    if (isBroadcast && !this.#listensTo(cache, key)) return;
    if (this.#mayHaveChanged(key, sinceIdx)) {
      this.#invalidateTwice(cache, copyOf(key));
      return;
    }
    if (cache.keys.has(key)) return;
    // A broadcast needs the keys only for `#clear`, so they get only memory that is spare.
    if (isBroadcast && this.#keyBytes + this.#prefixBytes > this.#maxBytes / 2) return;
    const name = copyOf(key);
    const readers = this.#readers.get(name) ?? new Map<Cache, number>();
    this.#readers.set(name, readers.set(cache, sinceIdx));
    cache.keys.set(name, this.#ports.clock.nowMs());
    this.#keyBytes += sizeOf(name);
    if (this.#keyBytes + this.#prefixBytes > this.#maxBytes) this.#evict();
  }

  /** Whether the feed has passed any change at or after this index. */
  hasChangesSince(sinceIdx: number): boolean {
    return this.#changedIdxs.some((index) => index >= sinceIdx);
  }

  /** Reports a write of this gateway ahead of the feed, so that its client can read its own writes. */
  noteWrite(change: KeyChange, except: Cache | undefined): void {
    for (const cache of this.#readers.get(change.key!)?.keys() ?? []) {
      if (cache !== except && cache.prefixes.size === 0) this.#deliver(cache, change);
    }
  }

  /** Sends the invalidations that are queued. */
  send(): void {
    for (const cache of this.#due) cache.send();
    this.#due.clear();
  }

  /** Stops following the log. The connections must have closed. */
  close(): void {
    this.#timer?.cancel();
    this.#changes.stop();
    this.#repeats.length = 0;
    this.#timer = this.#cursor = this.#probe = undefined;
  }

  #run(): void {
    if (this.#timer !== undefined) return;
    this.#currentAtMs = this.#ports.clock.nowMs();
    this.#timer = this.#ports.scheduler.after(CHECK_MS, this.#check);
    this.#sendProbe();
  }

  /**
   * A silent feed may mean that nothing changes, or that this gateway or its node is cut off. Only a
   * linearizable read whose index the feed has reached tells them apart.
   */
  readonly #check = (): void => {
    if (this.#caches.size + this.#starting.size === 0) {
      this.close();
      return;
    }
    this.#timer = this.#ports.scheduler.after(CHECK_MS, this.#check);
    const nowMs = this.#ports.clock.nowMs();
    if (nowMs - this.#currentAtMs >= REDIS_TRACKING_LEASE_MS) this.#invalidateAll();
    this.#sendRepeats(nowMs);
    if (this.#probe === undefined) this.#sendProbe();
  };

  #sendProbe(): void {
    const probe = (this.#probe = { atMs: this.#ports.clock.nowMs(), index: Infinity });
    this.#batcher.execute(commandUnit(['ping'], GATEWAY), true).then(
      ({ sinceIdx }) => {
        if (this.#probe !== probe) return;
        probe.index = sinceIdx;
        this.#confirm();
        // The feed starts only now that the leader is known, because a change of node invalidates all.
        this.#changes.follow(this.#cursor ?? 0);
      },
      (error: unknown) => {
        if (!(error instanceof OmnikvError)) throw error;
        if (this.#probe === probe) this.#probe = undefined;
      },
    );
  }

  #confirm(): void {
    if (this.#probe === undefined || (this.#cursor ?? 0) < this.#probe.index) return;
    this.#currentAtMs = Math.max(this.#currentAtMs, this.#probe.atMs);
    this.#probe = undefined;
  }

  #onProgress(nextIdx: number): void {
    this.#cursor = nextIdx;
    this.#confirm();
    this.send();
    for (const done of this.#starting) done();
  }

  #onChange(change: KeyChange): void {
    const { db, key, index } = change;
    this.#changedIdxs[db] = index;
    if (key === undefined) {
      for (const cache of this.#caches)
        if (cache.maySee(db)) this.#clear(cache, { isFlush: change.isUnlisted !== true });
      return;
    }
    for (const cache of this.#readers.get(key)?.keys() ?? []) {
      if (cache.prefixes.size === 0) this.#offer(cache, change);
    }
    for (const [length, byPrefix] of this.#listeners) {
      if (length > key.length) continue;
      for (const cache of byPrefix.get(key.slice(0, length)) ?? []) this.#offer(cache, change);
    }
  }

  #listensTo(cache: Cache, key: ByteString): boolean {
    for (const prefix of cache.prefixes) if (key.startsWith(prefix)) return true;
    return false;
  }

  #offer(cache: Cache, change: KeyChange): void {
    if (cache.ignores(change)) return;
    if (!cache.mayIgnoreLater) this.#deliver(cache, change);
    else if (this.#postponed.push({ cache, change }) === 1) {
      this.#ports.scheduler.after(OWN_REPLY_MS, () => this.#deliverPostponed());
    }
  }

  #deliverPostponed(): void {
    for (const { cache, change } of this.#postponed.splice(0)) {
      if (this.#caches.has(cache) && !cache.ignores(change)) this.#deliver(cache, change);
    }
    this.send();
  }

  /** As in Redis, a key's name stands for that key in every database. */
  #deliver(cache: Cache, { db, key = '', index }: KeyChange): void {
    const sinceIdx = cache.prefixes.size > 0 ? 0 : this.#readers.get(key)?.get(cache);
    if (sinceIdx === undefined || index < sinceIdx || !cache.maySee(db, key)) return;
    this.#invalidate(cache, key);
  }

  /** Whether the feed has already passed a change that the read did not see. */
  #mayHaveChanged(key: ByteString, sinceIdx: number): boolean {
    return this.#changedIdxs.some(
      (index, db) => index >= sinceIdx && this.#changes.latestIdx(db, key) >= sinceIdx,
    );
  }

  /** Invalidates the oldest keys, several at a time because finding the oldest is slow. */
  #evict(): void {
    for (const [key, readers] of this.#readers) {
      if (this.#keyBytes + this.#prefixBytes <= 0.9 * this.#maxBytes) return;
      for (const cache of readers.keys()) this.#invalidate(cache, key);
    }
  }

  #invalidateAll(): void {
    this.#currentAtMs = this.#ports.clock.nowMs();
    for (const cache of this.#caches) this.#clear(cache, { isFlush: false });
    this.send();
  }

  /** Redis reports a flush to every client, and a broadcast also concerns keys that were not read. */
  #clear(cache: Cache, { isFlush }: { readonly isFlush: boolean }): void {
    const storedMs = this.#ports.clock.nowMs() - STORE_MS;
    for (const [key, readAtMs] of cache.keys) {
      if (isFlush || readAtMs < storedMs) this.#invalidate(cache, key);
      else this.#invalidateTwice(cache, key);
    }
    if (!isFlush && cache.prefixes.size === 0) return;
    cache.invalidate();
    this.#due.add(cache);
  }

  /**
   * Lettuce stores a reply on another thread than the one that handles invalidations. An invalidation
   * that directly follows the reply finds nothing to remove, and the value would stay forever.
   */
  #invalidateTwice(cache: Cache, key: ByteString): void {
    this.#invalidate(cache, key);
    this.#repeats.push({ cache, key, atMs: this.#ports.clock.nowMs() + STORE_MS });
  }

  #sendRepeats(nowMs: number): void {
    const count = this.#repeats.findLastIndex(({ atMs }) => atMs <= nowMs) + 1;
    for (const { cache, key } of this.#repeats.splice(0, count)) {
      // A client that has read the key again has noticed the first invalidation.
      if (this.#caches.has(cache) && !cache.keys.has(key)) this.#invalidate(cache, key);
    }
    this.send();
  }

  #invalidate(cache: Cache, key: ByteString): void {
    this.#forget(cache, key);
    cache.invalidate(key);
    this.#due.add(cache);
  }

  #forget(cache: Cache, key: ByteString): void {
    if (!cache.keys.delete(key)) return;
    const readers = this.#readers.get(key)!;
    readers.delete(cache);
    if (readers.size === 0) this.#readers.delete(key);
    this.#keyBytes -= sizeOf(key);
  }
}

function sizeOf(name: ByteString): number {
  return ENTRY_BYTES + name.length;
}
