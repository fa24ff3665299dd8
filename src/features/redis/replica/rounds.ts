/**
 * Executes the batches of Redis commands that may write, and appends their effects.
 *
 * A round runs only when the leader has applied its whole log, or all but the previous round (see
 * overlap.ts). Its commands thus see exactly the state that their entries will be applied to (G9).
 * It is one synchronous step: the waiting batches run in order on an overlay, and their entries are
 * appended in one call or not at all. An entry is never buffered, forwarded or proposed again. If its
 * outcome becomes unknown, the gateway resends the commands under the same session and sequence
 * number (G8).
 *
 * A batch with large effects or results ends its round. Its entries follow in later turns (G20).
 */

import { assertRule } from '../../../core/base/assert.ts';
import { ByteWriter } from '../../../core/base/codec/byte-writer.ts';
import { setsFieldTtl } from '../../../core/store/kv/redis/model/values.ts';
import { takesHeldReply } from '../engine/batch/batch.ts';
import { beginResults, endResults, needsUploadResults } from '../engine/batch/results.ts';
import type { Draft } from '../engine/execution/draft.ts';
import type { Executed, BatchExecutor } from '../engine/execution/batch-executor.ts';
import type { Capacity } from '../engine/execution/size-limits.ts';
import { REPLIES_DATABASE } from '../../../core/store/kv/model/format-constants.ts';
import {
  ownEffects,
  type ClientCommand,
  type CommandReply,
  type EffectsCommand,
} from '../../../core/store/kv/operations/command.ts';
import { encodeCommand } from '../../../core/store/kv/operations/command-codec.ts';
import {
  MAX_REDIS_CHANGE_BYTES,
  MAX_REDIS_FRAME_BYTES,
  MAX_WAITING_REQUESTS,
} from '../../../core/base/limits.ts';
import { ballotsEqual, type Ballot } from '../../../core/log/omnipaxos/model/ballot.ts';
import type { DiskRoom } from '../../../core/log/storage/directory/disk-reserve.ts';
import type { RedisRounds } from '../../../core/node/replica/feature-ports.ts';
import type { Consensus } from '../../../core/node/replica/ports/consensus.ts';
import type { StateMachine } from '../../../core/node/replica/ports/state-machine.ts';
import type { FeatureLevels } from '../../../core/node/replica/requests/feature-levels.ts';
import type { Disposition } from '../../../core/node/replica/requests/leadership.ts';
import type { LogClock } from '../../../core/node/replica/time/log-clock.ts';
import { AWAITS_SNAPSHOT } from '../../../core/node/replica/requests/memory-guard.ts';
import { DISK_FULL } from '../../../core/node/replica/requests/proposer.ts';
import {
  answerUnknown,
  DEADLINE_PASSED,
  isStillTravelling,
  refuse,
  type Refusal,
  type Waiter,
} from '../../../core/node/replica/requests/request.ts';
import type { Stamps } from '../../../core/node/replica/time/stamps.ts';
import type { BatchRunner, WaitingBatch } from './batch-runner.ts';
import type { Eviction } from './eviction.ts';
import { LargeWrite } from './large-write.ts';
import { Overlap, type EarlierRound, type OverlapOptions } from './overlap.ts';
import type { SpaceLimits } from './space-limits.ts';
import type { Uploads } from './uploads.ts';

export interface RoundsOptions extends Pick<OverlapOptions, 'overlapMarginBytes'> {
  readonly consensus: Consensus;
  readonly stateMachine: StateMachine;
  readonly runner: BatchRunner;
  readonly levels: Pick<FeatureLevels, 'admit'>;
  readonly logClock: Pick<LogClock, 'nowMs'>;
  /** See `Transfers.movedAtMs`. */
  readonly movedAtMs: () => number;
  readonly stamps: Pick<Stamps, 'prepare' | 'appended'>;
  readonly space: Pick<SpaceLimits, 'freeSpace' | 'onApplied'>;
  readonly eviction: Eviction;
  readonly diskRoom: () => DiskRoom;
  readonly uploads: Pick<Uploads, 'resolve'>;
  readonly capacity: () => Capacity;
  /** Larger effects span several entries, and larger results are held. */
  readonly partBytes: number;
}

