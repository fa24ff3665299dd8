/**
 * Coordinates a replica's snapshots: writing, loading, serving and fetching them.
 *
 * Only one of writing, loading and fetching runs at a time, because each replaces this node's
 * newest snapshot. While `isLoading` is true, the state must not be read.
 */

import type { NodeCondition } from '../../../store/wire/node-conditions.ts';
import { assertRule } from '../../../base/assert.ts';
import { errorIdOf } from '../../../base/errors.ts';
import { LOG_PROGRESS_TIMEOUT_MS } from '../../../base/limits.ts';
import type { SnapshotInfo, SnapshotOffer } from '../../../log/omnipaxos/model/messages.ts';
import type { ProtocolEvent } from '../../../log/omnipaxos/omnipaxos.ts';
import type { StoredState } from '../../../log/omnipaxos/model/storage-port.ts';
import type { SnapshotStore } from '../../../log/storage/snapshot/snapshot-store.ts';
import type { ChunkMessage, ChunkRequest } from '../../../store/wire/relay-codec.ts';
import type { Consensus } from '../ports/consensus.ts';
import type { ReplicaPorts } from '../ports/replica-ports.ts';
import { SNAPSHOT_LAYOUT } from '../../../store/wire/snapshot-codec.ts';
import { FetchBackoff } from './fetch-backoff.ts';
import { MemorySnapshot } from './memory-snapshot.ts';
import { PeerResponses } from './peer-responses.ts';
import { SnapshotDigests } from './snapshot-digests.ts';
import { SnapshotFetcher } from './snapshot-fetcher.ts';
import { SnapshotLoader } from './snapshot-loader.ts';
import { SnapshotScrubber } from './snapshot-scrubber.ts';
import { SnapshotSource } from './snapshot-source.ts';
import {
  DEFAULT_DISTANCES,
  Snapshotter,
  type FinishedSnapshot,
  type Requested,
  type SnapshotDistances,
} from './snapshotter.ts';
import type { StateMachine } from '../ports/state-machine.ts';

/** The store for snapshots, and the cluster id that they carry. */
export interface SnapshotSettings {
  readonly store: SnapshotStore;
  readonly clusterId: string;
  /** Default: DEFAULT_DISTANCES. The simulator uses smaller ones, because its logs are short. */
  readonly distances?: SnapshotDistances;
}

export interface SnapshotsOptions {
  readonly pid: number;
  readonly settings: SnapshotSettings;
  readonly consensus: Consensus;
  readonly stateMachine: StateMachine;
  readonly ports: ReplicaPorts;
  readonly connected: ReadonlySet<number>;
  /** See `Transfers.isOccupied`. */
  readonly isOccupied: (pid: number) => boolean;
  /** See `Transfers.receivedBytes`. */
  readonly receivedBytes: () => number;
  /** See `SnapshotterOptions.isShortOfMemory`. */
  readonly isShortOfMemory?: () => boolean;
  /** Counts the requests of clients. */
  readonly requestCount: () => number;
  readonly roundTripMs: () => number;
  readonly canSendTo: (to: number) => boolean;
  readonly send: (to: number, message: ChunkMessage | ChunkRequest) => void;
  readonly onFailure: (error: unknown) => void;
  /**
   * Runs a disk callback as an input of the replica, which catches errors and schedules the
   * replica's next round of work.
   */
  readonly input: (run: () => void) => void;
  /** Called after a fetched snapshot replaced unapplied entries, to answer their clients (K10). */
  readonly onSkipped: () => void;
}

/** The peer that supplies the log after the last fetched snapshot. */
interface LogSource {
  readonly pid: number;
  sinceMs: number;
  /** The number of missing entries at `sinceMs`. Undefined until another node offers a snapshot. */
  missingCount: number | undefined;
  /** The highest decided index in the offers of other nodes, and when it last grew. */
  offeredIdx: number;
  advancedAtMs: number;
}

/** How long `status` still mentions a damaged snapshot after it was replaced. */
const DAMAGE_WARNING_MS = 24 * 60 * 60 * 1_000;

