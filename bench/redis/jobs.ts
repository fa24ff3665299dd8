/** BullMQ jobs that do nothing, added as fast as possible or at a fixed rate. */

import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { closedLoopRate, type Call } from '../load/closed-loop-rate.ts';
import { cpuMsOf, untilReady } from '../processes.ts';
import { loadBullMq, type Queue, type Worker } from './bullmq.ts';
import { openRedis, type RedisClient } from './ioredis.ts';
import type { Endpoint, Servers } from './servers.ts';

export const JOB_CONCURRENCY = 50;
const JOB_OPTIONS = { removeOnComplete: true };
const DRAIN_TIMEOUT_MS = 120_000;

/** The times are indexed by the number of the job. */
interface JobTimes {
  readonly sentAtMs: number[];
  readonly addedAtMs: number[];
  readonly completedAtMs: number[];
}

interface Latencies {
  readonly jobCount: number;
  readonly addMedianMs: number;
  readonly completedMedianMs: number;
  readonly completedP99Ms: number;
}

export interface PacedFigures extends Latencies {
  /** The CPU time of all servers for each job. */
  readonly cpuMs: number;
}

/** The `connection` options for BullMQ. */
export interface JobConnections {
  readonly ofQueue: object;
  readonly ofWorker: object;
  /** BullMQ's factory for a backend other than Redis. */
  readonly backend?: unknown;
  /** Closes what BullMQ does not own. */
  readonly close?: () => void;
}

/**
 * Holds back a script's reply until `count` replicas have synced it. A `WAIT` blocks its connection, so
 * only one is in flight, and the next covers all scripts that were sent meanwhile.
 */
function waitForReplicas(client: RedisClient, count: number): RedisClient {
  const send = client.sendCommand.bind(client);
  let replicated: Promise<unknown> | undefined;
  let inFlight: Promise<unknown> = Promise.resolve();
  client.sendCommand = (command, stream) => {
    const reply = send(command, stream);
    if (!command.name.startsWith('eval')) return reply;
    replicated ??= inFlight
      .then(() => nextTurn())
      .then(() => {
        replicated = undefined;
        return (inFlight = client.call('WAIT', String(count), '0'));
      });
    return Promise.all([reply, replicated]).then(() => reply);
  };
  return client;
}

export function connectToRedis({ path, waitCount = 0 }: Endpoint): JobConnections {
  const open = (): RedisClient => {
    const client = openRedis({ path }, { maxRetriesPerRequest: null });
    return waitCount > 0 ? waitForReplicas(client, waitCount) : client;
  };
  const [ofQueue, ofWorker] = [open(), open()];
  const close = (): void => {
    ofQueue.disconnect();
    ofWorker.disconnect();
  };
  return { ofQueue, ofWorker, close };
}

function rateOf({ sentAtMs, completedAtMs }: JobTimes): number {
  const endMs = completedAtMs.reduce((latest, atMs) => Math.max(latest, atMs));
  return (sentAtMs.length * 1_000) / (endMs - sentAtMs[0]!);
}

/** A queue and its worker, which run one load at a time. */
export class Jobs {
  readonly #queue: Queue;
  #times: JobTimes = { sentAtMs: [], addedAtMs: [], completedAtMs: [] };
  #completedCount = 0;

  constructor(queue: Queue, worker: Worker) {
    this.#queue = queue;
    worker.on('completed', ({ data }) => {
      this.#completedCount++;
      this.#times.completedAtMs[data.id] = performance.now();
    });
  }

