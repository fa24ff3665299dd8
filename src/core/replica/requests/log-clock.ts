/**
 * The leader's clock, and the clock entries by which it advances log time. Log time is the
 * replicated time by which keys and locks expire, and a clock entry is a log entry with a reading
 * of the leader's clock. A turn is one iteration of the event loop.
 *
 * Invariant: a TTL lasts at least its length in the leader's monotonic time. The reading that
 * starts a TTL is taken after the write arrived, and log time then advances only by time in which a
 * leader was running (V4). A reading is taken and appended in one step, and is never buffered or
 * forwarded, because a stale reading could end keys that were renewed since (V3).
 */

import { isDue, timeLeftMs } from '../../kv/model/expiry.js';
import { MAX_EXPIRED_PER_ENTRY } from '../../kv/model/format-constants.js';
import { encodeCommand } from '../../kv/operations/command-codec.js';
import { MAX_TICKS_AT_ONCE, TICK_MS } from '../../limits.js';
import { ballotsEqual, type Ballot } from '../../omnipaxos/model/ballot.js';
import type { Clock } from '../../platform/ports/index.js';
import type { Consensus } from '../ports/consensus.js';
import type { StateMachine } from '../ports/state-machine.js';

/**
 * The leader records its progress at a quarter of the time to the next deadline, within these
 * bounds. An election loses only unrecorded time, so keys still expire if leaders keep changing.
 */
const MIN_PROGRESS_MS = 250;
const MAX_PROGRESS_MS = 10_000;
/**
 * While more keys are due than one entry removes, the leader appends this many entries at a time.
 */
const BACKLOG_ENTRIES = 4;
/**
 * A leader with deadlines sleeps at most this long, so that no step of its clock is cut short
 * (V10).
 */
const MAX_QUIET_TICKS = MAX_TICKS_AT_ONCE / 2;
/** A user's machine sees a Unix time that is at most this old when its command is proposed. */
const STAMP_MS = 10;

export interface LogClockOptions {
  readonly consensus: Consensus;
  readonly stateMachine: StateMachine;
  readonly clock: Clock;
  readonly wallMs: () => number;
  readonly tickMs: number | undefined;
  /** Returns false while this node rejects renewals. Locks must not expire in that time (D19). */
  readonly acceptsRenewals: () => boolean;
}

export class LogClock {
  readonly #options: LogClockOptions;
  /**
   * A longer gap between two readings means that the process was paused, and counts as this much.
   */
  readonly #maxStepMs: number;
  /** The ballot of the leadership period that the following fields belong to. */
  #ballot: Ballot | undefined;
  /** The clock starts when the entries below this index are applied. */
  #startIdx = 0;
  #logMs = 0;
  /** The monotonic time of the last reading; undefined while the clock is stopped. */
  #readAtMs: number | undefined;
  /** The time in the last clock entry that this leader appended, and the log's length after it. */
  #appendedMs = 0;
  #appendedIdx = 0;
  /** The Unix time in the last clock entry that this node appended. */
  #appendedWallMs = -Infinity;

  constructor(options: LogClockOptions) {
    this.#options = options;
    this.#maxStepMs = MAX_TICKS_AT_ONCE * (options.tickMs ?? TICK_MS);
  }

