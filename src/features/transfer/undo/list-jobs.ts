/** Lists the jobs that have not ended, in the order in which the workers would take them. */

import { setImmediate } from 'node:timers/promises';

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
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
} from '../../queues/job-queues/index.ts';
import type { KeyPlace } from '../../redis/key-readers/index.ts';

const UNFINISHED: readonly JobState[] = ['waiting', 'delayed', 'blocked', 'running'];
const PAGE_JOBS = 500;

export interface Counter extends KeyPlace, QueuePlace {
  readonly value: number;
  /** Whether the queue has no list, sorted set or stream. */
  readonly isIdle: boolean;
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
  /** Whether any key counts the jobs of a flow. */
  readonly hasFlowState: boolean;
  /** Whether a library has registered queues, which may be empty and therefore not listed. */
  readonly hasRegistry: boolean;
}

/** Equal for the same queue in two states. */
export function queueIdOf({ db, queue }: QueuePlace): string {
  return `${db} ${queue.library} ${queue.name}`;
}

/** Returns the name of the job's hash, or undefined if its element is the whole job. */
export function hashOf({ queue, id }: Pick<Job, 'queue' | 'id'>): ByteString | undefined {
  return queue.jobKeyPrefix === undefined ? undefined : queue.jobKeyPrefix + id;
}

/** `known` has the queues of earlier states, of which only a counter may be left in this one. */
export async function listJobs(
  databases: readonly JobKeys[],
  known: readonly QueuePlace[] = [],
): Promise<Listing> {
  const [jobs, counters, others]: [Job[], Counter[], KeyPlace[]] = [[], [], []];
  const places: QueuePlace[] = [];
  let [hasFlowState, hasRegistry] = [false, false];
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
        counters.push({
          db,
          queue,
          key,
          value: Number(await keys.string(key)) || 0,
          isIdle: false,
        });
    }
    const names = await searchNames(keys);
    hasFlowState ||= names.hasFlowState;
    hasRegistry ||= names.hasRegistry;
    const earlier = known.filter((place) => place.db === db).map(({ queue }) => queue);
    for (const counter of await idleCounters([...names.idle, ...earlier], queues, keys)) {
      places.push({ db, queue: counter.queue });
      counters.push(counter);
    }
  }
  return { queues: places, jobs, counters, unrecognised: others, hasFlowState, hasRegistry };
}

async function searchNames(
  keys: JobKeys,
): Promise<{ idle: JobQueue[]; hasFlowState: boolean; hasRegistry: boolean }> {
  const idle: JobQueue[] = [];
  let [hasFlowState, hasRegistry] = [false, false];
  for await (const page of keys.scan()) {
    for (const { isFlowState, isRegistry, idleQueueOf } of new Set(Object.values(CARRIERS))) {
      if (isFlowState) hasFlowState ||= page.some(isFlowState);
      if (isRegistry) hasRegistry ||= page.some(isRegistry);
      if (idleQueueOf) for (const queue of page.map(idleQueueOf)) if (queue) idle.push(queue);
    }
  }
  return { idle, hasFlowState, hasRegistry };
}

/** Sorts the counters by name, because the order of a scan depends on how the state was rebuilt. */
async function idleCounters(
  suspected: readonly JobQueue[],
  recognised: readonly JobQueue[],
  keys: JobKeys,
): Promise<Counter[]> {
  const counterOf = (queue: JobQueue) => carrierOf(queue).counterOf?.(queue);
  const queues = new Map(suspected.map((queue) => [counterOf(queue), queue]));
  for (const queue of recognised) queues.delete(counterOf(queue));
  const names = [...queues.keys()].filter((key) => key !== undefined).sort();
  const values = await Promise.all(names.map((key) => keys.string(key)));
  return names
    .map((key, at) => ({
      db: keys.db,
      queue: queues.get(key)!,
      key,
      value: Number(values[at]),
      isIdle: true,
    }))
    .filter(({ value }) => Number.isSafeInteger(value) && value > 0);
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
