/**
 * Combines the units that the connections of each user have ready into few batches. The leader executes one round
 * at a time, so more write batches in flight would only make each of them smaller.
 *
 * Commands of different connections are concurrent, so any order between them is valid. The writes of
 * a user still keep the order of `submit`, because blocked clients are served in that order. A batch of
 * writes ends with the attempts of the blocked clients that it may feed (G84).
 */

import { Buffer } from 'node:buffer';

import type { SendOptions } from '../../../../core/client/index.ts';
import { ChangingBatch, longReadOptions } from '../../client/large-batches.ts';
import { ByteReader } from '../../../../core/base/codec/byte-reader.ts';
import { DecodeFailure } from '../../../../core/base/codec/decode-failure.ts';
import { OmnikvError } from '../../../../core/base/errors.ts';
import { REDIS_BATCH_BYTES } from '../../../../core/base/limits.ts';
import { encodeBatch, unitBytes, type Unit } from '../../engine/batch/batch.ts';
import { decodeResults, type BatchResult, type UnitResult } from '../../engine/batch/results.ts';
import { SEND_OPTIONS, type Cluster } from './cluster.ts';
import { Crowds } from './crowds.ts';
import { isDelayed, isUnavailable } from './failures.ts';
import { Lanes, OWN_LANE, type LanesOptions } from './lanes.ts';
import { LargeReads } from './large-reads.ts';
import { LogMarks } from './log-marks.ts';
import { waitsForQuorum } from './outage-policy.ts';
import type { Quorum } from './quorum.ts';
import { isGone, ReadWindow, type EndBatch, type Presence } from './read-window.ts';

/**
 * Consecutive units of one connection, which take effect in order (G3). Exactly one of `answered`
 * and `failed` is called, in a later turn than `submit`.
 */
export interface Run {
  readonly units: readonly Unit[];
  /** Whether no unit can write. */
  readonly isRead: boolean;
  /** The sum of `unitBytes`. */
  readonly sizeBytes: number;
  /** Whether the gateway sends the run for itself, ahead of all users. */
  readonly isOwn?: boolean;
  /** Whether the run tries a blocked command again. Such runs get their results first (G85). */
  readonly isAttempt?: boolean;
  /** Whether the run's client still waits. Default: `waiting`. */
  readonly presence?: Presence;
  /** What is left of the run's deadline, if it has used a part of it before it was submitted. */
  readonly deadlineMs?: number;
  /** The same run with a whole deadline. */
  readonly whole?: Run;
  /** How often the leader has dropped the run's large answer. */
  readonly lossCount?: number;
  /**
   * Asked before each attempt. `delayMs` is the time since the first attempt. The units of a dropped
   * run have empty replies, unless an earlier attempt has executed them.
   */
  isDropped(delayMs: number): boolean;
  /**
   * There is at least one result, or a reason to stop. Units without a result had no effect.
   * `isAlone` says that the batch held no other run.
   */
  answered(answer: BatchResult, isAlone?: boolean): void;
  failed(error: OmnikvError): void;
}

/** Starts the attempts that follow these writes of one user in their batch, within `freeBytes`. */
export type StartRiders = (writes: readonly Run[], freeBytes: number) => readonly Run[];

interface Executed {
  readonly result: UnitResult;
  readonly sinceIdx: number;
}

/** While the leader commits one batch, the gateway handles the replies of the other. */
const MAX_WRITE_BATCHES = 2;
/** A batch that is full cannot grow by waiting. */
const MAX_FULL_WRITE_BATCHES = 8;
/** Reads are not executed in rounds, so their limit only keeps one user from filling the link. */
const MAX_READ_BATCHES = 32;
const MAX_ANSWER_LOSSES = 5;
/** The pause before a request that failed is sent again. */
export const RESUBMIT_MS = 100;
const NO_OP: UnitResult = { kind: 'reply', reply: '' };

export function isNoOp(result: UnitResult): boolean {
  return result.kind === 'reply' && result.pieces === undefined && result.reply === '';
}

