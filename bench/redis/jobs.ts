/** BullMQ jobs that do nothing, added as fast as possible or at a fixed rate. */

import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { closedLoopRate, type Call } from '../load/closed-loop-rate.js';
import { cpuMsOf, untilReady } from '../processes.js';
import { loadBullMq } from './bullmq.js';
import { openRedis, type RedisClient } from './ioredis.js';
import type { Endpoint, Servers } from './servers.js';

export const JOB_CONCURRENCY = 50;
const DRAIN_TIMEOUT_MS = 120_000;

/** The times are indexed by the number of the job. */
interface JobTimes {
  readonly sentAtMs: number[];
  readonly addedAtMs: number[];
  readonly completedAtMs: number[];
}

export interface PacedFigures {
  readonly addMedianMs: number;
  readonly completedMedianMs: number;
  readonly completedP99Ms: number;
  /** The CPU time of all servers for each job. */
  readonly cpuMs: number;
}

/**
 * Holds back a script's reply until a replica has synced it. A `WAIT` blocks its connection, so only one
 * is in flight, and the next covers all scripts that were sent meanwhile.
 */
function waitForReplica(client: RedisClient): RedisClient {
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
        return (inFlight = client.call('WAIT', '1', '0'));
      });
    return Promise.all([reply, replicated]).then(() => reply);
  };
  return client;
}

/** Resolves when every job that `produce` has added is completed. */
async function runJobs(
  { path, needsWait }: Endpoint,
  produce: (add: () => Promise<void>) => Promise<unknown>,
): Promise<JobTimes> {
  const { Queue, Worker } = loadBullMq();
  const clients = [0, 1].map(() => openRedis({ path }, { maxRetriesPerRequest: null }));
  const [ofQueue, connection] = needsWait === true ? clients.map(waitForReplica) : clients;
  const queue = new Queue('rate', { connection: ofQueue });
  const worker = new Worker('rate', () => undefined, { connection, concurrency: JOB_CONCURRENCY });
  const times: JobTimes = { sentAtMs: [], addedAtMs: [], completedAtMs: [] };
  let completedCount = 0;
  worker.on('completed', ({ data }) => {
    completedCount++;
    times.completedAtMs[data.id] = performance.now();
  });
  try {
    await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
    await produce(async () => {
      const id = times.sentAtMs.push(performance.now()) - 1;
      await queue.add('job', { id }, { removeOnComplete: true });
      times.addedAtMs[id] = performance.now();
    });
    const isDrained = () => Promise.resolve(completedCount >= times.sentAtMs.length);
    await untilReady('the last job', isDrained, DRAIN_TIMEOUT_MS);
    return times;
  } finally {
    await Promise.all([worker.close(), queue.close()]);
    for (const client of clients) client.disconnect();
  }
}

/** The time includes completing the jobs that are still waiting when the producers stop. */
export async function jobRate(
  endpoint: Endpoint,
  producerCount: number,
  durationMs: number,
): Promise<number> {
  const { sentAtMs, completedAtMs } = await runJobs(endpoint, (add) =>
    closedLoopRate(Array<Call>(producerCount).fill(add), durationMs),
  );
  const endMs = completedAtMs.reduce((latest, atMs) => Math.max(latest, atMs));
  return (sentAtMs.length * 1_000) / (endMs - sentAtMs[0]!);
}

/** Sends each job when it is due, without waiting for the earlier ones. */
export async function pacedJobs(
  servers: Servers,
  jobsPerSecond: number,
  durationMs: number,
): Promise<PacedFigures> {
  const cpuBeforeMs = cpuMsOf(servers.osPids);
  const { sentAtMs, addedAtMs, completedAtMs } = await runJobs(servers, async (add) => {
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
    addMedianMs: latencyMs(addedAtMs, 0.5),
    completedMedianMs: latencyMs(completedAtMs, 0.5),
    completedP99Ms: latencyMs(completedAtMs, 0.99),
    cpuMs: (cpuMsOf(servers.osPids) - cpuBeforeMs) / sentAtMs.length,
  };
}
