/** Decides what becomes of each job that is newer than the state to which an undo goes back. */

import type { Job, Obstacle } from '../../queues/job-queues/index.ts';
import { hasKey, type State } from './job-keys.ts';
import { hashOf, type Listing } from './list-jobs.ts';

/** The state to which the undo goes back. */
export interface Restored extends Listing {
  readonly state: State;
}

/** A `running` job is not carried, because it may have finished. */
export type Fate = 'carried' | 'running' | Obstacle;

export interface NewerJob {
  readonly job: Job;
  /** The position of the job's listing among the newer ones. */
  readonly source: number;
  readonly fate: Fate;
  /** Whether the job is left only because the undo removes some of its state (G97). 0.7.0 carries such a job. */
  readonly losesState: boolean;
}

export function identityOf({ db, queue, identity }: Job): string {
  return `${db} ${queue.library} ${identity}`;
}

/**
 * `newer` has the jobs before each later flush, oldest first, and then those before the exchange. The result
 * has each of their jobs once, unless the restored state has it too (G95).
 */
export function sortJobs(restored: Restored, newer: readonly Listing[]): NewerJob[] {
  const restoredJobs = new Set(
    restored.jobs.filter((job) => job.hasCountedId !== true).map(identityOf),
  );
  // The jobs of a queue are adjacent, so its first one stands for all.
  const libraries = new Map(
    restored.jobs
      .filter(({ queue }, at, jobs) => queue !== jobs[at - 1]?.queue)
      .map(({ db, queue }) => [`${db} ${queue.name}`, queue.library]),
  );
  // A worker can write a job again after a flush, to retry it or to give it back. The last state counts.
  const lastSources = new Map<string, number>();
  for (const [source, { jobs }] of newer.entries())
    for (const job of jobs) lastSources.set(identityOf(job), source);
  const carriedHashes = new Set<string>();
  const fateOf = (job: Job): Fate => {
    const { db, queue, store, obstacle } = job;
    if (store.state === 'running') return obstacle === 'unacked' ? obstacle : 'running';
    if (obstacle !== undefined) return obstacle;
    if ((libraries.get(`${db} ${queue.name}`) ?? queue.library) !== queue.library)
      return 'unknownLayout';
    const hash = hashOf(job);
    if (hash === undefined || job.hasCountedId === true) return 'carried';
    if (hasKey(restored.state, db, hash) || carriedHashes.has(`${db} ${hash}`)) return 'idTaken';
    carriedHashes.add(`${db} ${hash}`);
    return 'carried';
  };
  // No job with a counted id outlives a flush, so two that look alike are still two.
  const isOnlyCopy = (job: Job, source: number): boolean =>
    job.hasCountedId === true ||
    (!restoredJobs.has(identityOf(job)) && lastSources.get(identityOf(job)) === source);
  const losesFlows = newer.some(({ hasFlowState }) => hasFlowState);
  const lossOf = ({ flowObstacle, losesKey }: Job): Obstacle | undefined =>
    (losesFlows ? flowObstacle : undefined) ?? (losesKey === true ? 'otherKeys' : undefined);
  return newer.flatMap(({ jobs }, source) =>
    jobs
      .filter((job) => isOnlyCopy(job, source))
      .map((job) => {
        const fate = fateOf(job);
        const loss = fate === 'carried' ? lossOf(job) : undefined;
        return { job, source, fate: loss ?? fate, losesState: loss !== undefined };
      }),
  );
}
