/**
 * The Storage contract: what the protocol needs of a disk.
 *
 * Reads are synchronous and see everything that was submitted, durable or not. `submit` never
 * waits. One batch is one atomic unit (D12): after a crash all of it is there or none of it, and a
 * later batch never without the earlier ones. What is durable is told by position: the number of
 * the last batch that was fully written before a successful fdatasync was called.
 *
 * Every implementation passes `test/contract/storage-contract.ts`.
 */

import type { Configuration, Membership } from '../../membership.js';
import type { Ballot, LogIndex, Pid, StoragePosition } from './ballot.js';

/** One change of what a server must remember. */
export type StorageOperation<T> =
  /** Cuts the log at `fromIdx` (an absolute index, at most the length), then appends. */
  | {
      readonly kind: 'appendOnPrefix';
      readonly fromIdx: LogIndex;
      readonly entries: readonly T[];
    }
  | { readonly kind: 'setPromise'; readonly ballot: Ballot }
  | { readonly kind: 'setAcceptedRound'; readonly ballot: Ballot }
  /** The highest ballot that decided entries came with. */
  | { readonly kind: 'setDecidedRound'; readonly ballot: Ballot }
  | { readonly kind: 'setDecidedIdx'; readonly idx: LogIndex }
  /**
   * A snapshot is on the disk, and stands for all entries below `snapshotIdx`. Those below
   * `compactedIdx` may be removed. A log that is shorter is empty at `snapshotIdx` from now on, and
   * then both are equal.
   */
  | {
      readonly kind: 'setSnapshot';
      readonly snapshotIdx: LogIndex;
      readonly compactedIdx: LogIndex;
    }
  /** Its stop sign is decided: all that is promised and accepted from now on is of this configuration (M4). */
  | { readonly kind: 'setConfiguration'; readonly configuration: Configuration };

/** Never empty. Applied in order, all or nothing. */
export type StorageBatch<T> = readonly StorageOperation<T>[];

/** What a server remembers beside the entries. */
export interface StoredState {
  readonly promise: Ballot;
  readonly acceptedRound: Ballot;
  readonly decidedRound: Ballot;
  /** After opening never more than `acceptedIdx`. */
  readonly decidedIdx: LogIndex;
  readonly acceptedIdx: LogIndex;
  /** The log names a snapshot of all entries below; 0: none. */
  readonly snapshotIdx: LogIndex;
  /** Entries below are gone. Never above `snapshotIdx`, so the snapshot has them. */
  readonly compactedIdx: LogIndex;
  /** The one in force; undefined until the members have changed for the first time. */
  readonly configuration?: Configuration | undefined;
}

/** The state that a storage reports. A storage that knows nothing of snapshots may omit `snapshotIdx`. */
export interface ReportedState extends Omit<StoredState, 'snapshotIdx'> {
  /** A number: the log names a snapshot of all entries below this index. 0 or absent if there is none. */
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

/** How a flush has ended. */
export type FlushOutcome =
  | { readonly kind: 'durable'; readonly position: StoragePosition }
  /** The disk cannot be trusted any more: nothing may leave this server from now on. */
  | { readonly kind: 'failed'; readonly error: Error };

/**
 * Where a server keeps its log and its promises. `MemoryStorage` and `PersistentStorage` are ready to use;
 * for one of your own, all that is submitted must survive as far as `durablePosition` says.
 */
export interface Storage<T> {
  /** True if an earlier process, or an earlier instance, has written a promise. */
  readonly isUsed: boolean;

  /** What was submitted last, durable or not. */
  state(): ReportedState;

  /**
   * Remembers what the data is written under, before anything is promised, and throws
   * `OMNIKV_CONFIG_CHANGED` if it was another server or another membership. Called once, before
   * the first `submit`. A storage without it leaves this to its owner.
   */
  holdToMembership?(pid: Pid, membership: Membership, isJoining?: boolean): void;

  /** For a storage that keeps the snapshots itself: whether that of all entries below `snapshotIdx` is there. */
  hasSnapshot?(snapshotIdx: LogIndex): boolean;

  /**
   * Entries [fromIdx, toIdx), or fewer if they would take more than `maxBytes`, but at least one
   * unless the range is empty. Throws a RangeError outside [compactedIdx, acceptedIdx].
   */
  entries(fromIdx: LogIndex, toIdx: LogIndex, maxBytes?: number): readonly T[];

  /** The bytes of an entry, by which limits are kept. Throws `OMNIKV_INVALID_ENTRY`. */
  sizeOf(entry: T): number;

  /**
   * Returns a copy that shares no mutable memory with `entry`. A storage that has this method also returns copies from
   * `entries`. Without it, the library copies entries itself, in the way that `MemoryStorage` does by default.
   */
  copyEntry?(entry: T): T;

  /** Applies the batch to what reads see and queues it for the disk. Positions are 1, 2, 3 … */
  submit(batch: StorageBatch<T>): StoragePosition;

  /** The last position that is durable; 0 at first. */
  readonly durablePosition: StoragePosition;

  /** Set for ever once a flush has failed; then `submit` throws and nothing is written. */
  readonly failure: Error | undefined;

  /**
   * Starts one write and one fdatasync for everything submitted so far. If a flush is under way,
   * the next one starts when it ends. `done` is called once: later, or within this call if the disk
   * was quick.
   */
  startFlush(done: (outcome: FlushOutcome) => void): void;

  /** The same as a promise, for owners that are not in a hurry. Rejects if the disk has failed. */
  flush(): Promise<StoragePosition>;

  /** Makes everything durable and gives the data directory back. */
  close(): Promise<void>;
}
