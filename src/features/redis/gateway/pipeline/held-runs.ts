/**
 * Holds a run back while it would overtake an earlier command of another connection (G67). Messages
 * never need this, because a subscription starts early enough by itself (G66). These runs do:
 *
 * - One that counts subscribers, while the counts of its topics are changing or may have expired.
 * - One that writes a stream, while an XREAD has yet to learn which entry `$` stands for.
 * - One that names a key which blocked clients are about to change (G68).
 *
 * The time in which a run is held counts towards its deadline (G31).
 */

import { OmnikvError } from '../../../../core/base/errors.ts';
import { DEFAULT_COMMAND_TIMEOUT_MS } from '../../../../core/base/limits.ts';
import type { Timer } from '../../../../core/base/platform/ports/index.ts';
import { countedSubjects, Precedence, writtenSubjects } from '../events/precedence.ts';
import type { LinesAhead } from '../events/line.ts';
import { RESUBMIT_MS, type Batcher, type Run } from '../requests/batcher.ts';
import type { ClusterPorts } from '../requests/cluster.ts';
import type { Quorum } from '../requests/quorum.ts';

/** The part of `Subscriptions` that repairs the numbers of subscribers after an outage (G18). */
export interface Recounter {
  readonly mayHaveExpired: boolean;
  recount(done: (error: OmnikvError | undefined) => void): void;
}

interface Hold {
  readonly run: Run;
  readonly startedAtMs: number;
  /** Each is undefined if the run does not wait for it. */
  areCountsWritten: (() => boolean) | undefined;
  readonly areTailsRead: (() => boolean) | undefined;
  readonly lines: LinesAhead | undefined;
  isRecounting: boolean;
  timer?: Timer;
}

/** A subscriber gets the message even if it is not counted, so a count is not worth a longer wait. */
const COUNT_WAIT_MS = 1_000;
/** A run that is still held this long before its deadline checks whether there is a quorum. */
const CHECK_MS = 1_000;
/** Deadlines are rounded up to this, so that the runs which are released together share batches. */
const DEADLINE_STEP_MS = 100;

