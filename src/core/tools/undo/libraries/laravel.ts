/** Carries Laravel's jobs. A payload is the whole job, and batches are stored in the application's database. */

import { putBack, type Carrier } from './job.js';

export const LARAVEL: Carrier = {
  takesFrom: 'head',
  inspect: ({ id }) => ({ identity: id }),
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
