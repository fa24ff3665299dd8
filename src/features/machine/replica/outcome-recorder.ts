/**
 * Lets the leader of a user's machine record in the log what each command does (F6, F16).
 *
 * The leader keeps a second copy of the state, the dry run, on which it runs each command as soon
 * as the command is in its own log. The record then leaves in the same batch as the commands, so it
 * costs no further round trip or disk write. If a record is decided, so are the entries before it,
 * which are exactly those that the dry run has seen.
 *
 * No node applies or acknowledges a command without a decided record. A new leader may therefore
 * record any outcome for the commands that it inherits without one, whatever code it runs.
 *
 * From feature level 10 on, a record has the reply and the patch of each command, and may span several
 * entries. Below that, it lists the failures. At level 9 it also has the checksums of the results, and
 * sometimes of a state (F11). One such state follows each snapshot point, because the snapshots of all
 * nodes wait for it.
 *
 * The dry run blocks only the leader, and before the commands have left it. If that caused an
 * election, the next leader would get the same commands and be replaced as well. So work that is
 * expected to take long is announced with a busy notice (G27).
 */

import { SLICE_MS } from '../../../core/base/limits.ts';
import type { DryRun } from '../../../core/store/kv/kv-state-machine.ts';
import { LEVEL_9, OPERATOR_LEVEL } from '../../../core/store/kv/model/format-constants.ts';
import {
  encodeCommand,
  isLevelEntry,
  isOperationEntry,
} from '../../../core/store/kv/operations/command-codec.ts';
import {
  MAX_RECORDED_FAILURES,
  MAX_RECORDED_RESULTS,
  type OutcomeRecord,
  type RecordedFailure,
} from '../../../core/store/kv/operations/machine.ts';
import { piecesOf } from '../../../core/store/kv/operations/recorded-effects.ts';
import { ballotsEqual, type Ballot } from '../../../core/log/omnipaxos/model/ballot.ts';
import { decodeEntry } from '../../../core/node/replica/outcomes/decode-entry.ts';
import type { MachineContext, MachinePort } from '../../../core/node/replica/feature-ports.ts';
import { Rollbacks } from './rollbacks.ts';
import { UnfitLeader } from './unfit-leader.ts';

const READ_BYTES = 16 * 1_024;
/** The clock is read after this many entries, because reading it costs as much as a small command. */
const CLOCK_INTERVAL = 8;
/** Copying or rolling back a state of this size takes some tens of milliseconds. */
const LARGE_STATE_BYTES = 1_024 * 1_024;
/** A slice that takes this long may be why the leader is replaced. */
const SLOW_SLICE_MS = 50;
/** A node that leads again within this time after a slow slice announces all its slices. */
const SLOW_PERIOD_MS = 60_000;
const BUSY_NOTICE_MS = 10_000;

export class OutcomeRecorder implements MachinePort {
  readonly #context: MachineContext;
  readonly #unfitLeader: UnfitLeader;
  /** The ballot in which this node leads, and to which the following fields belong. */
  #ballot: Ballot | undefined;
  #dryRun: DryRun | undefined;
  #rollbacks: Rollbacks;
  /** The encoded size of all entries that the dry run has passed, from the start of the log. */
  #loggedBytes = 0;
  /** Whether the dry run has passed a command since the last record, and which of those failed. */
  #hasUnrecorded = false;
  #failures: RecordedFailure[] = [];
  /** The entries of the last record that the log has not accepted yet. */
  #unsent: OutcomeRecord[] = [];
  /** Whether the last turn had to wait for a tick, a hand-over, or for the log to accept the record. */
  #isWaiting = false;
  #announcesAll = false;
  #slowUntilMs = -Infinity;

  constructor(context: MachineContext) {
    this.#context = context;
    this.#unfitLeader = new UnfitLeader(context);
    this.#rollbacks = new Rollbacks(context);
  }

  get hasWork(): boolean {
    return !this.#isWaiting && this.#leads() && (this.#unsent.length > 0 || this.#isBehind());
  }

