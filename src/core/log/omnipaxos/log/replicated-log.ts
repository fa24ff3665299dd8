/**
 * The persistent state of one server: its promise, rounds and log. This class is the only writer of
 * the storage.
 *
 * Each method that writes submits exactly one batch, so related changes are atomic (P4, D12). The
 * in-memory state runs ahead of the disk. A message that depends on a write is therefore tagged
 * with a storage position, and held until that position is durable (P0).
 *
 * Invariants: decidedIdx ≤ acceptedIdx; promise ≥ acceptedRound; and decidedIdx, promise and
 * acceptedRound never decrease.
 */

import { assert } from '../../../base/assert.ts';
import { Fifo } from '../../../base/fifo.ts';
import { MAX_INFLIGHT_BYTES } from '../../../base/limits.ts';
import type { Configuration } from '../../../base/membership.ts';
import {
  ZERO_BALLOT,
  ballotsEqual,
  compareBallots,
  FIRST_N,
  formatBallot,
  maxBallot,
  type Ballot,
  type LogIndex,
  type Pid,
  type StoragePosition,
} from '../model/ballot.ts';
import type { LogExtent, LogSlice, SnapshotInfo } from '../model/messages.ts';
import type { LogWatcher } from '../model/options.ts';
import type { StopSign, StopSigns } from '../model/stop-sign.ts';
import {
  assertEntryCount,
  storedStateOf,
  type Storage,
  type StorageBatch,
  type StorageOperation,
} from '../model/storage-port.ts';
import { UndecidedSizes } from './undecided-sizes.ts';

/** Entries with their encoded sizes. Sizes are computed once, as that may require encoding. */
export interface MeasuredEntries<T> {
  readonly entries: readonly T[];
  readonly sizes: readonly number[];
}

interface ReplicatedLogOptions<T> {
  readonly storage: Storage<T>;
  readonly pid: Pid;
  readonly isEqualEntry: (a: T, b: T) => boolean;
  readonly stopSigns: StopSigns<T>;
  /** The configuration to use if the storage has no later one. Undefined for a joining server. */
  readonly firstConfiguration: Configuration | undefined;
  readonly onPromise?: ((ballot: Ballot) => void) | undefined;
  readonly watcher?: LogWatcher | undefined;
  /** Whether the first fetched entries must be durable before the server reports them (Z18). */
  readonly waitsForFirstFetch?: boolean | undefined;
}

/** The decided index after a transfer, and the decided round of the server that sent it. */
type Fetch = Pick<LogExtent, 'decidedIdx' | 'decidedRound'>;

export class ReplicatedLog<T> {
  readonly #storage: Storage<T>;
  readonly #pid: Pid;
  readonly #isEqualEntry: (a: T, b: T) => boolean;
  readonly #onPromise: ReplicatedLogOptions<T>['onPromise'];
  readonly #watcher: LogWatcher | undefined;
  readonly #waitsForFirstFetch: boolean;
  readonly #undecided = new UndecidedSizes();
  #promise: Ballot;
  #acceptedRound: Ballot;
  #decidedRound: Ballot;
  #decidedIdx: LogIndex;
  #acceptedIdx: LogIndex;
  #snapshotIdx: LogIndex;
  #compactedIdx: LogIndex;
  #snapshot: SnapshotInfo | undefined;
  #lastPosition: StoragePosition;
  #durablePosition: StoragePosition;
  #ownBallotPosition: StoragePosition = 0;
  #fetchedPosition: StoragePosition = 0;
  /** The bytes of decided entries fetched from other servers since `fetchedPosition`. */
  #fetchedBytes = 0;
  #lastFetch: Fetch | undefined;
  readonly #accepted: AcceptedLog;
  readonly #stopSigns: StopSigns<T>;
  #configuration: Configuration | undefined;
  /** The last entry of the log, if it is a stop sign. */
  #lastStopSign: StopSign | undefined;
  #incoming: MeasuredEntries<T> | undefined;

