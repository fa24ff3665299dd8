/** How a job library declares its keys. `libraries.ts` lists the declarations. */

import type { ByteString } from '../../../../core/base/codec/byte-string.ts';
import type { KeyReader, MessageReader, WorkerReader } from './key-reader.ts';

export type LibraryName = 'BullMQ' | 'Bull' | 'Celery' | 'Sidekiq' | 'RQ' | 'Laravel';

/** A `blocked` job waits for other jobs. A `running` one has been handed to a worker. */
export type JobState =
  | 'waiting'
  | 'delayed'
  | 'blocked'
  | 'running'
  | 'failed'
  | 'completed'
  | 'canceled';

/** A list, a sorted set or a stream. */
export interface Candidate {
  readonly key: ByteString;
  readonly type: 'list' | 'zset' | 'stream';
}

/** A key whose elements are the jobs of one state. The key need not exist. */
export interface JobStore extends Candidate {
  readonly type: 'list' | 'zset';
  /** The library's word for the key, such as `wait` or `priority 3`. */
  readonly name: ByteString;
  readonly state: JobState;
  /** Set if a score is the Unix time at which the job is due, has ended, or leaves the key. */
  readonly time?: { readonly of: 'due' | 'end' | 'expiry'; readonly scorePerMs: number };
}

export interface Failure {
  /** The Unix time. */
  readonly atMs: number | undefined;
  readonly reason: ByteString | undefined;
}

/** Each value changes when a job ends in that way, and is undefined if no such job is on record. */
export interface Outcomes {
  readonly success: string | undefined;
  readonly failure: string | undefined;
}

export interface JobQueue {
  readonly library: LibraryName;
  /** The queue's main key, or the prefix of its keys without the last colon. */
  readonly name: ByteString;
  /** No job is in two of these. */
  readonly stores: readonly JobStore[];
  /** The keys that the library keeps beside the jobs, such as an index or a log of events. */
  readonly bookkeeping: readonly (Candidate & { readonly name: ByteString })[];
  /** Set if the elements are ids, and each job is the hash with this prefix and its id. */
  readonly jobKeyPrefix?: ByteString;
  /** Returns the id of the job that an element of a store stands for, or undefined if it is no job. */
  readonly idOf: (
    element: ByteString,
    keys: KeyReader,
  ) => ByteString | undefined | Promise<ByteString | undefined>;
  /** Whether an element of a list can be a marker, for which `idOf` returns undefined. */
  readonly hasMarkers?: boolean;

  // The others are absent if the library does not record the fact, or if the stores tell it.

  readonly isPaused?: (keys: KeyReader) => Promise<boolean>;
  /** Returns the Unix time since which an element of a waiting store has been ready to run. */
  readonly readyAtMs?: (
    element: ByteString,
    keys: KeyReader,
  ) => number | undefined | Promise<number | undefined>;
  /** Returns the elements of a waiting store among which the oldest is. By default, these are its ends. */
  readonly oldestIn?: (store: JobStore, keys: KeyReader) => Promise<readonly ByteString[]>;
  readonly countRunning?: (keys: KeyReader) => Promise<number>;
  /** Counts the jobs of a running store whose worker has let its lock or its lease expire. */
  readonly countStalled?: (store: JobStore, nowMs: number, keys: KeyReader) => Promise<number>;
  /** Whether a worker that is probably alive holds one of the queue's jobs. */
  readonly isWorkedOn?: (nowMs: number, keys: KeyReader) => Promise<boolean>;
  readonly isRateLimited?: (keys: KeyReader) => Promise<boolean>;
  /**
   * For a library that does not record its pauses: whether a queue from which no job is taken may
   * still have a live worker. If the result is undefined, `isWorkedOn` decides.
   */
  readonly mayHaveWorker?: (nowMs: number, keys: WorkerReader) => Promise<boolean | undefined>;
  /** Returns undefined if a success would leave no trace, so that any failure would look like an outage. */
  readonly outcomes?: (keys: WorkerReader) => Promise<Outcomes | undefined>;
  /** Returns at most `count` of the latest failures, in any order. */
  readonly lastFailures?: (count: number, keys: MessageReader) => Promise<readonly Failure[]>;
  readonly countFailedSince?: (sinceMs: number, keys: KeyReader) => Promise<number>;
}

/**
 * Returns the queue to which a key belongs, if what the library has written proves it. A name alone
 * proves nothing. `bookkeeping` stands for a key of the library that is no part of a queue's row.
 *
 * The evidence must also exist after a flush, so it cannot be only what a process writes at its start.
 */
export type Recogniser = (
  found: Candidate,
  keys: KeyReader,
) => Promise<JobQueue | 'bookkeeping' | undefined>;