  /** How many ticks the node may sleep through. */
  get quietTicks(): number {
    const { nextDeadlineMs, hasUnstartedTtls, machineName } = this.#options.stateMachine;
    const isNeeded = nextDeadlineMs !== Infinity || hasUnstartedTtls || machineName !== undefined;
    if (!isNeeded) return Infinity;
    if (this.#options.consensus.getCurrentLeader()?.isReady !== true) return Infinity;
    const nextEntryMs = Math.min(nextDeadlineMs, this.#progressAtMs());
    const isSoon = hasUnstartedTtls || nextEntryMs - this.#logMs < this.#maxStepMs;
    return isSoon ? 0 : MAX_QUIET_TICKS;
  }

  /** Whether the next turn would append more entries to remove keys that are due. */
  get hasWork(): boolean {
    return this.#hasBacklog() && this.#readAtMs !== undefined && !this.#isPending();
  }

  /**
   * Called in every turn, before writes are proposed, so that overdue keys are removed first (V9).
   * Some may remain if more are due than the appended entries remove. `readsClock` says that the
   * result of a write depends on the log time itself (V11).
   */
  beforeWrites(hasWrites: boolean, readsClock: boolean): void {
    const { nextDeadlineMs, hasUnstartedTtls, machineName } = this.#options.stateMachine;
    if (machineName !== undefined) this.#stampCommands(hasWrites);
    if (nextDeadlineMs === Infinity && !hasUnstartedTtls) return;
    const logMs = this.#read();
    if (logMs === undefined) return;
    const isAnyDue = nextDeadlineMs < logMs;
    if (this.#isPending()) {
      if (((hasWrites && isAnyDue) || readsClock) && logMs > this.#appendedMs)
        this.#append(logMs, 1);
      return;
    }
    if (this.#hasBacklog()) this.#append(logMs, BACKLOG_ENTRIES);
    else if (isAnyDue || hasUnstartedTtls || logMs >= this.#progressAtMs()) this.#append(logMs, 1);
    else if (readsClock && logMs > this.#options.stateMachine.nowMs) this.#append(logMs, 1);
  }

  /**
   * Starts the TTLs that this turn proposed. If expired keys are waiting to be removed, it appends
   * extra clock entries, so that removal keeps pace with the new TTLs.
   */
  afterWrites(ttlCount: number): void {
    if (ttlCount === 0) return;
    const logMs = this.#read();
    const extraCount = this.#hasBacklog() ? Math.ceil(ttlCount / MAX_EXPIRED_PER_ENTRY) : 0;
    if (logMs !== undefined) this.#append(logMs, 1 + extraCount);
  }

  /** Reads the leader's clock. While that is stopped, this returns the applied log time. */
  nowMs(): number {
    return this.#read() ?? this.#options.stateMachine.nowMs;
  }

  /** Whether the leader's clock has passed the key's deadline, although the key still exists. */
  isOverdue(key: string): boolean {
    const { stateMachine } = this.#options;
    if (stateMachine.nextDeadlineMs > this.#logMs + this.#maxStepMs) return false;
    return isDue(stateMachine.store.expiryOfAnyType(key), this.#read() ?? 0);
  }

  /**
   * The remaining time of an expiry. It is only shown, and never decides whether a key exists (V7).
   */
  timeLeftMs(expiry: number): number | undefined {
    if (expiry <= 0) return timeLeftMs(expiry, 0);
    return timeLeftMs(expiry, this.nowMs());
  }

  /** Puts the time in front of the commands for a user's machine, which may read it. */
  #stampCommands(hasWrites: boolean): void {
    const { consensus, stateMachine, wallMs, acceptsRenewals } = this.#options;
    // A new leader proposes before its clock runs. Its entry then renews only the Unix time.
    const logMs = this.#read() ?? stateMachine.nowMs;
    // Entry 0 must set the limits (C3).
    if (!hasWrites || consensus.getAcceptedIdx() === 0 || !acceptsRenewals()) return;
    if (Math.abs(wallMs() - this.#appendedWallMs) >= STAMP_MS) this.#append(logMs, 1);
  }

  #progressAtMs(): number {
    const { nextDeadlineMs, nowMs } = this.#options.stateMachine;
    return (
      nowMs + Math.min(Math.max((nextDeadlineMs - nowMs) / 4, MIN_PROGRESS_MS), MAX_PROGRESS_MS)
    );
  }

  #isPending(): boolean {
    return this.#options.stateMachine.appliedIdx < this.#appendedIdx;
  }

  #hasBacklog(): boolean {
    const { nextDeadlineMs, nowMs } = this.#options.stateMachine;
    return nextDeadlineMs < nowMs;
  }

  /**
   * Advances the clock. Returns undefined unless this node leads with a quorum, has applied what
   * was decided when it became ready, and accepts lock renewals.
   */
  #read(): number | undefined {
    const { stateMachine, clock } = this.#options;
    if (!this.#isRunning()) {
      this.#readAtMs = undefined;
      return undefined;
    }
    const nowMs = clock.nowMs();
    const stepMs = Math.min(nowMs - (this.#readAtMs ?? nowMs), this.#maxStepMs);
    this.#readAtMs = nowMs;
    this.#logMs = Math.max(this.#logMs + stepMs, stateMachine.nowMs);
    return Math.floor(this.#logMs);
  }

  #isRunning(): boolean {
    const { consensus, stateMachine, acceptsRenewals } = this.#options;
    const leader = consensus.getCurrentLeader();
    if (leader?.isReady !== true) return false;
    if (this.#ballot === undefined || !ballotsEqual(this.#ballot, leader.ballot)) {
      // Restart from the applied log time. Time that an earlier ballot did not record must be
      // dropped, because another leader may have started TTLs since.
      this.#ballot = leader.ballot;
      this.#startIdx = consensus.getDecidedIdx();
      this.#logMs = this.#appendedMs = this.#appendedIdx = 0;
      this.#readAtMs = undefined;
    }
    if (stateMachine.appliedIdx < this.#startIdx || !acceptsRenewals()) return false;
    return consensus.refusal(0) !== 'OMNIKV_NO_QUORUM';
  }

  #append(logMs: number, count: number): void {
    const { consensus } = this.#options;
    const wallMs = Math.max(0, Math.floor(this.#options.wallMs()));
    const entry = encodeCommand({ kind: 'clock', logMs, wallMs });
    if (!consensus.appendNow(new Array<Uint8Array>(count).fill(entry))) {
      // The log accepts no entries, not even renewals, so the clock must stop.
      this.#readAtMs = undefined;
      return;
    }
    this.#appendedMs = logMs;
    this.#appendedWallMs = wallMs;
    this.#appendedIdx = consensus.getAcceptedIdx();
  }
}
