/**
 * The leader's clock, and the clock entries by which it advances log time. Log time is the
 * replicated time by which keys and locks expire, and a clock entry is a log entry with a reading
 * of the leader's clock. A turn is one iteration of the event loop.
 *
 * Invariant: a TTL lasts at least its length in the leader's monotonic time. The reading that
 * starts a TTL is taken after the write arrived, and log time never advances faster than real time
 * (V4). A reading is taken and appended in one step, and is never buffered or forwarded, because a
 * stale reading could end keys that were renewed since.
 *
 * If downtime counts, the clock starts where `Downtime` says, and never stops within its ballot:
 * a suspension of the host ends the ballot.
 *
 * If downtime does not count, the clock starts from the applied log time, and runs only while the
 * leader accepts renewals.
 */

import { assertRule } from '../../../base/assert.ts';
import type { LogTime } from '../../../store/kv/application.ts';
import { timeLeftMs } from '../../../store/kv/model/expiry.ts';
import { MAX_EXPIRED_PER_ENTRY } from '../../../store/kv/model/format-constants.ts';
import { encodeCommand } from '../../../store/kv/operations/command-codec.ts';
import { MAX_TICKS_AT_ONCE, OUTAGE_MS, TICK_MS } from '../../../base/limits.ts';
import { ballotsEqual, type Ballot } from '../../../log/omnipaxos/model/ballot.ts';
import type { Clock } from '../../../base/platform/ports/index.ts';
import type { ClockMessage } from '../../../store/wire/clock-codec.ts';
import type { Consensus } from '../ports/consensus.ts';
import type { StateMachine } from '../ports/state-machine.ts';
import type { ClockStart, Downtime } from './downtime.ts';
import { RenewalGrace } from './renewal-grace.ts';

/**
 * The leader records its progress at a quarter of the time to the next deadline, within these
 * bounds. A successor without a valid reading loses only unrecorded time, so keys still expire if
 * leaders keep changing.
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
const WALL_TIME_STEP_MS = 10;
/** After an outage, requests wait up to this long for the removal of all keys that it ended. */
const SWEEP_MS = 1_000;
const FROM_APPLIED_TIME: ClockStart = { logMs: 0, followsOutage: false, servedMs: 0 };

export interface LogClockOptions {
  readonly pid: number;
  readonly consensus: Consensus;
  readonly stateMachine: StateMachine;
  readonly clock: Clock;
  readonly wallMs: () => number;
  readonly tickMs: number | undefined;
  /** Returns false while this node rejects renewals. Locks must not expire in that time (D19). */
  readonly acceptsRenewals: () => boolean;
  /** Undefined if this node does not count downtime. */
  readonly downtime: Downtime | undefined;
  readonly send: (to: number, message: ClockMessage) => void;
}

export class LogClock {
  readonly #options: LogClockOptions;
  /** A longer gap between two readings means that the process was paused. */
  readonly #maxStepMs: number;
  readonly #grace: RenewalGrace;
  /** The ballot of the leadership period that the following fields belong to. */
  #ballot: Ballot | undefined;
  /** The clock starts when the entries below this index are applied. It is set once ready. */
  #startIdx: number | undefined;
  #logMs = 0;
  /** The monotonic time of the last reading; undefined while the clock is stopped. */
  #readAtMs: number | undefined;
  /** The time in the last clock entry that this leader appended, and the log's length after it. */
  #appendedMs = 0;
  #appendedIdx = 0;
  /** The Unix time in the last clock entry that this node appended. */
  #appendedWallMs = -Infinity;
  /** The log time at which this leader found its quorum lost, unless it is back. */
  #quorumLostMs: number | undefined;
  /** The log time at which the last outage ended, until the leader serves again. */
  #outageEndMs: number | undefined;
  /** Whether the last reading could be appended. */
  #mayAppend = false;
  #isSettling = false;

