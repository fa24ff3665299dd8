/** Says what an undo would do to the jobs of each queue. The workers may change that until the exchange. */

import type { Job } from '../job-queues/index.js';
import { hasKey } from './job-keys.js';
import { hashOf, queueIdOf, type Listing, type QueuePlace } from './list-jobs.js';
import { identityOf, sortJobs, type NewerJob, type Restored } from './sort-jobs.js';
import { worksOf, type JobId, type UsedIds } from './used-ids.js';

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
}

/** `newer` ends with the cluster's current jobs. Omits the queues about which there is nothing to say. */
export function forecastJobs(
  restored: Restored,
  newer: readonly Listing[],
  since?: SinceFlush,
): QueueForecast[] {
  const forecasts = new Map<string, QueueForecast>();
  const forecastOf = (place: QueuePlace): QueueForecast => {
    const id = queueIdOf(place);
    if (!forecasts.has(id)) forecasts.set(id, emptyForecast(place));
    return forecasts.get(id)!;
  };
  const current = newer.at(-1)!.jobs;
  // Without a flush, the current jobs include restored ones.
  const older = new Set(since ? [] : restored.jobs.map(identityOf));
  const sorted = sortJobs(restored, newer).filter(({ job }) => !older.has(identityOf(job)));
  const mayRepeat = since ? repeatsAfterFlush(since.used, newer) : repeatsAfterTime(current);
  for (const job of restored.jobs) {
    const { returning, repeating, unknown } = forecastOf(job);
    if (mayRepeat(job)) {
      repeating.push(job);
      continue;
    }
    returning.push(job);
    if (since && (!since.hasAllChanges || !since.used.hasAllUses(job))) unknown.add('mayRunAgain');
  }
  for (const each of since?.used.reused.values() ?? []) forecastOf(each).reusedIds.add(each.id);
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
    if (isTaken) forecast.reusedIds.add(job.id);
  }
  const counters = new Map(restored.counters.map(({ db, key, value }) => [`${db} ${key}`, value]));
  // The highest value of each counter comes last.
  for (const counter of newer.flatMap((each) => each.counters).sort((a, b) => a.value - b.value)) {
    const first = (counters.get(`${counter.db} ${counter.key}`) ?? 0) + 1;
    if (counter.value >= first) forecastOf(counter).reissuedIds = { first, last: counter.value };
  }
  for (const place of since?.used.isComplete === false ? restored.queues : [])
    if (place.queue.jobKeyPrefix !== undefined) forecastOf(place).unknown.add('reusedIds');
  return [...forecasts.values()];
}

/** Returns the test of whether a restored job may run for a second time. */
export function repeatsAfterFlush(used: UsedIds, newer: readonly Listing[]): (job: Job) => boolean {
  const jobs = newer.flatMap((listing) => listing.jobs);
  const waiting = new Set(jobs.filter((job) => !isRunning(job)).flatMap(worksOf));
  const running = new Set(jobs.filter(isRunning).flatMap(worksOf));
  const hasRun = (work: string): boolean => {
    const use = used.useOf(work);
    return use === 'started' || running.has(work) || (use === 'added' && !waiting.has(work));
  };
  return (job) => isRunning(job) || worksOf(job).some(hasRun);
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
