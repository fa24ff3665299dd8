/**
 * Derives from the log alone which jobs an undo carries, and in which order. Every run of the command
 * therefore has the same plan, and a position in it can record the progress (G95).
 */

import { createHash } from 'node:crypto';

import type { ByteString } from '../../../core/base/codec/byte-string.ts';
import { isCollection } from '../../../core/store/kv/redis/model/values.ts';
import { stringIn, type Job } from '../../queues/job-queues/index.ts';
import { keysOfState, ttlIn, type State } from './job-keys.ts';
import { listJobs, type Counter, type Listing } from './list-jobs.ts';
import { findOwnKeys, type KeyName } from './own-keys.ts';
import { sortJobs, type Fate, type NewerJob, type Restored } from './sort-jobs.ts';

/** Some databases as they were before an entry, which is a flush or the exchange. */
export interface Source {
  readonly index: number;
  readonly databases: readonly number[];
}

/** A key that belongs to one job. */
export interface OwnKey extends KeyName {
  readonly command: 'SET' | 'HSET' | 'RPUSH';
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
  /** The digest of the plan of 0.7.0, which has the same jobs in the same order, but no idle counters. */
  readonly formerDigest: string;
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
  for (const { index, databases } of sources) {
    const state = await replay(index);
    const keys = databases.map((db) => keysOfState(state, db));
    const listing = await listJobs(
      keys,
      [restored, ...listings].flatMap(({ queues }) => queues),
    );
    const owners = await findOwnKeys(listing.jobs, keys, restored.state);
    listings.push({ ...listing, jobs: [...owners.keys()] });
    for (const [job, names] of owners) ownKeys.set(job, readKeys(job.db, names, state));
  }
  const jobs = sortJobs(restored, listings).map((each) => ({
    ...each,
    keys: ownKeys.get(each.job)!,
  }));
  const all = listings.flatMap((listing) => listing.counters);
  const busy = highestOf(all.filter(({ isIdle }) => !isIdle));
  // The idle counters come last, so that the others have the same positions as in a record of 0.7.0.
  const counters = highestOf([...busy, ...all.filter(({ isIdle }) => isIdle)]);
  return {
    sources: sources.map((source, at) => ({ ...source, ...listings[at]! })),
    jobs,
    counters,
    digest: digestOf(counters, jobs, ({ fate }) => fate),
    formerDigest: digestOf(busy, jobs, ({ fate, losesState }) => (losesState ? 'carried' : fate)),
  };
}

function highestOf(counters: readonly Counter[]): Counter[] {
  const highest = new Map<string, Counter>();
  for (const counter of counters) {
    const id = `${counter.db} ${counter.key}`;
    if (counter.value >= (highest.get(id)?.value ?? 0)) highest.set(id, counter);
  }
  return [...highest.values()];
}

function digestOf(
  counters: readonly Counter[],
  jobs: readonly NewerJob[],
  fateOf: (job: NewerJob) => Fate,
): string {
  const digest = createHash('sha1').update(
    JSON.stringify(counters.map(({ db, key }) => `${db} ${key}`)),
  );
  for (const each of jobs) {
    const { job, source } = each;
    digest.update(JSON.stringify([source, job.db, job.store.key, job.id, fateOf(each)]));
  }
  return digest.digest('hex');
}

function readKeys(db: number, names: readonly KeyName[], state: State): OwnKey[] {
  return names.flatMap(({ key, isForeign = false }): OwnKey[] => {
    const written = (command: OwnKey['command'], words: readonly ByteString[]): OwnKey[] => [
      { key, isForeign, command, words, ttlMs: ttlIn(state, db, key) },
    ];
    const value = state.store.redis.database(db).get(key)?.value;
    if (!isCollection(value)) return isForeign ? written('SET', [stringIn(state, db, key)!]) : [];
    if (value.type === 'hash') return written('HSET', [...value.entries()].flat());
    return value.type === 'list' ? written('RPUSH', [...value.range(0, value.size)]) : [];
  });
}
