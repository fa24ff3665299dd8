/**
 * Runs the operations of a batch concurrently, and writes their results in line order.
 *
 * Operations on the same key are sent one at a time, in line order. If one has an unknown outcome,
 * the later ones are not sent, because they might overtake it. A transaction is ordered on each of
 * its keys. An operation without a key (scan, quota) waits for all earlier operations, and all
 * later ones wait for it. It is not sent after any unknown outcome, but its own unknown outcome
 * does not hold back operations on keys. Operations in flight, waiting operations and unwritten
 * results are all bounded (R1), which applies backpressure to the input.
 */

import { EXIT, OmnikvError } from '../../../core/base/errors.ts';
import { valueSizeBytes } from '../../../core/store/kv/model/value.ts';
import { MAX_VALUE_BYTES } from '../../../core/base/limits.ts';
import type { ParsedOperation } from '../../../cli/verbs/operation-line.ts';
import { outcomeToJson } from '../../../cli/operations/operation-outcome.ts';
import type { Outcome } from '../../../cli/operations/operation-outcome.ts';
import { OutcomeTally } from '../../../cli/operations/outcome-tally.ts';
import { toJson } from '../../../cli/terminal/output.ts';
import type { JsonObject } from '../../../cli/terminal/output.ts';
import { keysOf, verbOf, type KeyOperation } from '../../../cli/verbs/index.ts';
import type { Answer } from '../../../cli/syntax/verb.ts';

export interface BatchLine {
  readonly line: number;
  readonly parsed: ParsedOperation;
}

export interface BatchRunOptions {
  readonly concurrency: number;
  readonly run: (operation: KeyOperation) => Promise<Outcome>;
  /**
   * Writes results. Returns a promise if the output is full, which resolves when it has drained.
   */
  readonly write: (lines: string) => Promise<void> | undefined;
  /** Called when the run stops reading its input. */
  readonly onStop: () => void;
}

/** Limits the requests in flight, because a connection and a node buffer only a few MiB. */
const MAX_IN_FLIGHT_BYTES = 2 * 1024 * 1024;
const MIN_READ_BYTES = 256;
const MAX_WINDOW_BYTES = 16 * 1024 * 1024;
const MIN_WINDOW = 1_024;
/**
 * The run stops after this many consecutive operations without a response, or after as many as were
 * in flight if that is more.
 */
const MIN_UNANSWERED = 16;
/**
 * Stands for a write without a key, which sets the quota, in the set of keys whose last write has
 * an unknown outcome. No real key is empty.
 */
const NO_KEY = '';

/** A line's position in the output, and its result once that is known. */
interface Slot {
  readonly line: number;
  sizeBytes: number;
  text: string | undefined;
}

interface Task {
  readonly slot: Slot;
  readonly operation: KeyOperation;
  readonly keys: readonly string[];
  /** The size of the request, or the expected size of the answer if that is larger. */
  sizeBytes: number;
  readonly requestBytes: number;
  /** How many values the answer may hold. */
  readonly readCount: number;
  isRepeated: boolean;
  waitingFor: number;
  readonly next: Task[];
}

export class BatchRun {
  readonly #options: BatchRunOptions;
  readonly tally = new OutcomeTally();
  readonly #lastOfKey = new Map<string, Task>();
  readonly #unknownKeys = new Set<string>();
  #slots: Slot[] = [];
  #windowBytes = 0;
  #ready: Task[] = [];
  #unfinished = 0;
  #inFlight = 0;
  #inFlightBytes = 0;
  /**
   * The estimated size of a value that is read. It starts at the maximum and adapts to the values
   * seen.
   */
  #expectedReadBytes = MAX_VALUE_BYTES;
  #unanswered = 0;
  /** The peak number of operations in flight since the last response. */
  #peakInFlight = 0;
  #isFlushing = false;
  /** Set while a write to the output is pending. No operation starts meanwhile. */
  #isOutputPending = false;
  #stopReason: string | undefined;
  #thrown: Error | undefined;
  #wake: (() => void) | undefined;

  constructor(options: BatchRunOptions) {
    this.#options = options;
  }

  get stopReason(): string | undefined {
    return this.#stopReason;
  }

  /** Stops sending operations. Operations that were already sent are still awaited. */
  stop(reason: string): void {
    if (this.#stopReason === undefined) {
      this.#stopReason = reason;
      this.#options.onStop();
    }
    this.#startReady();
    this.#progressed();
  }

