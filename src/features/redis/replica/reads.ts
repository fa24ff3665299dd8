/**
 * Executes the batches of Redis commands that only read, after the reader has confirmed them (Q1).
 * They see the applied state, and never the overlay of a round (G11). A function waits here while an
 * unapplied round conflicts with it in the variables of its library (G63).
 *
 * A large answer leaves in parts, which the gateway fetches one by one. The reply to a large read of
 * a collection is encoded only then, from a version that later writes do not change. An open answer
 * stays for as long as its gateway wants it. While open answers fill their share of the memory,
 * further large reads wait (G29).
 */

import { assertRule } from '../../../core/base/assert.ts';
import type { Executed } from '../engine/execution/batch-executor.ts';
import { heldBytesOf, partsOf } from '../engine/model/reply-pieces.ts';
import { MAX_UNREAD_ANSWER_BYTES } from '../../../core/base/limits.ts';
import type { StateMachine } from '../../../core/node/replica/ports/state-machine.ts';
import {
  DEADLINE_PASSED,
  refuse,
  type Read,
  type Refusal,
} from '../../../core/node/replica/requests/request.ts';
import type { BatchRunner, WaitingBatch } from './batch-runner.ts';
import type { ChosenPasswords } from './chosen-passwords.ts';
import type { BusyPeriods } from '../../../core/node/replica/time/busy-periods.ts';
import type { OverdueReads } from '../../../core/node/replica/requests/overdue-reads.ts';

export interface ReadsOptions {
  readonly stateMachine: StateMachine;
  readonly runner: BatchRunner;
  readonly overdueReads: Pick<OverdueReads, 'attempt'>;
  readonly passwords: Pick<ChosenPasswords, 'deferredCount' | 'hashCount'>;
  readonly busyPeriods: Pick<BusyPeriods, 'requestTimeMs'>;
  /** The first id of a part. Other nodes and earlier runs use distant ids. */
  readonly firstId: number;
}

interface WaitingRead extends WaitingBatch {
  readonly read: Read;
  /** Whether the batch has a large answer, for which there was no memory. */
  needsMemory: boolean;
  /** Set once the batch has met a password that is being hashed. It runs again after the next hash. */
  login?: { readonly hashCount: number; readonly untilMs: number };
}

interface OpenAnswer {
  readonly parts: Iterator<Uint8Array, undefined>;
  next: Uint8Array;
  readonly serial: number | undefined;
  readonly heldBytes: number;
  /** The id of the second part, which orders the answers by their age. */
  readonly firstId: number;
  untilMs: number;
}

/** The frame of a part stays below the size from which malloc asks the system for each buffer. */
const PART_BYTES = 252 * 1_024;
const MAX_OPEN_ANSWERS = 1_024;
/** An answer is dropped if its gateway fetches neither it nor an older one for this long. */
const OPEN_ANSWER_MS = 10_000;
/** Open answers may hold this share of the node's spare memory, and one answer more. */
export const MEMORY_SHARE = 1 / 4;
/** An answer that holds no more than this never waits for memory. */
const SMALL_ANSWER_BYTES = 2 * PART_BYTES;

/** A batch waits this long for its logins. A pending login then gets `LOADING`, and its gateway asks again. */
const LOGIN_WAIT_MS = 1_000;

const TOO_MANY_WAITING: Refusal = {
  code: 'OMNIKV_OVERLOADED',
  message: 'too many reads are waiting',
  leader: 0,
};
const ANSWER_GONE: Refusal = {
  code: 'OMNIKV_HISTORY_GONE',
  message: 'this node no longer has the rest of the answer',
  leader: 0,
};

export class Reads {
  readonly #options: ReadsOptions;
  #waiting: WaitingRead[] = [];
  #waitingBytes = 0;
  /** Whether the last turn ran out of time before it had tried every read. */
  #hasWork = false;
  readonly #open = new Map<number, OpenAnswer>();
  #heldBytes = 0;
  #lastId: number;

  constructor(options: ReadsOptions) {
    this.#options = options;
    this.#lastId = options.firstId;
  }

  get isWaiting(): boolean {
    return this.#waiting.length + this.#open.size > 0;
  }

