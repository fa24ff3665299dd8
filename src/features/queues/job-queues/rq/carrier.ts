/** Carries RQ's jobs. An id is random unless the application has chosen it, so a job keeps its id. */

import type { JobQueue } from '../model/declaration.ts';
import {
  putBack,
  type Carrier,
  type Job,
  type JobFacts,
  type JobKeys,
  type StoredJob,
} from '../model/carrier.ts';

const FIELDS = ['created_at', 'dependency_id', 'group_id', 'rate_limit_key'];
/** The keys about the earlier attempts of a job begin with these words. */
const RECORDS = ['results:', 'execution:', 'executions:', 'queue:'];

export const RQ: Carrier = {
  takesFrom: 'head',
  inspect,
  useIn: ({ key, field, value }) =>
    field === 'started_at' && value !== '' ? { work: key, hasStarted: true } : undefined,
  addedAtField: 'created_at',
  isOwner: (queue, fieldOf) => queue.name === `${prefixOf(queue)}queue:${fieldOf('origin')}`,
  findEmptied,
  findTaken,
  roleOf: (key, { queue }) =>
    RECORDS.some((word) => key.startsWith(prefixOf(queue) + word)) ? 'record' : 'unknown',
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
  const facts = { identity: `${key} ${createdAt}`, work: key };
  if (createdAt === undefined) return { ...facts, obstacle: 'unknownLayout' };
  if (rateLimit) return { ...facts, obstacle: 'rateLimited' };
  const isInFlow =
    Boolean(dependency) || Boolean(group) || hasDependents || store.state === 'blocked';
  return { ...facts, obstacle: isInFlow ? 'flow' : undefined };
}

/** RQ registers the key of each queue. A queue whose only job a worker has just popped has no other trace. */
async function findEmptied(keys: JobKeys): Promise<string[]> {
  const emptied: string[] = [];
  for (const set of keys.namesOf('set', (key) => key.endsWith(':queues')))
    for (const key of await keys.members(set))
      if (key.includes(':queue:') && !(await keys.has(key))) emptied.push(key);
  return emptied;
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
  for (const key of keys.namesOf('hash', (name) => name.startsWith(prefix))) {
    const id = key.slice(prefix.length);
    if (knownIds.has(id)) continue;
    const [status, origin] = await keys.fields(key, ['status', 'origin']);
    if (status === 'queued' && queue.name === `${prefixOf(queue)}queue:${origin}`)
      taken.push({ db: keys.db, queue, store, element: id, score: undefined, id });
  }
  return taken;
}