export class Snapshots {
  readonly digests: SnapshotDigests;
  readonly #options: SnapshotsOptions;
  readonly #snapshotter: Snapshotter;
  readonly #source: SnapshotSource;
  readonly #scrubber: SnapshotScrubber;
  readonly #backoff = new FetchBackoff();
  readonly #responses: PeerResponses;
  #loader: SnapshotLoader | undefined;
  #fetcher: SnapshotFetcher | undefined;
  #loadingIdx = 0;
  #lastDamage: { readonly reason: string; readonly atMs: number } | undefined;
  /** Damage that a failed replica has found, and cannot repair, because it handles no input. */
  #unhandledDamage: string | undefined;
  #logSource: LogSource | undefined;
  /** The last offered snapshot, if it did not fit on the disk. */
  #tooLarge: SnapshotInfo | undefined;

  constructor(options: SnapshotsOptions) {
    const { settings, onFailure } = options;
    const { store, clusterId, distances = DEFAULT_DISTANCES } = settings;
    this.#options = options;
    this.#responses = new PeerResponses(options.roundTripMs);
    const onDamage = (reason: string): void => {
      this.#unhandledDamage = reason;
      options.input(() => this.#replaceDamaged(reason));
    };
    const { scheduler } = options.ports;
    this.#scrubber = new SnapshotScrubber({ store, scheduler, onDamage, onFailure });
    this.#source = new SnapshotSource({
      store,
      send: options.send,
      canSendTo: options.canSendTo,
      onDamage,
      onFailure,
    });
    this.#snapshotter = new Snapshotter({
      pid: options.pid,
      clusterId,
      store,
      distances,
      ports: options.ports,
      onFailure,
      consensus: options.consensus,
      stateMachine: options.stateMachine,
      isShortOfMemory: options.isShortOfMemory,
      requestCount: options.requestCount,
      isOnHold: (loggedBytes, canWait) => {
        if (this.#fetcher !== undefined || this.isLoading) return true;
        if (!canWait) return false;
        this.#keepLogForFollowers();
        return this.#source.isServing(options.ports.clock.nowMs(), loggedBytes, true);
      },
      isFetched: (bytes) => this.#source.isServing(options.ports.clock.nowMs(), bytes, false),
      onFinished: (snapshot, keptFromIdx) => {
        this.digests.add(snapshot.info);
        options.input(() => this.#publish(snapshot, keptFromIdx));
      },
    });
    this.digests = new SnapshotDigests({
      stateMachine: options.stateMachine,
      ports: options.ports,
      head: () => {
        const { loggedBytes } = this.#snapshotter;
        const isReadable = !this.isLoading && options.stateMachine.isReadable;
        return isReadable ? { clusterId, loggedBytes } : undefined;
      },
    });
  }

  /** Whether a snapshot is loading. The state must not be read then, and no entry is applied. */
  get isLoading(): boolean {
    return this.#loader !== undefined;
  }

  /** The index of the snapshot that is loading or was loaded last, or 0 if there is none. */
  get loadingIdx(): number {
    return this.#loadingIdx;
  }

  /** The index of the last snapshot that this node has started to write, or 0. */
  get startedIdx(): number {
    return this.#snapshotter.startedIdx;
  }

  /** Tells where in the log the next snapshots will start. */
  get points(): Pick<Snapshotter, 'loggedBytes' | 'isTakenBetween'> {
    return this.#snapshotter;
  }

  /** During a fetch, the share of the decided log that has arrived, from 0 to 1. */
  get fetched(): number | undefined {
    return this.#fetcher?.learned;
  }

  /** The size of the snapshot that this node needs, while it lacks the disk space for it (X13). */
  get noRoomForBytes(): number | undefined {
    const { snapshotIdx = 0, sizeBytes } = this.#tooLarge ?? {};
    return snapshotIdx > this.#options.consensus.getDecidedIdx() ? sizeBytes : undefined;
  }

  get keptBytes(): number {
    return this.#snapshotter.keptBytes;
  }

  /** What `status` shows after the snapshot file was found damaged (D42). */
  get condition(): NodeCondition | undefined {
    if (this.#unhandledDamage !== undefined)
      return { kind: 'snapshotDamaged', reason: this.#unhandledDamage };
    const damage = this.#lastDamage;
    if (damage === undefined) return undefined;
    if (this.#snapshotter.isDamaged) return { kind: 'snapshotDamaged', reason: damage.reason };
    if (this.#options.ports.clock.nowMs() - damage.atMs > DAMAGE_WARNING_MS) return undefined;
    return { kind: 'snapshotRewritten', reason: damage.reason };
  }

  /**
   * Loads the snapshot that the log refers to, if there is one. It replaces the compacted entries.
   */
  start({ snapshotIdx = 0, compactedIdx = 0 }: Partial<StoredState>): void {
    if (snapshotIdx > 0) this.#load(snapshotIdx, compactedIdx);
  }

  /** Must be called after each applied entry, with its encoded size. */
  applied(sizeBytes: number): void {
    this.#snapshotter.applied(sizeBytes);
    this.digests.poll();
  }

  /** Verifies the snapshot file now, and starts to replace it if it is damaged (D42). */
  verify(done: () => void): void {
    this.#scrubber.verify(done);
  }

  /** Compacts below `idx` without the usual tail (L7) if the snapshot verifies, and only then calls `done`. */
  compactVerified(idx: number, done: () => void): void {
    this.#scrubber.verify(() => {
      // A pass also ends when it finds damage, and at once if there is no snapshot to verify.
      const info = this.#scrubber.snapshot?.info;
      if (info === undefined || info.snapshotIdx < idx) return;
      this.#options.input(() => {
        this.#options.consensus.compact(info, idx);
        done();
      });
    });
  }

  /** Returns undefined while the state cannot be read. The caller must close the result. */
  fromMemory(): MemorySnapshot | undefined {
    const { stateMachine, settings } = this.#options;
    if (this.isLoading || !stateMachine.isReadable || stateMachine.appliedIdx === 0)
      return undefined;
    const head = { clusterId: settings.clusterId, loggedBytes: this.#snapshotter.loggedBytes };
    const loadedIdx = this.#loadingIdx;
    return new MemorySnapshot(stateMachine.freeze(), head, () => this.#loadingIdx !== loadedIdx);
  }

  /** See `Snapshotter.request`. */
  request(atLeastIdx: number, done: Requested['done']): void {
    const request = (): void => this.#snapshotter.request({ atLeastIdx, done });
    // The existing file will be the answer, and it may have been damaged since it was written.
    if (this.#snapshotter.covers(atLeastIdx)) this.#scrubber.verify(request);
    else request();
  }

  /**
   * Notes that a peer needs the log from `fromIdx` on. If the next snapshot would compact those
   * entries, it is postponed (X9).
   */
  logAsked(fromIdx: number): void {
    const { consensus, ports } = this.#options;
    const isThere = fromIdx >= consensus.getCompactedIdx();
    const isFarBehind = fromIdx < this.#snapshotter.keptFromIdx;
    if (isThere && isFarBehind) this.#source.followed(ports.clock.nowMs());
  }

  /** A leader's followers do not request entries, so their accepted indices count as requests. */
  #keepLogForFollowers(): void {
    for (const { isConnected, acceptedIdx } of this.#options.consensus.status().peers) {
      if (isConnected && acceptedIdx !== undefined) this.logAsked(acceptedIdx);
    }
  }

  /** Notes that a peer has connected, or has responded to a message of this node. */
  peerResponded(pid: number): void {
    this.#responses.record(pid, this.#options.ports.clock.nowMs());
  }

  linkDown(pid: number): void {
    this.#source.dropRequestsOf(pid);
    this.#fetcher?.linkDown(pid);
  }

  handleEvent(event: ProtocolEvent): void {
    if (event.kind !== 'snapshotOffered') return;
    // Ignore a snapshot from a newer version: the log must not refer to one that cannot be loaded.
    if (event.offer.snapshot.layout !== SNAPSHOT_LAYOUT) return;
    this.#fetcher?.offered(event.from, event.offer);
    if (!event.isNeeded) return;
    const isFree = this.#fetcher?.isSupersededBy(event.offer) !== false && !this.isLoading;
    const mayFetch = this.#backoff.allows(event.offer.snapshot, this.#options.ports.clock.nowMs());
    if (isFree && mayFetch && !this.#isLogComing(event))
      this.#fetchIfItFits(event.from, event.offer);
  }

  #fetchIfItFits(from: number, offer: SnapshotOffer): void {
    const { pid, consensus, settings, ports } = this.#options;
    const { sizeBytes } = offer.snapshot;
    // A learner (a node that is catching up before it becomes a member) has no old files to
    // reclaim, so it needs space for two snapshots (X13).
    const isMember = consensus.getConfiguration()?.members.includes(pid) === true;
    const neededBytes = isMember ? sizeBytes : 2 * sizeBytes;
    // The file of a superseded fetch is removed, so its space counts as free.
    if (settings.store.hasRoomFor(neededBytes - (this.#fetcher?.sizeBytes ?? 0))) {
      this.#tooLarge = undefined;
      this.#fetch(from, offer);
    } else if (this.#fetcher === undefined) {
      if (this.noRoomForBytes === undefined)
        ports.logger.warn('no-room-for-snapshot', { sizeBytes });
      this.#tooLarge = offer.snapshot;
    }
  }

  /**
   * Whether this node is catching up on the log after its last fetched snapshot. Another fetch
   * would then only compete for bandwidth, and under constant writes never be the last (X9).
   */
  #isLogComing({ from, offer }: { readonly from: number; readonly offer: SnapshotOffer }): boolean {
    const { connected, consensus, ports } = this.#options;
    const source = this.#logSource;
    if (source === undefined || source.pid === from || !connected.has(source.pid)) return false;
    const missingCount = offer.decidedIdx - consensus.getDecidedIdx();
    const nowMs = ports.clock.nowMs();
    if (offer.decidedIdx > source.offeredIdx) {
      source.offeredIdx = offer.decidedIdx;
      source.advancedAtMs = nowMs;
    }
    // A silent source may only be slow, so it keeps its time while the others decide entries. If
    // they do not, the quorum may need this node, and another fetch would be the last.
    const isStalled = nowMs - source.advancedAtMs > this.#responses.timeoutMs;
    if (isStalled && !this.#responses.isResponsive(source.pid, nowMs)) return false;
    source.missingCount ??= missingCount;
    if (nowMs - source.sinceMs < LOG_PROGRESS_TIMEOUT_MS) return true;
    const isLess = missingCount < source.missingCount;
    source.sinceMs = nowMs;
    source.missingCount = missingCount;
    if (!isLess) this.#logSource = undefined;
    return isLess;
  }

  handle(from: number, message: ChunkMessage | ChunkRequest): void {
    const nowMs = this.#options.ports.clock.nowMs();
    if (message.kind === 'chunkRequest') this.#source.handle(from, message, nowMs);
    else {
      this.#responses.record(from, nowMs);
      this.#fetcher?.handle(from, message, nowMs);
    }
  }

  /** Whether the next tick may have work to do, other than checking a full disk. */
  get isWaiting(): boolean {
    return this.#fetcher !== undefined || this.#source.isWaiting || this.#snapshotter.isWaiting;
  }

  /** See `Snapshotter.leavesSpaceForLog`. */
  get leavesSpaceForLog(): boolean {
    return this.#snapshotter.leavesSpaceForLog;
  }

  /** Called at every tick. `hasDiskReserve` is false if the disk is nearly full (D35). */
  onTick(hasDiskReserve: boolean): void {
    const nowMs = this.#options.ports.clock.nowMs();
    this.#source.poll();
    this.#endUselessFetch();
    this.#fetcher?.poll(nowMs);
    if (!this.isLoading) this.#snapshotter.onTick(nowMs, hasDiskReserve);
  }

  /**
   * Cancels a fetch whose entries have arrived through the log, because it blocks this node's own
   * snapshots. Also cancels it if the disk has filled up meanwhile (X13).
   */
  #endUselessFetch(): void {
    if (this.#fetcher === undefined) return;
    const { consensus, settings } = this.#options;
    if (this.#fetcher.snapshotIdx <= consensus.getDecidedIdx()) this.#endFetch('not needed');
    else if (!settings.store.hasRoomFor(0)) this.#endFetch('disk full');
  }

  #endFetch(outcome: string, retryInMs?: number): void {
    const fetcher = this.#fetcher;
    if (fetcher === undefined) return;
    this.#fetcher = undefined;
    fetcher.end();
    const { logger } = this.#options.ports;
    const fields = { snapshotIdx: fetcher.snapshotIdx, outcome, sizeBytes: fetcher.sizeBytes };
    if (retryInMs === undefined) logger.info('snapshot-fetch-ended', fields);
    else logger.warn('snapshot-fetch-ended', { ...fields, retryInMs });
  }

  #fetchFailed(snapshot: SnapshotInfo, error: Error | undefined): void {
    const { ports, onFailure } = this.#options;
    const nowMs = ports.clock.nowMs();
    if (error === undefined) {
      this.#endFetch('no peer has an intact copy', this.#backoff.unavailable(snapshot, nowMs));
      return;
    }
    this.#endFetch(error.message, this.#backoff.unusable(nowMs));
    const id = errorIdOf(error);
    const isTemporary = id === 'OMNIKV_DISK_FULL' || id === 'OMNIKV_DATA_MISSING';
    if (!isTemporary && id !== 'OMNIKV_UNSUPPORTED_FORMAT') onFailure(error);
    else ports.logger.warn('snapshot-ended', { reason: error.message });
  }

  /** The state in memory is intact, so the node stops serving the file and writes another (D42). */
  #replaceDamaged(reason: string): void {
    const { logger, clock } = this.#options.ports;
    logger.warn('snapshot-damaged', { reason });
    this.#unhandledDamage = undefined;
    this.#lastDamage = { reason, atMs: clock.nowMs() };
    this.#source.close();
    this.#snapshotter.replaceDamaged();
    this.#scrubber.watch(undefined);
  }

  end(): void {
    this.digests.end();
    this.#snapshotter.end();
    this.#scrubber.end();
    this.#endFetch('the node stops');
    this.#loader?.end();
    this.#source.close();
  }

  #publish(snapshot: FinishedSnapshot, keptFromIdx: number): void {
    const { consensus, settings } = this.#options;
    const isOwn = snapshot.info.snapshotIdx <= this.#options.stateMachine.appliedIdx;
    assertRule(isOwn, 'P9', 'a snapshot replaces entries that are not applied');
    // Refer to the snapshot only now that it is durable, so a crash cannot lose it (D25, D34).
    consensus.compact(snapshot.info, keptFromIdx);
    this.#source.offer(snapshot);
    this.#scrubber.watch(snapshot);
    settings.store.removeCovered();
  }

  #load(snapshotIdx: number, keptFromIdx: number, done?: () => void): void {
    const { settings, stateMachine, ports, onFailure } = this.#options;
    assertRule(!this.isLoading, 'P7', 'two snapshots load into one state');
    this.#loadingIdx = snapshotIdx;
    this.#loader = new SnapshotLoader({
      store: settings.store,
      clusterId: settings.clusterId,
      stateMachine,
      snapshotIdx,
      ports,
      onFailure,
      done: (loaded) => {
        this.#options.input(() => {
          this.#loader = undefined;
          this.#snapshotter.continueFrom(loaded, keptFromIdx < snapshotIdx);
          this.#publish(loaded, keptFromIdx);
          done?.();
          this.#snapshotter.answerRequests();
        });
      },
    });
  }

  #fetch(from: number, offer: SnapshotOffer): void {
    const { settings, consensus, connected, send, ports, input } = this.#options;
    this.#snapshotter.end();
    const isFirst = this.#fetcher === undefined;
    this.#endFetch('superseded by another snapshot');
    this.#fetcher = new SnapshotFetcher({
      store: settings.store,
      offer,
      offeredBy: from,
      isFirst,
      connected,
      isOccupied: this.#options.isOccupied,
      receivedBytes: this.#options.receivedBytes,
      isResponsive: (pid) => this.#responses.isResponsive(pid, ports.clock.nowMs()),
      send,
      // A node that is not a member yet follows no leader, so use the owner of the offer's ballot.
      leader: () => (consensus.getCurrentLeader() ?? offer.decidedRound).pid,
      onDone: (givenBy, configuration) => {
        input(() => {
          this.#endFetch('complete');
          const isInstalled = consensus.installSnapshot(givenBy, offer, configuration);
          if (isInstalled) this.#replaceState(offer.snapshot.snapshotIdx, givenBy);
        });
      },
      onGone: (error) => {
        this.#fetchFailed(offer.snapshot, error);
      },
    });
    ports.logger.info('snapshot-fetched', { snapshotIdx: offer.snapshot.snapshotIdx });
    this.#fetcher.poll(ports.clock.nowMs());
  }

  #replaceState(snapshotIdx: number, givenBy: number): void {
    const { ports, onSkipped } = this.#options;
    this.#source.close();
    this.#load(snapshotIdx, snapshotIdx, () => {
      // Start the timeout for the log only now, because loading a large state can outlast it.
      const sinceMs = ports.clock.nowMs();
      this.#logSource = {
        pid: givenBy,
        sinceMs,
        missingCount: undefined,
        offeredIdx: 0,
        advancedAtMs: sinceMs,
      };
      onSkipped();
    });
    this.#scrubber.watch(undefined);
  }
}
