/** The memory that waiting BullMQ jobs need in one node, against what they need in Redis. */

import { setTimeout as sleep } from 'node:timers/promises';
import { withStarted } from '../harness/script.ts';
import type { Comparison } from '../harness/comparison.ts';
import { statusOf } from '../omnikv/omnikv-system.ts';
import { startRedis } from '../peers/redis-system.ts';
import { residentMb } from '../processes.ts';
import { say } from '../harness/targets.ts';
import { loadBullMq } from './bullmq.ts';
import { omnikvWithGateway, socketOf } from './replicated.ts';

const JOBS_PER_BULK = 500;

/** Starts both systems empty. `restMs` is the idle time before each reading. */
export async function compareJobMemory(jobCount: number, restMs: number): Promise<Comparison> {
  return await withStarted(omnikvWithGateway.start, (omnikv, directory) =>
    withStarted(startRedis, async (redis) => {
      const osPids = [redis.osPid, ...(await statusOf(directory)).map(({ osPid }) => osPid)];
      await sleep(restMs);
      const emptyMb = osPids.map(residentMb);
      await addJobs(redis.socketPath, jobCount);
      await addJobs(socketOf(omnikv), jobCount);
      await sleep(restMs);
      const [other = NaN, ...nodes] = osPids.map((osPid, at) => residentMb(osPid) - emptyMb[at]!);
      const list = nodes.map((mb) => mb.toFixed(1)).join(', ');
      say(`waiting jobs: the nodes grew by ${list} MB, and Redis by ${other.toFixed(1)} MB`);
      return {
        what: `Growth of one node's memory for ${jobCount.toLocaleString('en')} waiting BullMQ jobs`,
        unit: 'MB',
        against: 'Redis',
        own: Math.max(...nodes),
        other,
        goal: { atMost: 1.5 },
      };
    }),
  );
}

export async function addJobs(path: string, jobCount: number): Promise<void> {
  const { Queue } = loadBullMq();
  const queue = new Queue('waiting', { connection: { path } });
  try {
    for (let first = 0; first < jobCount; first += JOBS_PER_BULK) {
      const length = Math.min(JOBS_PER_BULK, jobCount - first);
      await queue.addBulk(
        Array.from({ length }, (_, n) => ({ name: 'job', data: { id: first + n } })),
      );
    }
    const waitingCount = await queue.getJobCountByTypes('waiting');
    if (waitingCount !== jobCount) throw new Error(`${waitingCount} of ${jobCount} jobs wait`);
  } finally {
    await queue.close();
  }
}