  /** The time includes completing the jobs that are still waiting when the producers stop. */
  async rate(producerCount: number, durationMs: number): Promise<number> {
    const times = await this.#run((add) =>
      closedLoopRate(Array<Call>(producerCount).fill(add), durationMs),
    );
    return rateOf(times);
  }

  /** Adds one bulk after another. Their number is fixed, because they can far outrun the worker. */
  async bulkRate(bulkCount: number, jobsPerBulk: number): Promise<number> {
    const times = await this.#run(async () => {
      for (let bulk = 0; bulk < bulkCount; bulk++) {
        const ids = Array.from({ length: jobsPerBulk }, () => this.#nextId());
        await this.#queue.addBulk(
          ids.map((id) => ({ name: 'job', data: { id }, opts: JOB_OPTIONS })),
        );
      }
    });
    return rateOf(times);
  }

  /** Sends each job when it is due, without waiting for the earlier ones. */
  async paced(jobsPerSecond: number, durationMs: number): Promise<Latencies> {
    const { sentAtMs, addedAtMs, completedAtMs } = await this.#run(async (add) => {
      const startMs = performance.now();
      const adding: Promise<void>[] = [];
      for (let dueMs = 0; dueMs < durationMs; dueMs += 1_000 / jobsPerSecond) {
        const earlyMs = startMs + dueMs - performance.now();
        if (earlyMs > 0) await sleep(earlyMs);
        adding.push(add());
      }
      await Promise.all(adding);
    });
    const latencyMs = (endsMs: readonly number[], quantile: number): number => {
      const sorted = endsMs.map((endMs, id) => endMs - sentAtMs[id]!).sort((a, b) => a - b);
      return sorted[Math.floor(quantile * sorted.length)]!;
    };
    return {
      jobCount: sentAtMs.length,
      addMedianMs: latencyMs(addedAtMs, 0.5),
      completedMedianMs: latencyMs(completedAtMs, 0.5),
      completedP99Ms: latencyMs(completedAtMs, 0.99),
    };
  }

  /** Like `paced`, and also measures the CPU time of the servers. */
  async pacedOn(
    servers: Servers,
    jobsPerSecond: number,
    durationMs: number,
  ): Promise<PacedFigures> {
    const cpuBeforeMs = cpuMsOf(servers.osPids);
    const latencies = await this.paced(jobsPerSecond, durationMs);
    return { ...latencies, cpuMs: (cpuMsOf(servers.osPids) - cpuBeforeMs) / latencies.jobCount };
  }

  /** Each job follows a pause, in which the worker's requests after the previous job can finish. */
  async fastestAddMs(jobCount: number, pauseMs: number): Promise<number> {
    const timesMs: number[] = [];
    while (timesMs.length < jobCount) {
      await sleep(pauseMs);
      const { sentAtMs, addedAtMs } = await this.#run((add) => add());
      timesMs.push(addedAtMs[0]! - sentAtMs[0]!);
    }
    return Math.min(...timesMs);
  }

  /** Also records that the job is sent now. */
  #nextId(): number {
    return this.#times.sentAtMs.push(performance.now()) - 1;
  }

  /** Resolves when every job that `produce` has added is completed. */
  async #run(produce: (add: () => Promise<void>) => Promise<unknown>): Promise<JobTimes> {
    const times: JobTimes = { sentAtMs: [], addedAtMs: [], completedAtMs: [] };
    this.#times = times;
    this.#completedCount = 0;
    await produce(async () => {
      const id = this.#nextId();
      await this.#queue.add('job', { id }, JOB_OPTIONS);
      times.addedAtMs[id] = performance.now();
    });
    const isDrained = () => Promise.resolve(this.#completedCount >= times.sentAtMs.length);
    await untilReady('the last job', isDrained, DRAIN_TIMEOUT_MS);
    return times;
  }
}

export async function withJobs<R>(
  { ofQueue, ofWorker, backend, close }: JobConnections,
  use: (jobs: Jobs) => Promise<R>,
): Promise<R> {
  const { Queue, Worker } = loadBullMq();
  const queue = new Queue('rate', { connection: ofQueue }, backend);
  const options = { connection: ofWorker, concurrency: JOB_CONCURRENCY };
  const worker = new Worker('rate', () => undefined, options, backend);
  try {
    await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
    return await use(new Jobs(queue, worker));
  } finally {
    await Promise.all([worker.close(), queue.close()]);
    close?.();
  }
}

export function jobRate(
  endpoint: Endpoint,
  producerCount: number,
  durationMs: number,
): Promise<number> {
  return withJobs(connectToRedis(endpoint), (jobs) => jobs.rate(producerCount, durationMs));
}

export function pacedJobs(
  servers: Servers,
  jobsPerSecond: number,
  durationMs: number,
): Promise<PacedFigures> {
  return withJobs(connectToRedis(servers), (jobs) =>
    jobs.pacedOn(servers, jobsPerSecond, durationMs),
  );
}
