/** Lists the jobs that have not ended, in the order in which the workers would take them. */

import { setImmediate } from 'node:timers/promises';

import type { ByteString } from '../../base/codec/byte-string.js';
import {
  recogniseQueues,
  type JobQueue,
  type JobState,
  type JobStore,
  type LibraryName,
} from '../job-queues/index.js';
import type { KeyPlace } from '../redis-transfer/index.js';
import type { Carrier, Job, JobKeys, StoredJob } from './libraries/job.js';
import { BULL } from './libraries/bull.js';
import { CELERY } from './libraries/celery.js';
import { LARAVEL } from './libraries/laravel.js';
import { RQ } from './libraries/rq.js';
import { SIDEKIQ } from './libraries/sidekiq.js';

const CARRIERS: Readonly<Record<LibraryName, Carrier>> = {
  BullMQ: BULL,
  Bull: BULL,
  Celery: CELERY,
  Sidekiq: SIDEKIQ,
  RQ,
  Laravel: LARAVEL,
};

const UNFINISHED: readonly JobState[] = ['waiting', 'delayed', 'blocked', 'running'];
const PAGE_JOBS = 500;

export interface Counter extends KeyPlace {
  readonly value: number;
}

export interface Listing {
  readonly jobs: readonly Job[];
  /** The counters of the ids, also of queues without jobs. */
  readonly counters: readonly Counter[];
  /** The lists, sorted sets and streams of no known library. */
  readonly unrecognised: readonly KeyPlace[];
}

export function carrierOf({ library }: JobQueue): Carrier {
  return CARRIERS[library];
}

/** Returns the name of the job's hash, or undefined if its element is the whole job. */
export function hashOf({ queue, id }: Pick<Job, 'queue' | 'id'>): ByteString | undefined {
  return queue.jobKeyPrefix === undefined ? undefined : queue.jobKeyPrefix + id;
}

export async function listJobs(databases: readonly JobKeys[]): Promise<Listing> {
  const [jobs, counters, others]: [Job[], Counter[], KeyPlace[]] = [[], [], []];
  for (const keys of databases) {
    const { db } = keys;
    const candidates = (await keys.candidates()).toSorted((a, b) => (a.key < b.key ? -1 : 1));
    const { queues, unrecognised } = await recogniseQueues(candidates, keys);
    for (const { key } of unrecognised) others.push({ db, key });
    for (const queue of queues) {
      for (const job of await jobsOf(queue, keys)) jobs.push(job);
      const key = carrierOf(queue).counterOf?.(queue);
      if (key !== undefined) counters.push({ db, key, value: Number(await keys.string(key)) || 0 });
    }
  }
  return { jobs, counters, unrecognised: others };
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
      if (id !== undefined) return { ...job, ...(await inspect(job, keys)) };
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
