import type { Effect } from './redis/model/effect.ts';
import type { Expiry } from './model/expiry.ts';
import type { StoredValue } from './model/paged-string.ts';
import type { TableDifference } from './table/table-difference.ts';

/**
 * An observer is notified of puts, deletes and the progress of lock queues while an entry is being
 * applied, which is how watches and lock waiters learn of them.
 * An observer must not change the state from within these calls, or read more than the settings
 * and, in `onDelete`, whether the Redis data has the key.
 * It must copy a binary value that it keeps. One entry reports each key at most once.
 */
export interface StateObserver {
  /** `index` is that of the entry, and the key's new version. Redis effects omit the flags. */
  onPut(index: number, key: string, value: StoredValue, isNew?: boolean, setsTtl?: boolean): void;
  onDelete(index: number, key: string, isExpired: boolean): void;
  /**
   * A Redis effect has replaced all native keys. The observer may read the difference at any time, and
   * must close it. Without this method, it gets each put and delete at once.
   */
  onTableReplaced?(difference: TableDifference): void;
  /** Only the TTL of a native key has changed. */
  onTouch?(key: string, oldExpiry: Expiry, expiry: Expiry): void;
  /** The changes that follow for this index are the effects of Redis commands. */
  onRedisEntry?(index: number): void;
  /**
   * A Redis effect was applied, possibly to a native key. A Redis key that expires, or that a
   * native delete removes, is reported as a `drop`.
   */
  onEffect?(index: number, effect: Effect): void;
  /** A Redis effect is about to empty a database with this many keys and bytes. */
  onClearing?(db: number, keyCount: number, sizeBytes: number): void;
  /** A clock entry has ended this many fields of a hash. */
  onFieldsExpired?(db: number, count: number): void;
  /**
   * The ticket (a client's place in a lock's queue) has begun to hold its lock after waiting, or
   * has ended.
   */
  onTicket(ticket: number): void;
  /** A snapshot has replaced the state. No change below `appliedIdx` will be reported. */
  onLoaded(appliedIdx: number): void;
}

export const NO_OBSERVER: StateObserver = {
  onPut: () => undefined,
  onDelete: () => undefined,
  onTicket: () => undefined,
  onLoaded: () => undefined,
};

export function reportDifference(observer: StateObserver, difference: TableDifference): void {
  if (observer.onTableReplaced !== undefined) {
    observer.onTableReplaced(difference);
    return;
  }
  const isObserved = observer !== NO_OBSERVER;
  while (isObserved && !difference.isDone) {
    const change = difference.next();
    if (change === undefined) continue;
    if (change.readValue === undefined) observer.onDelete(difference.index, change.key, false);
    else observer.onPut(difference.index, change.key, change.readValue());
  }
  difference.close();
}
