/**
 * Writes snapshots of the state while the node keeps serving, so that the log can be compacted.
 *
 * Snapshots start at "points": the entries at which the total size of the log passes a multiple of
 * SNAPSHOT_POINT_BYTES. All nodes choose the same points without communicating, so the snapshots
 * that start there are byte-identical unless one was postponed. A large state skips some points,
 * and so does a node that is far behind. The total size is in the snapshot, so it survives
 * restarts and leader changes. Entries that are costly to replay count more than their size (D44).
 *
 * The snapshot of a user's machine starts at the first command from there on whose state was compared
 * with the leader's, so that a node which differs keeps the log from which other code can recover (F11).
 *
 * A snapshot is also written on request, when the disk is nearly full (D35), when the state has
 * shrunk to half of the last one, which frees that file (D43), and when the last one is damaged
 * (D42).
 *
 * Normally one chunk is written at a time, followed by a pause, so that clients hardly notice. An
 * urgent snapshot writes several, and pauses only while the node has clients. A full disk aborts
 * the snapshot but not the node (D35).
 */

import { errorIdOf } from '../../../base/errors.ts';
import {
  KEPT_LOG_BYTES,
  logBytesBetweenSnapshots,
  MAX_FROZEN_BYTES,
  SLICE_MS,
  SNAPSHOT_PAUSE_FACTOR,
  SNAPSHOT_PAUSE_MS,
  SNAPSHOT_POINT_BYTES,
  SNAPSHOT_RETRY_MS,
} from '../../../base/limits.ts';
import type { FrozenState } from '../../../store/kv/frozen-state.ts';
import type { SnapshotInfo } from '../../../log/omnipaxos/model/messages.ts';
import type {
  SnapshotStore,
  SnapshotWriter,
} from '../../../log/storage/snapshot/snapshot-store.ts';
import { SNAPSHOT_LAYOUT, SnapshotEncoder } from '../../../store/wire/snapshot-codec.ts';
import { ChunkRun } from './chunk-run.ts';
import type { Consensus } from '../ports/consensus.ts';
import type { ReplicaPorts } from '../ports/replica-ports.ts';
import type { StateMachine } from '../ports/state-machine.ts';

/**
 * The log bytes between two snapshot points, and those kept below a snapshot for lagging followers
 * (L7).
 */
export interface SnapshotDistances {
  readonly pointBytes: number;
  readonly keptBytes: number;
}

export const DEFAULT_DISTANCES: SnapshotDistances = {
  pointBytes: SNAPSHOT_POINT_BYTES,
  keptBytes: KEPT_LOG_BYTES,
};

export interface SnapshotterOptions {
  readonly pid: number;
  readonly clusterId: string;
  readonly consensus: Consensus;
  readonly stateMachine: StateMachine;
  readonly store: SnapshotStore;
  readonly distances: SnapshotDistances;
  readonly ports: ReplicaPorts;
  /** Whether a new snapshot must not start now. `canWait` says that it could be postponed. */
  readonly isOnHold: (loggedBytes: number, canWait: boolean) => boolean;
  /** Whether another node is fetching the newest snapshot. */
  readonly isFetched: (loggedBytes: number) => boolean;
  /** Whether the old values of the snapshot take memory that writes are waiting for. */
  readonly isShortOfMemory?: (() => boolean) | undefined;
  /** Counts the requests of clients. */
  readonly requestCount: () => number;
  /** Called when a snapshot is durable. Entries from `keptFromIdx` on must stay in the log. */
  readonly onFinished: (snapshot: FinishedSnapshot, keptFromIdx: number) => void;
  /** Called with a disk error, which must stop the node (D17). */
  readonly onFailure: (error: Error) => void;
}

/** A snapshot that is on the disk. */
export interface FinishedSnapshot {
  readonly info: SnapshotInfo;
  /** The encoded size of all entries that are in it. */
  readonly loggedBytes: number;
  /** The file offset of each chunk. */
  readonly positions: readonly number[];
}