export class HeldRuns {
  /** The commands that change the numbers of subscribers. */
  readonly countChanges = new Precedence(() => this.#checkSoon());
  /** The blocking reads with `$` that have no first result yet. */
  readonly tailReads = new Precedence(() => this.#checkSoon());
  readonly #ports: ClusterPorts;
  readonly #batcher: Batcher;
  readonly #quorum: Quorum;
  readonly #holds = new Set<Hold>();
  #isCheckDue = false;
  #quorumCheck: Promise<boolean> | undefined;

  constructor(ports: ClusterPorts, batcher: Batcher, quorum: Quorum) {
    this.#ports = ports;
    this.#batcher = batcher;
    this.#quorum = quorum;
  }

  /** Submits the run now, or once nothing precedes it. */
  submit(run: Run, recounter: Recounter, lines?: LinesAhead): void {
    const { countChanges, tailReads } = this;
    const { mayHaveExpired } = recounter;
    if (countChanges.isEmpty && tailReads.isEmpty && !mayHaveExpired && lines === undefined) {
      this.#batcher.submit(run);
      return;
    }
    const counted = countChanges.isEmpty && !mayHaveExpired ? [] : countedSubjects(run.units);
    const mayWriteTail = !run.isRead && !tailReads.isEmpty;
    const hold: Hold = {
      run,
      startedAtMs: this.#ports.clock.nowMs(),
      areCountsWritten: countChanges.find(counted),
      areTailsRead: mayWriteTail ? tailReads.find(writtenSubjects(run.units)) : undefined,
      lines,
      isRecounting: mayHaveExpired && counted.length > 0,
    };
    if (isFree(hold)) {
      this.#batcher.submit(run);
      return;
    }
    this.#holds.add(hold);
    this.#after(hold, COUNT_WAIT_MS, () => this.#onLongWait(hold));
    if (lines !== undefined) lines.onServed = () => this.#checkSoon();
    if (hold.isRecounting) this.#recount(hold, recounter);
  }

  /** The write that fails may have begun long before the run, which keeps its own deadline (G67). */
  #recount(hold: Hold, recounter: Recounter): void {
    if (!this.#holds.has(hold)) return;
    recounter.recount((error) => {
      if (error === undefined) {
        hold.isRecounting = false;
        this.#releaseIfFree(hold);
      } else if (this.#ageOf(hold) < DEFAULT_COMMAND_TIMEOUT_MS) {
        this.#ports.scheduler.after(RESUBMIT_MS, () => this.#recount(hold, recounter));
      } else if (this.#end(hold)) hold.run.failed(error);
    });
  }

  /** Calls `action` when the run has been held for `ageMs`, unless it is released before. */
  #after(hold: Hold, ageMs: number, action: () => void): void {
    if (!this.#holds.has(hold)) return;
    hold.timer = this.#ports.scheduler.after(Math.max(0, ageMs - this.#ageOf(hold)), action);
  }

  #ageOf({ startedAtMs }: Hold): number {
    return this.#ports.clock.nowMs() - startedAtMs;
  }

  #onLongWait(hold: Hold): void {
    hold.areCountsWritten = undefined;
    this.#releaseIfFree(hold);
    this.#after(hold, DEFAULT_COMMAND_TIMEOUT_MS - CHECK_MS, () => void this.#checkQuorum(hold));
  }

  /** Waiting for a busy leader is not a lost quorum (G30). */
  async #checkQuorum(hold: Hold): Promise<void> {
    const isBusy = (): boolean => this.#ports.clock.nowMs() < this.#quorum.busyUntilMs;
    // A long command that begins during the check keeps the leader from answering it.
    if (isBusy() || (await this.#isQuorumConfirmed()) || isBusy()) {
      this.#after(hold, this.#ageOf(hold) + CHECK_MS, () => void this.#checkQuorum(hold));
      return;
    }
    this.#after(hold, DEFAULT_COMMAND_TIMEOUT_MS, () => {
      this.#end(hold);
      hold.run.failed(new OmnikvError('OMNIKV_NO_QUORUM', 'no leader has a quorum'));
    });
  }

  #isQuorumConfirmed(): Promise<boolean> {
    return (this.#quorumCheck ??= this.#quorum.isConfirmed().finally(() => {
      this.#quorumCheck = undefined;
    }));
  }

  #checkSoon(): void {
    if (this.#isCheckDue || this.#holds.size === 0) return;
    this.#isCheckDue = true;
    this.#ports.scheduler.defer(() => {
      this.#isCheckDue = false;
      for (const hold of this.#holds) this.#releaseIfFree(hold);
    });
  }

  #releaseIfFree(hold: Hold): void {
    if (!isFree(hold) || !this.#end(hold)) return;
    const { run } = hold;
    const usedMs = Math.floor(this.#ageOf(hold) / DEADLINE_STEP_MS) * DEADLINE_STEP_MS;
    // A run that has outlasted its deadline has waited for a busy leader, and starts anew (G30).
    if (usedMs === 0 || usedMs >= DEFAULT_COMMAND_TIMEOUT_MS) this.#batcher.submit(run);
    else this.#batcher.submitWithin(run, DEFAULT_COMMAND_TIMEOUT_MS - usedMs);
  }

  /** Returns false if the hold has ended before. */
  #end(hold: Hold): boolean {
    hold.timer?.cancel();
    return this.#holds.delete(hold);
  }
}

function isFree({ areCountsWritten, areTailsRead, lines, isRecounting }: Hold): boolean {
  if (isRecounting || (lines?.count ?? 0) > 0) return false;
  return areCountsWritten?.() !== false && areTailsRead?.() !== false;
}
