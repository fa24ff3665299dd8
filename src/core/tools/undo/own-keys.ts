/** Finds the keys in which a newer job has state, so that it is carried with all of them or not at all (G97). */

import type { ByteString } from '../../base/codec/byte-string.js';
import { carrierOf, type Job, type JobKeys } from '../job-queues/index.js';
import type { KeyPlace } from '../redis-transfer/index.js';
import { hasKey, type State } from './job-keys.js';
import { hashOf } from './list-jobs.js';

/** A UUID or a long word. A shorter id could be part of a key's name by chance. */
const RANDOM_ID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|[\da-z]{24,}/gi;

/**
 * Returns the jobs in their order, each with the names of the keys to carry. Plugins and applications name
 * keys after a job's id too. If the undo removes such a key, whose meaning is unknown, the job gets an obstacle.
 */
export async function findOwnKeys(
  jobs: readonly Job[],
  databases: readonly JobKeys[],
  restored: State,
): Promise<Map<Job, ByteString[]>> {
  const isSearched = ({ queue, obstacle }: Job): boolean =>
    obstacle === undefined && carrierOf(queue).roleOf !== undefined;
  const named = await findNamedAfter(jobs.filter(isSearched), databases);
  return new Map(
    jobs.map((job): [Job, ByteString[]] => {
      const { sideKeysOf, roleOf } = carrierOf(job.queue);
      const own = [hashOf(job) ?? [], sideKeysOf?.(job) ?? []].flat();
      for (const { db, key } of isSearched(job) ? named.get(job.id)! : []) {
        if (db === job.db && own.includes(key)) continue;
        const role = roleOf!(key, job);
        if (role === 'carried' && db === job.db) own.push(key);
        else if (role !== 'record' && !hasKey(restored, db, key))
          return [{ ...job, obstacle: 'otherKeys' }, []];
      }
      return [job, own];
    }),
  );
}

async function findNamedAfter(
  jobs: readonly Job[],
  databases: readonly JobKeys[],
): Promise<Map<ByteString, KeyPlace[]>> {
  const named = new Map<ByteString, KeyPlace[]>(jobs.map(({ id }) => [id, []]));
  for (const { db, scan } of jobs.length === 0 ? [] : databases) {
    for await (const page of scan()) {
      for (const key of page)
        for (const id of key.match(RANDOM_ID) ?? []) named.get(id)?.push({ db, key });
    }
  }
  return named;
}
