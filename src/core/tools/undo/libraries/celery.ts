/** Carries Celery's messages. Each holds its own priority and time, so it only has to return to its list. */

import { bytesIn, objectOf, parsePayload, type Payload } from '../../job-queues/index.js';
import { putBack, type Carrier } from './job.js';

export const CELERY: Carrier = {
  takesFrom: 'tail',
  // A retry keeps the id of its task, so only the tag identifies a message.
  inspect({ store, element }) {
    if (store.state === 'running') return { identity: element, obstacle: 'unacked' };
    const message = parsePayload(element);
    const identity = bytesIn(objectOf(message.properties).delivery_tag) ?? element;
    return { identity, obstacle: mayBeInChord(message) ? 'flow' : undefined };
  },
  guardsOf: ({ store }) => [[store.key, 'list']],
  enqueue: (jobs) => jobs.map((job) => putBack(job, 'tail')),
};

/** The result backend counts the tasks of a chord, in keys that the undo replaces. */
function mayBeInChord({ headers, body }: Payload): boolean {
  if (!objectOf(headers).group) return false;
  // The body is `[args, kwargs, embedded]`, unless it is pickled or compressed.
  const embedded = parsePayload(Buffer.from(bytesIn(body) ?? '', 'base64').toString('latin1'))[2];
  return objectOf(embedded).chord !== null;
}
