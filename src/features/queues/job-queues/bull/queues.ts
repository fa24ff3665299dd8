/**
 * BullMQ and its predecessor Bull. A queue's keys are `PREFIX:NAME:WORD`. The lists and sorted sets
 * hold ids, and each job is the hash `PREFIX:NAME:ID`.
 */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Candidate, JobQueue, JobStore } from '../model/declaration.ts';
import { endsOf, numberIn, outcomesIn, parsePayload } from '../model/elements.ts';
import type { KeyReader } from '../model/key-reader.ts';

/** The low 12 bits of a delayed job's score order the jobs of one millisecond. */
const DUE = { of: 'due', scorePerMs: 0x1000 } as const;
const END = { of: 'end', scorePerMs: 1 } as const;
/** The score of a prioritized job is its priority times this, plus a counter. */
const SCORE_PER_PRIORITY = 2 ** 32;
const MAX_SAMPLED_PRIORITIES = 10;
/** The jobs of a dead worker soon are the oldest, so a healthy queue costs only this many reads. */
const PROBED_LOCKS = 10;
const MAX_EXAMINED_LOCKS = 200;
const MAX_EXAMINED_EVENTS = 100;

const BULL_STORES: readonly Omit<JobStore, 'key'>[] = [
  { name: 'wait', type: 'list', state: 'waiting' },
  { name: 'paused', type: 'list', state: 'waiting' },
  { name: 'active', type: 'list', state: 'running' },
  { name: 'delayed', type: 'zset', state: 'delayed', time: DUE },
  { name: 'failed', type: 'zset', state: 'failed', time: END },
  { name: 'completed', type: 'zset', state: 'completed', time: END },
];
const BULLMQ_STORES: typeof BULL_STORES = [
  ...BULL_STORES,
  { name: 'prioritized', type: 'zset', state: 'waiting' },
  { name: 'waiting-children', type: 'zset', state: 'blocked' },
];
/** `priority` is an index of jobs that are also in `wait`. */
const BULL_BOOKKEEPING = [
  { name: 'priority', type: 'zset' },
  { name: 'repeat', type: 'zset' },
] as const;
const BULLMQ_BOOKKEEPING = [
  ...BULL_BOOKKEEPING,
  { name: 'events', type: 'stream' },
  { name: 'marker', type: 'zset' },
] as const;
/** The lists of a job's log lines and of the metrics. The id of a repeated job contains colons. */
const SIDE_LIST = /^(.+?):(?:(?:repeat:[^:]+:\d+|[^:]+):logs|metrics:(?:completed|failed):data)$/s;

export async function recogniseBull(
  found: Candidate,
  keys: KeyReader,
): Promise<JobQueue | 'bookkeeping' | undefined> {
  const owner = found.type === 'list' ? SIDE_LIST.exec(found.key)?.[1] : undefined;
  if (owner !== undefined) {
    const [timestamp] = await keys.fields(found.key.slice(0, -':logs'.length), ['timestamp']);
    const isOwned = timestamp !== undefined || found.key.endsWith(':data');
    return isOwned && (await hasCounter(owner, keys)) ? 'bookkeeping' : undefined;
  }
  const at = found.key.lastIndexOf(':');
  const [name, word] = [found.key.slice(0, at), found.key.slice(at + 1)];
  const isIn = (parts: readonly { name: string; type: string }[]) =>
    parts.some((part) => part.name === word && part.type === found.type);
  if (at < 1 || !isIn([...BULLMQ_STORES, ...BULLMQ_BOOKKEEPING])) return undefined;
  if (await isBullMq(name, keys)) return bullMqQueue(name);
  if (!isIn([...BULL_STORES, ...BULL_BOOKKEEPING])) return undefined;
  return (await isBull(name, found, keys)) ? bullQueue(name) : undefined;
}

/** Returns the fields of a hash that hold Unix times in milliseconds, or none if the hash is no job. */
export async function timeFieldsOfJob(key: ByteString, keys: KeyReader): Promise<string[]> {
  const job = await keys.fields(key, ['name', 'timestamp', 'delay', 'opts']);
  return job.includes(undefined) ? [] : ['timestamp', 'processedOn', 'finishedOn'];
}

/** Adding a job writes the limit of the events again. Early versions only write the events. */
async function isBullMq(name: ByteString, keys: KeyReader): Promise<boolean> {
  const [[maxEvents, version], eventCount, isCounted] = await Promise.all([
    keys.fields(`${name}:meta`, ['opts.maxLenEvents', 'version']),
    keys.length(`${name}:events`, 'stream'),
    hasCounter(name, keys),
  ]);
  if (maxEvents !== undefined || version?.startsWith('bullmq') === true) return true;
  return eventCount > 0 && isCounted;
}

/** Bull has no such hash, so a job is the evidence, or else the time of a worker's last check. */
async function isBull(name: ByteString, found: Candidate, keys: KeyReader): Promise<boolean> {
  const ids = await endsOf(found, keys);
  const jobs = await Promise.all(
    ids.map((id) => keys.fields(`${name}:${id}`, ['name', 'timestamp', 'delay', 'opts'])),
  );
  // Bull gives this name to a job that has none.
  if (jobs.some((job) => job[0] === '__default__' || !job.includes(undefined))) return true;
  return (await keys.string(`${name}:stalled-check`)) !== undefined && hasCounter(name, keys);
}

async function hasCounter(name: ByteString, keys: KeyReader): Promise<boolean> {
  return /^\d+$/.test((await keys.string(`${name}:id`)) ?? '');
}

