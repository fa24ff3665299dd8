/**
 * Derives from the log alone which jobs an undo carries, and in which order. Every run of the command
 * therefore has the same plan, and a position in it can record the progress (G95).
 */

import { createHash } from 'node:crypto';

import type { ByteString } from '../../base/codec/byte-string.js';
import { timeLeftMs } from '../../logic/kv/model/expiry.js';
import { isCollection } from '../../logic/kv/redis/model/values.js';
import type { Job } from '../job-queues/index.js';
import { keysOfState, type State } from './job-keys.js';
import { listJobs, type Counter, type Listing } from './list-jobs.js';
import { findOwnKeys } from './own-keys.js';
import { sortJobs, type NewerJob, type Restored } from './sort-jobs.js';

/** Some databases as they were before an entry, which is a flush or the exchange. */
export interface Source {
  readonly index: number;
  readonly databases: readonly number[];
}

/** A key that belongs to one job. */
export interface OwnKey {
  readonly key: ByteString;
  readonly command: 'HSET' | 'RPUSH';
  readonly words: readonly ByteString[];
  readonly ttlMs: number | undefined;
}

export interface PlannedJob extends NewerJob {
  readonly keys: readonly OwnKey[];
}

export interface CarryingPlan {
  /** Oldest first. */
  readonly sources: readonly (Source & Listing)[];
  /** All newer jobs, also those that are not carried. */
  readonly jobs: readonly PlannedJob[];
  /** The highest value that each counter of ids has had in a source. */
  readonly counters: readonly Counter[];
  /** Differs if another release of omnikv would plan differently. */
  readonly digest: string;
}

export function listState(state: State, databases: readonly number[]): Promise<Listing> {
  return listJobs(databases.map((db) => keysOfState(state, db)));
}

/** `replay` returns the state before an entry. Only one of the sources is in memory at a time. */
export async function planCarrying(
  restored: Restored,
  sources: readonly Source[],
  replay: (index: number) => Promise<State>,
): Promise<CarryingPlan> {
  const listings: Listing[] = [];
  const ownKeys = new Map<Job, readonly OwnKey[]>();
  const counters = new Map<string, Counter>();
  for (const { index, databases } of sources) {
    const state = await replay(index);
    const keys = databases.map((db) => keysOfState(state, db));
    const listing = await listJobs(keys);
    const owners = await findOwnKeys(listing.jobs, keys, restored.state);
    listings.push({ ...listing, jobs: [...owners.keys()] });
    for (const [job, names] of owners) ownKeys.set(job, readKeys(job.db, names, state));
    for (const counter of listing.counters) {
      const id = `${counter.db} ${counter.key}`;
      if (counter.value >= (counters.get(id)?.value ?? 0)) counters.set(id, counter);
    }
  }
  const jobs = sortJobs(restored, listings).map((each) => ({
    ...each,
    keys: ownKeys.get(each.job)!,
  }));
  const digest = createHash('sha1').update(JSON.stringify([...counters.keys()]));
  for (const { job, source, fate } of jobs)
    digest.update(JSON.stringify([source, job.db, job.store.key, job.id, fate]));
  return {
    sources: sources.map((source, at) => ({ ...source, ...listings[at]! })),
    jobs,
    counters: [...counters.values()],
    digest: digest.digest('hex'),
  };
}

function readKeys(db: number, names: readonly ByteString[], { store, nowMs }: State): OwnKey[] {
  return names.flatMap((key): OwnKey[] => {
    const entry = store.redis.database(db).get(key);
    const value = entry?.value;
    if (!isCollection(value)) return [];
    const ttlMs = timeLeftMs(entry!.expiry, nowMs);
    if (value.type === 'hash')
      return [{ key, command: 'HSET', words: [...value.entries()].flat(), ttlMs }];
    return value.type === 'list'
      ? [{ key, command: 'RPUSH', words: [...value.range(0, value.size)], ttlMs }]
      : [];
  });
}