export class Batcher {
  readonly marks = new LogMarks();
  readonly #cluster: Cluster;
  readonly #largeReads: LargeReads;
  readonly #window: ReadWindow;
  readonly #reads: Lanes<Run>;
  readonly #writes: Lanes<Run>;
  readonly #startRiders: StartRiders;
  readonly #crowds: Crowds | undefined;
  #isFlushDue = false;
  /** Set while the results of a batch are being delivered. */
  #afterDelivery: (() => void)[] | undefined;
  /** Set while the attempts of a batch are being answered. */
  #afterAttempts: (() => void)[] | undefined;
  /** Resolves when the last read whose answer was lost has ended. */
  #lastRepeat = Promise.resolve();

  constructor(cluster: Cluster, quorum: Quorum, maxReplyBytes: number, startRiders: StartRiders) {
    this.#cluster = cluster;
    this.#startRiders = startRiders;
    const { ports, crowdPolicy } = cluster;
    this.#crowds = crowdPolicy && new Crowds(ports, crowdPolicy, () => this.#flushSoon());
    this.#largeReads = new LargeReads(cluster, maxReplyBytes);
    this.#window = new ReadWindow(cluster.ports.clock);
    const shared: Pick<LanesOptions<Run>, 'ports' | 'busyUntilMs' | 'send'> = {
      ports: cluster.ports,
      busyUntilMs: () => quorum.busyUntilMs,
      send: (runs, lane) => this.#send(runs, lane),
    };
    this.#reads = new Lanes({
      ...shared,
      maxBatches: MAX_READ_BATCHES,
      maxFullBatches: MAX_READ_BATCHES,
      select: (lane, queue) => this.#window.select(lane, queue),
    });
    this.#writes = new Lanes({
      ...shared,
      maxBatches: MAX_WRITE_BATCHES,
      maxFullBatches: MAX_FULL_WRITE_BATCHES,
      holds: (lane, inFlight) => this.#crowds?.holds(lane, inFlight) === true,
    });
  }

  /** Whether a write is queued or in flight. */
  get hasWrites(): boolean {
    return !this.#writes.isIdle;
  }

  submit(run: Run): void {
    this.#lanesOf(run).add(laneOf(run), run);
    if (!run.isRead) this.#crowds?.onSubmitted(laneOf(run));
    this.#flushSoon();
  }

  /** Submits a run that has only this much of its deadline left (G31). */
  submitWithin(run: Run, deadlineMs: number): void {
    this.submit({
      units: run.units,
      isRead: run.isRead,
      sizeBytes: run.sizeBytes,
      deadlineMs,
      whole: run,
      isDropped: (delayMs) => run.isDropped(delayMs),
      answered: (answer, isAlone) => run.answered(answer, isAlone),
      failed: (error) => run.failed(error),
    });
  }

  /** Calls `action` now, or once every run of the batch that is being answered has its results. */
  afterDelivery(action: () => void): void {
    if (this.#afterDelivery === undefined) action();
    else this.#afterDelivery.push(action);
  }

  /** Calls `action` now, or once every attempt of the batch that is being answered has its result. */
  afterAttempts(action: () => void): void {
    if (this.#afterAttempts === undefined) action();
    else this.#afterAttempts.push(action);
  }

  /** Executes one unit of the gateway itself, which has no script, and resolves to its result. */
  execute(unit: Unit, isRead: boolean): Promise<Executed> {
    return this.#execute(unit, { isRead, isOwn: true });
  }

  /**
   * Executes one read for a client, in its user's turn. If `connection` is given, a worker's read waits
   * for the quorum. A connection that ends meanwhile is closed, because an error can end the worker (G31).
   */
  async readFor(
    unit: Unit,
    connection?: { readonly isEnding: boolean; abort(): void },
  ): Promise<Executed> {
    for (;;) {
      try {
        return await this.#execute(unit, { isRead: true, isOwn: false });
      } catch (error) {
        const isOutage = error instanceof OmnikvError && isUnavailable(error);
        if (!isOutage || connection === undefined || !waitsForQuorum(unit)) throw error;
        if (connection.isEnding) {
          connection.abort();
          throw error;
        }
      }
      await new Promise<void>((done) => this.#cluster.ports.scheduler.after(RESUBMIT_MS, done));
    }
  }

  /** Executes one write for a client, in its user's turn. */
  writeFor(unit: Unit): Promise<Executed> {
    return this.#execute(unit, { isRead: false, isOwn: false });
  }

  #execute(unit: Unit, kind: { isRead: boolean; isOwn: boolean }): Promise<Executed> {
    return new Promise((resolve, reject) => {
      this.submit({
        ...kind,
        units: [unit],
        sizeBytes: unitBytes(unit),
        isDropped: () => false,
        answered: ({ results: [result], sinceIdx }) => {
          if (result === undefined) resolve(this.#execute(unit, { ...kind, isRead: true }));
          else resolve({ result, sinceIdx });
        },
        failed: reject,
      });
    });
  }

  #lanesOf({ isRead }: Run): Lanes<Run> {
    return isRead ? this.#reads : this.#writes;
  }

  #flushSoon(): void {
    if (this.#isFlushDue || (this.#reads.isEmpty && this.#writes.isEmpty)) return;
    this.#isFlushDue = true;
    this.#cluster.ports.scheduler.defer(this.#flush);
  }

  readonly #flush = (): void => {
    this.#isFlushDue = false;
    if (!this.#writes.isEmpty) this.#writes.flush();
    if (!this.#reads.isEmpty) this.#reads.flush();
  };

  #send(candidates: readonly Run[], lane: number): void {
    const lanes = this.#lanesOf(candidates[0]!);
    const release = (): void => {
      lanes.release(lane);
      this.#flushSoon();
    };
    const isAbandoned =
      lanes === this.#reads && candidates.every(isGone) && this.#window.isLimiting;
    const runs = withoutDropped(candidates, isAbandoned ? Infinity : 0);
    if (runs.length === 0) release();
    else if (runs[0]!.isRead) this.#read(runs, release);
    else this.#write(lane === OWN_LANE ? runs : this.#withRiders(runs), release);
  }

  #withRiders(writes: readonly Run[]): readonly Run[] {
    const freeBytes = writes.reduce((left, { sizeBytes }) => left - sizeBytes, REDIS_BATCH_BYTES);
    const riders = this.#startRiders(writes, freeBytes);
    return riders.length === 0 ? writes : writes.concat(riders);
  }

  #write(runs: readonly Run[], release: () => void): void {
    const { clock } = this.#cluster.ports;
    let batch = encodeRuns(runs);
    const sentAtMs = clock.nowMs();
    const dropped = new Set<Run>();
    // The client calls this at every attempt. Units keep their positions under one request id.
    const request = new ChangingBatch(() => {
      const delayMs = clock.nowMs() - sentAtMs;
      const count = dropped.size;
      for (const run of runs) if (run.isDropped(delayMs)) dropped.add(run);
      if (dropped.size > count) batch = encodeRuns(runs, dropped);
      return batch;
    });
    // The user's next batch could take a session that has become free, and overtake this one (G17).
    const onRegistering = (isRegistering: boolean): void => {
      if (isRegistering) this.#writes.pause(laneOf(runs[0]!));
      else this.#writes.resume(laneOf(runs[0]!));
      this.#flushSoon();
    };
    const marks = this.marks.onSent();
    this.#crowds?.onSent(laneOf(runs[0]!), runs);
    this.#cluster.submit(
      request,
      {
        resolve: (reply) => {
          release();
          if (marks !== undefined) this.marks.onEnded(marks, sinceIdxOf(reply.results));
          this.#crowds?.onAnswered(laneOf(runs[0]!), runs.length);
          this.#deliver(runs, tryDecode(reply.results));
        },
        reject: (error) => {
          release();
          if (marks !== undefined) this.marks.onEnded(marks);
          this.#fail(runs, error);
        },
      },
      { ...optionsOf(runs[0]!), onRegistering },
    );
  }

  /** `leaderBusyMs` is given once the leader has said that the first command is long. */
  #read(runs: readonly Run[], release?: () => void, leaderBusyMs?: number): void {
    const batch = encodeRuns(runs);
    const isShort = leaderBusyMs === undefined;
    const end = this.#window.begin(laneOf(runs[0]!), runs);
    const marks = this.marks.onSent();
    this.#cluster.submit(
      isShort ? { kind: 'redisRead', batch, isShort } : { kind: 'redisRead', batch },
      {
        resolve: ({ bytes, nextId, busyMs }) => {
          if (marks !== undefined) this.marks.onEnded(marks, sinceIdxOf(bytes));
          if (busyMs !== undefined) {
            end();
            this.#read(runs, release, busyMs);
            return;
          }
          release?.();
          if (nextId === 0) this.#deliver(runs, decodeLast(bytes, end));
          else this.#readRest(runs, bytes, nextId, end);
        },
        reject: (error) => {
          end();
          release?.();
          if (marks !== undefined) this.marks.onEnded(marks);
          this.#fail(runs, error);
        },
      },
      isShort ? optionsOf(runs[0]!) : longReadOptions(SEND_OPTIONS, leaderBusyMs),
    );
  }

  /** The first part usually shows whose reply is large. The other runs then need not wait for it. */
  #readRest(runs: readonly Run[], firstPart: Uint8Array, nextId: number, end: EndBatch): void {
    const head = tryDecode(firstPart, []);
    let waiting = runs;
    let skipCount = 0;
    if (head !== undefined) {
      let at = 0;
      while (skipCount + runs[at]!.units.length < head.results.length) {
        skipCount += runs[at++]!.units.length;
      }
      waiting = [runs[at]!];
      this.#deliver(runs.toSpliced(at, 1), { ...head, results: head.results.slice(0, skipCount) });
    }
    this.#largeReads.fetch(firstPart, nextId).then(
      (parts) => {
        const answer =
          head === undefined
            ? decodeLast(Buffer.concat(parts), end)
            : decodeLast(firstPart, end, parts.slice(1));
        this.#flushSoon();
        this.#deliver(waiting, answer && { ...answer, results: answer.results.slice(skipCount) });
      },
      (error: unknown) => {
        end();
        if (!(error instanceof OmnikvError)) throw error;
        if (error.code === 'OMNIKV_HISTORY_GONE' || isDelayed(error)) {
          for (const run of waiting) this.#repeat(run);
        } else if (error.code !== 'OMNIKV_TRANSACTION_TOO_LARGE') {
          for (const run of waiting) run.failed(error);
        } else if (waiting.length > 1) for (const run of waiting) this.#read([run]);
        else if (head === undefined) waiting[0]!.failed(error);
        else {
          const last: UnitResult = { kind: 'discarded', error: `ERR ${error.message}` };
          waiting[0]!.answered({ ...head, results: [...head.results.slice(skipCount, -1), last] });
        }
      },
    );
  }

  /** Gives each run its results, and queues the runs that the leader has not reached. */
  #deliver(runs: readonly Run[], answer: BatchResult | undefined): void {
    if (answer === undefined) {
      const error = new OmnikvError('OMNIKV_PROTOCOL', 'cannot decode the results of a batch');
      for (const run of runs) run.failed(error);
      return;
    }
    const actions: (() => void)[] = (this.#afterDelivery = []);
    try {
      this.#settleAttempts(runs, answer);
      this.#answerOthers(runs, answer);
    } finally {
      this.#afterDelivery = undefined;
      for (const action of actions) action();
    }
  }

  #settleAttempts(runs: readonly Run[], answer: BatchResult): void {
    const actions: (() => void)[] = (this.#afterAttempts = []);
    try {
      answerAttempts(runs, answer);
    } finally {
      this.#afterAttempts = undefined;
      for (const action of actions) action();
    }
  }

  #answerOthers(runs: readonly Run[], answer: BatchResult): void {
    const { sinceIdx } = answer;
    let from = 0;
    for (let at = 0; at < runs.length; at++) {
      const run = runs[at]!;
      const results = answer.results.slice(from, (from += run.units.length));
      if (results.length === run.units.length) {
        if (run.isAttempt === true) continue;
        run.answered({ results, stop: 'none', sinceIdx }, runs.length === 1);
      } else {
        const isReached = results.length > 0 || answer.stop !== 'none';
        this.#queueFirst(runs.slice(isReached ? at + 1 : at));
        if (isReached) run.answered({ results, stop: answer.stop, sinceIdx });
        return;
      }
    }
  }

  /** A request that only waited in a queue says nothing about the quorum, and is sent again (G30). */
  #fail(runs: readonly Run[], error: OmnikvError): void {
    if (!isDelayed(error)) for (const run of runs) run.failed(error);
    else
      this.#cluster.ports.scheduler.after(RESUBMIT_MS, () =>
        this.#queueFirst(
          withoutDropped(
            runs.map((run) => run.whole ?? run),
            Infinity,
          ),
        ),
      );
  }

  /** Reads whose answers were lost run again one at a time, so that they cannot displace each other. */
  #repeat(run: Run): void {
    if (run.lossCount === undefined) {
      this.#lastRepeat = this.#lastRepeat.then(
        () => new Promise((done) => this.submit(repeated(run, 1, done))),
      );
    } else if (run.lossCount < MAX_ANSWER_LOSSES) this.submit(repeated(run, run.lossCount + 1));
    else {
      const message = `the leader dropped the large reply ${MAX_ANSWER_LOSSES} times; try again later`;
      run.failed(new OmnikvError('OMNIKV_OVERLOADED', message));
    }
  }

  /** The runs come from one batch. */
  #queueFirst(runs: readonly Run[]): void {
    const [first] = runs;
    if (first === undefined) return;
    this.#lanesOf(first).addFirst(laneOf(first), runs);
    this.#flushSoon();
  }
}

