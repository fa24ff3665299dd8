/**
 * RQ. A queue is the list `rq:queue:NAME` and the sorted sets `rq:REGISTRY:NAME`. They hold ids, and
 * each job is the hash `rq:job:ID`. The prefix `rq` can be changed, and both it and a name can contain colons.
 */

import { inflateSync } from 'node:zlib';

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Candidate, JobQueue, JobStore } from '../model/declaration.ts';
import { countExpired, endsOf, hasLease, outcomesIn } from '../model/elements.ts';
import type { KeyReader, MessageReader, StoredElement } from '../model/key-reader.ts';

const EXPIRY = { of: 'expiry', scorePerMs: 0.001 } as const;
const REGISTRIES: readonly Omit<JobStore, 'key' | 'type'>[] = [
  { name: 'wip', state: 'running' },
  { name: 'scheduled', state: 'delayed', time: { of: 'due', scorePerMs: 0.001 } },
  { name: 'deferred', state: 'blocked' },
  { name: 'ready', state: 'blocked' },
  { name: 'failed', state: 'failed', time: EXPIRY },
  { name: 'finished', state: 'completed', time: EXPIRY },
  { name: 'canceled', state: 'canceled' },
];
const MIDDLE_WORDS = {
  list: /:queue(?=:)/g,
  zset: new RegExp(`:(?:${REGISTRIES.map(({ name }) => name).join('|')})(?=:)`, 'g'),
};
/** A worker moves a job into this list before it starts the job. */
const INTERMEDIATE = ':intermediate';
/** The results and executions of a job, and the registries of `rq cron`. The groups are the prefix and the id. */
const RECORDS = {
  stream: /^(.+):results:([^:]+)$/s,
  zset: /^(.+):(?:executions:([^:]+)|cron_schedulers|cron_jobs|cron_job:.+:jobs)$/s,
};
/** RQ keeps a failed job for a year, unless the job has a `failure_ttl`. */
const DEFAULT_FAILURE_TTL_SECONDS = 365 * 86_400;
const MAX_READINGS = 4;
const MAX_EXAMINED_FAILURES = 100;
const MAX_TRACEBACK_BYTES = 256 * 1_024;

export async function recogniseRq(
  found: Candidate,
  keys: KeyReader,
): Promise<JobQueue | 'bookkeeping' | undefined> {
  const { key, type } = found;
  if (await isRecord(found, keys)) return 'bookkeeping';
  if (type === 'stream') return undefined;
  const readings = [...key.matchAll(MIDDLE_WORDS[type])].slice(0, MAX_READINGS);
  for (const { index, 0: word } of readings) {
    const [prefix, rest] = [key.slice(0, index), key.slice(index + word.length + 1)];
    const isIntermediate = type === 'list' && rest.endsWith(INTERMEDIATE);
    for (const name of isIntermediate ? [rest, rest.slice(0, -INTERMEDIATE.length)] : [rest])
      if (await isQueue(prefix, name, found, keys)) return rqQueue(prefix, name);
  }
  return undefined;
}

/** A result can outlive its job, so any queue with its prefix is evidence too. */
async function isRecord({ key, type }: Candidate, keys: KeyReader): Promise<boolean> {
  const [, prefix, id] = (type === 'list' ? null : RECORDS[type].exec(key)) ?? [];
  if (prefix === undefined) return false;
  const queues = await keys.members(`${prefix}:queues`);
  if (queues.some((queue) => queue.startsWith(`${prefix}:queue:`))) return true;
  if (id === undefined) return false;
  return !(await keys.fields(`${prefix}:job:${id}`, ['origin', 'created_at'])).includes(undefined);
}

/** Enqueueing a job registers its queue. A worker does not, but each job names its queue. */
async function isQueue(prefix: ByteString, name: ByteString, found: Candidate, keys: KeyReader) {
  if ((await keys.members(`${prefix}:queues`)).includes(`${prefix}:queue:${name}`)) return true;
  const ids = (await endsOf(found, keys)).map(idOf);
  const jobs = await Promise.all(ids.map((id) => keys.fields(`${prefix}:job:${id}`, ['origin'])));
  return jobs.some(([origin]) => origin === name);
}

/** An element of `wip` is `JOB:EXECUTION`. The id of a job has no colon. */
function idOf(element: ByteString): ByteString {
  return element.split(':', 1)[0]!;
}