  constructor(options: LogClockOptions) {
    this.#options = options;
    this.#maxStepMs = MAX_TICKS_AT_ONCE * (options.tickMs ?? TICK_MS);
    this.#grace = new RenewalGrace(options.stateMachine.store, this.#maxStepMs);
  }

  /**
   * Whether this leader must serve no request, because it may have an election or an outage to add.
   * A key that has expired in that time would still be visible (V12).
   */
  get isSettling(): boolean {
    return this.#isSettling;
  }

  /** Whether the leader's clock has passed a deadline that no entry has ended yet. */
  get hasOverdue(): boolean {
    const { nextDeadlineMs } = this.#options.stateMachine;
    // Most reads need not read the clock, because each turn begins with a reading.
    return nextDeadlineMs <= this.#logMs + this.#maxStepMs && nextDeadlineMs < this.nowMs();
  }

  /** Whether the last clock entry had to be withheld, as during the grace of a lock (V15). */
  get isWithholding(): boolean {
    return !this.#mayAppend;
  }

  /** How many ticks the node may sleep through. */
  get quietTicks(): number {
    const { nextDeadlineMs, hasUnstartedTtls } = this.#options.stateMachine;
    if (this.#isSettling) return 0;
    if (!this.#isNeeded()) return Infinity;
    if (this.#options.consensus.getCurrentLeader()?.isReady !== true) return Infinity;
    const nextEntryMs = Math.min(nextDeadlineMs, this.#progressAtMs());
    const isSoon = hasUnstartedTtls || nextEntryMs - this.#logMs < this.#maxStepMs;
    return isSoon ? 0 : MAX_QUIET_TICKS;
  }

  /** Whether the next turn would append more entries to remove keys that are due. */
  get hasWork(): boolean {
    return this.#hasBacklog() && this.#mayAppend && !this.#isPending();
  }

  /** Called first in every turn. Starts a new leader's clock, and appends the time of an outage. */
  beginTurn(): void {
    const { pid, consensus, downtime } = this.#options;
    if (downtime === undefined) return;
    downtime.onTurn();
    this.#isSettling = false;
    const leader = consensus.getCurrentLeader();
    if (leader?.pid !== pid) return;
    const readMs = this.#read();
    if (downtime.hasLeaderSlept) {
      // This clock is behind by the suspension. The next leader, which may be this node, adds it (V20).
      consensus.resign();
      return;
    }
    const logMs = readMs ?? this.#start(downtime);
    if (consensus.refusal(0) === 'OMNIKV_NO_QUORUM') this.#quorumLostMs ??= logMs;
    else if (logMs !== undefined) this.#isSettling = this.#addOutage(logMs);
    // The clock has not started. Only a store without TTLs may propose while its log is replicated.
    else this.#isSettling = leader.isReady || this.#isNeeded() || !downtime.hasHeardLeader;
  }

  handle(from: number, message: ClockMessage): void {
    const { downtime, send } = this.#options;
    if (downtime !== undefined) downtime.handle(from, message);
    else if (message.kind === 'clockQuery') {
      send(from, { kind: 'clockReport', reading: undefined, queryId: message.queryId });
    }
  }

  /**
   * Called in every turn, before writes are proposed, so that overdue keys are removed first (V9).
   * Some may remain if more are due than the appended entries remove. `readsClock` says that the
   * result of a write depends on the log time itself (V11).
   */
  beforeWrites(hasWrites: boolean, readsClock: boolean): void {
    const { nextDeadlineMs, hasUnstartedTtls, machineName } = this.#options.stateMachine;
    const { downtime } = this.#options;
    if (downtime === undefined && !this.#isNeeded()) return;
    const logMs = this.#readForEntry();
    if (machineName !== undefined) this.#dateCommands(hasWrites, logMs);
    if (logMs === undefined) return;
    downtime?.announce(this.#ballot!, logMs, !this.#isSettling);
    if (nextDeadlineMs === Infinity && !hasUnstartedTtls) return;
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
    const logMs = this.#readForEntry();
    const extraCount = this.#hasBacklog() ? Math.ceil(ttlCount / MAX_EXPIRED_PER_ENTRY) : 0;
    if (logMs !== undefined) this.#append(logMs, 1 + extraCount);
  }

  /** Reads the leader's clock. While that is stopped, this returns the applied log time. */
  nowMs(): number {
    return this.#read() ?? this.#options.stateMachine.nowMs;
  }

  /** Reads both clocks for a query. The next command of this leader sees no earlier time. */
  showTime(): LogTime {
    this.#appendedWallMs = -Infinity;
    return { nowMs: Math.floor(this.nowMs()), wallMs: Math.floor(this.#options.wallMs()) };
  }

  /**
   * The remaining time of an expiry. It is only shown, and never decides whether a key exists (V7).
   */
  timeLeftMs(expiry: number): number | undefined {
    if (expiry <= 0) return timeLeftMs(expiry, 0);
    return timeLeftMs(expiry, this.nowMs());
  }

  /** Puts the time in front of the commands for a user's machine, which may read it. */
  #dateCommands(hasWrites: boolean, logMs: number | undefined): void {
    const { consensus, stateMachine, wallMs, acceptsRenewals } = this.#options;
    if (this.#isSettling) return;
    // Entry 0 must set the limits of the session tables. They are proposed only to an empty log,
    // and no write can be applied without them (C3).
    if (!hasWrites || consensus.getAcceptedIdx() === 0 || !acceptsRenewals()) return;
    if (Math.abs(wallMs() - this.#appendedWallMs) < WALL_TIME_STEP_MS) return;
    // A new leader may propose before its clock runs. Its entry then renews only the Unix time.
    this.#append(logMs ?? stateMachine.nowMs, 1);
  }

  /** Whether anything in the state depends on the log time. */
  #isNeeded(): boolean {
    const { nextDeadlineMs, hasUnstartedTtls, machineName } = this.#options.stateMachine;
    return nextDeadlineMs !== Infinity || hasUnstartedTtls || machineName !== undefined;
  }

  /** Whether an outage matters. A machine's log needs its entry 0 before any clock entry (C3). */
  #canAge(): boolean {
    return this.#isNeeded() && this.#options.stateMachine.appliedIdx > 0;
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

  /** Starts the clock once the log is applied and the downtime is known, and then reads it. */
  #start(downtime: Downtime): number | undefined {
    downtime.ask();
    if (!this.#hasAppliedLog()) return undefined;
    // Without TTLs no leader waits for reports. Its clock still goes on from its predecessor's after an
    // election, because lost time weakens the readings of absent nodes (V14).
    const usesReadings = this.#canAge() || downtime.hasHeardLeader;
    const start = usesReadings ? downtime.findStart() : FROM_APPLIED_TIME;
    if (start === undefined) return undefined;
    this.#logMs = start.logMs;
    this.#readAtMs = this.#options.clock.nowMs();
    if (start.followsOutage) this.#outageEndMs = start.logMs;
    // No renewal was accepted during the election, so locks get the grace of a stall (V15).
    else if (usesReadings) this.#grace.beginAfter(start.servedMs);
    return this.#read();
  }

  /** Appends the time of an outage that has ended. Returns true while requests must wait for it. */
  #addOutage(logMs: number): boolean {
    const { stateMachine, acceptsRenewals } = this.#options;
    const wasLong = logMs - (this.#quorumLostMs ?? logMs) > OUTAGE_MS;
    this.#quorumLostMs = undefined;
    if (wasLong && this.#canAge()) {
      // Locks get no grace after an outage, whether or not the leader has changed.
      this.#grace.reset();
      this.#outageEndMs = logMs;
    }
    const endMs = this.#outageEndMs;
    // A leader whose disk is full cannot append, but must still serve reads.
    if (endMs === undefined || !acceptsRenewals()) return false;
    if (this.#appendedMs < endMs) this.#append(logMs, 1);
    const isSweeping = stateMachine.nextDeadlineMs < endMs && logMs < endMs + SWEEP_MS;
    if (stateMachine.nowMs < endMs || isSweeping) return true;
    this.#outageEndMs = undefined;
    return false;
  }

  /** Reads the clock, and returns undefined if no clock entry may be appended now. */
  #readForEntry(): number | undefined {
    const logMs = this.#read();
    this.#mayAppend = logMs !== undefined;
    if (logMs === undefined || this.#options.downtime === undefined) return logMs;
    this.#mayAppend = false;
    if (!this.#isOpen()) return undefined;
    this.#grace.onOpen(logMs);
    // A clock entry from before a stall may start a ticket's TTL, which shows only once it is applied.
    if (this.#isPending() && this.#grace.hasStallAfter(this.#appendedMs)) return undefined;
    this.#mayAppend = !this.#grace.forbids(logMs);
    return this.#mayAppend ? logMs : undefined;
  }

  /** Advances the clock. Returns undefined if it does not run. */
  #read(): number | undefined {
    const { stateMachine, clock, downtime } = this.#options;
    if (downtime !== undefined) {
      if (!this.#hasAppliedLog() || this.#readAtMs === undefined) return undefined;
    } else if (!this.#hasAppliedLog() || !this.#isOpen()) {
      this.#readAtMs = undefined;
      return undefined;
    }
    const nowMs = clock.nowMs();
    const maxStepMs = downtime === undefined ? this.#maxStepMs : Infinity;
    // Even a monotonic clock can step back on a faulty host.
    const stepMs = Math.min(Math.max(0, nowMs - (this.#readAtMs ?? nowMs)), maxStepMs);
    this.#readAtMs = nowMs;
    this.#logMs = Math.max(this.#logMs + stepMs, stateMachine.nowMs);
    assertRule(this.#logMs >= this.#appendedMs, 'V4', 'log time falls within a ballot');
    return Math.floor(this.#logMs);
  }

  /** Whether this node leads, and has applied what was decided when it became ready. */
  #hasAppliedLog(): boolean {
    const { pid, consensus, stateMachine, downtime } = this.#options;
    const leader = consensus.getCurrentLeader();
    if (leader?.pid !== pid) return false;
    if (this.#ballot === undefined || !ballotsEqual(this.#ballot, leader.ballot)) {
      // Time that an earlier ballot did not record must not be carried over unchecked, because
      // another leader may have started TTLs since.
      this.#ballot = leader.ballot;
      this.#logMs = this.#appendedMs = this.#appendedIdx = 0;
      this.#startIdx = this.#readAtMs = this.#quorumLostMs = this.#outageEndMs = undefined;
      this.#grace.reset();
      downtime?.reset();
    }
    if (!leader.isReady) return false;
    return stateMachine.appliedIdx >= (this.#startIdx ??= consensus.getDecidedIdx());
  }

  /** Whether this leader accepts renewals. */
  #isOpen(): boolean {
    const { consensus, acceptsRenewals } = this.#options;
    return acceptsRenewals() && consensus.refusal(0) !== 'OMNIKV_NO_QUORUM';
  }

  #append(logMs: number, count: number): void {
    const { consensus, stateMachine } = this.#options;
    const reachedMs = Math.max(this.#logMs, stateMachine.nowMs);
    assertRule(logMs <= reachedMs, 'V4', "a clock entry is ahead of the leader's clock");
    const wallMs = Math.max(0, Math.floor(this.#options.wallMs()));
    const entry = encodeCommand({ kind: 'clock', logMs, wallMs });
    if (!consensus.appendNow(new Array<Uint8Array>(count).fill(entry))) {
      // The log accepts no entries, not even renewals, so this time must not end a lock.
      this.#mayAppend = false;
      if (this.#options.downtime === undefined) this.#readAtMs = undefined;
      else this.#grace.onRejected();
      return;
    }
    this.#appendedMs = logMs;
    this.#appendedWallMs = wallMs;
    this.#appendedIdx = consensus.getAcceptedIdx();
  }
}
