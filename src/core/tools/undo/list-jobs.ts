/** Lists the jobs that have not ended, in the order in which the workers would take them. */

import { setImmediate } from 'node:timers/promises';

import type { ByteString } from '../../base/codec/byte-string.js';
import {
  carrierOf,
  CARRIERS,
  recogniseQueues,
  type Job,
  type JobKeys,
  type JobQueue,
  type JobState,
  type JobStore,
  type StoredJob,
} from '../job-queues/index.js';
import type { KeyPlace } from '../redis-transfer/index.js';

const UNFINISHED: readonly JobState[] = ['waiting', 'delayed', 'blocked', 'running'];
const PAGE_JOBS = 500;

export interface Counter extends KeyPlace, QueuePlace {
  readonly value: number;
}

export type QueuePlace = Pick<Job, 'db' | 'queue'>;

export interface Listing {
  /** Includes the queues whose jobs have all ended. */
  readonly queues: readonly QueuePlace[];
  readonly jobs: readonly Job[];
  /** The counters of the ids, also of queues without jobs. */
  readonly counters: readonly Counter[];
  /** The lists, sorted sets and streams of no known library. */
  readonly unrecognised: readonly KeyPlace[];
}

/** Equal for the same queue in two states. */
export function queueIdOf({ db, queue }: QueuePlace): string {
  return `${db} ${queue.library} ${queue.name}`;
}

/** Returns the name of the job's hash, or undefined if its element is the whole job. */
export function hashOf({ queue, id }: Pick<Job, 'queue' | 'id'>): ByteString | undefined {
  return queue.jobKeyPrefix === undefined ? undefined : queue.jobKeyPrefix + id;
}

export async function listJobs(databases: readonly JobKeys[]): Promise<Listing> {
  const [jobs, counters, others]: [Job[], Counter[], KeyPlace[]] = [[], [], []];
  const places: QueuePlace[] = [];
  for (const keys of databases) {
    const { db } = keys;
    const candidates = [...(await keys.candidates())];
    for (const { findEmptied } of Object.values(CARRIERS))
      for (const key of (await findEmptied?.(keys)) ?? []) candidates.push({ key, type: 'list' });
    candidates.sort((a, b) => (a.key < b.key ? -1 : 1));
    const { queues, unrecognised } = await recogniseQueues(candidates, keys);
    for (const { key } of unrecognised) others.push({ db, key });
    for (const queue of queues) {
      places.push({ db, queue });
      for (const job of await jobsOf(queue, keys)) jobs.push(job);
      const key = carrierOf(queue).counterOf?.(queue);
      if (key !== undefined)
        counters.push({ db, queue, key, value: Number(await keys.string(key)) || 0 });
    }
  }
  return { queues: places, jobs, counters, unrecognised: others };
}

async function jobsOf(queue: JobQueue, keys: JobKeys): Promise<Job[]> {
  const { inspect, findTaken } = carrierOf(queue);
  let jobs: Job[] = [];
  for (const store of queue.stores.filter(({ state }) => UNFINISHED.includes(state)))
    jobs = jobs.concat(await jobsIn(queue, store, keys));
  for (const job of (await findTaken?.(queue, jobs, keys)) ?? [])
    jobs.push({ ...job, ...(await inspect(job, keys)) });
  return jobs;
}

async function jobsIn(queue: JobQueue, store: JobStore, keys: JobKeys): Promise<Job[]> {
  const { inspect, takesFrom } = carrierOf(queue);
  const jobs: Job[] = [];
  const length = await keys.length(store.key, store.type);
  for (let from = 0; from < length; from += PAGE_JOBS) {
    const elements = await keys.range(store.key, store.type, from, from + PAGE_JOBS - 1);
    const page = elements.map(async ({ value: element, score }, at): Promise<Job | undefined> => {
      const id = await queue.idOf(element, keys);
      const job: StoredJob = {
        db: keys.db,
        queue,
        store,
        element,
        score,
        id: id ?? `element ${from + at}`,
      };
      // A spread would give each job a hidden class of its own, which is costly in a large backlog.
      if (id !== undefined) return Object.assign(job, await inspect(job, keys));
      return queue.hasMarkers === true
        ? undefined
        : { ...job, identity: element, obstacle: 'unknownLayout' };
    });
    for (const job of await Promise.all(page)) if (job !== undefined) jobs.push(job);
    // A replayed state answers at once, but the undo must keep renewing the lease of its staged keys.
    await setImmediate();
  }
  return store.type === 'list' && takesFrom === 'tail' ? jobs.reverse() : jobs;
}
