/** Carries Laravel's jobs. A payload is the whole job, and batches are stored in the application's database. */

import { putBack, type Carrier } from '../model/carrier.ts';
import { idOf } from './queues.ts';

export const LARAVEL: Carrier = {
  takesFrom: 'head',
  inspect: ({ id }) => ({ identity: id, work: id }),
  useIn({ key, type, value }) {
    const work = type === 'zset' && key.endsWith(':reserved') ? idOf(value) : undefined;
    return work === undefined ? undefined : { work, hasStarted: true };
  },
  // Horizon keeps the status of each job in a hash.
  roleOf: (key, { id }) => (key.endsWith(`horizon:${id}`) ? 'carried' : 'unknown'),
  guardsOf: ({ store, queue }) => [
    [store.key, store.type],
    [`${queue.name}:notify`, 'list'],
  ],
  // Workers block on a list that has one element for each waiting job.
  enqueue: (jobs) =>
    jobs.flatMap((job) => [
      putBack(job, 'head'),
      ...(job.store.type === 'list' ? [['RPUSH', `${job.queue.name}:notify`, '1']] : []),
    ]),
};
