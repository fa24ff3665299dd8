/** Explains the elements of an opened key that belongs to a job queue: their jobs and their times. */

import {
  recogniseQueues,
  timeFieldsOfJob,
  type JobQueue,
  type JobStore,
  type KeyReader,
} from '../../features/queues/job-queues/index.ts';
import type { Exchange } from '../../features/redis/key-readers/index.ts';
import { clusterKeys } from '../../features/queues/survey/index.ts';
import { type MeasuredKey } from '../../features/redis/key-readers/measure-keys.ts';
import { type Element } from '../../features/redis/key-readers/elements.ts';
import type { JobNote } from './key-listing.ts';

const TIME_LABELS = { due: 'due', end: 'ended', expiry: 'expires' } as const;

/** Returns a note for each element, or undefined for a key of no known library. */
export async function jobNotesOf(
  exchange: Exchange,
  { db, key, type }: MeasuredKey,
  elements: readonly Element[],
): Promise<JobNote[] | undefined> {
  const keys = clusterKeys(exchange, db);
  if (type === 'hash') {
    const fields = await timeFieldsOfJob(key, keys);
    if (fields.length === 0) return undefined;
    return elements.map(([field, value]) =>
      fields.includes(field!) ? timeNote(Number(value)) : {},
    );
  }
  if (type !== 'list' && type !== 'zset') return undefined;
  const [queue] = (await recogniseQueues([{ key, type }], keys)).queues;
  const store = queue?.stores.find((each) => each.key === key);
  if (queue === undefined || store === undefined) return undefined;
  return await Promise.all(elements.map((element) => noteOf(queue, store, element, keys)));
}

async function noteOf(
  { jobKeyPrefix, idOf, readyAtMs }: JobQueue,
  { state, time }: JobStore,
  [value = '', score]: Element,
  keys: KeyReader,
): Promise<JobNote> {
  const id = jobKeyPrefix === undefined ? undefined : await idOf(value, keys);
  const link = id === undefined ? {} : { jobKey: jobKeyPrefix! + id };
  if (time) return { ...link, ...timeNote(Number(score) / time.scorePerMs, TIME_LABELS[time.of]) };
  if (state !== 'waiting') return link;
  return { ...link, ...timeNote(await readyAtMs?.(value, keys), 'waiting since') };
}

/** A library writes a negative or an infinite number for "never". */
function timeNote(atMs = 0, label = ''): JobNote {
  return atMs > 0 && !Number.isNaN(new Date(atMs).getTime()) ? { time: { atMs, label } } : {};
}
