/**
 * Combines the units that all connections have ready into few batches. The leader executes one round
 * at a time, so more write batches in flight would only make each of them smaller.
 *
 * Commands of different connections are concurrent, so any order between them is valid. Writes still
 * keep the order of `submit`, because blocked clients are served in that order.
 */

import { longReadOptions } from '../../client/long-read.js';
import { DecodeFailure } from '../../codec/decode-failure.js';
import { OmnikvError } from '../../errors.js';
import { encodeBatch, unitBytes, type Unit } from '../../keyspace/batch/batch.js';
import { decodeResults, type BatchResult, type UnitResult } from '../../keyspace/batch/results.js';
import { REDIS_BATCH_BYTES } from '../../limits.js';
import type { Timer } from '../../platform/ports/index.js';
import { SEND_OPTIONS, type Cluster } from './cluster.js';
import { LargeReads } from './large-reads.js';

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
  /**
   * Asked before each attempt. `delayMs` is the time since the first attempt. The units of a dropped
   * run have empty replies, unless an earlier attempt has executed them.
   */
  isDropped(delayMs: number): boolean;
  /** There is at least one result, or a reason to stop. Units without a result had no effect. */
  answered(answer: BatchResult): void;
  failed(error: OmnikvError): void;
}

/** While the leader commits one batch, the gateway handles the replies of the other. */
const MAX_WRITE_BATCHES = 2;
/** A batch that is full cannot grow by waiting. */
const MAX_FULL_WRITE_BATCHES = 8;
/** Writes wait at most this long for earlier batches, which wait without end if they are in doubt. */
const MAX_QUEUE_MS = 100;
const NO_OP: UnitResult = { kind: 'reply', reply: '' };

export function isNoOp(result: UnitResult): boolean {
  return result.kind === 'reply' && result.reply === '';
}