interface Batch extends Waiter, WaitingBatch {
  readonly command: Extract<ClientCommand, { kind: 'request' }>;
  /** The size of the request, which is small if it refers to an upload. */
  readonly sizeBytes: number;
  readonly lacksUpload: boolean;
  /** The batch has a large reply, and waits until those of other batches are released. */
  awaitsRelease: boolean;
  /** The administrative units of the batch's last execution. */
  audited: Executed['audited'];
}

type Outcome = Pick<Executed, 'effects' | 'results'>;

type State =
  /** No batch waits, or only a new input can let it run. */
  | { readonly kind: 'idle' }
  /** The next round can start as soon as the entries in the log have been applied. */
  | { readonly kind: 'awaitingApply' }
  /** The last round filled the links (R10). Native writes go next, or they would starve (G9). */
  | { readonly kind: 'yielding' }
  | AppendingParts;

/** The last batch of the round is large, and its entries are appended over several turns. */
interface AppendingParts {
  readonly kind: 'appendingParts';
  readonly batch: Batch;
  readonly write: LargeWrite;
  /** The index for which the batch was executed. */
  readonly firstIdx: number;
}

/**
 * Whether other entries may be appended in this turn. The log is `reserved` while a round waits for it
 * to be applied, and while the parts of a large command must follow each other.
 */
type LogAccess = 'open' | 'reserved';

const IDLE: State = { kind: 'idle' };
const AWAITING_APPLY: State = { kind: 'awaitingApply' };
const YIELDING: State = { kind: 'yielding' };

/** With the limits on a round's output, this keeps a round within the undecided log. */
const MAX_ROUND_BATCHES = 1_024;

const NEEDS_SESSION: Refusal = {
  code: 'OMNIKV_USAGE',
  message: 'Redis commands must be sent in a session',
  leader: 0,
};
const TOO_MANY_WAITING: Refusal = {
  code: 'OMNIKV_OVERLOADED',
  message: 'too many Redis commands are waiting to be executed',
  leader: 0,
};

export class Rounds implements RedisRounds {
  readonly #options: RoundsOptions;
  readonly #overlap: Overlap;
  #waiting: Batch[] = [];
  #waitingBytes = 0;
  /** The batches of the last two rounds that are not applied yet, by the index of their entry. */
  readonly #pending = new Map<number, Batch>();
  #state = IDLE;
  #ballot: Ballot | undefined;
  #ttlCount = 0;
  /** Parts leave as the followers accept them, so they show progress even if no frame is slow (R14). */
  #partsEndedAtMs = -Infinity;

  constructor(options: RoundsOptions) {
    this.#options = options;
    this.#overlap = new Overlap(options);
  }

  get pendingCount(): number {
    return this.#pending.size + Number(this.#state.kind === 'appendingParts');
  }

  get isWaiting(): boolean {
    return this.pendingCount > 0 || this.#needsRound();
  }

