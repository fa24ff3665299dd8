/**
 * One server's instance of the OmniPaxos replicated log, as a synchronous state machine.
 *
 * The application provides the network, the disk and the clock. Its loop passes in inputs
 * (`append`, `handleIncoming`, `tick`, …), runs `position = await storage.flush()`, calls
 * `durable(position)`, and sends the result of `takeOutgoingMessages()`. That method returns only
 * messages whose prerequisites are durable, so it is also safe to call before the flush.
 *
 * The instance is deterministic: the same inputs in the same order give the same outputs. It uses
 * no clock, randomness, promises or I/O. Once the instance or its storage has failed, it accepts no
 * further input and sends nothing (D17).
 */

import { errorIdOf, OmnikvError, reasonOf, type ErrorId } from '../../base/errors.ts';
import { MAX_PID } from '../../base/limits.ts';
import { membershipOf, type Configuration } from '../../base/membership.ts';
import type { Ballot, LogIndex, Pid, StoragePosition } from './model/ballot.ts';
import { Configurations } from './configurations.ts';
import { EventQueue } from './event-queue.ts';
import { areEntriesEqual } from './model/entry-equality.ts';
import { malformedField } from './model/message-check.ts';
import type { Message, SnapshotInfo, SnapshotOffer } from './model/messages.ts';
import type { EntryComparison, LibraryOptions, OmniPaxosOptions } from './model/options.ts';
import { isTransfer } from './roles/catch-up.ts';
import { ForkGuard } from './roles/fork-guard.ts';
import { Founding, isBlank, lostStorage, provesFounding } from './roles/founding.ts';
import { Outbox } from './roles/outbox.ts';
import type { ProtocolEvent } from './roles/protocol-context.ts';
import type { ReadFailure, ReadOutcome } from './roles/reads.ts';
import { ReplicatedLog, type MeasuredEntries } from './log/replicated-log.ts';
import type { ElectionStatus, ParticipantStatus } from './roles/participant-status.ts';
import type { NextMembers } from './reconfiguration.ts';
import { plainStopSigns } from './model/stop-sign.ts';
import type { Storage } from './model/storage-port.ts';

export type {
  ElectionStatus,
  OmniPaxosOptions,
  ParticipantStatus,
  ProtocolEvent,
  ReadFailure,
  ReadOutcome,
};

const RESTART_ADVICE = 'Correct the cause, open the storage again, and build a new server on it.';

/** Sees changes during an input, for a diagnostic log. It must not throw or call the instance. */
export interface ProtocolObserver {
  readonly onEvent: (event: ProtocolEvent) => void;
  readonly onPromise: (ballot: Ballot) => void;
}

/**
 * The protocol without defensive copies: it keeps references to its inputs and returns references
 * to its state. The library exports a subclass that copies both.
 */
export class OmniPaxos<T> {
  readonly #storage: Storage<T>;
  readonly #log: ReplicatedLog<T>;
  readonly #outbox: Outbox<T>;
  readonly #configurations: Configurations<T>;
  readonly #forkGuard: ForkGuard<T> | undefined;
  readonly #pid: Pid;
  readonly #areMessagesChecked: boolean;
  readonly #isOfLibrary: boolean;
  readonly #lossAdvice: LibraryOptions<T>['lossAdvice'];
  readonly #events = new EventQueue();
  // These functions run several times per entry, so they are created only once.
  readonly #handleMessage = (message: Message<T>): void => {
    if (this.#forkGuard?.admits(message) !== false) this.#configurations.handle(message);
  };
  readonly #prepareMessages = (): void => this.#configurations.part.prepareMessages();
  readonly #checkIncoming = (entries: readonly T[]): void => this.#log.measureIncoming(entries);
  #mayBeEmptied: boolean;
  #failure: unknown;
  #haltError: OmnikvError | undefined;

