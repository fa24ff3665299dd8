/**
 * Turns clients' writes into log entries, and answers them once they are applied.
 *
 * A request can be rejected only before it is proposed. After that, its outcome is either the state
 * machine's reply or unknown (C4, C6). Only the reply `wrongType` is sent as a rejection (K11).
 * After a leader change, pending entries are proposed again
 * until they are applied or their outcome is reported as unknown (H12). Proposals are sent in
 * batches that fit a frame and do not saturate a link (R10); the rest wait here.
 */

import { assertRule } from '../../../base/assert.ts';
import type { ErrorId } from '../../../base/errors.ts';
import {
  DEFAULT_ONE_SHOT_LIMIT,
  DEFAULT_SESSION_LIMIT,
  FORWARD_TIMEOUT_MS,
  MAX_CHUNK_BYTES,
  MAX_WAITING_REQUEST_BYTES,
  MAX_WAITING_REQUESTS,
} from '../../../base/limits.ts';
import type { Command, CommandReply } from '../../../store/kv/operations/command.ts';
import { encodeCommand } from '../../../store/kv/operations/command-codec.ts';
import { wrongTypeIn } from '../../../store/kv/operations/replies.ts';
import type { ClientCommand, ServerReplyBody } from '../../../store/wire/client-messages.ts';
import type { Consensus } from '../ports/consensus.ts';
import { rejectWrongType } from './key-reads.ts';
import type { Disposition } from './leadership.ts';
import type { DiskRoom } from '../../../log/storage/directory/disk-reserve.ts';
import type { MemoryGuard } from './memory-guard.ts';
import { PendingProposals, waitersOf } from './pending-proposals.ts';
import {
  answerUnknown,
  DEADLINE_PASSED,
  refuse,
  type Proposal,
  type Refusal,
  type Waiter,
} from './request.ts';
import type { StateMachine } from '../ports/state-machine.ts';
import {
  levelOf,
  mayGrow,
  ttlCountOf,
  type Operation,
} from '../../../store/kv/operations/index.ts';
import { readsClock } from '../../../store/kv/operations/statements.ts';
import { isMachineOperation } from '../../../store/kv/operations/machine.ts';
import type { FeatureLevels } from './feature-levels.ts';

export interface ProposerOptions {
  readonly consensus: Consensus;
  readonly stateMachine: StateMachine;
  readonly sizeOf: (entry: Uint8Array) => number;
  readonly diskRoom: () => DiskRoom;
  /** If undefined, memory is not limited. */
  readonly memoryGuard?: MemoryGuard | undefined;
  /** Holds a write back until keys are evicted for it. See `Eviction.admit`. */
  readonly eviction?: {
    admit(proposal: Proposal, operation: Operation): 'admitted' | 'funded' | 'wait' | Refusal;
  };
  readonly levels: Pick<FeatureLevels, 'admit' | 'entriesOfNewLog'>;
  readonly tableLimits: TableLimits;
}

/**
 * The capacities of the tables that deduplicate sessions and idempotency keys (`oneShot`). The
 * first entry of a log sets them, and they are replicated state from then on (C3).
 */
export interface TableLimits {
  readonly sessionLimit: number;
  readonly oneShotLimit: number;
}

export const DEFAULT_TABLE_LIMITS: TableLimits = {
  sessionLimit: DEFAULT_SESSION_LIMIT,
  oneShotLimit: DEFAULT_ONE_SHOT_LIMIT,
};

const TOO_MANY_WAITING: Refusal = {
  code: 'OMNIKV_OVERLOADED',
  message: 'too many requests are waiting to be proposed',
  leader: 0,
};
export const DISK_FULL: Refusal = {
  code: 'OMNIKV_DISK_FULL',
  message: 'the disk of the leader is nearly full',
  leader: 0,
};

export class Proposer {
  readonly #options: ProposerOptions;
  readonly #runsMachine: boolean;
  readonly #pending = new PendingProposals();
  /** Writes that have arrived from clients and are not proposed yet. */
  #arrived: Proposal[] = [];
  #arrivedBytes = 0;
  #readsClock = false;
  /** Writes that were proposed under an earlier leader and must be proposed again. */
  #again: Proposal[] = [];
  /** The batch that was forwarded last, and when to forward it again. */
  #forwarded: readonly Proposal[] = [];
  #forwardAgainAtMs = 0;
  #ttlCount = 0;

  constructor(options: ProposerOptions) {
    this.#options = options;
    this.#runsMachine = options.stateMachine.machineName !== undefined;
  }

