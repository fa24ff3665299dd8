/**
 * OmniPaxos: one server's instance of the replicated log, as a plain synchronous object.
 *
 * The owner brings network, disk and clock. Its loop: inputs (`append`, `handleIncoming`, `tick`, …),
 * then `position = await storage.flush()`, then `durable(position)`, then send what
 * `takeOutgoingMessages()` returns. It returns only messages whose content is durable, so the loop
 * may also send before the flush.
 *
 * Same inputs in the same order give the same outputs. No clock, no randomness, no promise, no I/O.
 * An instance that has failed, or whose storage has, takes no further input and sends nothing (D17).
 */

import { errorIdOf, OmnikvError, reasonOf, type ErrorId } from '../errors.js';
import { membershipOf, type Configuration } from '../membership.js';
import type { Ballot, LogIndex, Pid, StoragePosition } from './model/ballot.js';
import { Configurations } from './configurations.js';
import { areEntriesEqual } from './model/entry-equality.js';
import { malformedField } from './model/message-check.js';
import type { Message, SnapshotInfo, SnapshotOffer } from './model/messages.js';
import type { OmniPaxosOptions } from './model/options.js';
import { Outbox } from './roles/outbox.js';
import type { Part } from './roles/learner.js';
import type { ProtocolEvent } from './roles/protocol-context.js';
import type { ReadFailure, ReadOutcome } from './roles/reads.js';
import { ReplicatedLog, type MeasuredEntries } from './log/replicated-log.js';
import type { ElectionStatus, ParticipantStatus } from './roles/participant-status.js';
import type { NextMembers } from './reconfiguration.js';
import { plainStopSigns } from './model/stop-sign.js';
import type { Storage } from './model/storage-port.js';

export type {
  ElectionStatus,
  OmniPaxosOptions,
  ParticipantStatus,
  ProtocolEvent,
  ReadFailure,
  ReadOutcome,
};

/** Keeps references to its inputs and returns references to its state. Programs get the subclass that copies both. */
export class OmniPaxos<T> {
  readonly #storage: Storage<T>;
  readonly #log: ReplicatedLog<T>;
  readonly #outbox: Outbox<T>;
  readonly #configurations: Configurations<T>;
  readonly #pid: Pid;
  readonly #areMessagesChecked: boolean;
  #events: ProtocolEvent[] = [];
  #failure: unknown;

