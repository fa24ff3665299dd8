/** Carries Celery's messages. Each holds its own priority and time, so it only has to return to its list. */

import { inflateSync } from 'node:zlib';

import { bytesIn, objectOf, parsePayload, type Payload } from '../model/elements.js';
import { putBack, type Carrier, type Obstacle } from '../model/carrier.js';
import { messageOf } from './queues.js';

const MAX_BODY_BYTES = 64 * 1_024 * 1_024;
const RESULT_PREFIX = 'celery-task-meta-';

export const CELERY: Carrier = {
  takesFrom: 'tail',
  // A retry keeps the id of its task, so only the tag identifies a message.
  inspect({ store, element, id }) {
    if (store.state === 'running') return { identity: element, work: id, obstacle: 'unacked' };
    const message = parsePayload(element);
    const identity = bytesIn(objectOf(message.properties).delivery_tag) ?? element;
    return { identity, work: id, obstacle: obstacleOf(message) };
  },
  // A worker puts each message that it fetches into a hash, as the first element of an array.
  useIn({ type, value }) {
    if (type === 'string' || !value.includes('"delivery_tag"')) return undefined;
    const [payload, hasStarted] = [parsePayload(value), type === 'hash'];
    const message = messageOf(hasStarted ? objectOf(payload[0]) : payload);
    return message && { work: message.id, hasStarted };
  },
  resultPrefix: RESULT_PREFIX,
  roleOf: (key, { id }) => (key.endsWith(RESULT_PREFIX + id) ? 'record' : 'unknown'),
  guardsOf: ({ store }) => [[store.key, 'list']],
  enqueue: (jobs) => jobs.map((job) => putBack(job, 'tail')),
};

/** The result backend counts the tasks of a chord, in keys that the undo replaces. */
function obstacleOf(message: Payload): Obstacle | undefined {
  const { group, task } = objectOf(message.headers);
  const body = bodyOf(message);
  if (body === undefined) return group ? 'flow' : 'unknownLayout';
  const parsed = parsePayload(body);
  // A body in JSON is `[args, kwargs, embedded]`, or one object in the first version of the protocol.
  // Pickle, MessagePack and YAML only show whether it has the field names of a signature in a group.
  const isInChord =
    Object.keys(parsed).length > 0
      ? leadsToChord(objectOf(parsed[2] ?? parsed))
      : Boolean(group) || (body.includes('subtask_type') && body.includes('group_id'));
  return isInChord || task === 'celery.chord_unlock' ? 'flow' : undefined;
}

/** Returns undefined for a compression other than zlib, which Celery also calls gzip. */
function bodyOf({ headers, body }: Payload): string | undefined {
  const bytes = Buffer.from(bytesIn(body) ?? '', 'base64');
  if (!objectOf(headers).compression) return bytes.toString('latin1');
  try {
    return inflateSync(bytes, { maxOutputLength: MAX_BODY_BYTES }).toString('latin1');
  } catch {
    return undefined;
  }
}

/**
 * Only the last task of a chain names its chord, so this searches the signatures of all later tasks.
 * It skips the members of a later chord, which has no state until it starts.
 */
function leadsToChord({ chord, chain, callbacks }: Payload): boolean {
  if (chord) return true;
  const signatures = [chain, callbacks].flat();
  while (signatures.length > 0) {
    const signature = objectOf(signatures.pop());
    const options = objectOf(signature.options);
    if (options.chord) return true;
    const { tasks, body } = objectOf(signature.subtask_type && signature.kwargs);
    for (const next of [options.link, tasks, body].flat()) if (next) signatures.push(next);
  }
  return false;
}
