/**
 * The contract between the protocol and its storage.
 *
 * Reads are synchronous and see everything that was submitted, whether or not it is durable.
 * `submit` never blocks. Batches are atomic and ordered (D12): after a crash, a batch is either
 * complete or absent, and is never present without all earlier ones. Durability is reported as a
 * position: the number of the last batch that was fully written before a successful fdatasync
 * began.
 *
 * Every implementation must pass `storageContract` from `omnikv/testing`.
 */

import { AssertionError } from '../../../base/assert.ts';
import type { Configuration, Membership } from '../../../base/membership.ts';
import type { Ballot, LogIndex, Pid, StoragePosition } from './ballot.ts';

/** One change to a server's persistent state. */
export type StorageOperation<T> =
  /** Truncates the log at the absolute index `fromIdx` (at most its length), then appends. */
  | {
      readonly kind: 'appendOnPrefix';
      readonly fromIdx: LogIndex;
      readonly entries: readonly T[];
    }
  | { readonly kind: 'setPromise'; readonly ballot: Ballot }
  | { readonly kind: 'setAcceptedRound'; readonly ballot: Ballot }
  /** Records the highest ballot that has accompanied decided entries. */
  | { readonly kind: 'setDecidedRound'; readonly ballot: Ballot }
  | { readonly kind: 'setDecidedIdx'; readonly idx: LogIndex }
  /**
   * Records that a durable snapshot covers all entries below `snapshotIdx`, and that the entries
   * below `compactedIdx` may be removed. If the log is shorter than `snapshotIdx`, it becomes an
   * empty log that starts there; the two indices are equal in that case.
   */
  | {
      readonly kind: 'setSnapshot';
      readonly snapshotIdx: LogIndex;
      readonly compactedIdx: LogIndex;
    }
  /**
   * Records the new configuration after a stop sign is decided. All later promises and accepts
   * belong to it (M4).
   */
  | { readonly kind: 'setConfiguration'; readonly configuration: Configuration };

/** A non-empty list of operations that are applied in order and atomically. */
export type StorageBatch<T> = readonly StorageOperation<T>[];

/** A server's persistent state, other than the entries. */
export interface StoredState {
  readonly promise: Ballot;
  readonly acceptedRound: Ballot;
  readonly decidedRound: Ballot;
  /** Never greater than `acceptedIdx` once the storage is open. */
  readonly decidedIdx: LogIndex;
  readonly acceptedIdx: LogIndex;
  /** The recorded snapshot covers all entries below this index. 0 if there is no snapshot. */
  readonly snapshotIdx: LogIndex;
  /** The entries below this index have been removed. It is never greater than `snapshotIdx`. */
  readonly compactedIdx: LogIndex;
  /** The current configuration, or undefined if the members have never changed. */
  readonly configuration?: Configuration | undefined;
}

/** The state that a storage reports. One without snapshot support may omit `snapshotIdx`. */
export interface ReportedState extends Omit<StoredState, 'snapshotIdx'> {
  /** A number: the snapshot covers all entries below this index. 0 or absent if there is none. */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- Programs both omit it and read it as a number.
  readonly snapshotIdx?: any;
}

export function storedStateOf(storage: Pick<Storage<unknown>, 'state'>): StoredState {
  const state = storage.state();
  const { promise, acceptedRound, decidedRound, decidedIdx, acceptedIdx, compactedIdx } = state;
  return {
    promise,
    acceptedRound,
    decidedRound,
    decidedIdx,
    acceptedIdx,
    snapshotIdx: Number(state.snapshotIdx ?? 0),
    compactedIdx,
    configuration: state.configuration,
  };
}

/**
 * Checks what `entries` has returned for a non-empty range, because the storage may be a user's. An
 * extra entry could pass for a decided one, and a missing entry would shift all later ones on a follower.
 */