  async run(lines: AsyncIterable<BatchLine> | Iterable<BatchLine>): Promise<void> {
    try {
      for await (const line of lines) {
        await this.#until(() => !this.#isFull() || this.#thrown !== undefined);
        if (this.#stopReason !== undefined) break;
        await this.#admit(line);
      }
    } finally {
      // Even if the input fails, the user must learn what became of the lines that were read.
      await this.#until(() => this.#slots.length === 0 || this.#thrown !== undefined);
    }
    if (this.#thrown !== undefined) throw this.#thrown;
  }

  async #admit({ line, parsed }: BatchLine): Promise<void> {
    const slot: Slot = { line, sizeBytes: 256, text: undefined };
    this.#slots.push(slot);
    this.#windowBytes += slot.sizeBytes;
    if (parsed.kind === 'bad') {
      const { column, error } = parsed;
      this.#settle(slot, { column }, undefined, { kind: 'failed', error, facts: {} });
      return;
    }
    const { operation } = parsed;
    const keys = keysOf(operation);
    if (keys.length === 0) await this.#idle();
    this.#enqueue(slot, operation, keys);
    if (keys.length === 0) await this.#idle();
  }

  async #idle(): Promise<void> {
    await this.#until(() => this.#unfinished === 0 || this.#thrown !== undefined);
  }

