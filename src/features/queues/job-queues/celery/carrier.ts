/** Carries Celery's messages. Each holds its own priority and time, so it only has to return to its list. */

import { inflateSync } from 'node:zlib';

import { bytesIn, objectOf, parsePayload, type Payload } from '../model/elements.ts';
import { putBack, type Carrier, type Obstacle, type Write } from '../model/carrier.ts';
import { BINDINGS, celeryQueue, DEFAULT_SEPARATOR, messageOf } from './queues.ts';

const MAX_BODY_BYTES = 64 * 1_024 * 1_024;
const RESULT_PREFIX = 'celery-task-meta-';
/** The result backend counts the tasks of an unfinished chord in these keys. */
const CHORD_STATE = /celery-taskset-meta-.+\.[jst]$/s;

export const CELERY: Carrier = {
  takesFrom: 'tail',
  // A retry keeps the id of its task, so only the tag identifies a message.
  inspect({ store, element, id }) {
    if (store.state === 'running') return { identity: element, work: id, obstacle: 'unacked' };
    const message = parsePayload(element);
    const identity = bytesIn(objectOf(message.properties).delivery_tag) ?? element;
    if (mayBeInChord(message)) return { identity, work: id, obstacle: 'flow' };
    return { identity, work: id, flowObstacle: flowObstacleOf(message) };
  },
  useIn(write) {
    const message = messageIn(write);
    return message && { work: message.id, hasStarted: write.type === 'hash' };
  },
  isRegistry: (key) => key.includes(BINDINGS),
  isFlowState: (key) => CHORD_STATE.test(key),
  results: {
    idIn(key) {
      const at = key.indexOf(RESULT_PREFIX);
      return at < 0 ? undefined : key.slice(at + RESULT_PREFIX.length);
    },
    queueOf: (write) =>
      celeryQueue(
        write.type === 'list'
          ? write.key.split(DEFAULT_SEPARATOR)[0]!
          : messageIn(write)!.routingKey,
      ),
    defaultQueue: celeryQueue('celery'),
  },
  roleOf: (key, { id }) => (key.endsWith(RESULT_PREFIX + id) ? 'record' : 'unknown'),
  guardsOf: ({ store }) => [[store.key, 'list']],
  enqueue: (jobs) => jobs.map((job) => putBack(job, 'tail')),
};

/** A worker puts each message that it fetches into a hash, as the first element of an array. */
function messageIn({ type, value }: Write): ReturnType<typeof messageOf> {
  if (type === 'string' || !value.includes('"delivery_tag"')) return undefined;
  const payload = parsePayload(value);
  return messageOf(type === 'hash' ? objectOf(payload[0]) : payload);
}

/** A member of a group counts as one of a chord, unless its body is plain JSON and names none. */
function mayBeInChord({ headers, body }: Payload): boolean {
  if (!objectOf(headers).group) return false;
  return objectOf(parsePayload(bodyOf({ body }))[2]).chord !== null;
}

/** The headers do not show that a later task of a chain is a member of a chord. */
function flowObstacleOf(message: Payload): Obstacle | undefined {
  const { task } = objectOf(message.headers);
  const body = bodyOf(message);
  if (body === undefined) return 'unknownLayout';
  const parsed = parsePayload(body);
  // A body in JSON is `[args, kwargs, embedded]`, or one object in the first version of the protocol.
  // Pickle, MessagePack and YAML only show whether it has the field names of a signature in a group.
  const isInChord =
    Object.keys(parsed).length > 0
      ? leadsToChord(objectOf(parsed[2] ?? parsed))
      : body.includes('subtask_type') && body.includes('group_id');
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