/** A request for a snapshot that includes at least the entries below `atLeastIdx`. */
export interface Requested {
  readonly atLeastIdx: number;
  /** Called with the snapshot's index, or with undefined if the disk is too full for one. */
  readonly done: (snapshotIdx: number | undefined) => void;
}

interface Mark {
  readonly idx: number;
  readonly loggedBytes: number;
}

/**
 * Deletes come in bursts. Waiting this long before a snapshot of a shrunken state avoids several
 * snapshots per burst, and the nodes pick the same index.
 */
export const RECLAIM_DELAY_MS = 1_000;

/** A node counts as idle when it has had no request and no entry for this long. */
const IDLE_MS = 20;

const START: Mark = { idx: 0, loggedBytes: 0 };

interface Making {
  readonly frozen: FrozenState;
  readonly encoder: SnapshotEncoder;
  readonly run: ChunkRun;
  readonly writer: SnapshotWriter;
  readonly loggedBytes: number;
  readonly replayWork: number;
  readonly contentBytes: number;
  readonly beganAtMs: number;
  /** Entries from here on stay in the log. */
  readonly keptFrom: Mark;
  readonly positions: number[];
  sizeBytes: number;
  /** The sum of the node's requests and entries at the last step, and when that sum last grew. */
  activity: number;
  activeAtMs: number;
}

export class Snapshotter {
  readonly #options: SnapshotterOptions;
  #loggedBytes = 0;
  /** The state machine's `replayWork` after the last entry. */
  #replayWork = 0;
  /**
   * The last two "marks", older first: places where the log's total size passed a multiple of
   * `keptBytes`. A snapshot lets the log be compacted up to the older one.
   */
  #marks: readonly [Mark, Mark] = [START, START];
  /** The value of `#loggedBytes` below which the log has been compacted. */
  #logBeginsAtBytes = 0;
  /** The value of `#loggedBytes` at which the next point or mark is reached. */
  #quietUntilBytes: number;
  /** The file size of the last snapshot. */
  #lastSizeBytes = 0;
  /** The state machine's `contentBytes` when the last snapshot was started. */
  #lastContentBytes = 0;
  #making: Making | undefined;
  #retryAtMs = 0;
  /** Whether a point has passed whose snapshot is not on disk yet. */
  #isDue = false;
  /** Whether the last entry, or a part of the current command, has passed a point. */
  #isAtPoint = false;
  /** The value of `#loggedBytes` at the first point whose snapshot has not started. */
  #pointAtBytes = 0;
  /** Whether the disk is nearly full, so that clients depend on a snapshot to free space. */
  #isUrgent = false;
  #lastIdx = 0;
  #startedIdx = 0;
  #isDamaged = false;
  #shrunkSinceMs: number | undefined;
  #requests: readonly Requested[] = [];

  constructor(options: SnapshotterOptions) {
    this.#options = options;
    this.#quietUntilBytes = this.#nextStop(0);
  }

  /** Continues from a loaded snapshot. `hasLog` says whether entries below it are still stored. */
  continueFrom({ info, loggedBytes }: FinishedSnapshot, hasLog: boolean): void {
    this.#lastIdx = info.snapshotIdx;
    this.#isDamaged = false;
    this.#lastSizeBytes = info.sizeBytes;
    this.#lastContentBytes = this.#options.stateMachine.contentBytes;
    this.#loggedBytes = loggedBytes;
    this.#replayWork = this.#options.stateMachine.replayWork;
    const mark = { idx: info.snapshotIdx, loggedBytes };
    this.#marks = [mark, mark];
    // The exact start of the log is unknown, but at least `keptBytes` were kept (L7).
    const keptBytes = hasLog ? this.#options.distances.keptBytes : 0;
    this.#logBeginsAtBytes = Math.max(0, loggedBytes - keptBytes);
    this.#quietUntilBytes = this.#nextStop(loggedBytes);
    this.#isDue = this.#isAtPoint = false;
  }