export function assertEntryCount(
  count: number,
  fromIdx: LogIndex,
  toIdx: LogIndex,
  maxBytes = Infinity,
): void {
  const maxCount = toIdx - fromIdx;
  if (count <= maxCount && count >= (maxBytes === Infinity ? maxCount : 1)) return;
  throw new AssertionError(
    `the storage returned ${count} entries for the range [${fromIdx}, ${toIdx}); ` +
      'if it is your own, test it with storageContract from omnikv/testing',
  );
}

/**
 * Tells a storage that the caller never changes the objects that it passes or gets, so that the
 * storage need not copy them. A storage may ignore this.
 */
export type Sharing = 'byReference';

/** The result of a flush. */
export type FlushOutcome =
  | { readonly kind: 'durable'; readonly position: StoragePosition }
  /** The disk can no longer be trusted, so the server must not send any more messages. */
  | { readonly kind: 'failed'; readonly error: Error };

/**
 * Stores a server's log and promise. `MemoryStorage` and `PersistentStorage` implement this
 * interface. In your own implementation, every batch up to `durablePosition` must survive a crash.
 */
export interface Storage<T> {
  /** True if an earlier process or instance has written a promise to this storage. */
  readonly isUsed: boolean;

  /** Returns the state after the last submitted batch, whether or not that is durable. */
  state(): ReportedState;

  /**
   * Records the server and membership that the data belongs to, or throws `OMNIKV_CONFIG_CHANGED`
   * if different ones are already recorded. It is called once, before the first `submit`. If a
   * storage lacks this method, the application is responsible for the check.
   */
  holdToMembership?(pid: Pid, membership: Membership, isJoining?: boolean): void;

  /**
   * Records the cluster that the data belongs to, or throws `OMNIKV_CONFIG_CHANGED` if another name
   * is already recorded. The name must be durable no later than the next batch. A server with a
   * `clusterName` calls this once, after `holdToMembership` and before the first `submit`. Without this
   * method, a server that starts on another cluster's data can replace the data of its peers.
   */
  holdToClusterName?(clusterName: string): void;

  /** What `setLogId` has recorded, in this run or an earlier one. */
  readonly logId?: string | undefined;

  /**
   * Records the identity that the cluster drew when it was founded. It must be durable when the call
   * returns. Servers with different identities ignore each other, whether or not they have a name.
   */
  setLogId?(logId: string): void;

  /**
   * Whether the snapshot at `snapshotIdx` is stored. Only storages that keep snapshots have this.
   */
  hasSnapshot?(snapshotIdx: LogIndex): boolean;

  /**
   * Returns the entries in [fromIdx, toIdx). It returns fewer if they would exceed `maxBytes`, but
   * at least one unless the range is empty. Throws a RangeError outside [compactedIdx,
   * acceptedIdx].
   */
  entries(fromIdx: LogIndex, toIdx: LogIndex, maxBytes?: number, sharing?: Sharing): readonly T[];

  /** Returns the entry's encoded size, which size limits use. Throws `OMNIKV_INVALID_ENTRY`. */
  sizeOf(entry: T): number;

  /**
   * Returns a copy that shares no mutable memory with `entry`. Without this method, the library
   * copies the kinds of value that `MemoryStorage` copies by default, and passes other instances as they are.
   */
  copyEntry?(entry: T): T;

  /** Makes the batch visible to reads and queues it for writing. Returns its position: 1, 2, 3 … */
  submit(batch: StorageBatch<T>, sharing?: Sharing): StoragePosition;

  /** The position of the last durable batch, initially 0. */
  readonly durablePosition: StoragePosition;

  /**
   * Set permanently once a flush has failed. After that, `submit` throws and nothing is written.
   */
  readonly failure: Error | undefined;

  /**
   * Starts one write and one fdatasync for everything submitted so far. If a flush is in progress,
   * the new one starts when that ends. `done` is called exactly once, possibly synchronously.
   */
  startFlush(done: (outcome: FlushOutcome) => void): void;

  /**
   * Like `startFlush`, but returns a promise of the durable position. Rejects if the disk fails.
   */
  flush(): Promise<StoragePosition>;

  /** Makes everything durable and releases the data directory. */
  close(): Promise<void>;
}