export function bullQueue(name: ByteString): JobQueue {
  return {
    library: 'Bull',
    name,
    stores: keysBelow(name, BULL_STORES),
    bookkeeping: keysBelow(name, BULL_BOOKKEEPING),
    jobKeyPrefix: `${name}:`,
    idOf: (element) => element,
    isPaused: async (keys) => (await keys.string(`${name}:meta-paused`)) !== undefined,
    async countStalled({ key }, _nowMs, keys) {
      if ((await unlockedJobs(name, key, PROBED_LOCKS, keys)).length === 0) return 0;
      // A job that ends between two reads has no lock either, so only a second sighting counts.
      const first = new Set(await unlockedJobs(name, key, MAX_EXAMINED_LOCKS, keys));
      const second = await unlockedJobs(name, key, MAX_EXAMINED_LOCKS, keys);
      return second.filter((attempt) => first.has(attempt)).length;
    },
    async isWorkedOn(_nowMs, keys) {
      const newest = await keys.range(`${name}:active`, 'list', 0, MAX_EXAMINED_LOCKS - 1);
      for (const { value: id } of newest)
        if ((await keys.string(`${name}:${id}:lock`)) !== undefined) return true;
      return false;
    },
    // The counter of a rate limit expires when its period ends.
    isRateLimited: async (keys) => (await keys.string(`${name}:limiter`)) !== undefined,
    outcomes: (keys) =>
      outcomesIn({ succeeded: `${name}:completed`, failed: `${name}:failed` }, keys, async (id) => {
        const [options] = await keys.fields(`${name}:${id}`, ['opts']);
        const { removeOnComplete } = parsePayload(options);
        return removeOnComplete !== true && removeOnComplete !== 0;
      }),
    async lastFailures(count, keys) {
      const last = await keys.range(`${name}:failed`, 'zset', -count, -1);
      return await Promise.all(
        last.map(async ({ value, score }) => {
          return { atMs: score, reason: await keys.shortField(`${name}:${value}`, 'failedReason') };
        }),
      );
    },
    async readyAtMs(id, keys) {
      const job = await keys.fields(`${name}:${id}`, ['timestamp', 'opts', 'processedOn']);
      const [addedAtMs, triedAtMs = 0] = [numberIn(job[0]), numberIn(job[2])];
      // The field `delay` is reset when the job becomes due, but the options keep the delay.
      const delayMs = numberIn(parsePayload(job[1]).delay) ?? 0;
      return addedAtMs && Math.max(addedAtMs + delayMs, triedAtMs);
    },
  };
}

function bullMqQueue(name: ByteString): JobQueue {
  return {
    ...bullQueue(name),
    library: 'BullMQ',
    stores: keysBelow(name, BULLMQ_STORES),
    bookkeeping: keysBelow(name, BULLMQ_BOOKKEEPING),
    // Before version 5, an element `0:DELAY` in the list wakes a worker.
    idOf: (element) => (element.startsWith('0:') ? undefined : element),
    hasMarkers: true,
    isPaused: async (keys) => (await keys.fields(`${name}:meta`, ['paused']))[0] !== undefined,
    // The events outlive the jobs that `removeOnComplete` and `removeOnFail` delete.
    async outcomes(keys) {
      const events = await keys.lastEntries(`${name}:events`, MAX_EXAMINED_EVENTS);
      const lastId = (event: string) => events.find(({ value }) => value === event)?.id;
      return { success: lastId('completed'), failure: lastId('failed') };
    },
    oldestIn: (store, keys) =>
      store.type === 'zset' ? firstOfEachPriority(store.key, keys) : endsOf(store, keys),
  };
}

/**
 * Returns the id and the start time of each job without a lock, among the `count` oldest in `active`.
 * Bull moves a job there first, and then writes its lock and `processedOn` in one step.
 */
async function unlockedJobs(
  name: ByteString,
  active: ByteString,
  count: number,
  keys: KeyReader,
): Promise<string[]> {
  const jobs = (await keys.range(active, 'list', -count, -1)).map(async ({ value: id }) => {
    if ((await keys.string(`${name}:${id}:lock`)) !== undefined) return [];
    const [startedAt, endedAt] = await keys.fields(`${name}:${id}`, ['processedOn', 'finishedOn']);
    return startedAt === undefined || Number(endedAt) >= Number(startedAt)
      ? []
      : [`${id} ${startedAt}`];
  });
  return (await Promise.all(jobs)).flat();
}

/** Begins with the least urgent priority, whose jobs usually wait longest. */
async function firstOfEachPriority(key: ByteString, keys: KeyReader): Promise<ByteString[]> {
  const ids = (await keys.range(key, 'zset', 0, 0)).map(({ value }) => value);
  let [last] = await keys.range(key, 'zset', -1, -1);
  while (last !== undefined && ids.length < MAX_SAMPLED_PRIORITIES) {
    const lowestScore = Math.floor(last.score! / SCORE_PER_PRIORITY) * SCORE_PER_PRIORITY;
    const rank = await keys.countUpTo(key, lowestScore - 1);
    if (rank === 0) break;
    const [before, first] = await keys.range(key, 'zset', rank - 1, rank);
    if (first === undefined) break;
    ids.push(first.value);
    last = before;
  }
  return ids;
}

function keysBelow<Part extends { readonly name: string }>(
  queue: ByteString,
  parts: readonly Part[],
) {
  return parts.map((part) => ({ ...part, key: `${queue}:${part.name}` }));
}