/**
 * Answers the attempts that the leader has reached. A write wakes the first waiters without an open
 * attempt, so it would pass over a waiter whose attempt had found nothing but was not answered yet (G85).
 */
function answerAttempts(runs: readonly Run[], { results, sinceIdx }: BatchResult): void {
  const attempts: { readonly run: Run; readonly at: number }[] = [];
  /** The results from this position on belong to attempts that changed nothing. */
  let unchangedFrom = 0;
  let at = 0;
  for (const run of runs) {
    if (at >= results.length) break;
    if (run.isAttempt === true) attempts.push({ run, at });
    const hasFoundNothing = run.isAttempt === true && results[at]!.kind === 'blocked';
    at += run.units.length;
    if (!hasFoundNothing) unchangedFrom = at;
  }
  for (const { run, at } of attempts) {
    // A batch of writes has the entry at `sinceIdx`. A batch of reads has no entry.
    const hasSeenEntry = !run.isRead && at >= unchangedFrom;
    const seenIdx = hasSeenEntry ? sinceIdx + 1 : sinceIdx;
    run.answered({ results: [results[at]!], stop: 'none', sinceIdx: seenIdx });
  }
}

/** Answers the runs that are no longer wanted, and returns the others. */
function withoutDropped(runs: readonly Run[], delayMs: number): Run[] {
  return runs.filter((run) => {
    if (!run.isDropped(delayMs)) return true;
    run.answered({ results: run.units.map(() => NO_OP), stop: 'none', sinceIdx: 0 });
    return false;
  });
}