  /** Whether the log takes another part, or is applied now that batches were waiting for that. */
  get isDue(): boolean {
    const state = this.#state;
    if (state.kind === 'appendingParts') return state.write.isDue;
    if (state.kind === 'idle' || !this.#needsRound()) return false;
    if (state.kind === 'yielding') return this.#options.consensus.canReplicateMore;
    return this.#isApplied() || this.#findEarlier() !== undefined;
  }

  submit(waiter: Waiter, command: ClientCommand, serial: number | undefined): void {
    if (command.kind !== 'request' || command.operation.kind !== 'redis') {
      refuse(waiter, NEEDS_SESSION);
      return;
    }
    const { batch } = command.operation;
    const isFull =
      this.#waiting.length >= MAX_WAITING_REQUESTS ||
      !this.#options.runner.mayWait({ batch, serial }, this.#waitingBytes);
    const { sink, requestId, arrivedAtMs, deadlineAtMs } = waiter;
    const whole = this.#options.uploads.resolve(batch, serial);
    if (isFull) refuse(waiter, TOO_MANY_WAITING);
    else
      this.#keep({
        sink,
        requestId,
        arrivedAtMs,
        deadlineAtMs,
        command,
        batch: whole ?? batch,
        sizeBytes: batch.length,
        lacksUpload: whole === undefined,
        awaitsRelease: false,
        audited: [],
        serial,
      });
  }

  /** Runs a round, lets the batches wait, or rejects them. */
  admit(disposition: Disposition, nowMs: number): LogAccess {
    const { consensus, eviction, logClock } = this.#options;
    if (this.pendingCount > 0 && !this.#leadsIn(this.#ballot)) {
      this.endPending('the leader changed before the request was decided');
    }
    eviction.beginTurn();
    const state = this.#state;
    if (state.kind === 'appendingParts') return this.#appendPart(state, nowMs);
    if (!this.#needsRound()) return 'open';
    this.#state = IDLE;
    if (!this.#mayServe(disposition, nowMs)) return 'open';
    this.expire(nowMs);
    if (state.kind === 'yielding') {
      this.#awaitNextRound();
      return 'open';
    }
    // This also appends the proposals that the protocol has buffered, which would precede the round.
    if (!this.#needsRound() || !consensus.appendNow([])) return 'open';
    const earlier = this.#isApplied() ? undefined : this.#findEarlier();
    if (this.#isApplied() || earlier !== undefined) return this.#startRound(nowMs, earlier);
    // The log time advances only while the leader keeps reading its clock (V4).
    logClock.nowMs();
    this.#state = AWAITING_APPLY;
    return 'reserved';
  }

  /**
   * Discards the parts of a command that will never be committed, because they hold memory and delay
   * snapshots on every node (G22). Returns true if an entry was appended.
   */
  afterApply(): boolean {
    const { consensus, stateMachine } = this.#options;
    if (!stateMachine.hasParts || this.#state.kind === 'appendingParts' || !this.#isApplied())
      return false;
    // An entry with the current level changes nothing else.
    return consensus.appendNow([encodeCommand({ kind: 'level', level: stateMachine.level })]);
  }

  /** How many TTLs the rounds since the last call have set. */
  takeTtlCount(): number {
    const count = this.#ttlCount;
    this.#ttlCount = 0;
    return count;
  }

  /**
   * Answers a batch. Its replies were computed before the entry was decided, so they may leave only
   * now that it is applied (G10).
   */
  onApplied({ index, sessionId, sequence }: EffectsCommand, reply: CommandReply): void {
    this.#options.space.onApplied(reply);
    const batch = this.#pending.get(index);
    if (batch?.command.sessionId !== sessionId || batch.command.sequence !== sequence) return;
    this.#pending.delete(index);
    const isApplied = reply.kind === 'configured' || index < this.#options.stateMachine.appliedIdx;
    assertRule(isApplied, 'G10', 'a batch is answered before its entry is applied');
    // The entry was applied at another index than the one that it was computed for. Its effects may
    // not fit the state there, so it changed nothing (G7).
    if (reply.kind === 'configured') answerUnknown(batch, 'the commands must be executed again');
    else batch.sink.reply(batch.requestId, { kind: 'executed', reply });
    if (reply.kind !== 'executed') return;
    for (const unit of batch.audited) this.#options.runner.audit(unit, batch, index);
  }

  /**
   * Answers the appended batches with "unknown", because they may still be decided (H11). Their calls
   * stay in the variables of Lua: only a new ballot can drop the entries, and that resets those (G63).
   */
  endPending(message: string): void {
    for (const batch of this.#pending.values()) answerUnknown(batch, message);
    this.#pending.clear();
    this.#overlap.clear();
    this.#abandon(message);
  }

  refuseWaiting(refusal: Refusal): void {
    this.#refuseIf(() => true, refusal);
  }

  expire(nowMs: number): void {
    this.#refuseIf(({ deadlineAtMs }) => deadlineAtMs <= nowMs, DEADLINE_PASSED);
    for (const [index, batch] of this.#pending) {
      if (batch.deadlineAtMs > nowMs) continue;
      const movedAtMs = Math.max(this.#options.movedAtMs(), this.#partsEndedAtMs);
      if (isStillTravelling(batch, nowMs, movedAtMs)) continue;
      this.#pending.delete(index);
      answerUnknown(batch, 'the deadline passed before the request was known to be decided');
    }
  }

  /** Rejects the batches that this node cannot serve, and that should wait no longer. */
  #mayServe(disposition: Disposition, nowMs: number): boolean {
    if (disposition.kind === 'wait') {
      const { timeoutMs, refusal } = disposition;
      this.#refuseIf(({ arrivedAtMs }) => nowMs - arrivedAtMs >= timeoutMs, refusal);
      return false;
    }
    const admission = this.#admission();
    if (typeof admission !== 'string') this.refuseWaiting(admission);
    return admission === 'admitted';
  }

  #startRound(nowMs: number, earlier: EarlierRound | undefined): LogAccess {
    const { runner, eviction } = this.#options;
    const isOnlyEvicting = eviction.isOverdue;
    // Another entry would make a long command wait for the log again, and its notice lapse.
    if (
      !isOnlyEvicting &&
      runner.arrange(this.#waiting, 'writes', this.#awaitsRelease) === 'announced'
    )
      return 'reserved';
    this.#runRound(isOnlyEvicting ? [] : this.#takeWaiting(), nowMs, earlier);
    if (this.#state.kind === 'appendingParts') return this.#appendPart(this.#state, nowMs);
    if (!this.#isApplied()) this.#awaitNextRound();
    return 'open';
  }

  #awaitNextRound(): void {
    this.#state = this.#options.consensus.canReplicateMore ? AWAITING_APPLY : YIELDING;
  }

  #appendPart({ batch, write }: AppendingParts, nowMs: number): LogAccess {
    const progress = this.#options.diskRoom() === 'none' ? 'abandoned' : write.appendNext();
    if (progress === 'unfinished') return 'reserved';
    this.#partsEndedAtMs = nowMs;
    if (progress === 'committed') this.#awaitApply(write.index, batch);
    else this.#abandon('the commands must be executed again');
    this.#awaitNextRound();
    return 'open';
  }

  #abandon(message: string): void {
    if (this.#state.kind !== 'appendingParts') return;
    // Later calls must not build on what the batch's functions have left in their variables (G63).
    this.#options.runner.luaState.dropBatch(this.#state.firstIdx);
    answerUnknown(this.#state.batch, message);
    this.#state = IDLE;
  }

  #needsRound(): boolean {
    return this.#waiting.length > 0 || this.#options.eviction.wantsRound;
  }

  #isApplied(): boolean {
    const { consensus, stateMachine } = this.#options;
    return !stateMachine.isLoading && stateMachine.appliedIdx === consensus.getAcceptedIdx();
  }

  /** A long command, or an eviction that no command causes, waits for the applied log. */
  #findEarlier(): EarlierRound | undefined {
    if (!this.#leadsIn(this.#ballot) || this.#options.eviction.wantsRound) return undefined;
    const isShort = ({ attempt, batch }: Batch): boolean =>
      attempt === undefined && batch.length <= MAX_REDIS_FRAME_BYTES;
    return this.#waiting.every(isShort) ? this.#overlap.find() : undefined;
  }

  #leadsIn(ballot: Ballot | undefined): boolean {
    const leader = this.#options.consensus.getCurrentLeader();
    return ballot !== undefined && leader !== undefined && ballotsEqual(leader.ballot, ballot);
  }

  #admission(): 'admitted' | 'wait' | Refusal {
    const { consensus, levels, diskRoom } = this.#options;
    if (diskRoom() === 'none') return DISK_FULL;
    if (consensus.refusal(0) === 'OMNIKV_NO_QUORUM') {
      // If a neighbour hears another leader, the client can have its request relayed (X7).
      const leader = consensus.routesToLeader()?.leader ?? 0;
      return { code: 'OMNIKV_NO_QUORUM', message: 'the leader has lost its quorum', leader };
    }
    return levels.admit();
  }

  #runRound(batches: readonly Batch[], nowMs: number, earlier?: EarlierRound): void {
    const { consensus, stateMachine, runner, space, eviction } = this.#options;
    if (earlier === undefined) this.endPending('another entry took the place of the request');
    this.#overlap.clear();
    const freeSpace = space.freeSpace(eviction.beginRound(earlier?.evicted));
    const { executor, draft } = runner.begin('round', freeSpace, earlier);
    const startIdx = this.#startOfRound(earlier);
    const round: Batch[] = [];
    const entries = this.#options.stamps.prepare();
    const firstIdx = startIdx + entries.length;
    const sessions = new Set<number>();
    const freeReplyBytes = stateMachine.freeReplyBytes - (earlier?.replyBytes ?? 0);
    let replyBytes = 0;
    let large: { readonly batch: Batch; readonly outcome: Outcome } | undefined;
    for (const batch of batches) {
      const { sessionId, sequence } = batch.command;
      const stored = stateMachine.findReply(batch.command);
      if (stored !== undefined) {
        batch.sink.reply(batch.requestId, { kind: 'executed', reply: stored });
        continue;
      }
      // The state does not show yet what the earlier entries do to this session. They may use it or
      // evict it, and later batches would then build on effects that are never applied (G10).
      const isUsed = sessions.has(sessionId) || earlier?.sessions.has(sessionId) === true;
      const isFirst = round.length === 0 && earlier === undefined;
      const isUncertain = isUsed || (!isFirst && replyBytes > freeReplyBytes);
      const isOver = large !== undefined || executor.isFull || round.length === MAX_ROUND_BATCHES;
      const mustWait = isUncertain || isOver || this.#awaitsRelease(batch);
      const index = startIdx + entries.length;
      const executed = mustWait ? 'wait' : this.#execute(executor, batch, index);
      if (executed === 'wait') this.#keep(batch);
      else if ('code' in executed) refuse(batch, executed);
      else if (this.#isLarge(batch, executed)) large = { batch, outcome: executed };
      else {
        const { effects, results } = executed;
        entries.push(
          encodeCommand({ kind: 'effects', index, sessionId, sequence, effects, results }),
        );
        round.push(batch);
        sessions.add(sessionId);
        replyBytes += results.length;
      }
    }
    const evictions = eviction.endRound(executor, draft, nowMs, large !== undefined);
    if (evictions !== undefined)
      entries.push(encodeCommand(ownEffects(startIdx + entries.length, evictions)));
    if (round.length === 0 && evictions === undefined && large === undefined) return;
    if (!consensus.appendNow(entries)) {
      eviction.cancelRound();
      runner.luaState.rewind();
      for (const batch of large === undefined ? round : [...round, large.batch]) this.#keep(batch);
      return;
    }
    const endIdx = startIdx + entries.length;
    this.#onAppended(round, firstIdx, endIdx, draft);
    if (large !== undefined) this.#beginLarge(large.batch, large.outcome, endIdx);
    else this.#overlap.onAppended({ firstIdx, endIdx, sessions, replyBytes, draft, freeSpace });
  }

  /** Returns the index of the round's first entry. */
  #startOfRound(earlier: EarlierRound | undefined): number {
    const { consensus, stateMachine } = this.#options;
    const startIdx = earlier?.nextIdx ?? stateMachine.appliedIdx;
    assertRule(stateMachine.isReadable, 'G21', 'a round sees an entry that is partly applied');
    assertRule(startIdx === consensus.getAcceptedIdx(), 'G9', 'a round misses a part of the log');
    assertRule(this.#state.kind !== 'appendingParts', 'G20', 'a round comes between parts');
    return startIdx;
  }

  #awaitApply(index: number, batch: Batch): void {
    assertRule(!this.#pending.has(index), 'G10', 'two batches wait for the same entry');
    this.#pending.set(index, batch);
  }

  #onAppended(round: readonly Batch[], firstIdx: number, endIdx: number, draft: Draft): void {
    const { consensus, stamps } = this.#options;
    assertRule(consensus.getAcceptedIdx() === endIdx, 'G7', 'effects are not at their own index');
    stamps.appended();
    this.#ballot = consensus.getCurrentLeader()?.ballot;
    round.forEach((batch, at) => this.#awaitApply(firstIdx + at, batch));
    for (const effect of draft.ownEffects)
      if (effect.kind === 'expire' || setsFieldTtl(effect)) this.#ttlCount += 1;
  }

  #isLarge(batch: Batch, { effects, results }: Outcome): boolean {
    const { partBytes } = this.#options;
    if (effects.length + results.length <= partBytes) return false;
    return effects.length > 0 || this.#isHeld(batch, results);
  }

  #isHeld({ batch }: Batch, results: Uint8Array): boolean {
    return results.length > this.#options.partBytes && takesHeldReply(batch);
  }

  readonly #awaitsRelease = (batch: Batch): boolean => batch.awaitsRelease && this.#holdsTooMuch();

  /** Held replies have a bound of their own, which the last one may exceed (G23). */
  #holdsTooMuch(): boolean {
    const { stateMachine, capacity } = this.#options;
    const heldBytes = stateMachine.store.redis.database(REPLIES_DATABASE).usedBytes;
    return heldBytes > Math.min(MAX_REDIS_CHANGE_BYTES, capacity().memoryBytes);
  }

  #beginLarge(batch: Batch, { effects, results }: Outcome, index: number): void {
    const { consensus, stateMachine, partBytes } = this.#options;
    const { sessionId, sequence } = batch.command;
    const isHeld = this.#isHeld(batch, results);
    batch.awaitsRelease = isHeld && this.#holdsTooMuch();
    if (batch.awaitsRelease) {
      this.#options.runner.luaState.rewindBatch();
      this.#keep(batch);
      return;
    }
    const replyName = isHeld ? `${stateMachine.nonceOfSession(sessionId)}${sequence}` : undefined;
    const write = new LargeWrite({
      consensus,
      partBytes,
      index,
      sessionId,
      sequence,
      effects,
      results,
      replyName,
    });
    this.#state = { kind: 'appendingParts', batch, write, firstIdx: index };
    this.#ttlCount += Number(isHeld);
  }

  /**
   * Every batch gets an entry, even one without effects, which uses up its sequence number. A late
   * duplicate of a failed `SET NX` could otherwise take a lock unnoticed (G10).
   */
  #execute(executor: BatchExecutor, batch: Batch, index: number): Outcome | Refusal | 'wait' {
    const { stateMachine, runner, eviction } = this.#options;
    // Only the applied entry may say that a session has expired: this node may be deposed (C2).
    if (!stateMachine.isNextOfSession(batch.command.sessionId, batch.command.sequence)) {
      const writer = new ByteWriter(new Uint8Array(16));
      beginResults(writer, index);
      endResults(writer, 'none');
      return { effects: new Uint8Array(0), results: writer.finish() };
    }
    if (batch.lacksUpload)
      return { effects: new Uint8Array(0), results: needsUploadResults(index) };
    const delay = eviction.prepareFor(batch.batch.length);
    if (delay !== undefined) return delay;
    const outcome = runner.run(executor, batch, index);
    if (outcome.kind === 'needsMemory') return AWAITS_SNAPSHOT;
    if (outcome.kind === 'malformed') return outcome.refusal;
    if (outcome.kind === 'executed') batch.audited = outcome.audited;
    return outcome.kind === 'executed' ? outcome : 'wait';
  }

  #refuseIf(isRefused: (batch: Batch) => boolean, refusal: Refusal): void {
    if (!this.#waiting.some(isRefused)) return;
    for (const batch of this.#takeWaiting()) {
      if (isRefused(batch)) refuse(batch, refusal);
      else this.#keep(batch);
    }
  }

  #keep(batch: Batch): void {
    this.#waiting.push(batch);
    this.#waitingBytes += batch.sizeBytes;
  }

  #takeWaiting(): readonly Batch[] {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#waitingBytes = 0;
    return waiting;
  }
}