  afterWrites(): void {
    this.#isWaiting = false;
    if (!this.#leads()) return;
    if (this.#unsent.length === 0 && this.#isBehind()) this.#advance();
    this.#send();
  }

  /** Discards the dry run of an earlier ballot, whose entries may have been replaced. */
  #leads(): boolean {
    const { consensus, stateMachine, outcomes, clock } = this.#context;
    const leader = consensus.getCurrentLeader();
    const needsRecords = stateMachine.level >= OPERATOR_LEVEL || outcomes.needsRecords;
    if (leader?.isReady !== true || !needsRecords) {
      if (this.#ballot !== undefined) this.#reset(undefined);
      return false;
    }
    if (this.#ballot === undefined || !ballotsEqual(this.#ballot, leader.ballot)) {
      this.#reset(leader.ballot);
      this.#announcesAll = clock.nowMs() < this.#slowUntilMs;
    }
    return true;
  }

  #reset(ballot: Ballot | undefined): void {
    this.#ballot = ballot;
    this.#dryRun = undefined;
    this.#rollbacks = new Rollbacks(this.#context);
    this.#hasUnrecorded = false;
    this.#failures = [];
    this.#unsent = [];
  }

  #isBehind(): boolean {
    const { consensus, stateMachine, outcomes, snapshots } = this.#context;
    // Entries that need no record are applied, and may be compacted, without the dry run.
    if ((this.#dryRun?.stateMachine.appliedIdx ?? Infinity) < consensus.getCompactedIdx())
      this.#reset(this.#ballot);
    const dryRun = this.#dryRun;
    // A ready leader has decided all records of earlier leaders. The dry run starts where they end.
    if (dryRun === undefined)
      return snapshots?.isLoading !== true && outcomes.applicableIdx() === stateMachine.appliedIdx;
    if (hasSlowStep(dryRun)) return true;
    return dryRun.stateMachine.appliedIdx < consensus.getAcceptedIdx();
  }

  #advance(): void {
    const { stateMachine, busyPeriods, clock } = this.#context;
    const isLarge = stateMachine.contentBytes >= LARGE_STATE_BYTES;
    const copiesState = this.#dryRun === undefined || hasSlowStep(this.#dryRun);
    this.#announcesAll &&= clock.nowMs() < this.#slowUntilMs;
    if (!this.#announcesAll && !(isLarge && copiesState)) this.#runSlice(isLarge);
    else if (busyPeriods.announce(BUSY_NOTICE_MS))
      busyPeriods.runLong(() => this.#runSlice(isLarge));
    else this.#isWaiting = true;
  }

  #runSlice(isLarge: boolean): void {
    const { stateMachine, snapshots, clock } = this.#context;
    if (this.#dryRun === undefined) this.#loggedBytes = snapshots?.points.loggedBytes ?? 0;
    const dryRun = (this.#dryRun ??= stateMachine.dryRun());
    this.#takeSlowStep(dryRun);
    const startedAtMs = clock.nowMs();
    this.#runEntries(dryRun, startedAtMs + SLICE_MS, isLarge);
    if (this.#hasUnrecorded && !isStateDue(dryRun)) this.#record(dryRun);
    const nowMs = clock.nowMs();
    if (nowMs - startedAtMs >= SLOW_SLICE_MS) this.#slowUntilMs = nowMs + SLOW_PERIOD_MS;
  }

  #takeSlowStep(dryRun: DryRun): void {
    if (dryRun.application.needsRollback) this.#rollbacks.rollBack(dryRun);
    if (isStateDue(dryRun)) dryRun.application.checks?.addDueState();
  }

  /** Must be called before the dry run applies an entry of this size. */
  #pass({ stateMachine, application }: DryRun, sizeBytes: number): void {
    const before = this.#loggedBytes;
    this.#loggedBytes += sizeBytes;
    const isPoint = this.#context.snapshots?.points.isTakenBetween(before, this.#loggedBytes);
    if (isPoint === true && stateMachine.level >= LEVEL_9) application.checks?.requestState();
  }

  /** The rollback or the checksum of a large state ends the slice, because it must be announced. */
  #runEntries(dryRun: DryRun, endsAtMs: number, isLarge: boolean): void {
    const { stateMachine, application } = dryRun;
    const { consensus, storage, clock } = this.#context;
    const endIdx = consensus.getAcceptedIdx();
    while (stateMachine.appliedIdx < endIdx) {
      const entries = storage.entries(stateMachine.appliedIdx, endIdx, READ_BYTES, 'byReference');
      for (const entry of entries) {
        if (!this.#mayRun(dryRun, entry)) return;
        const index = stateMachine.appliedIdx;
        this.#pass(dryRun, entry.length);
        const shed = this.#rollbacks.takeShed(index);
        const reply = stateMachine.apply(index, decodeEntry(entry, index), shed);
        const hasEffects = application.effects !== undefined;
        this.#hasUnrecorded ||= isOperationEntry(entry) || (hasEffects && isLevelEntry(entry));
        // The record of a retry is ignored, because every node finds the reply in the session.
        if (!hasEffects && reply.kind === 'executed' && reply.reply.kind === 'threw')
          this.#failures.push({ index, message: reply.reply.message });
        if (hasSlowStep(dryRun)) {
          if (isLarge) return;
          this.#takeSlowStep(dryRun);
        }
        const readsClock =
          isLarge || index % CLOCK_INTERVAL === 0 || index === application.checks?.stateIdx;
        if (readsClock && clock.nowMs() >= endsAtMs) return;
      }
    }
  }

  /** Returns false if the record must end before this entry, or the entry waits for another leader. */
  #mayRun({ stateMachine, application }: DryRun, entry: Uint8Array): boolean {
    const { effects, checks, unfitness } = application;
    const index = stateMachine.appliedIdx;
    // A record has the format of one level.
    if (this.#hasUnrecorded && isLevelEntry(entry)) return false;
    if (effects === undefined)
      return this.#failures.length < MAX_RECORDED_FAILURES && checks?.fits(index) !== false;
    if (unfitness !== undefined && isOperationEntry(entry))
      this.#isWaiting = this.#unfitLeader.holds(index, unfitness);
    return !this.#isWaiting && effects.length < MAX_RECORDED_RESULTS;
  }

  #record({ stateMachine, application }: DryRun): void {
    const record = { untilIdx: stateMachine.appliedIdx, failures: this.#failures };
    this.#hasUnrecorded = false;
    this.#failures = [];
    if (application.effects !== undefined) {
      this.#unsent = piecesOf(application.takeEffects()).map((effects) => ({ ...record, effects }));
      return;
    }
    const checks = stateMachine.level >= LEVEL_9 ? application.checks?.collected : undefined;
    application.checks?.clear();
    this.#unsent = [{ ...record, checks }];
  }

  #send(): void {
    const { consensus } = this.#context;
    while (this.#unsent.length > 0) {
      const record = { kind: 'outcomes', ...this.#unsent[0]! } as const;
      const entry = encodeCommand(record);
      if (!consensus.appendNow([entry])) {
        this.#isWaiting = true;
        return;
      }
      this.#unsent.shift();
      // Usually the record is the only entry that is left, and then needs no turn of its own.
      const dryRun = this.#dryRun!;
      const { appliedIdx } = dryRun.stateMachine;
      if (consensus.getAcceptedIdx() !== appliedIdx + 1) continue;
      this.#pass(dryRun, entry.length);
      dryRun.stateMachine.apply(appliedIdx, record);
    }
  }
}

function isStateDue({ application }: DryRun): boolean {
  return application.checks?.isStateDue === true;
}

/** Whether the next step of the dry run takes time in proportion to the size of the state. */
function hasSlowStep(dryRun: DryRun): boolean {
  return dryRun.application.needsRollback || isStateDue(dryRun);
}
