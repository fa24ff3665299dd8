/** Says what an undo would do to the jobs of each queue. The workers may change that until the exchange. */

import { carrierOf, stringIn, type Job } from '../../queues/job-queues/index.ts';
import { hasKey } from './job-keys.ts';
import { hashOf, queueIdOf, type Listing, type QueuePlace } from './list-jobs.ts';
import type { OldResults } from './old-results.ts';
import { identityOf, sortJobs, type NewerJob, type Restored } from './sort-jobs.ts';
import { worksOf, type JobId, type UsedIds } from './used-ids.ts';

export interface QueueForecast extends QueuePlace {
  /** The restored jobs of which no start is known. */
  readonly returning: Job[];
  /** The jobs that return although a worker has started them, or whose work another job has taken over. */
  readonly repeating: Job[];
  /** The jobs that the restored state lacks. */
  readonly newer: NewerJob[];
  /** The running jobs whose id another job has in the restored state. Their workers may write to its hash. */
  readonly clashing: Job[];
  /** The ids that producers were given since, and that name a restored job or its result after the undo. */
  readonly reusedIds: Set<JobId['id']>;
  /** The ids that the queue's counter has given out since, and gives out again until a carrying raises it. */
  reissuedIds?: { readonly first: number; readonly last: number };
  /** The results for which evidence is missing, so that they are only lower bounds (G96). */
  readonly unknown: Set<'mayRunAgain' | 'newer' | 'reusedIds'>;
}

/** What is known about the time since a flush, which has removed the restored jobs. */
export interface SinceFlush {
  readonly used: UsedIds;
  /** Whether it is certain that no undo or import has brought the restored jobs back meanwhile. */
  readonly hasAllChanges: boolean;
  /** Whether the newer jobs will be carried, unless the user declines. */
  readonly mayCarry: boolean;
}

/** `newer` ends with the cluster's current jobs. Omits the queues about which there is nothing to say. */
export function forecastJobs(
  restored: Restored,
  newer: readonly Listing[],
  since?: SinceFlush,
  results?: OldResults,
): QueueForecast[] {
  const forecasts = new Map<string, QueueForecast>();
  const forecastOf = (place: QueuePlace): QueueForecast =>
    forecasts.getOrInsertComputed(queueIdOf(place), () => emptyForecast(place));
  const current = newer.at(-1)!.jobs;
  // Without a flush, the current jobs include restored ones.
  const older = new Set(since ? [] : restored.jobs.map(identityOf));
  const sorted = sortJobs(restored, newer).filter(({ job }) => !older.has(identityOf(job)));
  const mayRepeat = since
    ? repeatsAfterFlush(since.used, newer, since.mayCarry ? sorted : [])
    : repeatsAfterTime(current);
  for (const job of restored.jobs) {
    const { returning, repeating, unknown } = forecastOf(job);
    if (mayRepeat(job)) {
      repeating.push(job);
      continue;
    }
    returning.push(job);
    if (since && (!since.hasAllChanges || !since.used.hasAllUses(job))) unknown.add('mayRunAgain');
  }
  const waiting = new Set(restored.jobs.filter((job) => !isRunning(job)).flatMap(worksOf));
  for (const each of sorted) {
    const { job, source } = each;
    const forecast = forecastOf(job);
    forecast.newer.push(each);
    // The application may also have added a job again that a later flush has removed.
    if (since && each.fate === 'carried' && source < newer.length - 1) {
      if (worksOf(job).some((work) => since.used.useOf(work) === 'started'))
        forecast.repeating.push(job);
      else if (!since.used.hasAllUses(job)) forecast.unknown.add('mayRunAgain');
    }
    const hash = hashOf(job);
    const isTaken = hash !== undefined && hasKey(restored.state, job.db, hash);
    if (isTaken && isRunning(job) && source === newer.length - 1) forecast.clashing.push(job);
    const isDoubled = hash === undefined && worksOf(job).some((work) => waiting.has(work));
    if (isTaken || isDoubled || results?.has(carrierOf(job.queue), job.id) === true)
      forecast.reusedIds.add(job.id);
  }
  const named = new Set([...forecasts.values()].flatMap(({ reusedIds }) => [...reusedIds]));
  // The log may give the queue of a message another name than its keys do.
  for (const each of since?.used.reused.values() ?? [])
    if (hashOf(each) !== undefined || !named.has(each.id)) forecastOf(each).reusedIds.add(each.id);
  // The highest value of each counter comes last.
  for (const counter of newer.flatMap((each) => each.counters).sort((a, b) => a.value - b.value)) {
    const first = (Number(stringIn(restored.state, counter.db, counter.key)) || 0) + 1;
    if (counter.value >= first) forecastOf(counter).reissuedIds = { first, last: counter.value };
  }
  if (since?.used.isComplete === false)
    for (const place of queuesWithOldIds(restored, newer, results))
      forecastOf(place).unknown.add('reusedIds');
  return [...forecasts.values()];
}

/** Returns the queues in which an ended job may have had the id of a restored job or result. */
function queuesWithOldIds(
  restored: Restored,
  newer: readonly Listing[],
  results: OldResults | undefined,
): QueuePlace[] {
  return [
    ...restored.queues.filter(({ queue }) => queue.jobKeyPrefix !== undefined),
    ...(results?.queuesAmong([restored, ...newer].flatMap(({ queues }) => queues)) ?? []),
  ];
}

/** Returns the test of whether a restored job may run for a second time, if `planned` is carried out. */
export function repeatsAfterFlush(
  used: UsedIds,
  newer: readonly Listing[],
  planned: readonly NewerJob[],
): (job: Job) => boolean {
  const jobs = newer.flatMap((listing) => listing.jobs);
  const waiting = new Set(jobs.filter((job) => !isRunning(job)).flatMap(worksOf));
  const running = new Set(jobs.filter(isRunning).flatMap(worksOf));
  // Celery accepts two messages with one id, and runs both.
  const carried = new Set(
    planned.flatMap(({ job, fate }) => (fate === 'carried' ? worksOf(job) : [])),
  );
  const hasRun = (work: string): boolean => {
    const use = used.useOf(work);
    return use === 'started' || running.has(work) || (use === 'added' && !waiting.has(work));
  };
  return (job) => isRunning(job) || worksOf(job).some((work) => hasRun(work) || carried.has(work));
}

/** Without a flush, a job that no worker has started is still in its queue. */
function repeatsAfterTime(current: readonly Job[]): (job: Job) => boolean {
  const unstarted = new Set(current.filter((job) => !isRunning(job)).map(identityOf));
  return (job) => isRunning(job) || !unstarted.has(identityOf(job));
}

function isRunning({ store }: Job): boolean {
  return store.state === 'running';
}

function emptyForecast({ db, queue }: QueuePlace): QueueForecast {
  return {
    db,
    queue,
    returning: [],
    repeating: [],
    newer: [],
    clashing: [],
    reusedIds: new Set(),
    unknown: new Set(),
  };
}