  /** Throws `OMNIKV_CONFIG_CHANGED` if the data was written under another membership. */
  constructor(options: OmniPaxosOptions<T>, storage: Storage<T>) {
    const { pid, isJoining } = options;
    const membership = membershipOf(options);
    storage.holdToMembership?.(pid, membership, isJoining);
    this.#storage = storage;
    this.#pid = pid;
    this.#areMessagesChecked = options.areMessagesChecked ?? false;
    const stopSigns = options.stopSigns ?? plainStopSigns<T>();
    const first = { ...membership, sinceIdx: 0, lastPid: Math.max(...membership.members) };
    const log = new ReplicatedLog({
      storage,
      pid,
      isEqualEntry: options.isEqualEntry ?? areEntriesEqual,
      stopSigns,
      firstConfiguration: isJoining === true ? undefined : first,
    });
    this.#log = log;
    this.#outbox = new Outbox({ pid, log });
    this.#configurations = new Configurations({
      protocol: options,
      log,
      outbox: this.#outbox,
      stopSigns,
      emit: (event) => this.#events.push(event),
    });
  }

  /**
   * Proposes an entry: a leader appends it, a follower forwards it once, without a leader it waits.
   * That it was taken does not mean that it will be decided: watch the decided log, and propose it again if
   * it does not come.
   * Throws OMNIKV_NO_QUORUM, OMNIKV_OVERLOADED or OMNIKV_INVALID_ENTRY; then nothing was proposed.
   */
  append(entry: T): void {
    this.appendAll([entry]);
  }

  /** The same for several entries at once: one storage batch, all or none taken. */
  appendAll(entries: readonly T[]): void {
    const measured = this.#checkEntries(entries);
    const totalBytes = measured.sizes.reduce((sum, sizeBytes) => sum + sizeBytes, 0);
    const code = this.#part.proposals.refusal(totalBytes);
    if (code !== undefined) throw new OmnikvError(code, refusalMessage(code, totalBytes));
    this.#input(() => this.#part.proposals.propose(measured));
  }

  /**
   * Appends entries to this server's own log during the call, after any proposals that it has already taken. Use it
   * for entries that only the current leader may write, such as a reading of its clock: they are never buffered or
   * forwarded. They may still be lost with the leader, like any undecided entry.
   *
   * Returns false, and changes nothing, unless this server leads in the Accept phase, has an accept quorum, has no stop
   * sign at the end of its log and has capacity for the entries. Throws OMNIKV_INVALID_ENTRY.
   */
  appendNow(entries: readonly T[]): boolean {
    const measured = this.#checkEntries(entries);
    let isAppended = false;
    this.#input(() => {
      isAppended = this.#part.proposals.appendNow(measured);
    });
    return isAppended;
  }

  /** Why `append` of entries of this encoded size would be refused now, if it would. */
  refusal(sizeBytes: number): ErrorId | undefined {
    return this.#part.proposals.refusal(sizeBytes);
  }

  /**
   * False while what was proposed here fills the links. What is appended then waits in this object;
   * an owner with its own queue should rather keep it there.
   */
  get canReplicateMore(): boolean {
    return this.#part.proposals.canReplicateMore;
  }

  /**
   * Takes a message of another server. One for another server or configuration is ignored; one that
   * no server could have sent throws OMNIKV_INVALID_INPUT and changes nothing.
   */
  handleIncoming(message: Message<T>): void {
    this.#assertAlive();
    if (!this.#areMessagesChecked) {
      const field = malformedField(message, (entry) => this.#storage.sizeOf(entry));
      if (field !== undefined) throw invalidInput(`no server sends such a message: ${field}`);
    }
    this.#input(() => this.#configurations.handle(message));
  }

  /** Advances the instance's time by one tick. */
  tick(): void {
    this.#input(() => this.#configurations.tick());
  }

  /**
   * How many of the next ticks would only count: until then no message and no event comes of `tick` unless there is
   * another input. An owner may sleep meanwhile, if it gives the ticks that have passed before any other input.
   */
  get quietTicks(): number {
    return this.#part.quietTicks;
  }

  /** Something was submitted to the storage that is not durable yet, as far as this instance was told. */
  get hasUnflushed(): boolean {
    return this.#log.lastPosition > this.#log.durablePosition;
  }

  /** Everything submitted up to `position` was written before a successful fdatasync was called. */
  durable(position: StoragePosition): void {
    this.#assertAlive();
    if (!Number.isSafeInteger(position) || position < 0 || position > this.#log.lastPosition) {
      throw invalidInput(`position ${position} was never submitted to the storage`);
    }
    this.#input(() => this.#observeDurable(position));
  }

  /**
   * The connection to a peer is up (again): lost messages are asked for, in both directions. The
   * first connection to the last of the peers hurries the election; an owner that never calls this
   * waits for the election timeout. Who is no member is told how much there is to learn.
   */
  reconnected(pid: Pid): void {
    this.#input(() => {
      this.#configurations.reconnected(pid);
    });
  }

  /** The connection to a peer has closed: a hint that hurries the election, and no more. */
  disconnected(pid: Pid): void {
    this.#input(() => {
      if (this.#configurations.members.peers.includes(pid)) this.#part.disconnected(pid);
    });
  }

  /** Asks for a linearizable read; the outcome comes with this id from `takeReadyReads`. */
  requestRead(id: number): void {
    this.#input(() => this.#part.requestRead(id));
  }

  /**
   * Asks a follower to take over the lead. True if it will be told. `getCurrentLeader` shows
   * whether it did, and until then this server goes on leading.
   */
  handOver(pid: Pid): boolean {
    let hasBegun = false;
    this.#input(() => {
      hasBegun = this.#configurations.members.peers.includes(pid) && this.#part.handOver(pid);
    });
    return hasBegun;
  }

  /**
   * Proposes other members, all at once: the leader itself may go. New ones should have learned the log before, with
   * `isJoining`. `configurationEntered` says when it is done; a server that is removed may go for good once a leader
   * of the new configuration is ready.
   *
   * Throws, and has proposed nothing: OMNIKV_NOT_LEADER, OMNIKV_RECONFIGURING (another change is under way),
   * OMNIKV_MEMBER_ID_USED, OMNIKV_MEMBERS_BEHIND or OMNIKV_INVALID_INPUT.
   */
  reconfigure(next: NextMembers): void {
    this.#assertAlive();
    const stopSign = this.#configurations.stopSignFor(next);
    this.#input(() => this.#configurations.propose(stopSign));
  }

  /** Who takes part now, as far as this server knows. Undefined: it joins, and has met no stop sign yet. */
  getConfiguration(): Configuration | undefined {
    return this.#log.configuration;
  }

  /** After a restart on used storage. Done by the constructor already; doing it again is harmless. */
  failRecovery(): void {
    this.#input(() => this.#part.failRecovery());
  }

  /**
   * Your snapshot of all entries below `snapshotIdx` is durable and was read back: with a `PersistentStorage`, its
   * `saveSnapshot` has done that. The log names it from now on, and lets go of the entries below `compactedIdx`. Peers
   * that lack those are offered the snapshot.
   *
   * After a restart say it again, with the snapshot that `storage.state()` names: a peer is offered only what was
   * described. An older snapshot than the log names changes nothing.
   */
  compact(snapshot: SnapshotInfo, compactedIdx: LogIndex = snapshot.snapshotIdx): void {
    this.#assertAlive();
    const { snapshotIdx } = snapshot;
    const areIndices = [snapshotIdx, compactedIdx].every(
      (idx) => Number.isSafeInteger(idx) && idx >= 0,
    );
    if (!areIndices || compactedIdx > snapshotIdx || snapshotIdx > this.#log.decidedIdx) {
      throw invalidInput(`no snapshot of ${snapshotIdx} entries lets go of ${compactedIdx}`);
    }
    this.#requireSnapshot(snapshotIdx);
    this.#input(() => this.#configurations.compact(snapshot, compactedIdx));
  }

  /**
   * The snapshot that `from` has offered is durable here and was checked: it takes the place of all entries below it.
   * Load it once a flush has made that durable, and go on with the entries behind it. False if it is of no use any
   * more; then nothing has changed. `configuration` is that of the last stop sign in the snapshot which counted, if there
   * was any: the state machine meets them all.
   */
  installSnapshot(from: Pid, offer: SnapshotOffer, configuration?: Configuration): boolean {
    let isInstalled = false;
    this.#requireSnapshot(offer.snapshot.snapshotIdx);
    this.#input(() => {
      isInstalled = this.#configurations.installSnapshot(from, offer, configuration);
    });
    return isInstalled;
  }

  /** The messages that may leave now. The owner sends each to its `to`. */
  takeOutgoingMessages(): Message<T>[] {
    this.#input(() => this.#part.prepareMessages());
    return this.#outbox.take(this.#log.durablePosition);
  }

  /** What became of the reads that `requestRead` has asked for. */
  takeReadyReads(): ReadOutcome[] {
    return this.#configurations.takeReadOutcomes();
  }

  /** What has changed since the last call, for logs and screens. */
  takeEvents(): ProtocolEvent[] {
    const events = this.#events;
    this.#events = [];
    return events;
  }

  /** The entry at `idx`, or undefined beyond the end of the log. An undecided one may vanish. */
  read(idx: LogIndex): LogRead<T> | undefined {
    return readRange(this.#log, idx, idx + 1)?.[0];
  }

  /** Entries [fromIdx, toIdx); undefined if the range is not within the log. */
  readEntries(
    fromIdx: LogIndex,
    toIdx: LogIndex = this.#log.acceptedIdx,
  ): LogRead<T>[] | undefined {
    return readRange(this.#log, fromIdx, toIdx);
  }

  /** Decided entries from `fromIdx` on; empty if there are none yet, undefined beyond the end. */
  readDecidedSuffix(fromIdx: LogIndex): LogRead<T>[] | undefined {
    return readRange(this.#log, fromIdx, this.#log.decidedIdx);
  }

  /** Bare decided entries from `fromIdx` on, at most about `maxBytes` of them but at least one. */
  readDecided(fromIdx: LogIndex, maxBytes?: number): readonly T[] {
    return this.#log.entries(fromIdx, this.#log.decidedIdx, maxBytes);
  }

  /** The length of the decided log. */
  getDecidedIdx(): LogIndex {
    return this.#log.decidedIdx;
  }

  /** The length of this server's log; what lies behind the decided part may vanish. */
  getAcceptedIdx(): LogIndex {
    return this.#log.acceptedIdx;
  }

  /** Entries below are gone: a snapshot has them. */
  getCompactedIdx(): LogIndex {
    return this.#log.compactedIdx;
  }

  /** The leader this server is in step with; `isReady` is known to the leader alone. */
  getCurrentLeader(): { pid: Pid; ballot: Ballot; isReady: boolean } | undefined {
    return this.#part.currentLeader;
  }

  /** Who can pass requests on to the leader, best first; undefined if no leader is heard of. */
  routesToLeader(): { readonly leader: Pid; readonly via: readonly Pid[] } | undefined {
    return this.#part.routesToLeader;
  }

  /** The highest ballot that this server takes part in. */
  getPromise(): Ballot {
    return this.#log.promise;
  }

  /** All of this at once, for screens. */
  status(): OmniPaxosStatus {
    const { promise, acceptedRound, decidedIdx, acceptedIdx, compactedIdx } = this.#log;
    const log = { promise, acceptedRound, decidedIdx, acceptedIdx, compactedIdx };
    return { pid: this.#pid, ...log, ...this.#part.status };
  }

  /**
   * Bad input has been refused before, so an error in here means that the state can no longer be
   * trusted.
   */
  #input(handle: () => void): void {
    this.#assertAlive();
    try {
      handle();
      if (this.#log.endsInStopSign) this.#configurations.follow();
      this.#observeDurable(this.#storage.durablePosition);
    } catch (error) {
      this.#failure = error;
      throw error;
    }
  }

  #checkEntries(entries: readonly T[]): MeasuredEntries<T> {
    this.#assertAlive();
    const isList: boolean = Array.isArray(entries);
    if (!isList) throw invalidInput('appendAll takes an array of entries');
    const measured = this.#log.measure(entries);
    for (const entry of entries) {
      if (this.#log.isStopSign(entry)) throw invalidInput('only reconfigure makes a stop sign');
    }
    return measured;
  }

  /** One that the log would name, and the storage does not have, would be missing at the next start (D25). */
  #requireSnapshot(snapshotIdx: LogIndex): void {
    if (snapshotIdx <= this.#log.snapshotIdx) return;
    if (this.#storage.hasSnapshot?.(snapshotIdx) !== false) return;
    throw invalidInput(
      `the storage has no snapshot of ${snapshotIdx} entries: save it there first`,
    );
  }

  #observeDurable(position: StoragePosition): void {
    if (this.#log.markDurable(position)) this.#handleDurable();
    // Handling it may have written more, which MemoryStorage makes durable at once.
    while (this.#log.markDurable(this.#storage.durablePosition)) this.#handleDurable();
  }

  #handleDurable(): void {
    this.#part.handleDurable();
    if (this.#log.endsInStopSign) this.#configurations.follow();
  }

  get #part(): Part<T> {
    return this.#configurations.part;
  }

  #assertAlive(): void {
    const cause = this.#storage.failure ?? this.#failure;
    if (cause === undefined) return;
    // Only the failure of a storage counts as an error of the disk.
    const isOfStorage = this.#storage.failure !== undefined || errorIdOf(cause) === 'OMNIKV_IO';
    const code = isOfStorage ? 'OMNIKV_IO' : 'OMNIKV_INTERNAL';
    throw new OmnikvError(code, `this instance has stopped: ${reasonOf(cause)}`, { cause });
  }
}

/** What an instance says of itself. */
export interface OmniPaxosStatus extends ParticipantStatus {
  readonly pid: Pid;
  readonly promise: Ballot;
  readonly acceptedRound: Ballot;
  readonly decidedIdx: LogIndex;
  readonly acceptedIdx: LogIndex;
  readonly compactedIdx: LogIndex;
}

/** `undecided`: accepted by this server, and may vanish. */
export type LogRead<T> =
  | { readonly kind: 'decided'; readonly idx: LogIndex; readonly entry: T }
  | { readonly kind: 'undecided'; readonly idx: LogIndex; readonly entry: T };

/**
 * Undefined if [fromIdx, toIdx) is not within the log; an empty range within it gives an empty
 * list.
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

/** Thrown before anything has changed, so the instance goes on (Z9). */
function invalidInput(message: string): OmnikvError {
  return new OmnikvError('OMNIKV_INVALID_INPUT', message);
}

function refusalMessage(code: ErrorId, sizeBytes: number): string {
  if (code === 'OMNIKV_NO_QUORUM') return 'this leader has no accept quorum: nothing was proposed';
  if (code === 'OMNIKV_INVALID_ENTRY') return `${sizeBytes} bytes are more than can be undecided`;
  return `${sizeBytes} more bytes would pass what may be undecided at once`;
}
