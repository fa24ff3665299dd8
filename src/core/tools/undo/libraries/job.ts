/** What an undo knows about a job, and what it needs to know about each library to carry one. */

import type { ByteString } from '../../../base/codec/byte-string.js';
import type { Arguments } from '../../../logic/redis-commands/model/command.js';
import type { Candidate, JobQueue, JobStore, KeyReader } from '../../job-queues/index.js';

/** Why a job is not carried. */
export type Obstacle =
  | 'flow'
  | 'scheduler'
  | 'deduplicated'
  | 'rateLimited'
  | 'idTaken'
  | 'unacked'
  | 'unknownLayout';

/** An element of one of a queue's keys. */
export interface StoredJob {
  readonly db: number;
  readonly queue: JobQueue;
  readonly store: JobStore;
  readonly element: ByteString;
  /** Undefined in a list. */
  readonly score: number | undefined;
  readonly id: ByteString;
}

export interface JobFacts {
  /** Equal for the same job in two states of a database, whichever key holds it. */
  readonly identity: string;
  readonly obstacle?: Obstacle | undefined;
  /** Whether the id comes from the queue's counter, which a flush resets. */
  readonly hasCountedId?: boolean;
  /** Lower numbers run first. Undefined if the library keeps no priority beside the queue. */
  readonly priority?: number;
}

/** A job that has not ended. */
export interface Job extends StoredJob, JobFacts {}

/** The keys of one database, either in the cluster or in a state of its archive. */
export interface JobKeys extends KeyReader {
  readonly db: number;
  readonly candidates: () => Promise<readonly Candidate[]>;
  /** Whether any of the keys exists. */
  readonly has: (...keys: readonly ByteString[]) => Promise<boolean>;
  /** Returns the hashes with this prefix. The cluster's reader omits them, because a scan takes long. */
  readonly hashesUnder: (prefix: ByteString) => readonly ByteString[];
}

/** A key that must be missing or have this type when a job is written. */
export type Guard = readonly [key: ByteString, type: 'none' | 'list' | 'set' | 'zset' | 'hash'];

export interface Carrier {
  /** The end of a list from which the workers take jobs. */
  readonly takesFrom: 'head' | 'tail';
  readonly inspect: (job: StoredJob, keys: JobKeys) => JobFacts | Promise<JobFacts>;
  /** Finds the jobs that a worker has taken, and that are in no key of the queue yet. */
  readonly findTaken?: (
    queue: JobQueue,
    known: readonly Job[],
    keys: JobKeys,
  ) => Promise<StoredJob[]>;
  /** The string that counts the ids. */
  readonly counterOf?: (queue: JobQueue) => ByteString;
  /** What follows the name of a job's hash in the names of its other keys. */
  readonly suffixes?: readonly ByteString[];
  /** The keys that `enqueue` writes. */
  readonly guardsOf: (job: Job) => readonly Guard[];
  /** Returns the commands that put jobs of one queue behind the waiting ones. Their hashes exist by then. */
  readonly enqueue: (jobs: readonly Job[]) => Arguments[];
}

/** Adds a job to the same key in which it was, behind the jobs that the workers take from `takesFrom`. */
export function putBack(
  { store, element, score }: Job,
  takesFrom: Carrier['takesFrom'],
): Arguments {
  if (store.type === 'zset') return ['ZADD', store.key, String(score), element];
  return [takesFrom === 'head' ? 'RPUSH' : 'LPUSH', store.key, element];
}
