/**
 * Celery, through Kombu's Redis transport. A queue is a list of messages that is named after it, and
 * a further list `NAME SEPARATOR STEP` for each step of priority. The messages that workers have
 * fetched from any queue are in the one hash `unacked`. Celery records no times, failures or pauses here.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Candidate, JobQueue, JobStore } from '../model/declaration.ts';
import {
  bytesIn,
  endsOf,
  numberIn,
  objectOf,
  parsePayload,
  type Payload,
} from '../model/elements.ts';
import type { KeyReader, WorkerReader } from '../model/key-reader.ts';

export const DEFAULT_SEPARATOR = '\x06\x16';
const STEPS = [1, 2, 3, 4, 5, 6, 7, 8, 9];
export const BINDINGS = '_kombu.binding.';
/** The exchanges of the workers' events, and of the replies to `celery inspect`. */
const CONTROL_EXCHANGE = /^celeryev$|\.pidbox$/;
/** The name of a list that may be a step of priority, with a separator of up to four bytes. */
const WITH_STEP = /^(.+?)([^A-Za-z\d)\]}\x80-\xff]{1,4})([1-9])$/s;
/** By default, Celery delivers a message again if its worker has not acknowledged it in this time. */
const VISIBILITY_TIMEOUT_MS = 3_600_000;
const MAX_EXAMINED_UNACKED = 1_000;

interface Message {
  readonly id: ByteString;
  readonly exchange: ByteString;
  readonly routingKey: ByteString;
  readonly priority: number;
}

export async function recogniseCelery(
  found: Candidate,
  keys: KeyReader,
): Promise<JobQueue | 'bookkeeping' | undefined> {
  const { key, type } = found;
  if (type === 'zset' && key.endsWith('unacked_index')) return await unackedAt(found, keys);
  if (type !== 'list') return undefined;
  const message = (await endsOf(found, keys))
    .map((element) => messageOf(parsePayload(element)))
    .find((each) => each !== undefined);
  if (message === undefined) return await boundQueue(key, keys);
  if (CONTROL_EXCHANGE.test(message.exchange)) return 'bookkeeping';
  // A queue can have a name such as `shard:1`. Only a message with a priority is in the list of a step.
  const [, name, separator, step] = WITH_STEP.exec(key) ?? [];
  if (name === undefined || message.priority < Number(step)) return celeryQueue(key);
  if (key.endsWith(DEFAULT_SEPARATOR + step!))
    return celeryQueue(key.slice(0, -3), DEFAULT_SEPARATOR);
  if (message.exchange === '' && key.endsWith(message.routingKey)) return celeryQueue(key);
  const bindings = await keys.members(BINDINGS + message.exchange);
  if (bindings.some((binding) => binding.endsWith(DEFAULT_SEPARATOR + key)))
    return celeryQueue(key);
  return celeryQueue(name, separator);
}

/**
 * Recognises a list without a readable message, as when a worker has just emptied it. By default, a
 * queue is bound to an exchange of its own name. A binding is its routing key, a pattern and its queue.
 */
async function boundQueue(key: ByteString, keys: KeyReader): Promise<JobQueue | undefined> {
  const [, name, separator] = WITH_STEP.exec(key) ?? [];
  const [own, outer] = await Promise.all([
    keys.members(BINDINGS + key),
    name === undefined ? [] : keys.members(BINDINGS + name),
  ]);
  if (own.some((binding) => binding.endsWith(key))) return celeryQueue(key);
  const isStep = outer.some((binding) => binding.endsWith(separator! + name!));
  return isStep ? celeryQueue(name!, separator) : undefined;
}

/** Without a separator, the queue has only its main list. The lists of its steps add themselves. */
export function celeryQueue(name: ByteString, separator?: ByteString): JobQueue {
  const list = (key: ByteString, part: ByteString): JobStore => {
    return { key, type: 'list', name: part, state: 'waiting' };
  };
  const steps =
    separator === undefined
      ? []
      : STEPS.map((step) => list(`${name}${separator}${step}`, `priority ${step}`));
  const stores = [list(name, 'list'), ...steps];
  return {
    library: 'Celery',
    name,
    stores,
    isWorkedOn: (nowMs, keys) => hasFetchedMessage(name, stores, nowMs, keys),
    mayHaveWorker: (_nowMs, keys) => hasConnectedWorker(name, stores, keys),
    bookkeeping: [],
    idOf: (element) => messageOf(parsePayload(element))?.id,
  };
}

