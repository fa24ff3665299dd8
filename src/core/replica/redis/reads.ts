/**
 * Executes the batches of Redis commands that only read, after the reader has confirmed them (Q1).
 * They see the applied state, and never the overlay of a round (G11).
 *
 * A large answer leaves in parts, which the gateway fetches one by one. The reply to a large read of
 * a collection is encoded only then, from a version that later writes do not change.
 */

import { arrayOfBytes, type ByteString } from '../../codec/byte-string.js';
import type { Executed, Executor } from '../../keyspace/execution/executor.js';
import type { Scope } from '../../keyspace/execution/unit-context.js';
import { headerOf, ReplyWriter } from '../../keyspace/model/reply-writer.js';
import { MAX_UNREAD_ANSWER_BYTES, OVERDUE_READ_WAIT_MS } from '../../limits.js';
import type { Clock } from '../../platform/ports/index.js';
import type { StateMachine } from '../ports/state-machine.js';
import { DEADLINE_PASSED, refuse, type Read, type Refusal } from '../requests/request.js';
import type { BatchRunner, WaitingBatch } from './batch-runner.js';
import type { ClockHold } from './clock-hold.js';

export interface ReadsOptions {
  readonly stateMachine: StateMachine;
  readonly runner: BatchRunner;
  readonly clockHold: Pick<ClockHold, 'longCommandMs'>;
  readonly clock: Clock;
  /** The first id of a part. Other nodes and earlier runs use distant ids. */
  readonly firstId: number;
}

interface WaitingRead extends WaitingBatch {
  readonly read: Read;
  /** When the batch first met an overdue key. */
  overdueAtMs: number | undefined;
}

interface OpenAnswer {
  readonly parts: Iterator<Uint8Array, undefined>;
  readonly next: Uint8Array;
  readonly serial: number | undefined;
  readonly heldBytes: number;
  readonly untilMs: number;
}