export class Batcher {
  readonly #cluster: Cluster;
  readonly #largeReads: LargeReads;
  #reads: Run[] = [];
  #writes: Run[] = [];
  #writeBatchCount = 0;
  #isFlushDue = false;
  #queueTimer: Timer | undefined;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#largeReads = new LargeReads(cluster);
  }

  submit(run: Run): void {
    (run.isRead ? this.#reads : this.#writes).push(run);
    this.#flushSoon();
  }

  /** Executes one unit that has no script, and resolves to its result. */
  execute(unit: Unit, isRead: boolean): Promise<{ result: UnitResult; sinceIdx: number }> {
    return new Promise((resolve, reject) => {
      this.submit({
        units: [unit],
        isRead,
        sizeBytes: unitBytes(unit),
        isDropped: () => false,
        answered: ({ results: [result], sinceIdx }) => {
          resolve(result === undefined ? this.execute(unit, true) : { result, sinceIdx });
        },
        failed: reject,
      });
    });
  }

  #flushSoon(): void {
    if (this.#isFlushDue || this.#reads.length + this.#writes.length === 0) return;
    this.#isFlushDue = true;
    this.#cluster.ports.scheduler.defer(this.#flush);
  }

  readonly #flush = (): void => {
    this.#isFlushDue = false;
    this.#flushWrites(false);
    const reads = this.#reads;
    this.#reads = [];
    while (reads.length > 0) this.#send(reads.splice(0, countFitting(reads)));
  };

  #flushWrites(isOverdue: boolean): void {
    while (this.#writes.length > 0) {
      const count = countFitting(this.#writes);
      const limit = count < this.#writes.length ? MAX_FULL_WRITE_BATCHES : MAX_WRITE_BATCHES;
      if (!isOverdue && this.#writeBatchCount >= limit) {
        this.#queueTimer ??= this.#cluster.ports.scheduler.after(MAX_QUEUE_MS, () => {
          this.#flushWrites(true);
        });
        return;
      }
      this.#send(this.#writes.splice(0, count));
    }
    this.#queueTimer?.cancel();
    this.#queueTimer = undefined;
  }

  #send(candidates: readonly Run[]): void {
    const runs = candidates.filter((run) => {
      if (!run.isDropped(0)) return true;
      run.answered({ results: run.units.map(() => NO_OP), stop: 'none', sinceIdx: 0 });
      return false;
    });
    if (runs.length === 0) return;
    if (runs[0]!.isRead) this.#read(runs);
    else this.#write(runs);
  }

  #write(runs: readonly Run[]): void {
    const { clock } = this.#cluster.ports;
    let batch = encodeRuns(runs);
    const sentAtMs = clock.nowMs();
    const dropped = new Set<Run>();
    const request = {
      kind: 'redis',
      // The client reads this at every attempt. Units keep their positions under one request id.
      get batch(): Uint8Array {
        const delayMs = clock.nowMs() - sentAtMs;
        const count = dropped.size;
        for (const run of runs) if (run.isDropped(delayMs)) dropped.add(run);
        if (dropped.size > count) batch = encodeRuns(runs, dropped);
        return batch;
      },
    } as const;
    const release = (): void => {
      this.#writeBatchCount--;
      this.#flushSoon();
    };
    this.#writeBatchCount++;
    this.#cluster.submit(request, {
      resolve: (reply) => {
        release();
        this.#deliver(runs, tryDecode(reply.results));
      },
      reject: (error) => {
        release();
        for (const run of runs) run.failed(error);
      },
    });
  }

  /** `leaderBusyMs` is given once the leader has said that the first command is long. */
  #read(runs: readonly Run[], leaderBusyMs?: number): void {
    const batch = encodeRuns(runs);
    const isShort = leaderBusyMs === undefined;
    this.#cluster.submit(
      isShort ? { kind: 'redisRead', batch, isShort } : { kind: 'redisRead', batch },
      {
        resolve: ({ bytes, nextId, busyMs }) => {
          if (busyMs !== undefined) this.#read(runs, busyMs);
          else if (nextId === 0) this.#deliver(runs, tryDecode(bytes));
          else this.#readRest(runs, bytes, nextId);
        },
        reject: (error) => {
          for (const run of runs) run.failed(error);
        },
      },
      isShort ? undefined : longReadOptions(SEND_OPTIONS, leaderBusyMs),
    );
  }

  /** The first part usually shows whose reply is large. The other runs then need not wait for it. */
  #readRest(runs: readonly Run[], firstPart: Uint8Array, nextId: number): void {
    const head = tryDecode(firstPart);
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
    this.#largeReads.join(firstPart, nextId).then(
      (bytes) => {
        const answer = tryDecode(bytes);
        this.#deliver(waiting, answer && { ...answer, results: answer.results.slice(skipCount) });
      },
      (error: unknown) => {
        if (!(error instanceof OmnikvError)) throw error;
        if (error.code === 'OMNIKV_HISTORY_GONE') this.#queueFirst(waiting);
        else if (error.code !== 'OMNIKV_TRANSACTION_TOO_LARGE') {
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
    const { sinceIdx } = answer;
    let from = 0;
    for (let at = 0; at < runs.length; at++) {
      const run = runs[at]!;
      const results = answer.results.slice(from, (from += run.units.length));
      if (results.length === run.units.length) run.answered({ results, stop: 'none', sinceIdx });
      else {
        const isReached = results.length > 0 || answer.stop !== 'none';
        this.#queueFirst(runs.slice(isReached ? at + 1 : at));
        if (isReached) run.answered({ results, stop: answer.stop, sinceIdx });
        return;
      }
    }
  }

  #queueFirst(runs: readonly Run[]): void {
    if (runs[0]?.isRead === true) this.#reads = runs.concat(this.#reads);
    else this.#writes = runs.concat(this.#writes);
    this.#flushSoon();
  }
}

/** Counts the first runs that fit one batch. A larger run is a batch of its own. */
function countFitting(runs: readonly Run[]): number {
  let sizeBytes = runs[0]!.sizeBytes;
  let count = 1;
  while (count < runs.length && (sizeBytes += runs[count]!.sizeBytes) <= REDIS_BATCH_BYTES) count++;
  return count;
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

function tryDecode(bytes: Uint8Array): BatchResult | undefined {
  try {
    return decodeResults(bytes);
  } catch (error) {
    if (error instanceof DecodeFailure) return undefined;
    throw error;
  }
}
