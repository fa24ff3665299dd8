/** What an undo knows about a job, and what it needs to know about each library to carry one. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { Arguments } from '../../../redis/engine/model/command.ts';
import type { Candidate, JobQueue, JobStore } from './declaration.ts';
import type { KeyReader } from './key-reader.ts';

/** Why a job is not carried. */
export type Obstacle =
  | 'flow'
  | 'scheduler'
  | 'deduplicated'
  | 'rateLimited'
  | 'idTaken'
  | 'unacked'
  | 'otherKeys'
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
  /**
   * Equal for two jobs that stand for the same work, such as those with one chosen id, or of one scheduler.
   * Undefined if the id links no second job to this one.
   */
  readonly work?: string | undefined;
  /** Links jobs as `work` does, whatever their ids are. */
  readonly deduplicationKey?: string | undefined;
  readonly obstacle?: Obstacle | undefined;
  /** The obstacle that applies only if the undo removes the state of a flow, to which the job may belong. */
  readonly flowObstacle?: Obstacle | undefined;
  /** Whether the undo removes a key that is named after the job, and cannot be carried. */
  readonly losesKey?: boolean;
  /** Whether the id comes from the queue's counter, which a flush resets. */
  readonly hasCountedId?: boolean;
  /** Lower numbers run first. Undefined if the library keeps no priority beside the queue. */
  readonly priority?: number;
}

/** A job that has not ended. */
export interface Job extends StoredJob, JobFacts {}

/** The keys of one database, either in the cluster or in an earlier state. */
export interface JobKeys extends KeyReader {
  readonly db: number;
  readonly candidates: () => Promise<readonly Candidate[]>;
  /** Whether any of the keys exists. */
  readonly has: (...keys: readonly ByteString[]) => Promise<boolean>;
  /** Returns the wanted keys of a type. The cluster's reader omits them, because a scan takes long. */
  readonly namesOf: (
    type: 'hash' | 'set',
    isWanted: (key: ByteString) => boolean,
  ) => readonly ByteString[];
  /** Whether the key is missing, or is a string or a hash that is small enough to be written with a job. */
  readonly isPortable: (key: ByteString) => Promise<boolean>;
  /** Yields the names of all keys in pages. */
  readonly scan: () => AsyncIterable<readonly ByteString[]>;
}

/** A string, a field or an element that an entry of the log has stored. */
export interface Write {
  readonly key: ByteString;
  readonly type: 'string' | 'hash' | 'list' | 'zset';
  readonly field?: ByteString;
  readonly value: ByteString;
}

/** The evidence that a producer has added a job for some work, or that a worker has taken one. */
export interface Use {
  readonly work: string;
  readonly hasStarted: boolean;
}

/** A key that must be missing or have this type when a job is written. */
export type Guard = readonly [key: ByteString, type: 'none' | 'list' | 'set' | 'zset' | 'hash'];

export interface Carrier {
  /** The end of a list from which the workers take jobs. */
  readonly takesFrom: 'head' | 'tail';
  readonly inspect: (job: StoredJob, keys: JobKeys) => JobFacts | Promise<JobFacts>;
  /** Sees every write since the flush, so it should dismiss those of other programs cheaply. */
  readonly useIn: (write: Write) => Use | undefined;
  /** Whether a job can pass through this list, and run, without being written to any other key. */
  readonly isOnlyTrace?: (list: ByteString) => boolean;
  /** Whether the key counts the jobs of a flow. It can be in another database than those jobs. */
  readonly isFlowState?: (key: ByteString) => boolean;
  /** Whether the key registers queues, and so shows that the library is in use while they are empty. */
  readonly isRegistry?: (key: ByteString) => boolean;
  /** Set if a job's result is a key of its own, in any database. */
  readonly results?: {
    readonly idIn: (key: ByteString) => ByteString | undefined;
    /** Returns the queue of a write in which `useIn` has found a job. */
    readonly queueOf: (write: Write) => JobQueue;
    /** A result does not name its queue, so this one stands in if no other is known. */
    readonly defaultQueue: JobQueue;
  };
  /** Returns the queue that a key's name suggests. If its counter exists, it is a queue without jobs. */
  readonly idleQueueOf?: (key: ByteString) => JobQueue | undefined;
  /** The field of a job's hash that says when it was added, which tells two jobs with one id apart. */
  readonly addedAtField?: ByteString;
  /** Whether the hash with these fields is a job of the queue. Absent if the hash's name tells that. */
  readonly isOwner?: (
    queue: JobQueue,
    fieldOf: (name: string) => ByteString | undefined,
  ) => boolean;
  /** Finds the lists of queues that are empty, and therefore no keys. */
  readonly findEmptied?: (keys: JobKeys) => Promise<ByteString[]>;
  /** Finds the jobs that a worker has taken, and that are in no key of the queue yet. */
  readonly findTaken?: (
    queue: JobQueue,
    known: readonly Job[],
    keys: JobKeys,
  ) => Promise<StoredJob[]>;
  /** The string that counts the ids. */
  readonly counterOf?: (queue: JobQueue) => ByteString;
  /** The hashes and lists that are carried with a job, besides its own hash. They need not exist. */
  readonly sideKeysOf?: (job: Job) => readonly ByteString[];
  /**
   * Classifies a further key whose name contains a job's random id. A `carried` key is a hash that goes
   * with the job, and the job runs correctly without a `record`. Absent if the library has no random ids.
   */
  readonly roleOf?: (key: ByteString, job: Job) => 'carried' | 'record' | 'unknown';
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