/**
 * Whether any worker of the database listens for remote control, which is also how a queue is paused.
 * Returns undefined if the workers do not use remote control.
 *
 * Workers also publish heartbeats, but one with the solo pool sends none during a task. A subscription
 * lasts as long as its process, and a new leader finds it in the replicated state.
 */
async function hasConnectedWorker(
  name: ByteString,
  stores: readonly JobStore[],
  keys: WorkerReader,
): Promise<boolean | undefined> {
  // The channel is `/DB.celery.pidbox`, but an option removes the database from it.
  const isOfDatabase = (pattern: ByteString) =>
    Number(/\/(\d+)\./.exec(pattern)?.[1] ?? keys.db) === keys.db;
  if ((await keys.subscribedPatterns('.pidbox')).some(isOfDatabase)) return true;
  // A killed worker leaves its binding behind.
  const prefix = (await routeOf(name, stores, keys))?.prefix ?? '';
  return (await keys.members(`${prefix}${BINDINGS}celery.pidbox`)).length > 0 ? false : undefined;
}

/** Returns the route of a waiting message, and the prefix that the transport gives all keys. */
async function routeOf(name: ByteString, stores: readonly JobStore[], keys: KeyReader) {
  const [element] = (await Promise.all(stores.map((store) => endsOf(store, keys)))).flat();
  const waiting = messageOf(parsePayload(element));
  if (waiting === undefined) return undefined;
  const { exchange, routingKey } = waiting;
  const prefix = name.endsWith(routingKey) ? name.slice(0, name.length - routingKey.length) : '';
  return { exchange, routingKey, prefix };
}

/**
 * Whether a worker holds a message with the route of those that wait. A fetched message has no lease,
 * so the visibility timeout serves as one.
 */
async function hasFetchedMessage(
  name: ByteString,
  stores: readonly JobStore[],
  nowMs: number,
  keys: KeyReader,
): Promise<boolean> {
  const route = await routeOf(name, stores, keys);
  if (route === undefined) return false;
  const { exchange, routingKey, prefix } = route;
  const newest = await keys.range(`${prefix}unacked_index`, 'zset', -MAX_EXAMINED_UNACKED, -1);
  for (const { value: tag, score = 0 } of newest) {
    if (nowMs - 1_000 * score >= VISIBILITY_TIMEOUT_MS) continue;
    const held = await unackedMessage(`${prefix}unacked`, tag, keys);
    if (held?.exchange === exchange && held.routingKey === routingKey) return true;
  }
  return false;
}

async function unackedMessage(hash: ByteString, tag: ByteString, keys: KeyReader) {
  const [entry] = await keys.fields(hash, [tag]);
  return messageOf(objectOf(parsePayload(entry)[0]));
}

/** The index has the tag of each message, and the hash has `[message, exchange, routing key]` under it. */
async function unackedAt(index: Candidate, keys: KeyReader): Promise<JobQueue | undefined> {
  const name = index.key.slice(0, -'_index'.length);
  const idOf = async (tag: ByteString, reader: KeyReader) =>
    (await unackedMessage(name, tag, reader))?.id;
  const ids = await Promise.all((await endsOf(index, keys)).map((tag) => idOf(tag, keys)));
  if (ids.every((id) => id === undefined)) return undefined;
  const store: JobStore = { key: index.key, type: 'zset', name: 'reserved', state: 'running' };
  return { library: 'Celery', name, stores: [store], bookkeeping: [], idOf };
}

export function messageOf(payload: Payload): Message | undefined {
  const properties = objectOf(payload.properties);
  const delivery = objectOf(properties.delivery_info);
  const tag = bytesIn(properties.delivery_tag);
  if (tag === undefined || !('body' in payload) || !('routing_key' in delivery)) return undefined;
  return {
    // The first version of the task protocol has no headers.
    id: bytesIn(objectOf(payload.headers).id ?? properties.correlation_id) ?? tag,
    exchange: bytesIn(delivery.exchange) ?? '',
    routingKey: bytesIn(delivery.routing_key) ?? '',
    priority: numberIn(properties.priority) ?? 0,
  };
}
