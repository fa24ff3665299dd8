/**
 * A BullMQ producer and worker with default options, which count what happens to each job. Every
 * second job is delayed, so the queue always holds jobs that a failover can lose.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { untilReady } from '../processes.ts';
import { loadBullMq, type Closable, type Queue } from './bullmq.ts';
import type { RedisAddress } from './ioredis.ts';

const QUEUE = 'jobs';
const PAUSE_MS = 10;
const DELAY_MS = 1_000;
const WORKER_CONCURRENCY = 8;
/** BullMQ gives an abandoned job to another worker after 30 to 60 s. */
const DRAIN_TIMEOUT_MS = 180_000;

export interface JobCounts {
  readonly acknowledged: number;
  /** Jobs that were acknowledged, but never ran. */
  readonly lost: number;
  /** Jobs that ran more than once. */
  readonly repeated: number;
  /** Jobs whose `add` failed. They are not added again. */
  readonly rejected: number;
}

export class JobLoad {
  readonly #queue: Queue;
  readonly #worker: Closable;
  readonly #producer: Promise<void>;
  readonly #acknowledged: number[] = [];
  readonly #runCounts = new Map<number, number>();
  #rejected = 0;
  #isAdding = true;
  /** The times of the latest acknowledged job. */
  #latest = { sentAtMs: -1, acknowledgedAtMs: Infinity };
  #longestGapMs = 0;

  constructor(connection: RedisAddress) {
    const { Queue, Worker } = loadBullMq();
    const perform = ({ data }: { readonly data: number }) => {
      this.#runCounts.set(data, (this.#runCounts.get(data) ?? 0) + 1);
    };
    this.#queue = new Queue(QUEUE, { connection });
    this.#worker = new Worker(QUEUE, perform, { connection, concurrency: WORKER_CONCURRENCY });
    // Both reconnect by themselves.
    for (const client of [this.#queue, this.#worker]) client.on('error', () => undefined);
    this.#producer = this.#produce();
  }

  /** Whether a job that was sent after this time has been acknowledged. */
  hasAddedSince(timeMs: number): boolean {
    return this.#latest.sentAtMs > timeMs;
  }

  /** Returns the longest time between two acknowledgements since the previous call. */
  takeLongestGapMs(): number {
    const gapMs = this.#longestGapMs;
    this.#longestGapMs = 0;
    return gapMs;
  }

  /** Stops adding jobs, and waits until the queue has no more to run. */
  async drain(): Promise<JobCounts> {
    this.#isAdding = false;
    await this.#producer;
    const isEmpty = async () =>
      (await this.#queue.getJobCountByTypes('waiting', 'delayed', 'active')) === 0;
    await untilReady('an empty queue', isEmpty, DRAIN_TIMEOUT_MS);
    return {
      acknowledged: this.#acknowledged.length,
      lost: this.#acknowledged.filter((job) => !this.#runCounts.has(job)).length,
      repeated: [...this.#runCounts.values()].filter((count) => count > 1).length,
      rejected: this.#rejected,
    };
  }

  async close(): Promise<void> {
    this.#isAdding = false;
    await Promise.all([this.#worker.close(true), this.#queue.close()]);
  }

  async #produce(): Promise<void> {
    for (let job = 0; this.#isAdding; job++) {
      const sentAtMs = performance.now();
      try {
        await this.#queue.add('job', job, { delay: (job % 2) * DELAY_MS });
        const nowMs = performance.now();
        this.#longestGapMs = Math.max(this.#longestGapMs, nowMs - this.#latest.acknowledgedAtMs);
        this.#latest = { sentAtMs, acknowledgedAtMs: nowMs };
        this.#acknowledged.push(job);
      } catch {
        this.#rejected++;
      }
      await sleep(PAUSE_MS);
    }
  }
}