  #enqueue(slot: Slot, operation: KeyOperation, keys: readonly string[]): void {
    const sizeBytes = sizeOf(operation);
    slot.sizeBytes += sizeBytes;
    this.#windowBytes += sizeBytes;
    const task: Task = {
      slot,
      operation,
      keys,
      sizeBytes,
      requestBytes: sizeBytes,
      readCount: readCountOf(operation),
      isRepeated: false,
      waitingFor: 0,
      next: [],
    };
    for (const key of keys) {
      const last = this.#lastOfKey.get(key);
      if (last !== undefined) {
        last.next.push(task);
        task.waitingFor += 1;
      }
      this.#lastOfKey.set(key, task);
    }
    this.#unfinished += 1;
    if (task.waitingFor === 0) this.#ready.push(task);
    this.#startReady();
  }

  /**
   * Starts as many ready tasks as the limits allow. A task that runs alone may exceed the byte
   * limit.
   */
  #startReady(): void {
    let count = 0;
    while (count < this.#ready.length) {
      const task = this.#ready[count]!;
      task.sizeBytes = Math.max(task.requestBytes, task.readCount * this.#expectedReadBytes);
      const fitsByteLimit =
        this.#inFlight === 0 || this.#inFlightBytes + task.sizeBytes <= MAX_IN_FLIGHT_BYTES;
      const isFree =
        this.#inFlight < this.#options.concurrency && fitsByteLimit && !this.#isOutputPending;
      if (!isFree && this.#stopReason === undefined) break;
      count += 1;
      const rejection = this.#rejectionOf(task);
      if (rejection === undefined) void this.#start(task);
      else this.#finish(task, rejection);
    }
    if (count > 0) this.#ready = this.#ready.slice(count);
  }

  #rejectionOf(task: Task): Outcome | undefined {
    const followsUnknown =
      task.keys.length === 0
        ? this.#unknownKeys.size > 0
        : task.keys.some((key) => this.#unknownKeys.has(key));
    const reason = followsUnknown
      ? 'an operation before it on the same key has an unknown outcome'
      : this.#stopReason;
    if (reason === undefined) return undefined;
    const error = new OmnikvError('OMNIKV_NOT_SENT', `not sent: ${reason}`);
    return { kind: 'failed', error, facts: {} };
  }

  async #start(task: Task): Promise<void> {
    this.#inFlight += 1;
    this.#peakInFlight = Math.max(this.#peakInFlight, this.#inFlight);
    this.#inFlightBytes += task.sizeBytes;
    try {
      const outcome = await this.#options.run(task.operation);
      this.#inFlight -= 1;
      this.#inFlightBytes -= task.sizeBytes;
      if (this.#isWorthRepeating(task, outcome)) {
        task.isRepeated = true;
        this.#ready.push(task);
      } else {
        this.#recordOutcome(task, outcome);
        this.#finish(task, outcome);
      }
      this.#startReady();
    } catch (error) {
      // This is a bug. Stop sending, and let `run` throw the error.
      this.#thrown ??= error instanceof Error ? error : new Error(String(error));
      this.stop('the run was aborted');
    }
  }

  /**
   * Updates the read size estimate, and returns whether to retry a failed read once. A node
   * disconnects a client with many MiB of pending responses, which happens if the estimate was too
   * low.
   */
  #isWorthRepeating(task: Task, outcome: Outcome): boolean {
    if (task.readCount === 0 || this.#stopReason !== undefined) return false;
    if (outcome.kind === 'ok') {
      const sizeBytes = largestValueBytes(outcome.answer);
      this.#expectedReadBytes = Math.max(sizeBytes, this.#expectedReadBytes / 2, MIN_READ_BYTES);
      return false;
    }
    const isLost = exitOf(outcome) === EXIT.unavailable;
    const isRead = task.operation.kind !== 'change';
    const wasUnderestimated = task.sizeBytes < task.readCount * this.#expectedReadBytes;
    return isRead && isLost && !task.isRepeated && wasUnderestimated;
  }

  #recordOutcome(task: Task, outcome: Outcome): void {
    if (outcome.kind === 'unknown') {
      for (const key of task.keys.length === 0 ? [NO_KEY] : task.keys) this.#unknownKeys.add(key);
    }
    const isAnswered = outcome.kind !== 'unknown' && exitOf(outcome) !== EXIT.unavailable;
    if (isAnswered) this.#peakInFlight = this.#inFlight;
    this.#unanswered = isAnswered ? 0 : this.#unanswered + 1;
    if (this.#unanswered < Math.max(this.#peakInFlight, MIN_UNANSWERED)) return;
    this.stop(`the cluster did not answer ${this.#unanswered} operations in a row`);
  }

  #finish(task: Task, outcome: Outcome): void {
    this.#unfinished -= 1;
    for (const key of task.keys) {
      if (this.#lastOfKey.get(key) === task) this.#lastOfKey.delete(key);
    }
    for (const next of task.next) {
      next.waitingFor -= 1;
      if (next.waitingFor === 0) this.#ready.push(next);
    }
    this.#settle(task.slot, {}, task.operation, outcome);
  }

  #settle(
    slot: Slot,
    place: JsonObject,
    operation: KeyOperation | undefined,
    outcome: Outcome,
  ): void {
    this.tally.add(slot.line, outcome);
    slot.text = `${toJson({ line: slot.line, ...place, ...outcomeToJson(operation, outcome) })}\n`;
    this.#windowBytes += slot.text.length;
    slot.sizeBytes += slot.text.length;
    if (this.#slots[0] === slot) this.#flushSoon();
  }

  /** Combines the results of one event loop turn into one write. */
  #flushSoon(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    setImmediate(() => void this.#flush());
  }

  async #flush(): Promise<void> {
    let count = 0;
    let text = '';
    while (this.#slots[count]?.text !== undefined) {
      const slot = this.#slots[count]!;
      text += slot.text ?? '';
      this.#windowBytes -= slot.sizeBytes;
      count += 1;
    }
    this.#slots = this.#slots.slice(count);
    this.#isOutputPending = true;
    await this.#options.write(text);
    this.#isOutputPending = false;
    this.#isFlushing = false;
    this.#startReady();
    if (this.#slots[0]?.text !== undefined) this.#flushSoon();
    this.#progressed();
  }

  #isFull(): boolean {
    const { length } = this.#slots;
    const window = Math.max(MIN_WINDOW, 4 * this.#options.concurrency);
    return length >= window || this.#windowBytes >= MAX_WINDOW_BYTES;
  }

  #progressed(): void {
    this.#wake?.();
    this.#wake = undefined;
  }

  async #until(isTrue: () => boolean): Promise<void> {
    while (!isTrue()) await new Promise<void>((resolve) => (this.#wake = resolve));
  }
}

/** Estimates the encoded size of an operation. */
function sizeOf(operation: KeyOperation): number {
  let sizeBytes = 64;
  for (const field of Object.values(verbOf(operation).valuesOf(operation))) {
    if (field instanceof Array) sizeBytes += 64 * field.length;
    else if (typeof field === 'string') sizeBytes += field.length;
    else if (typeof field === 'object' && field.kind !== 'u64') sizeBytes += field.value.length;
  }
  return sizeBytes;
}

function readCountOf(request: KeyOperation): number {
  if (request.kind === 'get') return 1;
  if (request.kind === 'getMany') return request.keys.length;
  if (request.kind !== 'change' || request.operation.kind !== 'transaction') return 0;
  return request.operation.statements.filter(({ kind }) => kind === 'read').length;
}

function largestValueBytes({ found = [] }: Answer): number {
  return Math.max(0, ...found.map(({ value }) => valueSizeBytes(value)));
}

function exitOf(outcome: Outcome): number {
  return outcome.kind === 'ok' ? 0 : outcome.error.exit;
}