function optionsOf({ deadlineMs }: Run): SendOptions {
  return deadlineMs === undefined ? SEND_OPTIONS : { ...SEND_OPTIONS, deadlineMs };
}

function laneOf(run: Run): number {
  return run.isOwn === true ? OWN_LANE : run.units[0]!.user;
}

function repeated(run: Run, lossCount: number, onEnd?: () => void): Run {
  return {
    units: run.units,
    isRead: true,
    sizeBytes: run.sizeBytes,
    lossCount,
    isDropped: (delayMs) => run.isDropped(delayMs),
    answered: (answer) => {
      onEnd?.();
      run.answered(answer);
    },
    failed: (error) => {
      onEnd?.();
      run.failed(error);
    },
  };
}

function encodeRuns(runs: readonly Run[], dropped?: ReadonlySet<Run>): Uint8Array {
  const units: Unit[] = [];
  for (const run of runs) {
    const isDropped = dropped?.has(run) === true;
    for (const unit of run.units) {
      units.push(isDropped ? { ...unit, commands: [], isTransaction: false, watches: [] } : unit);
    }
  }
  return encodeBatch(units);
}

/** An answer and its first part begin with the index. A batch that has not run has no bytes. */
function sinceIdxOf(bytes: Uint8Array): number | undefined {
  try {
    return new ByteReader(bytes).uint();
  } catch (error) {
    if (error instanceof DecodeFailure) return undefined;
    throw error;
  }
}

/** Decodes the whole answer to a batch of reads, which is then no longer in flight. */
function decodeLast(
  bytes: Uint8Array,
  end: EndBatch,
  more?: readonly Uint8Array[],
): BatchResult | undefined {
  const answer = tryDecode(bytes, more);
  const sizeBytes = more?.reduce((sum, { length }) => sum + length, bytes.length) ?? bytes.length;
  end(answer && { sizeBytes, unitCount: answer.results.length });
  return answer;
}

function tryDecode(bytes: Uint8Array, more?: readonly Uint8Array[]): BatchResult | undefined {
  try {
    return decodeResults(bytes, more);
  } catch (error) {
    if (error instanceof DecodeFailure) return undefined;
    throw error;
  }
}