  get hasWork(): boolean {
    return this.#hasWork;
  }

  submit(read: Read): void {
    const { body, serial } = read;
    if (body.kind === 'redisMore') this.#sendMore(read, body.id);
    else if (body.kind !== 'redisRead') return;
    else {
      const waiting = {
        read,
        batch: body.batch,
        serial,
        needsMemory: false,
      };
      if (this.#options.runner.mayWait(waiting, this.#waitingBytes)) this.#keep(waiting);
      else refuse(read, TOO_MANY_WAITING);
    }
  }

  /** Answers a slice of the reads. The state must not be loading. */
  answer(): void {
    this.#hasWork = false;
    if (this.#waiting.length > 0) this.#answerWaiting();
    const { luaState } = this.#options.runner;
    luaState.commit();
    if (!luaState.turns.hasReservations) return;
    const awaited = this.#waiting.flatMap(({ turns = [] }) => turns);
    // A round may have waited for the released variables, and nothing else would start its turn.
    if (luaState.turns.releaseExcept(awaited)) this.#hasWork = true;
  }

  #answerWaiting(): void {
    const { runner, stateMachine, overdueReads, passwords } = this.#options;
    assertRule(stateMachine.isReadable, 'G21', 'a Redis read sees an entry that is partly applied');
    const { executor } = runner.begin('read');
    const all = this.#takeWaiting();
    const isFull = all.some(({ needsMemory }) => needsMemory) && this.#isFull();
    const postponed = isFull ? all.filter(({ needsMemory }) => needsMemory) : [];
    const runnable = isFull ? all.filter(({ needsMemory }) => !needsMemory) : all;
    runner.arrange(runnable, 'reads');
    for (const waiting of runnable) {
      if (executor.isFull) {
        this.#hasWork = true;
        this.#keep(waiting);
        continue;
      }
      const { deferredCount, hashCount } = passwords;
      if (waiting.login?.hashCount === hashCount && this.#awaitsLogin(waiting)) {
        postponed.push(waiting);
        continue;
      }
      const mark = runner.luaState.mark();
      const outcome = overdueReads.attempt(waiting, () =>
        runner.run(executor, waiting, stateMachine.appliedIdx),
      );
      // Writes wait for a read that needs a long attempt, but not for one that needs a sweep or memory.
      if (outcome.kind !== 'variables' && outcome.kind !== 'long') waiting.turns = undefined;
      if ('refusal' in outcome) refuse(waiting.read, outcome.refusal);
      else if (outcome.kind === 'overdue' || outcome.kind === 'variables') postponed.push(waiting);
      else if (passwords.deferredCount > deferredCount && this.#awaitsLogin(waiting)) {
        postponed.push(waiting);
      } else if (outcome.kind !== 'executed' || !this.#sendFirst(waiting.read, outcome)) {
        waiting.needsMemory = outcome.kind === 'executed';
        if (this.#wouldWait(waiting)) postponed.push(waiting);
        else this.#sendBusy(waiting);
      } else continue;
      // The read has no answer yet, so it must leave nothing in a function's variables (G63).
      runner.luaState.rewind(mark);
    }
    for (const waiting of postponed) this.#keep(waiting);
  }

  expire(nowMs: number): void {
    for (const [id, open] of this.#open) if (open.untilMs <= nowMs) this.#close(id, open);
    for (const waiting of this.#takeWaiting()) {
      const { arrivedAtMs, deadlineAtMs, sink } = waiting.read;
      // A read that waits for its turn must not fail, so its sender learns in time to ask again.
      const awaitsTurn =
        waiting.needsMemory || waiting.attempt !== undefined || waiting.turns !== undefined;
      if (awaitsTurn && (2 * nowMs >= arrivedAtMs + deadlineAtMs || sink.isClosed === true)) {
        this.#sendBusy(waiting);
      } else if (deadlineAtMs <= nowMs) refuse(waiting.read, DEADLINE_PASSED);
      else this.#keep(waiting);
    }
  }

  refuseAll(refusal: Refusal): void {
    for (const { read } of this.#takeWaiting()) refuse(read, refusal);
  }

  /** Lets the batch wait for the next hash, and returns false if it has waited long enough. */
  #awaitsLogin(waiting: WaitingRead): boolean {
    const { busyPeriods, passwords } = this.#options;
    const nowMs = busyPeriods.requestTimeMs();
    const untilMs = waiting.login?.untilMs ?? nowMs + LOGIN_WAIT_MS;
    waiting.login = { hashCount: passwords.hashCount, untilMs };
    return nowMs < untilMs;
  }

  /** Whether the sender has allowed for the batch's next attempt. */
  #wouldWait(waiting: WaitingRead): boolean {
    const { body, arrivedAtMs, deadlineAtMs } = waiting.read;
    if (body.kind === 'redisRead' && body.isShort === true) return false;
    if (waiting.attempt !== 'extended') return true;
    return deadlineAtMs - arrivedAtMs >= this.#options.runner.busyMsOf(waiting);
  }

  /**
   * Tells the gateway to send the read again, and to allow more time for it. A gateway takes a silent
   * node for dead, so it must know of a long command in advance (G13).
   */
  #sendBusy(waiting: WaitingRead): void {
    const { sink, requestId } = waiting.read;
    const busyMs = this.#options.runner.busyMsOf(waiting);
    sink.reply(requestId, { kind: 'redisPart', bytes: new Uint8Array(0), nextId: 0, busyMs });
  }

  /** Returns false, and sends nothing, if the answer must wait for memory. */
  #sendFirst(read: Read, { results, rest }: Executed): boolean {
    if (rest === undefined && results.length <= PART_BYTES) {
      read.sink.reply(read.requestId, { kind: 'redisPart', bytes: results, nextId: 0 });
      return true;
    }
    const heldBytes = results.length + PART_BYTES + heldBytesOf(rest?.reply ?? null);
    const isSmall = heldBytes <= SMALL_ANSWER_BYTES && this.#open.size < MAX_OPEN_ANSWERS;
    if (!isSmall && this.#isFull()) return false;
    if (rest !== undefined) this.#options.stateMachine.store.redis.pin();
    const parts = partsOf(results, rest, PART_BYTES);
    const next = parts.next().value!;
    const firstId = this.#lastId + 1;
    this.#send(read, { parts, next, serial: read.serial, heldBytes, firstId, untilMs: 0 });
    return true;
  }

  #sendMore(read: Read, id: number): void {
    const open = this.#open.get(id);
    if (open === undefined || open.serial !== read.serial) {
      refuse(read, ANSWER_GONE);
      return;
    }
    this.#close(id, open);
    this.#send(read, open);
    // A gateway that is short of memory fetches only its oldest answer, but still wants the others.
    const untilMs = this.#options.busyPeriods.requestTimeMs() + OPEN_ANSWER_MS;
    for (const other of this.#open.values()) {
      if (other.serial === open.serial && other.firstId > open.firstId) other.untilMs = untilMs;
    }
  }

  #send({ sink, requestId }: Read, open: OpenAnswer): void {
    const bytes = open.next;
    const next = open.parts.next().value;
    const nextId = next === undefined ? 0 : (this.#lastId += 1);
    if (next !== undefined) {
      open.next = next;
      open.untilMs = this.#options.busyPeriods.requestTimeMs() + OPEN_ANSWER_MS;
      this.#open.set(nextId, open);
      this.#heldBytes += open.heldBytes;
    }
    sink.reply(requestId, { kind: 'redisPart', bytes, nextId });
  }

  #close(id: number, { heldBytes }: OpenAnswer): void {
    this.#open.delete(id);
    this.#heldBytes -= heldBytes;
  }

  #isFull(): boolean {
    const shareBytes = MEMORY_SHARE * this.#options.runner.spareBytes;
    if (this.#open.size >= MAX_OPEN_ANSWERS) return true;
    return this.#heldBytes > Math.min(shareBytes, MAX_UNREAD_ANSWER_BYTES);
  }

  #keep(waiting: WaitingRead): void {
    this.#waiting.push(waiting);
    this.#waitingBytes += waiting.batch.length;
  }

  #takeWaiting(): WaitingRead[] {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#waitingBytes = 0;
    return waiting;
  }
}
