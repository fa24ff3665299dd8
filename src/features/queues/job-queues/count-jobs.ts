/** Counts the jobs of a recognised queue as its library's own API does. */

import type { JobQueue, JobState, JobStore } from './model/declaration.ts';
import { countExpired, endsOf } from './model/elements.ts';
import type { KeyReader } from './model/key-reader.ts';

/** A figure is null if the library does not record it for a single queue. */
export interface JobCounts {
  readonly waitingCount: number;
  readonly delayedCount: number | null;
  /** The delayed jobs that are due. Only a worker or a scheduler makes them waiting. */
  readonly overdueCount: number | null;
  readonly runningCount: number | null;
  /** The running jobs that no worker holds any more. `runningCount` includes them. */
  readonly stalledCount: number | null;
  readonly failedCount: number | null;
  /** The failed jobs that have failed within the last minute. */
  readonly recentFailureCount: number | null;
}

export interface QueueDetails extends Pick<JobCounts, 'runningCount'> {
  readonly isPaused: boolean | null;
  /** How long the oldest waiting or overdue job has been ready to run. Null if there is none. */
  readonly oldestAgeMs: number | null;
}

export interface CountedStore extends JobStore {
  readonly count: number;
}

export interface CountedQueue {
  readonly counts: JobCounts;
  readonly stores: readonly CountedStore[];
}

const RECENT_MS = 60_000;

/** `nowMs` is the Unix time. Beyond its length, nothing is read of an empty key. */
export async function countJobs(
  queue: JobQueue,
  keys: KeyReader,
  nowMs: number,
): Promise<CountedQueue> {
  const stores = await Promise.all(
    queue.stores.map(async (store) => {
      return { ...store, count: await countIn(queue, store, keys, nowMs) };
    }),
  );
  const sumOf = async (state: JobState, read?: (store: CountedStore) => Promise<number>) => {
    const ofState = stores.filter((store) => store.state === state);
    const counts = await Promise.all(
      ofState.map(async (store) => (read && store.count > 0 ? await read(store) : store.count)),
    );
    return counts.length === 0 ? null : counts.reduce((sum, count) => sum + count);
  };
  const sinceMs = nowMs - RECENT_MS;
  const { countStalled } = queue;
  const [stalledCount, overdueCount, recentFailureCount] = await Promise.all([
    countStalled ? sumOf('running', (store) => countStalled(store, nowMs, keys)) : null,
    sumOf('delayed', (store) => countUntil(store, nowMs, keys)),
    sumOf(
      'failed',
      async (store) =>
        (await queue.countFailedSince?.(sinceMs, keys)) ??
        Math.max(0, store.count - (await countUntil(store, sinceMs, keys))),
    ),
  ]);
  const counts = {
    waitingCount: (await sumOf('waiting')) ?? 0,
    delayedCount: await sumOf('delayed'),
    overdueCount,
    runningCount: await sumOf('running'),
    stalledCount,
    failedCount: await sumOf('failed'),
    recentFailureCount,
  };
  return { counts, stores };
}

/** The jobs that a worker could run now. */
export function backlogOf({ waitingCount, overdueCount }: JobCounts): number {
  return waitingCount + (overdueCount ?? 0);
}

/** Reads the facts that cost more than the counts, and that do not decide a queue's rank. */
export async function detailsOf(
  queue: JobQueue,
  { counts, stores }: CountedQueue,
  keys: KeyReader,
  nowMs: number,
): Promise<QueueDetails> {
  const [isPaused, runningCount, times] = await Promise.all([
    queue.isPaused?.(keys) ?? null,
    queue.countRunning?.(keys) ?? counts.runningCount,
    Promise.all(stores.map((store) => readyTimesIn(queue, store, keys, nowMs))),
  ]);
  const oldestAtMs = Math.min(...times.flat());
  // The producer's clock may be ahead.
  const oldestAgeMs = oldestAtMs === Infinity ? null : Math.max(0, Math.round(nowMs - oldestAtMs));
  return { isPaused, runningCount, oldestAgeMs };
}

/** A worker removes its marker with its next command, so few jobs start in between. */
const MARKER_SEARCH_LENGTH = 32;

async function countIn(queue: JobQueue, store: JobStore, keys: KeyReader, nowMs: number) {
  const { key, type, time } = store;
  const length = await keys.length(key, type);
  if (length === 0) return 0;
  // The library removes the expired jobs before it counts.
  if (time?.of === 'expiry') return Math.max(0, length - (await countExpired(store, nowMs, keys)));
  if (queue.hasMarkers !== true || type !== 'list') return length;
  // A marker waits at the tail. The worker that it wakes moves it to the head of the running jobs.
  const [from, to] = store.state === 'running' ? [0, MARKER_SEARCH_LENGTH - 1] : [-1, -1];
  const elements = await keys.range(key, type, from, to);
  const ids = await Promise.all(elements.map(async ({ value }) => await queue.idOf(value, keys)));
  return Math.max(0, length - ids.filter((id) => id === undefined).length);
}

function countUntil({ key, time }: JobStore, atMs: number, keys: KeyReader): Promise<number> {
  return keys.countUpTo(key, atMs * (time?.scorePerMs ?? 1));
}

async function readyTimesIn(
  { readyAtMs, oldestIn = endsOf }: JobQueue,
  store: CountedStore,
  keys: KeyReader,
  nowMs: number,
): Promise<number[]> {
  const { key, state, time, count } = store;
  if (count === 0) return [];
  if (time?.of === 'due') {
    const first = await keys.range(key, 'zset', 0, 0);
    return first.map(({ score }) => score! / time.scorePerMs).filter((atMs) => atMs <= nowMs);
  }
  if (state !== 'waiting' || readyAtMs === undefined) return [];
  const elements = await oldestIn(store, keys);
  const times = await Promise.all(elements.map(async (element) => await readyAtMs(element, keys)));
  return times.filter((atMs) => atMs !== undefined);
}