  /** Throws `OMNIKV_CONFIG_CHANGED` if the data was written under another membership or name. */
  constructor(options: OmniPaxosOptions<T>, storage: Storage<T>, observer?: ProtocolObserver) {
    const { pid, isJoining, clusterName } = options;
    const membership = membershipOf(options);
    storage.holdToMembership?.(pid, membership, isJoining);
    if (clusterName !== undefined) storage.holdToClusterName?.(clusterName);
    this.#storage = storage;
    this.#pid = pid;
    this.#areMessagesChecked = options.areMessagesChecked ?? false;
    this.#isOfLibrary = options.library !== undefined;
    this.#mayBeEmptied = this.#isOfLibrary;
    this.#lossAdvice = options.library?.lossAdvice;
    const stopSigns = options.stopSigns ?? plainStopSigns<T>();
    const first = { ...membership, sinceIdx: 0, lastPid: Math.max(...membership.members) };
    const log = new ReplicatedLog({
      storage,
      pid,
      isEqualEntry: options.isEqualEntry ?? areEntriesEqual,
      stopSigns,
      firstConfiguration: isJoining === true ? undefined : first,
      onPromise: observer?.onPromise,
      watcher: options.library?.logWatcher,
      waitsForFirstFetch: this.#isOfLibrary,
    });
    this.#log = log;
    const forkGuard = options.comparison && this.#newForkGuard(options.comparison);
    this.#forkGuard = forkGuard;
    const founding = new Founding(log, this.#isOfLibrary);
    this.#outbox = new Outbox({
      pid,
      log,
      summaryFor: forkGuard?.summaryFor.bind(forkGuard),
      isFoundedFor: this.#isOfLibrary ? (body) => founding.reportFor(body) : undefined,
    });
    this.#configurations = new Configurations({
      protocol: options,
      log,
      outbox: this.#outbox,
      founding,
      stopSigns,
      emit: (event) => {
        this.#events.push(event);
        observer?.onEvent(event);
      },
    });
  }

  #newForkGuard(comparison: EntryComparison<T>): ForkGuard<T> {
    return new ForkGuard({
      pid: this.#pid,
      log: this.#log,
      comparison,
      context: () => this.#configurations.context,
      resume: (pid) => this.#configurations.reconnected(pid),
      resign: () => this.#configurations.resign(),
      halt: (error) => this.haltWith(error),
    });
  }

  /**
   * Proposes an entry. A leader appends it, a follower forwards it, and a server without a leader
   * buffers it. The entry is decided at most once. It can be lost if the leader changes, or if this
   * server stops or is removed, and no error reports that. `appendNotify` reports the outcome.
   *
   * Throws OMNIKV_NO_QUORUM, OMNIKV_OVERLOADED, OMNIKV_INVALID_ENTRY, OMNIKV_NOT_LEADER (this
   * server is not a member) or OMNIKV_INVALID_INPUT (the entry is a stop sign), in which case
   * nothing was proposed.
   */
  append(entry: T): void {
    this.appendAll([entry]);
  }

  /** Like `append`, for several entries. Either all of them are proposed or none is. */
  appendAll(entries: readonly T[]): void {
    const measured = this.#checkEntries(entries);
    const totalBytes = measured.sizes.reduce((sum, sizeBytes) => sum + sizeBytes, 0);
    const code = this.#configurations.part.proposals.refusal(totalBytes);
    if (code !== undefined) throw refusalOf(code, totalBytes);
    this.#input(() => this.#configurations.part.proposals.propose(measured));
  }

  /**
   * Appends entries to this server's own log during the call, after any buffered proposals. Use it
   * for entries that only the current leader may write, such as a reading of its clock: they are
   * never buffered or forwarded. Like any undecided entry, they may still be lost if the leader
   * fails.
   *
   * Returns false, and changes nothing, unless this server leads in the Accept phase, has an accept
   * quorum, has no stop sign at the end of its log and has capacity for the entries. Throws
   * OMNIKV_INVALID_ENTRY, or OMNIKV_INVALID_INPUT for a stop sign.
   */
  appendNow(entries: readonly T[]): boolean {
    const measured = this.#checkEntries(entries);
    let isAppended = false;
    this.#input(() => {
      isAppended = this.#configurations.part.proposals.appendNow(measured);
    });
    return isAppended;
  }

  /**
   * Returns the error that `append` would now throw for this encoded size, or undefined if none.
   */
  refusal(sizeBytes: number): ErrorId | undefined {
    return this.#configurations.part.proposals.refusal(sizeBytes);
  }

  /**
   * False while earlier proposals use the full capacity of the links. Further entries would be
   * buffered in this instance, so an application with its own queue should keep them there instead.
   */
  get canReplicateMore(): boolean {
    return this.#configurations.part.proposals.canReplicateMore;
  }

  /** The bytes that the links of this leader can carry now without delaying other messages. */
  get paceBytes(): number {
    return this.#configurations.part.proposals.paceBytes;
  }

  /**
   * Handles a message from another server. A message for a different server is ignored, and one
   * from a different configuration only triggers catch-up. A malformed message throws
   * OMNIKV_INVALID_INPUT and changes nothing, unless `areMessagesChecked` has turned that check
   * off.
   */
  handleIncoming(message: Message<T>): void {
    this.#assertAlive();
    if (!this.#areMessagesChecked) {
      const field = malformedField(message, this.#checkIncoming);
      if (field !== undefined) throw invalidInput(`malformed message: ${field}`);
    }
    if (this.#mayBeEmptied) this.#checkNotEmptied(message);
    this.#input(this.#handleMessage, message);
  }

  /**
   * Whether this server has neither accepted a round nor stored an entry.
   *
   * @internal
   */
  get isBlank(): boolean {
    return isBlank(this.#log);
  }

  /**
   * Whether this run has begun to found the cluster, with the promises of all its members.
   *
   * @internal
   */
  get isFounder(): boolean {
    return this.#configurations.context.founding.isFounder;
  }

  /**
   * The first members that do not answer, while this server waits for all of them.
   *
   * @internal
   */
  get awaitedFounders(): readonly Pid[] {
    return this.#configurations.awaitedFounders;
  }

  /**
   * The servers whose logs contradict this one's, and which it therefore ignores.
   *
   * @internal
   */
  get forkedPids(): readonly Pid[] {
    return this.#forkGuard?.forkedPids ?? [];
  }

  /**
   * Reports that the server `pid`, which may be this one, is known to be busy. Heartbeats that it
   * delays in the current round then cause no election. Call this before each tick while that lasts.
   */
  excuseSilence(pid: Pid): void {
    this.#configurations.excuseSilence(pid);
  }

  /**
   * Reports that data is moving to or from the server `pid`, so that heartbeats which wait behind it
   * cause no election in this round, and a joining server does not ask for it again. `isCertain` says that the link is known to be occupied, and not
   * merely in use. Returns false if the data does not explain that server's missing replies.
   */
  noteTransfer(pid: Pid, isCertain: boolean): boolean {
    return this.#configurations.noteTransfer(pid, isCertain);
  }

  /** Advances the instance's time by one tick. */
  tick(): void {
    this.#input(() => {
      this.#forkGuard?.tick();
      this.#configurations.tick();
    });
  }

  /**
   * The number of upcoming ticks that will produce no message or event unless another input
   * arrives. The application may sleep through them, provided that it delivers the elapsed ticks
   * before any other input.
   */
  get quietTicks(): number {
    return this.#forkGuard?.isWaiting === true ? 0 : this.#configurations.quietTicks;
  }

  /**
   * The round trip to the most distant peer that the instance waits for, in whole ticks. Heartbeat
   * rounds and resends allow for it, and so should the application's own timeouts.
   */
  get roundTripTicks(): number {
    return this.#configurations.roundTripTicks;
  }

  /** Whether this instance has submitted writes that it does not yet know to be durable. */
  get hasUnflushed(): boolean {
    return this.#log.lastPosition > this.#log.durablePosition;
  }

  /** Reports that all batches up to `position` are durable, which releases waiting messages. */
  durable(position: StoragePosition): void {
    this.#assertAlive();
    if (!Number.isSafeInteger(position) || position < 0 || position > this.#log.lastPosition) {
      throw invalidInput(`position ${position} was never submitted to the storage`);
    }
    this.#input(() => this.#observeDurable(position));
  }

  /**
   * Reports that the connection to a peer is up, so that both sides recover any lost messages. Once
   * every peer has connected for the first time, the first election starts early; without this call
   * it waits for the election timeout. If `pid` is not a member, it is sent the decided index.
   */
  reconnected(pid: Pid): void {
    this.#input(() => {
      this.#configurations.reconnected(pid);
    });
  }

  /** Reports a closed connection. This is only a hint that speeds up the next election. */
  disconnected(pid: Pid): void {
    this.#input(() => {
      if (this.#configurations.members.peers.includes(pid))
        this.#configurations.part.disconnected(pid);
    });
  }

  /** Requests a linearizable read. `takeReadyReads` later returns its outcome under this `id`. */
  requestRead(id: number): void {
    this.#input(() => this.#configurations.part.requestRead(id));
  }

  /**
   * Asks a follower to take over leadership, and returns true if the transfer has started. This
   * server keeps leading until the follower takes over, which `getCurrentLeader` shows.
   */
  handOver(pid: Pid): boolean {
    let hasBegun = false;
    this.#input(() => {
      hasBegun =
        this.#configurations.members.peers.includes(pid) && this.#configurations.part.handOver(pid);
    });
    return hasBegun;
  }

  /**
   * Starts an election now, with a ballot above every one that this server knows, even if the
   * current leader works. The server wins once a quorum has promised, which `getCurrentLeader` shows
   * as `isReady`. As in any election, undecided entries may be lost. On a server that already leads
   * or tries to, the call changes nothing unless a higher ballot has appeared.
   *
   * Returns false, and changes nothing, if this server is not a member or has not caught up with a
   * change of members.
   */
  tryBecomeLeader(): boolean {
    let isTrying = false;
    this.#input(() => {
      isTrying = this.#configurations.tryBecomeLeader();
    });
    return isTrying;
  }

  /**
   * Replaces `leaderPriority` for this server's future ballots, until it restarts. The priority
   * decides between servers that try to lead at the same time, and starts no election. Throws
   * OMNIKV_INVALID_INPUT unless it is an integer from 0 to 2^32 - 1.
   */
  setPriority(priority: number): void {
    this.#assertAlive();
    if (!Number.isInteger(priority) || priority < 0 || priority > MAX_PID) {
      throw invalidInput(`a priority must be an integer from 0 to ${MAX_PID}`);
    }
    this.#configurations.setPriority(priority);
  }

  /**
   * True on a follower that hears its leader and has decided every entry that the leader has
   * reported as decided, and on a ready leader with a quorum. Newer entries may be on their way, so
   * a linearizable read still needs `requestRead`.
   */
  get isSynchronised(): boolean {
    return this.#configurations.isSynchronised;
  }

  /**
   * Ends this server's ballot if it leads, as a restart would. An ordinary election follows, which
   * this server may win.
   *
   * @internal
   */
  resign(): void {
    this.#input(() => this.#configurations.resign());
  }

  /**
   * Proposes a new set of members, which need not include the current leader. New members should
   * first catch up on the log, using `isJoining`. The `configurationEntered` event reports that the
   * change is complete. A removed server may be shut down permanently once a leader of the new
   * configuration is ready.
   *
   * Throws OMNIKV_NOT_LEADER, OMNIKV_RECONFIGURING (another change is in progress),
   * OMNIKV_MEMBER_ID_USED, OMNIKV_MEMBERS_BEHIND or OMNIKV_INVALID_INPUT, in which case nothing was
   * proposed.
   */
  reconfigure(next: NextMembers): void {
    this.#assertAlive();
    const stopSign = this.#configurations.stopSignFor(next);
    this.#input(() => this.#configurations.propose(stopSign));
  }

  /**
   * Lets the `survivors` elect a leader without the other members, for the next `forTicks` ticks.
   * That leader serves nothing, and accepts only `reconfigure` with exactly these members. If the
   * other members do the same, the log splits in two. Throws OMNIKV_INVALID_INPUT, and changes
   * nothing, if `narrowingObstacle` returns a reason.
   *
   * @internal
   */
  narrow(survivors: readonly Pid[], forTicks: number): void {
    this.#assertAlive();
    const obstacle = this.narrowingObstacle(survivors);
    if (obstacle !== undefined) throw invalidInput(`this server cannot narrow: ${obstacle}`);
    this.#input(() => this.#configurations.narrow(survivors, Math.max(1, Math.ceil(forTicks))));
  }

  /**
   * Returns why this server must not narrow its configuration to `survivors`, or undefined.
   *
   * @internal
   */
  narrowingObstacle(survivors: readonly Pid[]): string | undefined {
    return this.#configurations.narrowingObstacle(survivors);
  }

  /**
   * Returns the latest configuration known to this server, or undefined if the server is joining
   * and has not learned one from a decided stop sign or a snapshot yet.
   */
  getConfiguration(): Configuration | undefined {
    return this.#log.configuration;
  }

  /**
   * Starts recovery after a restart. The constructor already does this; repeating it is harmless.
   */
  failRecovery(): void {
    this.#input(() => this.#configurations.part.failRecovery());
  }

  /**
   * Records a snapshot of all entries below `snapshot.snapshotIdx`, and removes the entries below
   * `compactedIdx`. Peers that lack those entries are offered the snapshot instead. The snapshot
   * must be durable and verified by reading it back, which `PersistentStorage.saveSnapshot` does.
   *
   * After a restart, call this again for the snapshot that `storage.state()` names, because it
   * cannot be offered to peers until you do. A snapshot older than the recorded one is ignored.
   */
  compact(snapshot: SnapshotInfo, compactedIdx: LogIndex = snapshot.snapshotIdx): void {
    this.#assertAlive();
    const { snapshotIdx } = snapshot;
    const areIndices = [snapshotIdx, compactedIdx].every(
      (idx) => Number.isSafeInteger(idx) && idx >= 0,
    );
    if (!areIndices || compactedIdx > snapshotIdx || snapshotIdx > this.#log.decidedIdx) {
      throw invalidInput(
        `cannot compact to ${compactedIdx} with a snapshot of ${snapshotIdx} entries when ${this.#log.decidedIdx} are decided`,
      );
    }
    this.#requireSnapshot(snapshotIdx);
    this.#input(() => this.#configurations.compact(snapshot, compactedIdx));
  }

  /**
   * Replaces all entries below the snapshot's index with the snapshot that `from` offered. You must
   * have fetched, verified and durably stored it. After the next flush, load the snapshot and
   * continue with the entries that follow it. Returns false, and changes nothing, if the snapshot
   * is no longer needed.
   *
   * The offer comes in a `snapshotOffered` event with `isNeeded`. Fetch the result of that server's
   * `loadSnapshot()` over your own network. If it is the offered one, pass it to `saveSnapshot` and
   * call this method; otherwise wait for the next offer.
   *
   * `configuration` is the one from the last effective stop sign in the snapshot, and is required
   * once the members have changed. Store the result of `getConfiguration()` in each snapshot, at a
   * moment when you have applied every decided entry.
   */
  installSnapshot(from: Pid, offer: SnapshotOffer, configuration?: Configuration): boolean {
    let isInstalled = false;
    this.#requireSnapshot(offer.snapshot.snapshotIdx);
    this.#input(() => {
      isInstalled = this.#configurations.installSnapshot(from, offer, configuration);
    });
    return isInstalled;
  }

  /**
   * Writes the decided index now, and returns the position at which it is durable.
   *
   * @internal
   */
  storeDecidedIdx(): StoragePosition {
    this.#input(() => this.#log.storeDecidedIdx());
    return this.#log.lastPosition;
  }

  /**
   * Makes a server that is not a member poll these servers too. A member ignores the call.
   *
   * @internal
   */
  addLearnerSources(pids: readonly Pid[]): void {
    this.#input(() => this.#configurations.addLearnerSources(pids));
  }

  /**
   * Stops the instance permanently. This call and every later input throw `error`.
   *
   * @internal
   */
  haltWith(error: OmnikvError): never {
    this.#failure = error;
    this.#haltError = error;
    throw error;
  }

  /** Returns and removes the messages that are safe to send now. Send each one to its `to`. */
  takeOutgoingMessages(): Message<T>[] {
    this.#input(this.#prepareMessages);
    return this.#outbox.take(this.#log.durablePosition);
  }

  /** Returns and removes the available outcomes of `requestRead` calls. */
  takeReadyReads(): ReadOutcome[] {
    return this.#configurations.takeReadOutcomes();
  }

  /**
   * Returns the events since the last call, mainly for logging and monitoring. If more than 10,000
   * accumulate, older ones may be dropped, but never the newest of its kind.
   */
  takeEvents(): ProtocolEvent[] {
    return this.#events.take();
  }

  /**
   * Returns the entry at `idx`, or undefined if it is not in the log. An undecided entry may later
   * be replaced.
   */
  read(idx: LogIndex): LogRead<T> | undefined {
    return readRange(this.#log, idx, idx + 1)?.[0];
  }

  /** Returns the entries in [fromIdx, toIdx), or undefined if the range is not within the log. */
  readEntries(
    fromIdx: LogIndex,
    toIdx: LogIndex = this.#log.acceptedIdx,
  ): LogRead<T>[] | undefined {
    return readRange(this.#log, fromIdx, toIdx);
  }

  /**
   * Returns the decided entries starting at `fromIdx`, or undefined if `fromIdx` is compacted or
   * greater than the decided index.
   */
  readDecidedSuffix(fromIdx: LogIndex): LogRead<T>[] | undefined {
    return readRange(this.#log, fromIdx, this.#log.decidedIdx);
  }

  /**
   * Returns decided entries starting at `fromIdx`, without `LogRead` wrappers. The result is
   * limited to about `maxBytes`, but has at least one entry if any is available. Throws a
   * RangeError if `fromIdx` is compacted.
   */
  readDecided(fromIdx: LogIndex, maxBytes?: number): readonly T[] {
    return this.#log.entries(fromIdx, this.#log.decidedIdx, maxBytes);
  }

  /** The length of the decided log. */
  getDecidedIdx(): LogIndex {
    return this.#log.decidedIdx;
  }

  /** The length of this server's log. Entries after the decided prefix may be replaced. */
  getAcceptedIdx(): LogIndex {
    return this.#log.acceptedIdx;
  }

  /** The index below which entries have been removed and are covered by a snapshot. */
  getCompactedIdx(): LogIndex {
    return this.#log.compactedIdx;
  }

  /**
   * Returns this server if it leads, even in the Prepare phase, or else the leader that it is
   * synchronised with, or undefined if there is none. `isReady` can be true only on the leader
   * itself.
   */
  getCurrentLeader(): { pid: Pid; ballot: Ballot; isReady: boolean } | undefined {
    return this.#configurations.part.currentLeader;
  }

  /**
   * Returns the leader and the peers that can forward requests to it, best first. Undefined if this
   * server leads with a quorum, or knows of no other leader.
   */
  routesToLeader(): { readonly leader: Pid; readonly via: readonly Pid[] } | undefined {
    return this.#configurations.part.routesToLeader;
  }

  /** The highest ballot that this server has promised. */
  getPromise(): Ballot {
    return this.#log.promise;
  }

  /** Returns a summary of this server's state, for monitoring. */
  status(): OmniPaxosStatus {
    const { promise, acceptedRound, decidedIdx, acceptedIdx, compactedIdx } = this.#log;
    const log = { promise, acceptedRound, decidedIdx, acceptedIdx, compactedIdx };
    return { pid: this.#pid, ...log, ...this.#configurations.part.status };
  }

  /**
   * Runs an input handler. Invalid input was rejected earlier, so an exception here means that the
   * state can no longer be trusted, and it stops the instance permanently.
   */
  #input(handle: () => void): void;
  #input<Argument>(handle: (argument: Argument) => void, argument: Argument): void;
  #input(handle: (argument?: unknown) => void, argument?: unknown): void {
    this.#assertAlive();
    try {
      handle(argument);
      if (this.#log.endsInStopSign) this.#configurations.follow();
      this.#observeDurable(this.#storage.durablePosition);
    } catch (error) {
      this.#failure = error;
      throw error;
    }
  }

  /**
   * For a first member, any sender counts, because a later member or a joiner could also refill its
   * log (Z17). A joiner expects transfers, but only a member gets any other kind of message (Z18).
   */
  #checkNotEmptied(message: Message<T>): void {
    const { from, to, body } = message;
    this.#mayBeEmptied = this.isBlank;
    if (!this.#mayBeEmptied || to !== this.#pid || from === to || !provesFounding(message)) return;
    const isJoining = this.#log.configuration === undefined;
    if (!isJoining || !isTransfer(body)) this.haltWith(lostStorage(to, from, this.#lossAdvice?.()));
  }

  #checkEntries(entries: readonly T[]): MeasuredEntries<T> {
    this.#assertAlive();
    const isList: boolean = Array.isArray(entries);
    if (!isList) throw invalidInput('appendAll takes an array of entries');
    const measured = this.#log.measure(entries);
    for (const entry of entries) {
      if (this.#log.isStopSign(entry))
        throw invalidInput('a stop sign can only be proposed with reconfigure');
    }
    return measured;
  }

  /**
   * Throws if the snapshot is newer than the log's and the storage reports that it lacks it, since
   * the log would then refer to a snapshot that is missing at the next start (D25). A storage
   * without `hasSnapshot` is not checked.
   */
  #requireSnapshot(snapshotIdx: LogIndex): void {
    if (snapshotIdx <= this.#log.snapshotIdx) return;
    if (this.#storage.hasSnapshot?.(snapshotIdx) !== false) return;
    throw invalidInput(
      `the storage has no snapshot of ${snapshotIdx} entries: save it there first`,
    );
  }

  #observeDurable(position: StoragePosition): void {
    if (this.#log.markDurable(position)) this.#handleDurable();
    // The handler may have written more, which a MemoryStorage makes durable immediately.
    while (this.#log.markDurable(this.#storage.durablePosition)) this.#handleDurable();
  }

  #handleDurable(): void {
    this.#configurations.part.handleDurable();
    if (this.#log.endsInStopSign) this.#configurations.follow();
  }

  #assertAlive(): void {
    const cause = this.#storage.failure ?? this.#failure;
    if (cause === undefined) return;
    if (this.#haltError !== undefined) throw this.#haltError;
    // Report OMNIKV_IO only if the storage failed. Any other failure is a bug.
    const isOfStorage = this.#storage.failure !== undefined || errorIdOf(cause) === 'OMNIKV_IO';
    const code = isOfStorage ? 'OMNIKV_IO' : 'OMNIKV_INTERNAL';
    const suggestions = isOfStorage && this.#isOfLibrary ? [RESTART_ADVICE] : undefined;
    throw new OmnikvError(code, `this instance has stopped: ${reasonOf(cause)}`, {
      cause,
      suggestions,
    });
  }
}

/** The state of an instance, as returned by `status()`. */
export interface OmniPaxosStatus extends ParticipantStatus {
  readonly pid: Pid;
  readonly promise: Ballot;
  readonly acceptedRound: Ballot;
  readonly decidedIdx: LogIndex;
  readonly acceptedIdx: LogIndex;
  readonly compactedIdx: LogIndex;
}

/** An entry and its index. An `undecided` entry is accepted here, but may still be replaced. */
export type LogRead<T> =
  | { readonly kind: 'decided'; readonly idx: LogIndex; readonly entry: T }
  | { readonly kind: 'undecided'; readonly idx: LogIndex; readonly entry: T };

/**
 * Returns undefined if [fromIdx, toIdx) is not within the log. An empty range within it is valid.
 */
function readRange<T>(
  log: ReplicatedLog<T>,
  fromIdx: LogIndex,
  toIdx: LogIndex,
): LogRead<T>[] | undefined {
  const isWithin =
    Number.isSafeInteger(fromIdx) &&
    Number.isSafeInteger(toIdx) &&
    fromIdx >= log.compactedIdx &&
    fromIdx <= toIdx &&
    toIdx <= log.acceptedIdx;
  if (!isWithin) return undefined;
  return log.entries(fromIdx, toIdx).map((entry, at) => {
    const idx = fromIdx + at;
    return { kind: idx < log.decidedIdx ? 'decided' : 'undecided', idx, entry };
  });
}

/** Creates an error that is thrown before any state changes, so the instance stays usable (Z9). */
function invalidInput(message: string): OmnikvError {
  return new OmnikvError('OMNIKV_INVALID_INPUT', message);
}

/** The usual advice for these codes is for a client of omnikv's own nodes. */
function refusalOf(code: ErrorId, sizeBytes: number): OmnikvError {
  if (code === 'OMNIKV_NO_QUORUM') {
    return new OmnikvError(code, 'this leader has no accept quorum: nothing was proposed', {
      suggestions: ['Start or reconnect the missing members, and propose the entry again.'],
    });
  }
  if (code === 'OMNIKV_NOT_LEADER') {
    return new OmnikvError(code, 'this server is not a member: nothing was proposed', {
      suggestions: ['Propose the entry on a member. This server is still joining, or was removed.'],
    });
  }
  if (code === 'OMNIKV_INVALID_ENTRY')
    return new OmnikvError(code, `${sizeBytes} bytes exceed the limit on undecided entries`);
  return new OmnikvError(
    code,
    `${sizeBytes} more bytes would exceed the limit on undecided entries`,
    {
      suggestions: [
        'Let your loop run until earlier entries are decided, and propose this one again.',
      ],
    },
  );
}
