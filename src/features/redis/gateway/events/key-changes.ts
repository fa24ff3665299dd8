/**
 * Follows the changes of keys, for blocked clients or for clients that cache. The result of a command
 * can arrive after the feed has passed its index, so recent changes are remembered; otherwise a wake-up
 * or an invalidation could be lost (G17, G35).
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import { UNLISTED_CHANGES, type RedisEvent } from '../../engine/batch/events.ts';
import { REDIS_DATABASES } from '../../../../core/store/kv/model/format-constants.ts';
import type { Cluster } from '../requests/cluster.ts';
import { EventPoller } from './event-poller.ts';

export interface KeyChange {
  readonly db: number;
  /** Undefined if all keys of the database may have changed. */
  readonly key: ByteString | undefined;
  readonly index: number;
  /** The key has expired or was evicted. Only the feed of all changes tells. */
  readonly isLost: boolean;
  /** The change has no key only because the node cannot list the keys that have changed. */
  readonly isUnlisted?: boolean;
}

export interface KeyListener {
  /** Whether the listener needs all changes, and not only those that may wake a blocked client. */
  readonly isExtended?: boolean;
  /** The longest wait of a poll. */
  readonly pollMs?: number;
  /** The feed stops when this is false at the end of a poll. */
  readonly hasWaiters: boolean;
  /** The changes of a response are held back until the returned promise has resolved. */
  beforeChanges?(): Promise<unknown> | undefined;
  onChange(change: KeyChange): void;
  /** Every change before this index has been reported. */
  onProgress?(nextIdx: number): void;
  /** Any key may have changed. The feed has stopped. */
  onGap(): void;
}

/** The size of one generation of remembered changes. */
const GENERATION_BYTES = 1024 * 1024;
const CHANGE_OVERHEAD_BYTES = 64;

export class KeyChanges {
  readonly #listener: KeyListener;
  readonly #feed: EventPoller;
  #isRunning = false;
  /** The changes in entries before this index are unknown. */
  #floorIdx = 0;
  /** The index of the latest change of each key, in two generations. */
  #recent = new Map<string, number>();
  #older = new Map<string, number>();
  #recentBytes = 0;
  /** No change in `#older` is at or after this index. */
  #olderEndIdx = 0;
  readonly #databaseIdxs = Array.from({ length: REDIS_DATABASES }, () => -1);

  constructor(cluster: Cluster, listener: KeyListener) {
    this.#listener = listener;
    this.#feed = new EventPoller(cluster, 'keys', {
      isExtended: () => listener.isExtended === true,
      beforeEvents: () => listener.beforeChanges?.(),
      onEvents: (events, nextIdx) => this.#onEvents(events, nextIdx),
      onGap: () => {
        this.#isRunning = false;
        listener.onGap();
      },
    });
  }

  /** Starts the feed at this index, unless it is running. */
  follow(sinceIdx: number): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#floorIdx = sinceIdx;
    this.#feed.poll(sinceIdx, this.#listener.pollMs);
  }

  /** The highest index at which the key may have changed without the listener being told again. */
  latestIdx(db: number, key: ByteString): number {
    const name = `${db} ${key}`;
    const index = this.#recent.get(name) ?? this.#older.get(name) ?? -1;
    return Math.max(index, this.#databaseIdxs[db]!, this.#floorIdx - 1);
  }

  stop(): void {
    this.#isRunning = false;
    this.#feed.stop();
  }

  #onEvents(events: readonly RedisEvent[], nextIdx: number): void {
    let isUnlisted = false;
    for (const event of events) {
      isUnlisted ||= event.kind === 'database' && event.db === UNLISTED_CHANGES;
      if ((event.kind !== 'key' && event.kind !== 'database') || event.db >= REDIS_DATABASES)
        continue;
      if (event.kind === 'database') this.#databaseIdxs[event.db] = event.index;
      else this.#remember(`${event.db} ${event.key}`, event.index);
      const { db, index } = event;
      const { key, isLost = false } = event.kind === 'key' ? event : {};
      this.#listener.onChange({ db, key, index, isLost, isUnlisted });
    }
    this.#listener.onProgress?.(nextIdx);
    if (this.#listener.hasWaiters) this.#feed.poll(nextIdx, this.#listener.pollMs);
    else this.#isRunning = false;
  }

  #remember(name: string, index: number): void {
    if (!this.#recent.has(name)) this.#recentBytes += name.length + CHANGE_OVERHEAD_BYTES;
    this.#recent.set(name, index);
    if (this.#recentBytes < GENERATION_BYTES) return;
    this.#floorIdx = Math.max(this.#floorIdx, this.#olderEndIdx);
    this.#older = this.#recent;
    this.#olderEndIdx = index + 1;
    this.#recent = new Map();
    this.#recentBytes = 0;
  }
}
