/**
 * Holds a Redis or native read back until the log has removed the overdue keys that it meets. A read
 * that only hid such a key could be contradicted by the next leader, whose clock may be behind (G14).
 * If the disks cannot store the removal, the read fails at once (V21).
 *
 * The next clock entry usually removes the keys. But one entry removes only a few (V5), and none is
 * appended during the grace of a lock (V15). In both cases the Redis port deletes the keys of the waiting
 * reads. Without that port, the reads wait for later clock entries.
 */

import type { DiskRoom } from '../../../log/storage/directory/disk-reserve.ts';
import { isDue, NO_EXPIRY, type Expiry } from '../../../store/kv/model/expiry.ts';
import { fieldExpiriesOf } from '../../../store/kv/redis/model/values.ts';
import { nativeKeyOf } from '../../../store/kv/redis/native-keys.ts';
import type { StateMachine } from '../ports/state-machine.ts';
import type { LogClock } from '../time/log-clock.ts';
import { OverdueKeys, type DatabaseKey } from './overdue-keys.ts';
import type { Refusal } from './request.ts';
import type { SlowDisks } from './slow-disks.ts';

export interface OverdueReadsOptions {
  readonly stateMachine: StateMachine;
  readonly logClock: Pick<LogClock, 'nowMs' | 'hasOverdue' | 'isWithholding'>;
  readonly diskRoom: () => DiskRoom;
  /** A follower with a full disk drops entries, and the leader sees only that none is decided. */
  readonly slowDisks: Pick<SlowDisks, 'isQuorumStalled'>;
  /** Called in every turn for each hold whose keys no clock entry is about to remove. */
  readonly sweep: (hold: Hold) => void;
}

export type HeldBack =
  | { readonly kind: 'overdue' }
  /** The keys cannot be deleted, for example because the quorum is lost. */
  | { readonly kind: 'refused'; readonly refusal: Refusal };

/** What a read waits for. */
export interface Hold {
  /** The leader's clock at the read's first attempt. */
  readonly cutoffMs: number;
  /** The keys that may still be overdue. */
  readonly keys: DatabaseKey[];
  /** Set by a sweep that was rejected. */
  refusal?: Refusal;
}

const OVERDUE: HeldBack = { kind: 'overdue' };
const NO_SPACE: Refusal = {
  code: 'OMNIKV_DISK_FULL',
  message: 'the disk of the leader is too full to remove an expired key; free some disk space',
  leader: 0,
};
const NO_SPACE_IN_QUORUM: Refusal = {
  code: 'OMNIKV_DISK_FULL',
  message:
    'an expired key cannot be removed, because the disks of too many nodes are full or stalled; omnikv status names them',
  leader: 0,
};
const CLOCK_STOPPED: Refusal = {
  code: 'OMNIKV_NOT_LEADER',
  message: 'this node stopped serving before it had removed an expired key',
  leader: 0,
};

export class OverdueReads {
  /** The executors of reads report to this. */
  readonly found = new OverdueKeys();
  readonly #options: OverdueReadsOptions;
  readonly #holds = new WeakMap<object, Hold>();

  constructor(options: OverdueReadsOptions) {
    this.#options = options;
  }

  /** Returns the outcome of `run`, unless that met an overdue key. Call it again in every turn. */
  attempt<Outcome>(read: object, run: () => Outcome): Outcome | HeldBack {
    const hold = this.#holds.get(read);
    const heldBack = this.#check(hold);
    if (heldBack !== undefined) return heldBack;
    const obstacle = this.#obstacle();
    this.found.begin(hold?.cutoffMs ?? Infinity, obstacle?.message);
    const outcome = run();
    if (this.found.keys.length === 0) return outcome;
    return this.#hold(read, hold?.cutoffMs ?? this.#options.logClock.nowMs());
  }

  /**
   * Returns undefined if a native read may be answered. `search` adds those of its keys to `found`
   * that are due at `nowMs`. Call this again in every turn while the read is held back.
   */
  holdBack<Read extends object>(
    read: Read,
    search: (read: Read, found: OverdueKeys, nowMs: number) => void,
  ): HeldBack | undefined {
    const { logClock } = this.#options;
    const hold = this.#holds.get(read);
    if (hold === undefined && !logClock.hasOverdue) return undefined;
    const heldBack = this.#check(hold);
    if (heldBack !== undefined) return heldBack;
    const cutoffMs = hold?.cutoffMs ?? logClock.nowMs();
    this.found.begin(cutoffMs);
    search(read, this.found, cutoffMs);
    if (this.found.keys.length === 0) return undefined;
    const refusal = this.#obstacle();
    return refusal === undefined ? this.#hold(read, cutoffMs) : { kind: 'refused', refusal };
  }

  /** Returns why no key can be removed now, or undefined if keys can. */
  #obstacle(): Refusal | undefined {
    if (this.#options.diskRoom() === 'none') return NO_SPACE;
    return this.#options.slowDisks.isQuorumStalled ? NO_SPACE_IN_QUORUM : undefined;
  }

  #hold(read: object, cutoffMs: number): HeldBack {
    const hold: Hold = { cutoffMs, keys: [...this.found.keys] };
    this.#holds.set(read, hold);
    this.#isWaiting(hold);
    return OVERDUE;
  }

  /** Returns undefined if the read should run again. On a full disk, that attempt then fails. */
  #check(hold: Hold | undefined): HeldBack | undefined {
    if (hold === undefined) return undefined;
    // Without the leader's clock, the next attempt would take the overdue keys for live ones.
    if (this.#options.logClock.nowMs() < hold.cutoffMs)
      return { kind: 'refused', refusal: CLOCK_STOPPED };
    if (this.#obstacle() !== undefined || !this.#isWaiting(hold)) return undefined;
    return hold.refusal === undefined ? OVERDUE : { kind: 'refused', refusal: hold.refusal };
  }

  /** Forgets the last keys as far as they are gone, and asks for a sweep if the hold needs one. */
  #isWaiting(hold: Hold): boolean {
    const { stateMachine, logClock } = this.#options;
    for (let last = hold.keys.at(-1); last !== undefined; last = hold.keys.at(-1)) {
      const expiry = nextDeadlineOf(stateMachine, last);
      if (isDue(expiry, hold.cutoffMs)) {
        const isPassedOver = isDue(expiry, stateMachine.nowMs);
        if (isPassedOver || logClock.isWithholding) this.#options.sweep(hold);
        return true;
      }
      hold.keys.pop();
    }
    return false;
  }
}

/** The expiry of a key, unless a field of its hash has an earlier deadline. */
function nextDeadlineOf({ store }: StateMachine, { db, key }: DatabaseKey): Expiry {
  const entry = store.redis.database(db).get(key);
  if (entry === undefined) {
    const nativeKey = nativeKeyOf(db, key);
    return nativeKey === undefined ? NO_EXPIRY : store.expiryOf(nativeKey);
  }
  const ofField = fieldExpiriesOf(entry.value)?.nextDeadline;
  return ofField && !isDue(entry.expiry, ofField) ? ofField : entry.expiry;
}