  /** Must be called after each applied entry, with its encoded size. */
  applied(sizeBytes: number): void {
    const before = this.#loggedBytes;
    this.#loggedBytes += sizeBytes;
    const workBefore = this.#replayWork;
    this.#replayWork = this.#options.stateMachine.replayWork;
    if (this.#loggedBytes >= this.#quietUntilBytes || this.#replayWork > workBefore)
      this.#passStop(before, workBefore);
    // A snapshot has no place for the parts of a command, so it begins after their commit (G22).
    if (!this.#isAtPoint || this.#options.stateMachine.hasParts) return;
    if (this.#awaitsComparison()) return;
    this.#isAtPoint = false;
    this.#begin(!this.#isUrgent);
  }

  /** No state is compared while all commands fail, so the wait ends after one more point's worth of log. */
  #awaitsComparison(): boolean {
    const { stateMachine, distances } = this.#options;
    if (!this.#isAtPoint || this.#isUrgent || !stateMachine.awaitsComparison) return false;
    return this.#loggedBytes < this.#pointAtBytes + distances.pointBytes;
  }

  /** Whether a snapshot will be due at an entry that takes `loggedBytes` from `before` to `after`. */
  isTakenBetween(before: number, after: number): boolean {
    const { pointBytes } = this.#options.distances;
    const point = Math.floor((after + this.#replayWork) / pointBytes);
    return (
      point > Math.floor((before + this.#replayWork) / pointBytes) && point % this.#step() === 0
    );
  }

  #passStop(before: number, workBefore: number): void {
    this.#quietUntilBytes = this.#nextStop(this.#loggedBytes);
    const { pointBytes, keptBytes } = this.#options.distances;
    if (Math.floor(this.#loggedBytes / keptBytes) > Math.floor(before / keptBytes)) {
      const idx = this.#options.stateMachine.appliedIdx;
      this.#marks = [this.#marks[1], { idx, loggedBytes: this.#loggedBytes }];
    }
    const point = Math.floor((this.#loggedBytes + this.#replayWork) / pointBytes);
    const passedCount = point - Math.floor((before + workBefore) / pointBytes);
    // The work of one entry may pass many points. Without work only the last counts, as below level 6.
    if (passedCount === 0 || !this.#isTaken(point, this.#replayWork > workBefore ? passedCount : 1))
      return;
    if (!this.#isAtPoint) this.#pointAtBytes = this.#loggedBytes;
    this.#isDue = this.#isAtPoint = true;
  }

  /**
   * Answers once a recent enough snapshot exists. If the one in progress is too old, a new one replaces
   * it, or follows it if it is awaited too. A requested snapshot thus always finishes, and requests
   * cannot starve compaction.
   */
  request(requested: Requested): void {
    const isTooOld = (this.#making?.frozen.snapshotIdx ?? Infinity) < requested.atLeastIdx;
    if (isTooOld && !this.#isAwaited()) this.end();
    this.#requests = [...this.#requests, requested];
    this.answerRequests();
  }

  /** Answers the requests that the last snapshot satisfies, and starts a new one for the rest. */
  answerRequests(): void {
    const requests = this.#requests;
    this.#requests = requests.filter(({ atLeastIdx }) => !this.covers(atLeastIdx));
    for (const { atLeastIdx, done } of requests) {
      if (this.covers(atLeastIdx)) done(this.#lastIdx);
    }
    if (this.#requests.length > 0) this.#begin();
  }

  /**
   * Whether the last snapshot holds the entries below this index, and is not known to be damaged.
   */
  covers(idx: number): boolean {
    return idx <= this.#lastIdx && !this.#isDamaged;
  }

  /** True from `replaceDamaged` until the next snapshot is on the disk. */
  get isDamaged(): boolean {
    return this.#isDamaged;
  }

  /** The memory of the old values that the snapshot in progress still needs. */
  get keptBytes(): number {
    return this.#making?.frozen.keptBytes ?? 0;
  }

  /**
   * A tick will begin a snapshot as soon as it may, even if nothing was applied since the last one.
   */
  replaceDamaged(): void {
    this.#isDamaged = true;
  }

  /** The encoded size of all entries that were applied. */
  get loggedBytes(): number {
    return this.#loggedBytes;
  }

  /** The index of the last snapshot that was started, which may not be on the disk yet. */
  get startedIdx(): number {
    return this.#startedIdx;
  }

  /** The index below which the next snapshot allows the log to be compacted. */
  get keptFromIdx(): number {
    return this.#marks[0].idx;
  }

  /** Whether a snapshot is needed, which a tick will start. */
  get isWaiting(): boolean {
    const isDue = this.#isDue && !this.#awaitsComparison();
    return this.#requests.length > 0 || isDue || this.#isNeeded() || this.#hasShrunk();
  }

  /**
   * Starts a snapshot if one is needed. Called at every tick. When the disk is nearly full
   * (`hasDiskReserve` is false), this cannot wait for the next point: only a snapshot frees the
   * log, and writes are rejected (D35).
   */
  onTick(nowMs: number, hasDiskReserve: boolean): void {
    if (this.#requests.length > 0) this.#begin();
    this.#reserveSpace();
    this.#isUrgent = !hasDiskReserve;
    this.#endIfInTheWay();
    const isDue = this.#isDue && !this.#awaitsComparison();
    if (hasDiskReserve && isDue && !this.#isFarBehind()) this.#begin(true);
    this.#shrunkSinceMs = this.#hasShrunk() ? (this.#shrunkSinceMs ?? nowMs) : undefined;
    if (nowMs < this.#retryAtMs) return;
    if (this.#isNeeded()) this.#begin();
    const isReclaimDue = nowMs - (this.#shrunkSinceMs ?? nowMs) >= RECLAIM_DELAY_MS;
    if (hasDiskReserve && isReclaimDue && !this.#isFarBehind()) this.#begin(true);
    if (hasDiskReserve || !this.#wouldFreeMuch()) return;
    this.#retryAtMs = nowMs + SNAPSHOT_RETRY_MS;
    this.#begin();
  }

  /**
   * Whether the state has shrunk to half of the last snapshot. Halving bounds the cost: all
   * snapshots that shrinking triggers together are smaller than the one they started from.
   */
  #hasShrunk(): boolean {
    const freedBytes = this.#lastSizeBytes - this.#nextSizeBytes();
    return freedBytes >= Math.max(this.#options.distances.pointBytes, this.#lastSizeBytes / 2);
  }

  /**
   * Cancels a snapshot in progress if a peer has started to fetch the previous one. Finishing would
   * remove that file and the log after it (X9). A snapshot continues if it was requested, replaces
   * a damaged one, or must free disk space.
   */
  #endIfInTheWay(): void {
    if (this.#making === undefined || this.#isAwaited()) return;
    if (this.#options.isFetched(this.#loggedBytes)) this.end();
  }

  #isAwaited(): boolean {
    return this.#isUrgent || this.#isNeeded() || this.#requests.length > 0;
  }

  /** Whether a restart could not rely on the last snapshot (F18). */
  #isNeeded(): boolean {
    return !this.covers(this.#options.stateMachine.snapshotNeededIdx);
  }

  /**
   * Reserves disk space for the next snapshot. Bytes that a snapshot in progress has written are
   * subtracted as far as removing the old file will free them again.
   */
  #reserveSpace(): void {
    const nextSizeBytes = this.#nextSizeBytes();
    const growth = Math.max(0, nextSizeBytes - this.#lastSizeBytes);
    const taken = Math.max(0, (this.#making?.sizeBytes ?? 0) - growth);
    this.#options.store.reserve(Math.max(0, nextSizeBytes - taken));
  }

  /**
   * Whether the log may grow now. A snapshot could never finish if the log used its space (D35).
   */
  get leavesSpaceForLog(): boolean {
    const making = this.#making;
    const restBytes = Math.max(0, this.#nextSizeBytes() - (making?.sizeBytes ?? 0));
    return making === undefined || this.#options.store.hasRoomFor(restBytes);
  }

  /** The estimated size of the next snapshot. */
  #nextSizeBytes(): number {
    const growth = this.#options.stateMachine.contentBytes - this.#lastContentBytes;
    return Math.max(0, this.#lastSizeBytes + growth);
  }

  /** Whether a snapshot fits and would free enough space, from the log and from deleted keys. */
  #wouldFreeMuch(): boolean {
    const { distances, store } = this.#options;
    const nextSizeBytes = this.#nextSizeBytes();
    const logBytes = this.#marks[0].loggedBytes - this.#logBeginsAtBytes;
    const least = Math.min(distances.pointBytes, Math.max(distances.pointBytes, nextSizeBytes) / 8);
    const freedBytes = logBytes + this.#lastSizeBytes - nextSizeBytes;
    return freedBytes >= least && store.hasRoomFor(nextSizeBytes);
  }

  /** Cancels the snapshot in progress, if there is one. */
  end(): void {
    const making = this.#making;
    if (making === undefined) return;
    this.#making = undefined;
    making.frozen.thaw();
    making.writer.abandon();
  }

  #nextStop(loggedBytes: number): number {
    const { pointBytes, keptBytes } = this.#options.distances;
    const next = (distance: number, at: number): number => loggedBytes + distance - (at % distance);
    return Math.min(next(pointBytes, loggedBytes + this.#replayWork), next(keptBytes, loggedBytes));
  }

  /**
   * Whether to snapshot for one of the last `count` points up to this one.
   * Larger snapshots use only every 2nd, 4th, 8th … point. With
   * powers of two, nodes that have missed points still agree on later ones.
   */
  #isTaken(point: number, count: number): boolean {
    return point % this.#step() < count && !this.#isFarBehind();
  }

  #step(): number {
    const { pointBytes } = this.#options.distances;
    const leastBytes = logBytesBetweenSnapshots(this.#lastSizeBytes);
    let step = 1;
    while (step * pointBytes < leastBytes) step *= 2;
    return step;
  }

  /** Whether the node is catching up on so many entries that a snapshot would soon be outdated. */
  #isFarBehind(): boolean {
    const { appliedIdx } = this.#options.stateMachine;
    const { pointBytes, keptBytes } = this.#options.distances;
    const waiting = this.#options.consensus.getDecidedIdx() - appliedIdx;
    // A normal window of in-flight entries may be decided at once, which does not count as lag.
    return waiting * (this.#loggedBytes / appliedIdx) > Math.max(pointBytes, keptBytes);
  }

  #begin(canWait = false): void {
    if (this.#making !== undefined) return;
    if (this.#options.isOnHold(this.#loggedBytes, canWait)) return;
    const { stateMachine, store } = this.#options;
    if (stateMachine.hasParts || !stateMachine.isReadable) return;
    // Nothing was applied since the last snapshot.
    if (this.covers(stateMachine.appliedIdx)) return;
    const frozen = stateMachine.freeze();
    const { snapshotIdx } = frozen;
    this.#startedIdx = snapshotIdx;
    this.#making = {
      frozen,
      encoder: new SnapshotEncoder(snapshotIdx),
      run: new ChunkRun(),
      writer: store.create(snapshotIdx),
      loggedBytes: this.#loggedBytes,
      replayWork: this.#replayWork,
      contentBytes: stateMachine.contentBytes,
      beganAtMs: this.#options.ports.clock.nowMs(),
      keptFrom: this.#marks[0],
      positions: [],
      sizeBytes: 0,
      activity: 0,
      activeAtMs: 0,
    };
    this.#writeNext(this.#making);
  }

  #writeNext(making: Making): void {
    const { clock, scheduler } = this.#options.ports;
    const startedAtMs = clock.nowMs();
    const isInHurry = this.#isInHurry(making);
    let isLast: boolean;
    let tookMs: number;
    do {
      isLast = this.#addChunk(making);
      tookMs = clock.nowMs() - startedAtMs;
    } while (isInHurry && !isLast && !making.run.isFull && tookMs < SLICE_MS);
    const pauseMs = isInHurry
      ? 2 * tookMs
      : Math.max(SNAPSHOT_PAUSE_MS, SNAPSHOT_PAUSE_FACTOR * tookMs);
    making.run.writeTo(making.writer, (error) => {
      if (this.#making !== making) return;
      if (error !== undefined) this.#giveUp(error);
      else if (isLast) this.#finish(making);
      else if (isInHurry && this.#isIdle(making)) this.#writeNext(making);
      else {
        scheduler.after(pauseMs, () => {
          if (this.#making === making) this.#writeNext(making);
        });
      }
    });
  }

  #isIdle(making: Making): boolean {
    const { requestCount, stateMachine, ports } = this.#options;
    const activity = requestCount() + stateMachine.appliedIdx;
    const nowMs = ports.clock.nowMs();
    if (activity !== making.activity) making.activeAtMs = nowMs;
    making.activity = activity;
    return nowMs - making.activeAtMs > IDLE_MS;
  }

  /** Encodes the next chunk. Returns true if it was the last one. */
  #addChunk(making: Making): boolean {
    const { frozen, encoder, loggedBytes } = making;
    const part = frozen.next();
    const { clusterId } = this.#options;
    let chunk: Uint8Array;
    if (part === undefined) chunk = encoder.end();
    else chunk = encoder.encode(part.kind === 'head' ? { ...part, clusterId, loggedBytes } : part);
    making.positions.push(making.sizeBytes);
    making.sizeBytes += chunk.length;
    making.run.add(chunk);
    return part === undefined;
  }

  /**
   * Whether to write faster at the clients' expense: when the snapshot is urgent, or when too much
   * log or too many old values have accumulated since it started.
   */
  #isInHurry({ frozen, loggedBytes, replayWork }: Making): boolean {
    const laterBytes = this.#loggedBytes - loggedBytes + this.#replayWork - replayWork;
    const mostBytes = Math.max(frozen.keptBytes, laterBytes);
    if (this.#isAwaited() || mostBytes > MAX_FROZEN_BYTES) return true;
    return this.#options.isShortOfMemory?.() === true;
  }

  #finish(making: Making): void {
    making.frozen.thaw();
    making.writer.finish((error) => {
      if (this.#making !== making) return;
      if (error !== undefined) {
        this.#giveUp(error);
        return;
      }
      this.#making = undefined;
      // A restart would have to repeat all the work that was applied during this snapshot.
      this.#isDue =
        this.#replayWork - making.replayWork >=
        Math.max(this.#options.distances.pointBytes, making.sizeBytes);
      const { loggedBytes, sizeBytes, positions, keptFrom, encoder } = making;
      this.#lastSizeBytes = sizeBytes;
      this.#logBeginsAtBytes = keptFrom.loggedBytes;
      this.#lastContentBytes = making.contentBytes;
      const info = {
        snapshotIdx: making.frozen.snapshotIdx,
        layout: SNAPSHOT_LAYOUT,
        digest: encoder.digest,
        chunkCount: positions.length,
        sizeBytes,
      };
      this.#lastIdx = info.snapshotIdx;
      this.#isDamaged = false;
      this.#options.onFinished({ info, loggedBytes, positions }, keptFrom.idx);
      this.answerRequests();
    });
  }

  #giveUp(error: Error): void {
    const { ports, onFailure, pid } = this.#options;
    const making = this.#making;
    this.#making = undefined;
    this.#isDue = false;
    making?.frozen.thaw();
    const isFull = errorIdOf(error) === 'OMNIKV_DISK_FULL';
    if (!isFull && errorIdOf(error) !== 'OMNIKV_DATA_MISSING') {
      onFailure(error);
      return;
    }
    for (const { done } of this.#requests) done(undefined);
    this.#requests = [];
    // Stagger the retries by pid, so that nodes which share a disk do not compete for its space.
    // Each is given as long as this attempt took.
    const nowMs = ports.clock.nowMs();
    const tookMs = SNAPSHOT_RETRY_MS / 8 + nowMs - (making?.beganAtMs ?? nowMs);
    this.#retryAtMs = nowMs + SNAPSHOT_RETRY_MS + tookMs * (pid % 8);
    const reason = isFull ? 'the disk is nearly full' : error.message;
    ports.logger.warn('snapshot-ended', { reason });
  }
}
