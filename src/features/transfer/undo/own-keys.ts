/** Finds the keys in which a newer job has state, so that it is carried with all of them or not at all (G97). */

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { carrierOf, type Job, type JobKeys } from '../../queues/job-queues/index.ts';
import type { KeyPlace } from '../../redis/key-readers/index.ts';
import { hasKey, type State } from './job-keys.ts';
import { hashOf } from './list-jobs.ts';

/** A UUID or a long word. A shorter id could be part of a key's name by chance. */
const RANDOM_ID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|[\da-z]{24,}/gi;

export interface KeyName {
  readonly key: ByteString;
  /** Set for a key of unknown meaning. Others may use it too, so it is never overwritten or removed. */
  readonly isForeign?: boolean;
}

type NamedKey = KeyPlace & { readonly isPortable: boolean };

/**
 * Returns the jobs in their order, each with the keys to carry. Plugins and applications name keys after
 * a job's id too. If the undo removes such a key, and it cannot be carried, the job is marked.
 */
export async function findOwnKeys(
  jobs: readonly Job[],
  databases: readonly JobKeys[],
  restored: State,
): Promise<Map<Job, KeyName[]>> {
  const isSearched = ({ queue, obstacle }: Job): boolean =>
    obstacle === undefined && carrierOf(queue).roleOf !== undefined;
  const named = await findNamedAfter(jobs.filter(isSearched), databases);
  return new Map(
    jobs.map((job): [Job, KeyName[]] => {
      const { sideKeysOf, roleOf } = carrierOf(job.queue);
      const own: KeyName[] = [hashOf(job) ?? [], sideKeysOf?.(job) ?? []]
        .flat()
        .map((key) => ({ key }));
      let losesKey = false;
      for (const { db, key, isPortable } of isSearched(job) ? named.get(job.id)! : []) {
        if (db === job.db && own.some((each) => each.key === key)) continue;
        const role = roleOf!(key, job);
        if (role === 'carried' && db === job.db) own.push({ key });
        else if (role === 'record' || hasKey(restored, db, key)) continue;
        else if (isPortable && db === job.db) own.push({ key, isForeign: true });
        else losesKey = true;
      }
      return [losesKey ? { ...job, losesKey } : job, own];
    }),
  );
}

async function findNamedAfter(
  jobs: readonly Job[],
  databases: readonly JobKeys[],
): Promise<Map<ByteString, NamedKey[]>> {
  const named = new Map<ByteString, NamedKey[]>(jobs.map(({ id }) => [id, []]));
  for (const { db, scan, isPortable } of jobs.length === 0 ? [] : databases) {
    for await (const page of scan()) {
      const found = page.flatMap((key) =>
        (key.match(RANDOM_ID) ?? []).filter((id) => named.has(id)).map((id) => ({ id, key })),
      );
      const portable = await Promise.all(found.map(({ key }) => isPortable(key)));
      for (const [at, { id, key }] of found.entries())
        named.get(id)!.push({ db, key, isPortable: portable[at]! });
    }
  }
  return named;
}