  get pendingCount(): number {
    return this.#pending.count;
  }

  get waitingCount(): number {
    return this.#arrived.length + this.#again.length + this.#forwarded.length;
  }

  /** The writes that are not proposed yet, in order. */
  get arrived(): readonly Proposal[] {
    return this.#arrived;
  }

  /** Whether the result of a write that is not proposed yet depends on the log time. */
  get readsClock(): boolean {
    return this.#readsClock;
  }

  submit(waiter: Waiter, command: ClientCommand, entry: Uint8Array): void {
    const isRedis = command.kind !== 'register' && command.operation.kind === 'redis';
    assertRule(!isRedis, 'G8', 'Redis commands are proposed without a round');
    const sizeBytes = this.#options.sizeOf(entry);
    const proposal: Proposal = {
      sink: waiter.sink,
      requestId: waiter.requestId,
      arrivedAtMs: waiter.arrivedAtMs,
      deadlineAtMs: waiter.deadlineAtMs,
      command,
      entry,
      sizeBytes,
      duplicates: undefined,
      nextOfSession: undefined,
      isSettled: false,
    };
    const isFull =
      this.#arrived.length >= MAX_WAITING_REQUESTS ||
      this.#arrivedBytes + sizeBytes > MAX_WAITING_REQUEST_BYTES;
    if (isFull) {
      refuse(proposal, TOO_MANY_WAITING);
      return;
    }
    this.#keep(proposal);
  }

