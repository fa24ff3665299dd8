/** Says what an undo would do to the jobs of each queue. The workers may change that until the exchange. */

import { carrierOf, type Job } from '../job-queues/index.js';
import { hasKey } from './job-keys.js';
import { hashOf, queueIdOf, type Listing, type QueuePlace } from './list-jobs.js';
import { identityOf, sortJobs, type NewerJob, type Restored } from './sort-jobs.js';
import { workOf, type JobId, type UsedIds } from './used-ids.js';

export interface QueueForecast extends QueuePlace {
  /** The restored jobs of which no start is known. */
  readonly returning: Job[];
  /** The jobs that return although a worker has started them, or whose work another job has taken over. */
  readonly repeating: Job[];
  /** The jobs that the restored state lacks. */
  readonly newer: NewerJob[];
  /** The running jobs whose id another job has in the restored state. Their workers may write to its hash. */
  readonly clashing: Job[];
  /** The ids that producers were given since, and that name a restored or a future job after the undo. */
  readonly reusedIds: Set<JobId['id']>;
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
    if (since && (!since.hasAllChanges || (!since.used.isComplete && job.work !== undefined)))
      unknown.add('mayRunAgain');
  }
  for (const each of since?.used.reused.values() ?? []) forecastOf(each).reusedIds.add(each.id);
  const counters = new Map(restored.counters.map(({ db, key, value }) => [`${db} ${key}`, value]));
  for (const each of sorted) {
    const { job, source } = each;
    const forecast = forecastOf(job);
    forecast.newer.push(each);
    // The application may also have added a job again that a later flush has removed.
    if (since && each.fate === 'carried' && source < newer.length - 1 && job.work !== undefined) {
      if (since.used.useOf(job) === 'started') forecast.repeating.push(job);
      else if (!since.used.isComplete) forecast.unknown.add('mayRunAgain');
    }
    const hash = hashOf(job);
    const isTaken = hash !== undefined && hasKey(restored.state, job.db, hash);
    if (isTaken && isRunning(job) && source === newer.length - 1) forecast.clashing.push(job);
    // The undo sets the counter back, so the next jobs get these ids again.
    const lastId = counters.get(`${job.db} ${carrierOf(job.queue).counterOf?.(job.queue)}`) ?? 0;
    if (isTaken || (job.hasCountedId === true && Number(job.id) > lastId))
      forecast.reusedIds.add(job.id);
  }
  for (const place of since?.used.isComplete === false ? restored.queues : [])
    if (place.queue.jobKeyPrefix !== undefined) forecastOf(place).unknown.add('reusedIds');
  return [...forecasts.values()];
}

/** Returns the test of whether a restored job may run for a second time. */
export function repeatsAfterFlush(used: UsedIds, newer: readonly Listing[]): (job: Job) => boolean {
  const jobs = newer.flatMap((listing) => listing.jobs);
  const waiting = new Set(jobs.filter((job) => !isRunning(job)).map(workOf));
  const running = new Set(jobs.filter(isRunning).map(workOf));
  return (job) => {
    if (isRunning(job)) return true;
    const [work, use] = [workOf(job), used.useOf(job)];
    if (work === undefined) return false;
    return use === 'started' || running.has(work) || (use === 'added' && !waiting.has(work));
  };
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