  constructor(options: ReplicatedLogOptions<T>) {
    const { storage, pid, isEqualEntry, stopSigns, firstConfiguration } = options;
    const state = storedStateOf(storage);
    this.#storage = storage;
    this.#pid = pid;
    this.#isEqualEntry = isEqualEntry;
    this.#onPromise = options.onPromise;
    this.#watcher = options.watcher;
    this.#waitsForFirstFetch = options.waitsForFirstFetch === true;
    this.#stopSigns = stopSigns;
    this.#configuration = state.configuration ?? firstConfiguration;
    this.#promise = state.promise;
    this.#acceptedRound = state.acceptedRound;
    this.#decidedRound = state.decidedRound;
    this.#acceptedIdx = state.acceptedIdx;
    this.#snapshotIdx = state.snapshotIdx;
    this.#compactedIdx = state.compactedIdx;
    // The stored decidedIdx may lag behind the log, because it has no sync of its own. Only entries
    // that the log holds can be applied, so it must never exceed the log's length (P6).
    this.#decidedIdx = Math.min(state.decidedIdx, state.acceptedIdx);
    this.#lastPosition = storage.durablePosition;
    this.#durablePosition = storage.durablePosition;
    this.#accepted = new AcceptedLog({
      position: this.#durablePosition,
      acceptedRound: this.#acceptedRound,
      acceptedIdx: this.#acceptedIdx,
    });
    this.#lastStopSign = this.#stopSignBefore(this.#acceptedIdx);
    const undecided = this.entries(this.#decidedIdx, this.#acceptedIdx);
    this.#undecided.append(this.measure(undecided).sizes);
    assert(
      compareBallots(this.#promise, this.#acceptedRound) >= 0,
      'a server never accepts in a round that it has not promised',
    );
  }

  get promise(): Ballot {
    return this.#promise;
  }
  get acceptedRound(): Ballot {
    return this.#acceptedRound;
  }
  get decidedIdx(): LogIndex {
    return this.#decidedIdx;
  }
  get acceptedIdx(): LogIndex {
    return this.#acceptedIdx;
  }
  get compactedIdx(): LogIndex {
    return this.#compactedIdx;
  }
  /** The recorded snapshot covers all entries below this index. 0 if there is no snapshot. */
  get snapshotIdx(): LogIndex {
    return this.#snapshotIdx;
  }
  /** The snapshot's metadata. Undefined after a restart, until the application calls `compact`. */
  get snapshot(): SnapshotInfo | undefined {
    return this.#snapshot;
  }
  get undecidedBytes(): number {
    return this.#undecided.totalBytes;
  }
  /** The position of the last submitted batch. Once it is durable, all writes so far are. */
  get lastPosition(): StoragePosition {
    return this.#lastPosition;
  }
  get durablePosition(): StoragePosition {
    return this.#durablePosition;
  }
  /**
   * The position of the batch that promised this server's latest own ballot. Messages that reveal
   * the ballot wait for it, so that the ballot is never reused after a crash (P2). The first ballot
   * after a membership change is exempt, because no restarted server uses it (M13).
   */
  get ownBallotPosition(): StoragePosition {
    return this.#ownBallotPosition;
  }
  /**
   * The position that requests for more decided entries wait for. Fewer than MAX_INFLIGHT_BYTES
   * were fetched after it, which keeps a server that is catching up from outrunning its disk (X12).
   */
  get fetchedPosition(): StoragePosition {
    return this.#fetchedPosition;
  }
  /**
   * The accepted round and length on disk. This server may acknowledge no more, because a crash
   * would take the rest from a quorum that had counted it (P3).
   */
  get durableAccept(): { readonly acceptedRound: Ballot; readonly acceptedIdx: LogIndex } {
    return this.#accepted.durable;
  }
  /**
   * The ballot that is sent with decided entries to a server that lacks them. It is at least the
   * ballot in which they were decided. It is never just the promise, which may be the ballot of a
   * failed candidate (X1).
   */
  get decidedRound(): Ballot {
    // Do not spread the first ballot of a configuration until something is decided in it. Its
    // leader may be the only server that knows the configuration, and may forget it in a crash. A
    // server that had promised the ballot could then neither vote nor run in the previous
    // configuration (M10).
    const isKnown = this.#decidedIdx > (this.#configuration?.sinceIdx ?? 0);
    if (!isKnown && this.#isFirst(this.#acceptedRound)) return this.#decidedRound;
    return maxBallot(this.#acceptedRound, this.#decidedRound);
  }
  get lastFetch(): Fetch | undefined {
    return this.#lastFetch;
  }
  /** The decided round in the storage. Any but the zero ballot proves the founding (Z26). */
  get storedDecidedRound(): Ballot {
    return this.#decidedRound;
  }
  /**
   * Whether this is the first ballot after a membership change, which the leader that ended the
   * previous configuration uses without waiting for promises (M13).
   */
  #isFirst({ configurationId, n }: Ballot): boolean {
    const { configurationId: ownId, sinceIdx = 0 } = this.#configuration ?? {};
    return n === FIRST_N && configurationId === ownId && sinceIdx > 0;
  }
  get isSynced(): boolean {
    return (
      ballotsEqual(this.#promise, this.#acceptedRound) && !ballotsEqual(this.#promise, ZERO_BALLOT)
    );
  }

  get configuration(): Configuration | undefined {
    return this.#configuration;
  }
  /**
   * The stop sign at the end of the log, if it ends the current configuration. It takes effect when
   * it is decided, and no entry may be appended after it (M9).
   */
  get stopSign(): StopSign | undefined {
    const stopSign = this.#lastStopSign;
    if (stopSign === undefined) return undefined;
    const ours = this.#configuration;
    return ours === undefined || stopSign.ends === ours.configurationId ? stopSign : undefined;
  }
  /**
   * A cheap check that runs after every input. Unlike `stopSign`, it includes a stop sign whose
   * configuration has already ended.
   */
  get endsInStopSign(): boolean {
    return this.#lastStopSign !== undefined;
  }
  isStopSign(entry: T): boolean {
    return this.#stopSigns.of(entry) !== undefined;
  }

  /** Computes the encoded size of each entry. Throws `OMNIKV_INVALID_ENTRY`. */
  measure(entries: readonly T[]): MeasuredEntries<T> {
    if (this.#incoming?.entries === entries) return this.#incoming;
    const sizes = new Array<number>(entries.length);
    for (let at = 0; at < sizes.length; at++) sizes[at] = this.#storage.sizeOf(entries[at] as T);
    return { entries, sizes };
  }

  /**
   * Measures the entries of a message that is being validated, and remembers the result for the
   * handler's call of `measure`. Throws `OMNIKV_INVALID_ENTRY`.
   */
  measureIncoming(entries: readonly T[]): void {
    this.#incoming = undefined;
    this.#incoming = this.measure(entries);
  }

  entries(fromIdx: LogIndex, toIdx: LogIndex, maxBytes?: number): readonly T[] {
    if (fromIdx >= toIdx) return [];
    const entries = this.#storage.entries(fromIdx, toIdx, maxBytes, 'byReference');
    assertEntryCount(entries.length, fromIdx, toIdx, maxBytes);
    return entries;
  }

  /** Returns up to `maxBytes` of entries starting at `fromIdx`, but at least one entry. */
  chunk(fromIdx: LogIndex, maxBytes: number): { entries: readonly T[]; sizeBytes: number } {
    if (fromIdx < this.#decidedIdx) {
      const { entries, sizes } = this.measure(this.entries(fromIdx, this.#acceptedIdx, maxBytes));
      return { entries, sizeBytes: sizes.reduce((sum, sizeBytes) => sum + sizeBytes, 0) };
    }
    const { count, sizeBytes } = this.#undecided.fit(fromIdx - this.#decidedIdx, maxBytes);
    return { entries: this.entries(fromIdx, fromIdx + count), sizeBytes };
  }

  setPromise(ballot: Ballot): void {
    assert(compareBallots(ballot, this.#promise) > 0, 'a promise only grows');
    this.#onPromise?.(ballot);
    this.#promise = ballot;
    this.#submit([{ kind: 'setPromise', ballot }]);
    // A server that forgot its own ballot in a crash could lead it again with other entries, so
    // messages that show the ballot wait for this batch (P2). A configuration's first ballot is
    // exempt, because no restarted server uses it (M13).
    if (ballot.pid === this.#pid && !this.#isFirst(ballot))
      this.#ownBallotPosition = this.#lastPosition;
  }

  /** Appends in the accepted round, as leader or follower. Within one ballot, a log only grows. */
  append(measured: MeasuredEntries<T>, decidedIdx: LogIndex): void {
    assert(this.isSynced, 'entries are appended only in the promised and accepted round');
    const { entries } = measured;
    const fromIdx = this.#acceptedIdx;
    this.#appendOnPrefix(fromIdx, measured);
    this.decide(Math.min(decidedIdx, this.#acceptedIdx));
    this.#submit([{ kind: 'appendOnPrefix', fromIdx, entries }, this.#decidedOperation()]);
  }

  /**
   * Truncates the log at `cutIdx`, appends `entries`, and sets the accepted round and decided
   * index, all in one atomic batch. A crash between two batches would leave entries under a round
   * in which they were not accepted, and the next leader would adopt the wrong log (P4). Every
   * truncated entry either was never chosen or is in `entries`.
   */
  acceptRound(
    round: Ballot,
    sync: { cutIdx: LogIndex; entries: readonly T[]; decidedIdx: number },
  ) {
    assert(ballotsEqual(round, this.#promise), 'a round is accepted only where it is promised');
    assert(sync.cutIdx >= this.#decidedIdx, 'a decided entry is never cut');
    this.#watcher?.noteLaterRound(sync.cutIdx, this.#acceptedIdx);
    this.#appendOnPrefix(sync.cutIdx, this.measure(sync.entries));
    this.#acceptedRound = round;
    this.#watcher?.noteAcceptedRound(round, this.#acceptedIdx);
    this.decide(Math.min(sync.decidedIdx, this.#acceptedIdx));
    this.#submit([
      { kind: 'appendOnPrefix', fromIdx: sync.cutIdx, entries: sync.entries },
      { kind: 'setAcceptedRound', ballot: round },
      this.#decidedOperation(),
    ]);
  }

  /**
   * Installs decided entries from another server. The slice must start at or below decidedIdx and
   * end above it. Accepted entries after the slice are kept unless the log conflicts with it,
   * because they may have been counted towards a quorum.
   */
  installDecided(slice: LogSlice<T>, round: Ballot): void {
    const endIdx = slice.firstIdx + slice.entries.length;
    assert(
      slice.firstIdx <= this.#decidedIdx && endIdx > this.#decidedIdx,
      'a decided slice extends the decided log without a gap',
    );
    this.#reportFetchedRound(round);
    const operations: StorageOperation<T>[] = [];
    const fromIdx = this.#firstDisagreement(slice, this.#decidedIdx);
    assert(
      fromIdx >= Math.min(endIdx, this.#acceptedIdx) ||
        compareBallots(round, this.#acceptedRound) > 0,
      'the log of a round holds everything that was chosen up to that round',
    );
    if (fromIdx < endIdx) {
      const entries = slice.entries.slice(fromIdx - slice.firstIdx);
      const measured = this.measure(entries);
      this.#appendOnPrefix(fromIdx, measured);
      this.#fetchedBytes += measured.sizes.reduce((sum, size) => sum + size, 0);
      operations.push({ kind: 'appendOnPrefix', fromIdx, entries });
    }
    operations.push(...this.#raiseRounds(round));
    this.#noteFetch(endIdx, round);
    this.decide(endIdx);
    this.#submit([...operations, this.#decidedOperation()]);
    if (this.#fetchedBytes < MAX_INFLIGHT_BYTES) return;
    this.#fetchedPosition = this.#lastPosition;
    this.#fetchedBytes = 0;
  }

  /**
   * Records that `configuration` is now current. Later writes are queued after this batch, so a
   * promise in the new configuration is never durable without the configuration itself and the
   * whole log before it (M1, M4).
   */
  enter(configuration: Configuration): void {
    const ballot = maxBallot(this.#acceptedRound, this.#decidedRound);
    this.#configuration = configuration;
    this.#decidedRound = ballot;
    this.#submit([
      this.#decidedOperation(),
      { kind: 'setDecidedRound', ballot },
      { kind: 'setConfiguration', configuration },
    ]);
  }

  /**
   * Records a snapshot, and lets the storage drop the entries below `compactedIdx`. The snapshot
   * must be durable already, because it becomes this server's only copy of them (P9). A snapshot
   * older than the recorded one is ignored.
   */
  compact(snapshot: SnapshotInfo, compactedIdx: LogIndex): void {
    const { snapshotIdx } = snapshot;
    assert(snapshotIdx <= this.#decidedIdx, 'a snapshot holds what is decided');
    if (snapshotIdx < this.#snapshotIdx) return;
    this.#snapshot = snapshot;
    if (snapshotIdx === this.#snapshotIdx && compactedIdx <= this.#compactedIdx) return;
    this.#snapshotIdx = snapshotIdx;
    this.#compactedIdx = Math.max(this.#compactedIdx, compactedIdx);
    this.#submit([
      this.#decidedOperation(),
      { kind: 'setSnapshot', snapshotIdx, compactedIdx: this.#compactedIdx },
    ]);
  }

  /**
   * Replaces all entries below the snapshot's index with a snapshot from another server, which must
   * already be durable here. Accepted entries at or above that index are kept whatever their round,
   * because they may have been counted towards a quorum (X4). `configuration` is the one in effect
   * at the end of the snapshot, or undefined if the members never changed.
   */
  installSnapshot(snapshot: SnapshotInfo, round: Ballot, configuration?: Configuration): void {
    const { snapshotIdx } = snapshot;
    assert(snapshotIdx > this.#decidedIdx, 'an installed snapshot is ahead of the decided log');
    this.#reportFetchedRound(round);
    this.#noteFetch(snapshotIdx, round);
    // This includes equal indices: the snapshot then covers a stop sign at the end of this log,
    // which may never have been chosen and must be forgotten (H23).
    if (snapshotIdx >= this.#acceptedIdx) {
      this.#undecided.keep(0);
      this.#acceptedIdx = snapshotIdx;
      this.#decidedIdx = snapshotIdx;
      this.#lastStopSign = undefined;
    } else this.decide(snapshotIdx);
    this.#snapshot = snapshot;
    this.#snapshotIdx = snapshotIdx;
    this.#compactedIdx = snapshotIdx;
    this.#submit([
      { kind: 'setSnapshot', snapshotIdx, compactedIdx: snapshotIdx },
      ...this.#takeConfiguration(configuration),
      ...this.#raiseRounds(round),
      this.#decidedOperation(),
    ]);
  }

  /** Stores the round that `decidedRound` already reports, so no peer sees a difference. */
  storeDecidedRound(): void {
    this.#decidedRound = this.decidedRound;
    this.#submit([{ kind: 'setDecidedRound', ballot: this.#decidedRound }]);
  }

  storeDecidedIdx(): void {
    this.#submit([this.#decidedOperation()]);
  }

  /**
   * Advances decidedIdx in memory only. The next batch with entries persists it. A crash before
   * that loses nothing, because the entries are on a quorum of disks and are decided again (P6).
   */
  decide(idx: LogIndex): void {
    if (idx <= this.#decidedIdx) return;
    assert(idx <= this.#acceptedIdx, 'only entries in the log are decided');
    this.#undecided.decide(idx - this.#decidedIdx);
    this.#decidedIdx = idx;
  }

  /** Records that all batches up to `position` are durable. Returns false if that was known. */
  markDurable(position: StoragePosition): boolean {
    assert(position <= this.#lastPosition, 'only submitted batches become durable');
    if (position <= this.#durablePosition) return false;
    this.#durablePosition = position;
    this.#accepted.markDurable(position);
    return true;
  }

  toString(): string {
    return `promise ${formatBallot(this.#promise)}, accepted round ${formatBallot(this.#acceptedRound)}, ${this.#decidedIdx} decided of ${this.#acceptedIdx}`;
  }

  /** Called before the batch with fetched entries is submitted. */
  #noteFetch(decidedIdx: LogIndex, decidedRound: Ballot): void {
    this.#lastFetch = { decidedIdx, decidedRound };
    if (this.#waitsForFirstFetch && this.#decidedIdx === 0)
      this.#fetchedPosition = this.#lastPosition + 1;
  }

  /**
   * The log of the accepted round holds everything that was chosen up to that round. A later round may
   * have chosen other entries at all undecided indices, even if their values are equal.
   */
  #reportFetchedRound(round: Ballot): void {
    if (compareBallots(round, this.#acceptedRound) > 0)
      this.#watcher?.noteLaterRound(this.#decidedIdx, this.#acceptedIdx);
  }

  #takeConfiguration(configuration: Configuration | undefined): StorageOperation<T>[] {
    const ownId = this.#configuration?.configurationId ?? 0;
    if (configuration === undefined || configuration.configurationId <= ownId) return [];
    this.#configuration = configuration;
    return [{ kind: 'setConfiguration', configuration }];
  }

  #stopSignBefore(idx: LogIndex): StopSign | undefined {
    const [entry] = idx > this.#compactedIdx ? this.entries(idx - 1, idx) : [];
    return entry === undefined ? undefined : this.#stopSigns.of(entry);
  }

  /**
   * Raises the decided round and the promise to the round that came with decided entries, so that
   * no lower ballot can overwrite them (X1).
   */
  #raiseRounds(round: Ballot): StorageOperation<T>[] {
    const operations: StorageOperation<T>[] = [];
    if (compareBallots(round, this.#decidedRound) > 0) {
      this.#decidedRound = round;
      operations.push({ kind: 'setDecidedRound', ballot: round });
    }
    if (compareBallots(round, this.#promise) > 0) {
      this.#promise = round;
      operations.push({ kind: 'setPromise', ballot: round });
      this.#onPromise?.(round);
    }
    return operations;
  }

  #firstDisagreement(slice: LogSlice<T>, fromIdx: LogIndex): LogIndex {
    const to = Math.min(slice.firstIdx + slice.entries.length, this.#acceptedIdx);
    const own = this.entries(fromIdx, to);
    const at = own.findIndex(
      (entry, i) => !this.#isEqualEntry(entry, slice.entries[fromIdx + i - slice.firstIdx] as T),
    );
    return at < 0 ? Math.max(to, fromIdx) : fromIdx + at;
  }

  #appendOnPrefix(fromIdx: LogIndex, { entries, sizes }: MeasuredEntries<T>): void {
    assert(
      fromIdx >= this.#decidedIdx && fromIdx <= this.#acceptedIdx,
      'an append leaves no gap and truncates no decided entry',
    );
    this.#undecided.keep(fromIdx - this.#decidedIdx);
    this.#undecided.append(sizes);
    const last = entries.at(-1);
    if (last !== undefined) this.#lastStopSign = this.#stopSigns.of(last);
    else if (fromIdx < this.#acceptedIdx) this.#lastStopSign = this.#stopSignBefore(fromIdx);
    this.#acceptedIdx = fromIdx + sizes.length;
  }

  #decidedOperation(): StorageOperation<T> {
    return { kind: 'setDecidedIdx', idx: this.#decidedIdx };
  }

  #submit(batch: StorageBatch<T>): void {
    this.#lastPosition = this.#storage.submit(batch, 'byReference');
    this.#accepted.written({
      position: this.#lastPosition,
      acceptedRound: this.#acceptedRound,
      acceptedIdx: this.#acceptedIdx,
    });
  }
}

interface AcceptedAt {
  readonly position: StoragePosition;
  readonly acceptedRound: Ballot;
  readonly acceptedIdx: LogIndex;
}

/**
 * Tracks the accepted round and log length that are on disk, which is all that this server may
 * claim to have accepted (P3). The log runs ahead of the disk, so its state at each write is queued
 * here until that write is durable.
 */
class AcceptedLog {
  #durable: AcceptedAt;
  readonly #pending = new Fifo<AcceptedAt>();

  constructor(durable: AcceptedAt) {
    this.#durable = durable;
  }

  get durable(): AcceptedAt {
    return this.#durable;
  }

  written(accepted: AcceptedAt): void {
    this.#pending.push(accepted);
  }

  markDurable(position: StoragePosition): void {
    for (;;) {
      const next = this.#pending.at(0);
      if (next === undefined || next.position > position) return;
      this.#durable = next;
      this.#pending.shift();
    }
  }
}