  /**
   * Proposes the writes that arrived in this event loop turn, lets them wait, or rejects them.
   * Called at the turn's end.
   */
  admit(disposition: Disposition, nowMs: number): void {
    if (disposition.kind === 'wait') {
      this.#keepUntilTimeout(disposition, nowMs);
      return;
    }
    this.proposeLimits();
    this.#proposeAgain();
    if (this.#arrived.length > 0) this.#proposeNew(nowMs);
  }

  /** How many TTLs the writes that were proposed since the last call may start. */
  takeTtlCount(): number {
    const count = this.#ttlCount;
    this.#ttlCount = 0;
    return count;
  }

  /**
   * Proposes the table limits if the log is empty. Applying any other entry needs them, and they
   * are in the log so that all nodes evict the same sessions (C3). The level of a new cluster
   * follows in the same batch, so that no write or election comes between.
   */
  proposeLimits(): void {
    const { consensus, stateMachine, tableLimits, levels } = this.#options;
    if (consensus.getAcceptedIdx() > 0) return;
    const { machineName } = stateMachine;
    const entry = encodeCommand({ kind: 'configure', ...tableLimits, machineName });
    if (consensus.refusal(this.#options.sizeOf(entry)) !== undefined) return;
    consensus.appendAll([entry, ...levels.entriesOfNewLog()]);
  }

  /**
   * Schedules all pending writes to be proposed again, after the leader changed or the link to it
   * broke. A write may then be in the log twice, but apply recognises the second copy by its
   * sequence number or nonce, and does not execute it (H12, C2).
   */
  repeatPending(): void {
    this.#again = [...this.#pending.all()];
    this.#forwarded = [];
  }

  /**
   * Forwards pending writes to the leader, one batch after the previous one is applied. After a
   * timeout the same batch is sent again, because an overloaded leader drops forwarded proposals.
   */
  forwardAgain(nowMs: number, roundTripMs: number, isLinkOccupied = false): void {
    if (this.#again.length + this.#forwarded.length === 0) return;
    const isUnderWay = isLinkOccupied || nowMs < this.#forwardAgainAtMs;
    if (this.#forwarded.at(-1)?.isSettled === false && isUnderWay) return;
    this.#again = [...this.#forwarded.filter(({ isSettled }) => !isSettled), ...this.#again];
    this.#forwarded = this.#takeBatch();
    this.#forwardAgainAtMs = nowMs + FORWARD_TIMEOUT_MS + 2 * roundTripMs;
    if (this.#forwarded.length > 0) this.#propose(this.#forwarded);
  }

  /** Removes and returns the oldest proposal if its entry equals `entry`. */
  takeOldestIf(entry: Uint8Array): Proposal | undefined {
    return this.#pending.takeOldestIf(entry);
  }

  take(command: Command): Proposal | undefined {
    return this.#pending.take(command);
  }

  /**
   * Answers the request and its retries. The entry must be decided, or a new leader could still
   * drop it, and applied, because only applying it yields the reply (P8).
   */
  answer(proposal: Proposal, reply: CommandReply): void {
    const wrongType = wrongTypeIn(reply);
    const body: ServerReplyBody =
      wrongType === undefined ? { kind: 'executed', reply } : rejectWrongType(wrongType);
    proposal.sink.reply(proposal.requestId, body);
    if (proposal.duplicates === undefined) return;
    for (const { sink, requestId } of proposal.duplicates) sink.reply(requestId, body);
  }

  /** Answers all pending writes with "unknown", because they may still be decided (H11). */
  endPending(message: string): void {
    for (const proposal of this.#pending.all()) {
      this.#pending.settle(proposal);
      for (const waiter of waitersOf(proposal)) answerUnknown(waiter, message);
    }
    this.#again = [];
    this.#forwarded = [];
  }

  /**
   * Settles the pending writes after a snapshot replaced entries that this node never applied.
   *
   * A write whose reply is stored in the snapshot gets that reply. The others are unknown and are
   * not proposed again: the session may have expired meanwhile, and the client would read that
   * error as "not applied" (K10).
   */
  settleSkipped(): void {
    for (const proposal of this.#pending.all()) {
      const reply = this.#options.stateMachine.findReply(proposal.command);
      if (reply === undefined) continue;
      this.#pending.settle(proposal);
      this.answer(proposal, reply);
    }
    this.endPending('a snapshot replaced the entry, and does not contain its result');
  }

  refuseWaiting(refusal: Refusal): void {
    for (const proposal of this.#takeArrived()) refuse(proposal, refusal);
  }

  expire(nowMs: number, movedAtMs: number): void {
    for (const waiter of this.#pending.takeExpired(nowMs, movedAtMs)) {
      answerUnknown(waiter, 'the deadline passed before the request was known to be decided');
    }
    for (const proposal of this.#takeArrived()) {
      if (proposal.deadlineAtMs <= nowMs) refuse(proposal, DEADLINE_PASSED);
      else this.#keep(proposal);
    }
  }

  #keepUntilTimeout(
    { timeoutMs, refusal }: Extract<Disposition, { kind: 'wait' }>,
    nowMs: number,
  ): void {
    if (this.#arrived.length === 0) return;
    for (const proposal of this.#takeArrived()) {
      if (proposal.deadlineAtMs <= nowMs) refuse(proposal, DEADLINE_PASSED);
      else if (nowMs - proposal.arrivedAtMs >= timeoutMs) refuse(proposal, refusal);
      else this.#keep(proposal);
    }
  }

  #keep(proposal: Proposal): void {
    this.#arrived.push(proposal);
    this.#arrivedBytes += proposal.sizeBytes;
    const { command } = proposal;
    if (command.kind !== 'register' && command.operation.kind === 'transaction') {
      this.#readsClock ||= command.operation.statements.some(readsClock);
    }
  }

  #takeArrived(): readonly Proposal[] {
    const arrived = this.#arrived;
    this.#arrived = [];
    this.#arrivedBytes = 0;
    this.#readsClock = false;
    return arrived;
  }

  #proposeNew(nowMs: number): void {
    const { consensus, memoryGuard } = this.#options;
    const room = this.#options.diskRoom();
    memoryGuard?.begin(this.#pending.count);
    let canPropose = consensus.canReplicateMore;
    let batch: Proposal[] = [];
    let batchBytes = 0;
    for (const proposal of this.#takeArrived()) {
      if (proposal.deadlineAtMs <= nowMs) refuse(proposal, DEADLINE_PASSED);
      else if (!canPropose) this.#keep(proposal);
      else if (!this.#answeredOrAttached(proposal)) {
        const result = this.#admit(proposal, batchBytes, room);
        if (result === 'wait') {
          // Later writes wait too, so that they stay in order.
          canPropose = false;
          this.#keep(proposal);
        } else if (result !== 'admitted') refuse(proposal, result);
        else {
          this.#pending.add(proposal);
          batch.push(proposal);
          batchBytes += proposal.sizeBytes;
          if (batchBytes < MAX_CHUNK_BYTES) continue;
          this.#propose(batch);
          [batch, batchBytes] = [[], 0];
          canPropose = consensus.canReplicateMore;
        }
      }
    }
    if (batch.length > 0) this.#propose(batch);
    memoryGuard?.end();
  }

  /** `precedingBytes` is the size of the proposals that precede this one in the same append. */
  #admit(
    proposal: Proposal,
    precedingBytes: number,
    room: DiskRoom,
  ): 'admitted' | 'wait' | Refusal {
    const { consensus, memoryGuard, levels, eviction } = this.#options;
    const { command } = proposal;
    if (!hasSpaceFor(command, room)) return DISK_FULL;
    const code = consensus.refusal(precedingBytes + proposal.sizeBytes);
    if (code !== undefined) return code === 'OMNIKV_OVERLOADED' ? 'wait' : this.#refusalOf(code);
    if (command.kind === 'register') return 'admitted';
    if (isMachineOperation(command.operation) !== this.#runsMachine) return this.#wrongMachine();
    const byLevel = levels.admit(levelOf(command.operation));
    if (byLevel !== 'admitted') return byLevel;
    const space = eviction?.admit(proposal, command.operation);
    if (space === 'wait' || typeof space === 'object') return space;
    const result =
      memoryGuard?.admit(proposal, command.operation, space === 'funded') ?? 'admitted';
    if (result === 'admitted') this.#ttlCount += ttlCountOf(command.operation);
    return result;
  }

  #propose(batch: readonly Proposal[]): void {
    // `map` would return another kind of array once V8 has compiled this, and deoptimise the log.
    const entries: Uint8Array[] = [];
    for (const { entry } of batch) entries.push(entry);
    this.#options.consensus.appendAll(entries);
  }

  /**
   * Answers a retry from its stored reply, or attaches it to the pending original. A stored reply
   * is final. Any other conclusion about a sequence number must wait for apply, because this node's
   * state may be stale (C2).
   */
  #answeredOrAttached(proposal: Proposal): boolean {
    const { command } = proposal;
    const stored = this.#options.stateMachine.findReply(command);
    if (stored !== undefined) {
      this.answer(proposal, stored);
      return true;
    }
    const same = this.#pending.find(command);
    if (same === undefined) return false;
    // A rejection would claim that the write has no effect, but the original may be decided (C4).
    if (!this.#pending.attach(same, proposal))
      answerUnknown(proposal, 'too many retries are waiting');
    return true;
  }

  #proposeAgain(): void {
    while (this.#again.length > 0 && this.#options.consensus.canReplicateMore) {
      const rest = this.#again;
      const batch = this.#takeBatch();
      const batchBytes = batch.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
      if (this.#options.consensus.refusal(batchBytes) !== undefined) {
        this.#again = rest;
        return;
      }
      if (batch.length > 0) this.#propose(batch);
    }
  }

  /** Removes and returns the next batch of unapplied proposals that must be proposed again. */
  #takeBatch(): readonly Proposal[] {
    const batch: Proposal[] = [];
    let batchBytes = 0;
    let count = 0;
    for (const proposal of this.#again) {
      if (batchBytes > 0 && batchBytes + proposal.sizeBytes > MAX_CHUNK_BYTES) break;
      count += 1;
      if (proposal.isSettled) continue;
      batch.push(proposal);
      batchBytes += proposal.sizeBytes;
    }
    this.#again = this.#again.slice(count);
    return batch;
  }

  /** The application could not execute the operation, so it must stay out of the log (F1). */
  #wrongMachine(): Refusal {
    const { machineName } = this.#options.stateMachine;
    const message =
      machineName === undefined
        ? 'this cluster runs the key-value store, not a machine'
        : `this cluster runs machine ${machineName}, not the key-value store`;
    return { code: 'OMNIKV_WRONG_MACHINE', message, leader: 0 };
  }

  #refusalOf(code: ErrorId): Refusal {
    if (code === 'OMNIKV_NO_QUORUM') {
      // If a neighbour hears another leader, the client can have its request relayed (X7).
      const leader = this.#options.consensus.routesToLeader()?.leader ?? 0;
      return { code, message: 'the leader has lost its quorum', leader };
    }
    return { code, message: 'the entry is too large for the log', leader: 0 };
  }
}

/**
 * Whether the disk is too full for ordinary writes. A leader rejects them earlier than a follower
 * does, which keeps the remaining space for deletes (D19).
 */
export function refusesWrites(room: DiskRoom, isLeader: boolean): boolean {
  return room === 'none' || (isLeader && room === 'forDeletes');
}

/**
 * Only session registrations, and operations for which `mayGrow` is false, may use the last free
 * space of the disk. A full disk would stop the node, so that space is kept for the deletes that
 * free it (D19).
 */
function hasSpaceFor(command: ClientCommand, room: DiskRoom): boolean {
  if (room !== 'forDeletes') return room === 'enough';
  return command.kind === 'register' || !mayGrow(command.operation);
}