const PART_BYTES = 256 * 1_024;
const MAX_OPEN_ANSWERS = 1_024;
/** An answer whose next part is not fetched for this long is dropped. */
const OPEN_ANSWER_MS = 10_000;
const MAX_WAITING_BYTES = 64 * 1_024 * 1_024;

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
    else if (this.#waitingBytes > MAX_WAITING_BYTES) refuse(read, TOO_MANY_WAITING);
    else {
      const { batch, isShort } = body;
      this.#keep({ read, batch, serial, isShort, isLong: false, overdueAtMs: undefined });
    }
  }

  /** Answers a slice of the reads. The state must not be loading. */
  answer(nowMs: number): void {
    this.#hasWork = false;
    if (this.#waiting.length === 0) return;
    const { runner, stateMachine } = this.#options;
    const executors: Partial<Record<Scope['mode'], Executor>> = {};
    const postponed: WaitingRead[] = [];
    for (const waiting of this.#takeWaiting()) {
      // A read waits for the removal of an overdue key, but only briefly (V9).
      const hasWaited = nowMs - (waiting.overdueAtMs ?? nowMs) >= OVERDUE_READ_WAIT_MS;
      const mode = hasWaited ? 'seesOverdue' : 'awaitsExpiry';
      const executor = (executors[mode] ??= runner.begin(mode).executor);
      if (executor.isFull) {
        this.#hasWork = true;
        this.#keep(waiting);
        continue;
      }
      const outcome = runner.run(executor, waiting, stateMachine.appliedIdx);
      if (outcome.kind === 'executed') this.#sendFirst(waiting.read, outcome);
      else if (outcome.kind === 'malformed') refuse(waiting.read, outcome.refusal);
      else if (outcome.kind === 'long' && waiting.isShort === true) this.#sendBusy(waiting.read);
      else {
        if (outcome.kind === 'overdue') waiting.overdueAtMs ??= nowMs;
        postponed.push(waiting);
      }
    }
    for (const waiting of postponed) this.#keep(waiting);
  }

  expire(nowMs: number): void {
    for (const [id, { untilMs }] of this.#open) if (untilMs <= nowMs) this.#open.delete(id);
    for (const waiting of this.#takeWaiting()) {
      if (waiting.read.deadlineAtMs <= nowMs) refuse(waiting.read, DEADLINE_PASSED);
      else this.#keep(waiting);
    }
  }

  refuseAll(refusal: Refusal): void {
    for (const { read } of this.#takeWaiting()) refuse(read, refusal);
  }

  /** A gateway takes a silent node for dead, so it must know of a long command in advance (G13). */
  #sendBusy({ sink, requestId }: Read): void {
    const busyMs = this.#options.clockHold.longCommandMs;
    sink.reply(requestId, { kind: 'redisPart', bytes: new Uint8Array(0), nextId: 0, busyMs });
  }

  #sendFirst(read: Read, executed: Executed): void {
    const { results, rest } = executed;
    if (rest === undefined && results.length <= PART_BYTES) {
      read.sink.reply(read.requestId, { kind: 'redisPart', bytes: results, nextId: 0 });
      return;
    }
    if (rest !== undefined) this.#options.stateMachine.store.redis.pin();
    const parts = partsOf(executed);
    const next = parts.next().value!;
    const heldBytes = results.length + PART_BYTES;
    this.#dropOldest(heldBytes);
    // The turn may have begun seconds ago, if the command was long.
    const nowMs = this.#options.clock.nowMs();
    this.#send(read, { parts, next, serial: read.serial, heldBytes, untilMs: nowMs }, nowMs);
  }

  #sendMore(read: Read, id: number): void {
    const open = this.#open.get(id);
    if (open === undefined || open.serial !== read.serial) {
      refuse(read, ANSWER_GONE);
      return;
    }
    this.#open.delete(id);
    this.#send(read, open, read.arrivedAtMs);
  }

  #send({ sink, requestId }: Read, open: OpenAnswer, nowMs: number): void {
    const next = open.parts.next().value;
    const nextId = next === undefined ? 0 : (this.#lastId += 1);
    if (next !== undefined)
      this.#open.set(nextId, { ...open, next, untilMs: nowMs + OPEN_ANSWER_MS });
    sink.reply(requestId, { kind: 'redisPart', bytes: open.next, nextId });
  }

  /** Makes space for another answer. The gateway of a dropped one sends its read again. */
  #dropOldest(neededBytes: number): void {
    let heldBytes = neededBytes;
    for (const open of this.#open.values()) heldBytes += open.heldBytes;
    for (const [id, open] of this.#open) {
      if (heldBytes <= 2 * MAX_UNREAD_ANSWER_BYTES && this.#open.size < MAX_OPEN_ANSWERS) return;
      this.#open.delete(id);
      heldBytes -= open.heldBytes;
    }
  }

  #keep(waiting: WaitingRead): void {
    this.#waiting.push(waiting);
    this.#waitingBytes += waiting.batch.length;
  }

  #takeWaiting(): readonly WaitingRead[] {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#waitingBytes = 0;
    return waiting;
  }
}

function* partsOf({ results, rest }: Executed): Generator<Uint8Array, undefined> {
  yield* slicesOf(results);
  if (rest === undefined) return undefined;
  const { reply, protocol } = rest;
  let output: ByteString = headerOf(reply.aggregate, reply.length, protocol);
  const writer = new ReplyWriter((bytes) => (output += bytes));
  writer.protocol = protocol;
  for (const item of reply.items) {
    writer.write(item);
    if (output.length < PART_BYTES) continue;
    yield* slicesOf(arrayOfBytes(output), 2 * PART_BYTES);
    output = '';
  }
  writer.flush();
  yield* slicesOf(arrayOfBytes(output), 2 * PART_BYTES);
  return undefined;
}

function* slicesOf(bytes: Uint8Array, sliceBytes = PART_BYTES): Generator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += sliceBytes) yield bytes.subarray(at, at + sliceBytes);
}