/** Older versions keep the compressed traceback in the job, and newer ones in a stream of results. */
async function tracebackOf(
  prefix: ByteString,
  id: ByteString,
  keys: MessageReader,
): Promise<ByteString> {
  const result = await keys.lastField(`${prefix}:results:${id}`, 'exc_string');
  const stored = result ?? (await keys.shortField(`${prefix}:job:${id}`, 'exc_info')) ?? '';
  try {
    const compressed = Buffer.from(stored, result === undefined ? 'latin1' : 'base64');
    return inflateSync(compressed, { maxOutputLength: MAX_TRACEBACK_BYTES }).toString('latin1');
  } catch {
    return '';
  }
}

/** The exception follows the indented lines of the last frame, and its message can have many lines. */
function exceptionIn(traceback: ByteString): ByteString | undefined {
  const lines = traceback.slice(traceback.lastIndexOf('\n  File "') + 1).split('\n');
  const exception = lines.find((line) => /^\S/.test(line));
  // An abandoned job has no traceback, but a sentence with the time at which RQ has found it.
  return exception?.replace(
    /^Moved to \w+, due to (AbandonedJobError), at .*/,
    '$1: its worker died or stopped responding',
  );
}

/**
 * Only a worker records `ended_at`. If the worker has died, that field is missing or belongs to an
 * earlier attempt, and the time follows from the job's expiry in the registry.
 */
async function failedAtMs(
  prefix: ByteString,
  { value, score = 0 }: StoredElement,
  keys: KeyReader,
): Promise<number | undefined> {
  const names = ['started_at', 'ended_at', 'last_heartbeat', 'failure_ttl', 'origin'];
  const [started = '', ended = '', heartbeat = '', ttl = '', origin] = await keys.fields(
    `${prefix}:job:${value}`,
    names,
  );
  const endedAtMs = Date.parse(ended);
  if (endedAtMs >= (Date.parse(started) || 0)) return endedAtMs;
  // A job that never expires has no such time, and a deleted one has no known TTL.
  if (origin === undefined || score <= 0 || score === Infinity)
    return Date.parse(heartbeat) || undefined;
  return 1_000 * (score - (ttl === '' ? DEFAULT_FAILURE_TTL_SECONDS : Number(ttl))) || undefined;
}

function rqQueue(prefix: ByteString, name: ByteString): JobQueue {
  const key = `${prefix}:queue:${name}`;
  return {
    library: 'RQ',
    name: key,
    stores: [
      { key, type: 'list', name: 'queue', state: 'waiting' },
      { key: key + INTERMEDIATE, type: 'list', name: 'intermediate', state: 'running' },
      ...REGISTRIES.map((registry): JobStore => {
        return { ...registry, key: `${prefix}:${registry.name}:${name}`, type: 'zset' };
      }),
    ],
    bookkeeping: [],
    jobKeyPrefix: `${prefix}:job:`,
    idOf,
    // `rq suspend` stops the workers of all queues.
    isPaused: async (keys) => (await keys.string(`${prefix}:suspended`)) !== undefined,
    async readyAtMs(id, keys) {
      const [text = ''] = await keys.fields(`${prefix}:job:${id}`, ['enqueued_at']);
      return Date.parse(text) || undefined;
    },
    // A worker's heartbeat postpones the score of its job in `wip`.
    countStalled: countExpired,
    isWorkedOn: (nowMs, keys) => hasLease(`${prefix}:wip:${name}`, nowMs, keys),
    outcomes: (keys) =>
      outcomesIn(
        { succeeded: `${prefix}:finished:${name}`, failed: `${prefix}:failed:${name}` },
        keys,
        async (id) => (await keys.fields(`${prefix}:job:${id}`, ['result_ttl']))[0] !== '0',
      ),
    async lastFailures(count, keys) {
      const last = await keys.range(`${prefix}:failed:${name}`, 'zset', -count, -1);
      return await Promise.all(
        last.map(async (element) => ({
          atMs: await failedAtMs(prefix, element, keys),
          reason: exceptionIn(await tracebackOf(prefix, element.value, keys)),
        })),
      );
    },
    // The registry is ordered by expiry, which is the order of the failures if their TTLs are equal.
    async countFailedSince(sinceMs, keys) {
      const countAmongLast = async (count: number) => {
        const last = await keys.range(`${prefix}:failed:${name}`, 'zset', -count, -1);
        const times = await Promise.all(last.map((element) => failedAtMs(prefix, element, keys)));
        return times.filter((atMs = 0) => atMs > sinceMs).length;
      };
      return (await countAmongLast(1)) && (await countAmongLast(MAX_EXAMINED_FAILURES));
    },
  };
}
