/** Carries Sidekiq's jobs. A payload is the whole job, and its `jid` is random. */

import { bytesIn, parsePayload } from '../model/elements.ts';
import { putBack, type Carrier, type Job } from '../model/carrier.ts';
import { idOf } from './queues.ts';

/** Sidekiq Enterprise and sidekiq-unique-jobs keep the locks of such jobs in other keys. */
const LOCK_FIELDS = ['unique_for', 'lock_digest', 'unique_digest'];

export const SIDEKIQ: Carrier = {
  takesFrom: 'tail',
  inspect({ id, element }) {
    const payload = parsePayload(element);
    // The batch of Sidekiq Pro counts its jobs.
    if (payload.bid) return { identity: id, work: id, obstacle: 'flow' };
    const isLocked = LOCK_FIELDS.some((field) => payload[field]);
    return { identity: id, work: id, obstacle: isLocked ? 'deduplicated' : undefined };
  },
  // A worker only pops a job, so only a failure records its start.
  useIn({ key, type, value }) {
    const hasStarted = type === 'zset' && key.endsWith('retry');
    const work = hasStarted || (type === 'list' && isQueue(key)) ? idOf(value) : undefined;
    return work === undefined ? undefined : { work, hasStarted };
  },
  isRegistry: (key) => key === 'queues' || key.endsWith(':queues'),
  isOnlyTrace: isQueue,
  // An iterable job keeps its cursor in this hash.
  sideKeysOf: ({ id }) => [`it-${id}`],
  roleOf: (key, { id }) => (key.endsWith(`sidekiq:status:${id}`) ? 'carried' : 'unknown'),
  guardsOf: (job) => [
    [job.store.key, job.store.type],
    ...registrationOf(job).map(([, key]) => [key, 'set'] as const),
  ],
  enqueue: (jobs) => jobs.flatMap((job) => [...registrationOf(job), putBack(job, 'tail')]),
};

function isQueue(list: string): boolean {
  return list.includes('queue:');
}

/** Sidekiq's API and its web interface know only the queues that are in this set. */
function registrationOf({ store, element }: Job): [command: string, key: string, name: string][] {
  const name = bytesIn(parsePayload(element).queue) ?? '';
  if (store.type !== 'list' || !store.key.endsWith(`queue:${name}`)) return [];
  return [['SADD', `${store.key.slice(0, -`queue:${name}`.length)}queues`, name]];
}
