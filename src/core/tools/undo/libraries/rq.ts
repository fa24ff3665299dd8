/** Carries RQ's jobs. An id is random unless the application has chosen it, so a job keeps its id. */

import type { JobQueue } from '../../job-queues/index.js';
import {
  putBack,
  type Carrier,
  type Job,
  type JobFacts,
  type JobKeys,
  type StoredJob,
} from './job.js';

const FIELDS = ['created_at', 'dependency_id', 'group_id', 'rate_limit_key'];

export const RQ: Carrier = {
  takesFrom: 'head',
  inspect,
  findTaken,
  guardsOf: ({ store, queue }) => [
    [store.key, store.type],
    [`${prefixOf(queue)}queues`, 'set'],
  ],
  enqueue(jobs) {
    const { queue } = jobs[0]!;
    return [
      ['SADD', `${prefixOf(queue)}queues`, queue.name],
      ...jobs.map((job) => putBack(job, 'head')),
    ];
  },
};

function prefixOf({ jobKeyPrefix }: JobQueue): string {
  return jobKeyPrefix!.slice(0, -'job:'.length);
}

async function inspect({ queue, store, id }: StoredJob, keys: JobKeys): Promise<JobFacts> {
  const key = queue.jobKeyPrefix! + id;
  const [[createdAt, dependency, group, rateLimit], hasDependents] = await Promise.all([
    keys.fields(key, FIELDS),
    keys.has(`${key}:dependents`),
  ]);
  const identity = `${key} ${createdAt}`;
  if (createdAt === undefined) return { identity, obstacle: 'unknownLayout' };
  if (rateLimit) return { identity, obstacle: 'rateLimited' };
  const isInFlow =
    Boolean(dependency) || Boolean(group) || hasDependents || store.state === 'blocked';
  return { identity, obstacle: isInFlow ? 'flow' : undefined };
}

/** A worker of several queues pops an id, and registers the job only later. It drops a job whose hash has gone. */
async function findTaken(
  queue: JobQueue,
  known: readonly Job[],
  keys: JobKeys,
): Promise<StoredJob[]> {
  const prefix = queue.jobKeyPrefix!;
  const store = queue.stores.find(({ state }) => state === 'running')!;
  const knownIds = new Set(known.map(({ id }) => id));
  const taken: StoredJob[] = [];
  for (const key of keys.hashesUnder(prefix)) {
    const id = key.slice(prefix.length);
    if (knownIds.has(id)) continue;
    const [status, origin] = await keys.fields(key, ['status', 'origin']);
    if (status === 'queued' && queue.name === `${prefixOf(queue)}queue:${origin}`)
      taken.push({ db: keys.db, queue, store, element: id, score: undefined, id });
  }
  return taken;
}
