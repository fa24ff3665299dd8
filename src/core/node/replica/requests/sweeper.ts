/**
 * Holds a Redis or native read back until the log has removed the overdue keys that it meets. A read
 * that only hid such a key could be contradicted by the next leader, whose clock may be behind (G14).
 * If the disks cannot store the removal, the read fails at once (V21).
 *
 * The next clock entry usually removes the keys. But one entry removes only a few (V5), and none is
 * appended during the grace of a lock (V15). In both cases the sweeper deletes the keys of the waiting
 * reads itself. For this it acts as a client of its own node: it sends commands in a session, and a
 * round executes them. That needs no right of the reader.
 */

import type { DiskRoom } from '../../../log/storage/directory/disk-reserve.ts';
import { encodeBatch, ownUnit, type Unit } from '../../../../features/redis/engine/batch/batch.ts';
import { HIDDEN } from '../../../../features/redis/engine/batch/hidden-commands.ts';
import {
  countOf,
  OverdueKeys,
  type DatabaseKey,
} from '../../../../features/redis/engine/execution/overdue-keys.ts';
import { RedisOverlay } from '../../../../features/redis/engine/execution/redis-overlay.ts';
import { isDue, type Expiry } from '../../../store/kv/model/expiry.ts';
import { NONCE_BYTES } from '../../../store/kv/model/nonce.ts';
import type { ClientCommand, ServerReplyBody } from '../../../store/wire/client-messages.ts';
import type { StateMachine } from '../ports/state-machine.ts';
import type { LogClock } from '../time/log-clock.ts';
import type { Refusal, ReplySink } from './request.ts';

export interface SweeperOptions {
  readonly stateMachine: StateMachine;
  readonly logClock: Pick<LogClock, 'nowMs' | 'hasOverdue' | 'isWithholding'>;
  readonly diskRoom: () => DiskRoom;
  /** A follower with a full disk drops entries, and the leader sees only that none is decided. */
  readonly isQuorumStalled: () => boolean;
  /** Submits a write to this node, with all rights. */
  readonly submitOwn: (sink: ReplySink, command: ClientCommand) => void;
  /** A number that is far from those of other nodes, and of this node's earlier runs. */
  readonly firstId: number;
}

export type HeldBack =
  | { readonly kind: 'overdue' }
  /** The keys cannot be deleted, for example because the quorum is lost. */
  | { readonly kind: 'refused'; readonly refusal: Refusal };

/** What a read waits for. */
interface Hold {
  /** The leader's clock at the read's first attempt. */
  readonly cutoffMs: number;
  /** The keys that may still be overdue. */
  readonly keys: DatabaseKey[];
  refusal?: Refusal;
}

/** About as many keys as one round deletes. */
const MAX_SWEPT_KEYS = 4_096;
/** A command on this many of the largest values still needs only a trial's work. */
const KEYS_PER_COMMAND = 16;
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

export class Sweeper {
  /** The executors of reads report to this. */
  readonly found = new OverdueKeys();
  readonly #options: SweeperOptions;
  readonly #holds = new WeakMap<object, Hold>();
  /** The holds of this turn whose keys no clock entry is about to remove. */
  #toSweep: Hold[] = [];
  #session: { readonly id: number; sequence: number } | undefined;
  #sessionCount = 0;
  #isSending = false;

  constructor(options: SweeperOptions) {
    this.#options = options;
  }

  /** Returns the outcome of `run`, unless that met an overdue key. Call it again in every turn. */
  attempt<Outcome>(read: object, run: () => Outcome): Outcome | HeldBack {
    const hold = this.#holds.get(read);
    const heldBack = this.#check(hold);
    if (heldBack !== undefined) return heldBack;
    const obstacle = this.#obstacle();
    this.found.begin(hold?.cutoffMs ?? Infinity, obstacle && `MISCONF ${obstacle.message}`);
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

  /** Ends a turn, and deletes the keys that its reads wait for. */
  sweep(): void {
    if (this.#toSweep.length === 0) return;
    const holds = this.#toSweep;
    this.#toSweep = [];
    if (this.#isSending) return;
    this.#isSending = true;
    const sink: ReplySink = { reply: (_, body) => this.#onReply(body, holds) };
    this.#options.submitOwn(sink, this.#commandFor(holds));
  }

  /** Returns why no key can be removed now, or undefined if keys can. */
  #obstacle(): Refusal | undefined {
    if (this.#options.diskRoom() === 'none') return NO_SPACE;
    return this.#options.isQuorumStalled() ? NO_SPACE_IN_QUORUM : undefined;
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

  /** Forgets the last keys as far as they are gone, and notes the hold if it needs a sweep. */
  #isWaiting(hold: Hold): boolean {
    const { stateMachine, logClock } = this.#options;
    const overlay = new RedisOverlay(stateMachine.store);
    for (let last = hold.keys.at(-1); last !== undefined; last = hold.keys.at(-1)) {
      const expiry: Expiry = overlay.nextDeadlineOf(last.db, last.key);
      if (isDue(expiry, hold.cutoffMs)) {
        const isPassedOver = isDue(expiry, stateMachine.nowMs);
        if (isPassedOver || logClock.isWithholding) this.#toSweep.push(hold);
        return true;
      }
      hold.keys.pop();
    }
    return false;
  }

  #commandFor(holds: readonly Hold[]): ClientCommand {
    if (this.#session === undefined) {
      const nonce = new Uint8Array(NONCE_BYTES);
      const view = new DataView(nonce.buffer);
      view.setFloat64(0, this.#options.firstId);
      view.setFloat64(8, -1 - this.#sessionCount);
      return { kind: 'register', nonce };
    }
    const { id: sessionId, sequence } = this.#session;
    const operation = { kind: 'redis', batch: encodeBatch(unitsOf(holds)) } as const;
    return { kind: 'request', sessionId, sequence, operation };
  }

  /** After an unknown outcome, the next sweep repeats the nonce or the sequence number. */
  #onReply(body: ServerReplyBody, holds: readonly Hold[]): void {
    this.#isSending = false;
    if (body.kind === 'refused') for (const hold of holds) hold.refusal = body;
    if (body.kind !== 'executed') return;
    const { reply } = body;
    if (reply.kind === 'registered') this.#session = { id: reply.sessionId, sequence: 1 };
    else if (reply.kind === 'executed') this.#session!.sequence += 1;
    else {
      this.#session = undefined;
      this.#sessionCount += 1;
    }
  }
}

/** The reads with the fewest keys come first, so that a scan does not delay a lookup. */
function unitsOf(holds: readonly Hold[]): Unit[] {
  const commands: string[][] = [];
  let count = 0;
  for (const { keys } of holds.toSorted((a, b) => a.keys.length - b.keys.length)) {
    for (let at = keys.length - 1; at >= 0 && count < MAX_SWEPT_KEYS; at--) {
      const { db, key } = keys[at]!;
      if ((commands.at(-1)?.length ?? Infinity) > 2 * KEYS_PER_COMMAND)
        commands.push([HIDDEN.sweep.name]);
      commands.at(-1)!.push(String(db), key);
      count += countOf(key);
    }
  }
  return commands.map((args) => ownUnit([args]));
}
