/**
 * Makes snapshots of the state while the store goes on, so that the log can lose its beginning.
 *
 * The bytes of the log say when. Where their sum passes a multiple of SNAPSHOT_POINT_BYTES lies a
 * point, and all nodes choose the same ones without a word: so their snapshots are equal, byte for
 * byte, but for one that had to wait. The sum is part of the snapshot and outlives restarts and leaders.
 *
 * A snapshot is also made when the state has shrunk to half of the last one, which frees that file (D43),
 * and when the last one is damaged (D42).
 *
 * One chunk at a time, with a pause after each, so that clients hardly notice; several in a hurry. A full disk
 * ends the snapshot and not the node (D35).
 */

import { errorIdOf } from '../../errors.js';
import {
  KEPT_LOG_BYTES,
  LARGE_SNAPSHOT_BYTES,
  MAX_FROZEN_BYTES,
  SLICE_MS,
  SNAPSHOT_PAUSE_FACTOR,
  SNAPSHOT_PAUSE_MS,
  SNAPSHOT_POINT_BYTES,
  SNAPSHOT_RETRY_MS,
} from '../../limits.js';
import type { FrozenState } from '../../kv/frozen-state.js';
import type { SnapshotInfo } from '../../omnipaxos/model/messages.js';
import type { SnapshotStore, SnapshotWriter } from '../../storage/snapshot/snapshot-store.js';
import { SNAPSHOT_LAYOUT, SnapshotEncoder } from '../../wire/snapshot-codec.js';
import { ChunkRun } from './chunk-run.js';
import type { Consensus } from '../ports/consensus.js';
import type { ReplicaPorts } from '../ports/replica-ports.js';
import type { StateMachine } from '../ports/state-machine.js';

/** How much log lies between two points, and how much stays below a snapshot (L7). */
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
  /** True while another snapshot than the newest one would do harm. `canWait`: the next point is as good. */
  readonly isOnHold: (loggedBytes: number, canWait: boolean) => boolean;
  /** True while another node fetches the newest one. */
  readonly isFetched: (loggedBytes: number) => boolean;
  /** Entries from `keptFromIdx` on are to stay in the log. */
  readonly onFinished: (snapshot: FinishedSnapshot, keptFromIdx: number) => void;
  /** A disk that has failed ends the node (D17). */
  readonly onFailure: (error: Error) => void;
}

/** A snapshot that is on the disk. */
export interface FinishedSnapshot {
  readonly info: SnapshotInfo;
  /** The encoded size of all entries that are in it. */
  readonly loggedBytes: number;
  /** Where each of its chunks begins in the file. */
  readonly positions: readonly number[];
}

/** Somebody waits for a snapshot of at least the entries below an index. */
export interface Requested {
  readonly atLeastIdx: number;
  /** Undefined: there is no room for one on the disk. */
  readonly done: (snapshotIdx: number | undefined) => void;
}

interface Mark {
  readonly idx: number;
  readonly loggedBytes: number;
}

/** Deletes come in bursts. Waiting for the end of one saves snapshots, and the nodes pick the same index. */
export const RECLAIM_DELAY_MS = 1_000;

const START: Mark = { idx: 0, loggedBytes: 0 };

interface Making {
  readonly frozen: FrozenState;
  readonly encoder: SnapshotEncoder;
  readonly run: ChunkRun;
  readonly writer: SnapshotWriter;
  readonly loggedBytes: number;
  readonly contentBytes: number;
  readonly beganAtMs: number;
  /** Entries from here on stay in the log. */
  readonly keptFrom: Mark;
  readonly positions: number[];
  sizeBytes: number;
}

export class Snapshotter {
  readonly #options: SnapshotterOptions;
  #loggedBytes = 0;
  /** Where the log passed the last two multiples of `keptBytes`, the older first. */
  #marks: readonly [Mark, Mark] = [START, START];
  /** The log has lost what was logged before. */
  #logBeginsAtBytes = 0;
  /** Up to there lies neither a point nor a mark. */
  #quietUntilBytes: number;
  /** Of the last snapshot. */
  #lastSizeBytes = 0;
  /** Of the state machine, when the last snapshot was begun. */
  #lastContentBytes = 0;
  #making: Making | undefined;
  #retryAtMs = 0;
  /** Its point has passed, and it is not on the disk yet. */
  #isDue = false;
  /** The disk is nearly full, and clients wait for room. */
  #isUrgent = false;
  #lastIdx = 0;
  #isDamaged = false;
  #shrunkSinceMs: number | undefined;
  #requests: readonly Requested[] = [];

  constructor(options: SnapshotterOptions) {
    this.#options = options;
    this.#quietUntilBytes = this.#nextStop(0);
  }

  /** The state comes from this snapshot, and the next entry is the one behind it. `hasLog`: older entries are there, too. */
  continueFrom({ info, loggedBytes }: FinishedSnapshot, hasLog: boolean): void {
    this.#lastIdx = info.snapshotIdx;
    this.#isDamaged = false;
    this.#lastSizeBytes = info.sizeBytes;
    this.#lastContentBytes = this.#options.stateMachine.contentBytes;
    this.#loggedBytes = loggedBytes;
    const mark = { idx: info.snapshotIdx, loggedBytes };
    this.#marks = [mark, mark];
    // Somewhere below: at least so much is kept (L7).
    const keptBytes = hasLog ? this.#options.distances.keptBytes : 0;
    this.#logBeginsAtBytes = Math.max(0, loggedBytes - keptBytes);
    this.#quietUntilBytes = this.#nextStop(loggedBytes);
    this.#isDue = false;
  }

  /** An entry of this size was applied, and the next one was not yet. */
  applied(sizeBytes: number): void {
    const before = this.#loggedBytes;
    this.#loggedBytes += sizeBytes;
    if (this.#loggedBytes < this.#quietUntilBytes) return;
    this.#quietUntilBytes = this.#nextStop(this.#loggedBytes);
    const { pointBytes, keptBytes } = this.#options.distances;
    const hasPassed = (distance: number): boolean =>
      Math.floor(this.#loggedBytes / distance) > Math.floor(before / distance);
    if (hasPassed(keptBytes)) {
      const idx = this.#options.stateMachine.appliedIdx;
      this.#marks = [this.#marks[1], { idx, loggedBytes: this.#loggedBytes }];
    }
    const point = Math.floor(this.#loggedBytes / pointBytes);
    if (!hasPassed(pointBytes) || !this.#isTaken(point)) return;
    this.#isDue = true;
    this.#begin(!this.#isUrgent);
  }

  /** A snapshot under way may be too old: then the next one begins as soon as it has ended. */
  request(requested: Requested): void {
    this.#requests = [...this.#requests, requested];
    this.answerRequests();
  }

  /** A new snapshot can be given to others: made here, or by another node. */
  answerRequests(): void {
    const requests = this.#requests;
    this.#requests = requests.filter(({ atLeastIdx }) => !this.covers(atLeastIdx));
    for (const { atLeastIdx, done } of requests) {
      if (this.covers(atLeastIdx)) done(this.#lastIdx);
    }
    if (this.#requests.length > 0) this.#begin();
  }

  /** Whether the last snapshot holds the entries below this index, and is not known to be damaged. */
  covers(idx: number): boolean {
    return idx <= this.#lastIdx && !this.#isDamaged;
  }

  /** True from `replaceDamaged` until the next snapshot is on the disk. */
  get isDamaged(): boolean {
    return this.#isDamaged;
  }

  /** The next tick begins a snapshot, even if nothing was applied since the last one. */
  replaceDamaged(): void {
    this.#isDamaged = true;
  }

  /** The encoded size of all entries that were applied. */
  get loggedBytes(): number {
    return this.#loggedBytes;
  }

  /** The next snapshot lets go of the log below. */
  get keptFromIdx(): number {
    return this.#marks[0].idx;
  }

  /** A snapshot has yet to be made, and a tick begins it. */
  get isWaiting(): boolean {
    return this.#requests.length > 0 || this.#isDue || this.#isDamaged || this.#hasShrunk;
  }

  /**
   * Called each tick. Below the reserve of the disk only a snapshot can free the log, and no new
   * entry will bring the next point (D35).
   */
  look(nowMs: number, hasDiskReserve: boolean): void {
    if (this.#requests.length > 0) this.#begin();
    this.#reserveRoom();
    this.#isUrgent = !hasDiskReserve;
    this.#endIfInTheWay();
    if (hasDiskReserve && this.#isDue && !this.#isFarBehind) this.#begin(true);
    this.#shrunkSinceMs = this.#hasShrunk ? (this.#shrunkSinceMs ?? nowMs) : undefined;
    if (nowMs < this.#retryAtMs) return;
    if (this.#isDamaged) this.#begin();
    const isReclaimDue = nowMs - (this.#shrunkSinceMs ?? nowMs) >= RECLAIM_DELAY_MS;
    if (hasDiskReserve && isReclaimDue && !this.#isFarBehind) this.#begin(true);
    if (hasDiskReserve || !this.#wouldFreeMuch) return;
    this.#retryAtMs = nowMs + SNAPSHOT_RETRY_MS;
    this.#begin();
  }

  /** Halving bounds the cost: all these snapshots together are smaller than the one they started from. */
  get #hasShrunk(): boolean {
    const freedBytes = this.#lastSizeBytes - this.#nextSizeBytes;
    return freedBytes >= Math.max(this.#options.distances.pointBytes, this.#lastSizeBytes / 2);
  }

  /** One under way would take the last one, and the log behind it, from somebody who has begun to fetch that (X9). */
  #endIfInTheWay(): void {
    if (this.#making === undefined || this.#isAwaited) return;
    if (this.#options.isFetched(this.#loggedBytes)) this.end();
  }

  get #isAwaited(): boolean {
    return this.#isUrgent || this.#isDamaged || this.#requests.length > 0;
  }

  /** For the next one. What one under way has written is taken already, and the old file gives as much back. */
  #reserveRoom(): void {
    const nextSizeBytes = this.#nextSizeBytes;
    const growth = Math.max(0, nextSizeBytes - this.#lastSizeBytes);
    const taken = Math.max(0, (this.#making?.sizeBytes ?? 0) - growth);
    this.#options.store.reserve(Math.max(0, nextSizeBytes - taken));
  }

  /** Whether the log may grow now: a snapshot under way would never end if the log took its room (D35). */
  get leavesRoomForLog(): boolean {
    const making = this.#making;
    const restBytes = Math.max(0, this.#nextSizeBytes - (making?.sizeBytes ?? 0));
    return making === undefined || this.#options.store.hasRoomFor(restBytes);
  }

  /** About. */
  get #nextSizeBytes(): number {
    const growth = this.#options.stateMachine.contentBytes - this.#lastContentBytes;
    return Math.max(0, this.#lastSizeBytes + growth);
  }

  /** By the log that could go, and by what was deleted since the last one. */
  get #wouldFreeMuch(): boolean {
    const { distances, store } = this.#options;
    const nextSizeBytes = this.#nextSizeBytes;
    const logBytes = this.#marks[0].loggedBytes - this.#logBeginsAtBytes;
    const least = Math.min(distances.pointBytes, Math.max(distances.pointBytes, nextSizeBytes) / 8);
    const freedBytes = logBytes + this.#lastSizeBytes - nextSizeBytes;
    return freedBytes >= least && store.hasRoomFor(nextSizeBytes);
  }

  /** Another state takes the place of this one, or the node stops. */
  end(): void {
    const making = this.#making;
    if (making === undefined) return;
    this.#making = undefined;
    making.frozen.thaw();
    making.writer.abandon();
  }

  #nextStop(loggedBytes: number): number {
    const { pointBytes, keptBytes } = this.#options.distances;
    const next = (distance: number): number => (Math.floor(loggedBytes / distance) + 1) * distance;
    return Math.min(next(pointBytes), next(keptBytes));
  }

  /**
   * The larger the last snapshot, the fewer points are taken: every 1st, 2nd, 4th … So all nodes
   * take the same ones, and one that has missed some is in step again at the next.
   */
  #isTaken(point: number): boolean {
    const { pointBytes } = this.#options.distances;
    const size = this.#lastSizeBytes;
    const leastBytes = Math.max(size / 2, Math.min(size, LARGE_SNAPSHOT_BYTES));
    let step = 1;
    while (step * pointBytes < leastBytes) step *= 2;
    return point % step === 0 && !this.#isFarBehind;
  }

  /** While old entries are applied in a hurry, a snapshot would soon be out of date. */
  get #isFarBehind(): boolean {
    const { appliedIdx } = this.#options.stateMachine;
    const { pointBytes, keptBytes } = this.#options.distances;
    const waiting = this.#options.consensus.getDecidedIdx() - appliedIdx;
    // What is in flight to a follower may be decided at once, and is no hurry.
    return waiting * (this.#loggedBytes / appliedIdx) > Math.max(pointBytes, keptBytes);
  }

  #begin(canWait = false): void {
    if (this.#making !== undefined) return;
    if (this.#options.isOnHold(this.#loggedBytes, canWait)) return;
    const { stateMachine, store } = this.#options;
    // Nothing came since the last one.
    if (this.covers(stateMachine.appliedIdx)) return;
    const frozen = stateMachine.freeze();
    const { snapshotIdx } = frozen;
    this.#making = {
      frozen,
      encoder: new SnapshotEncoder(snapshotIdx),
      run: new ChunkRun(),
      writer: store.create(snapshotIdx),
      loggedBytes: this.#loggedBytes,
      contentBytes: stateMachine.contentBytes,
      beganAtMs: this.#options.ports.clock.nowMs(),
      keptFrom: this.#marks[0],
      positions: [],
      sizeBytes: 0,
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
      else {
        scheduler.after(pauseMs, () => {
          if (this.#making === making) this.#writeNext(making);
        });
      }
    });
  }

  /** True if it was the last one. */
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

  /** Clients get most of the time and of the disk, unless too much comes together meanwhile. */
  #isInHurry({ frozen, loggedBytes }: Making): boolean {
    const mostBytes = Math.max(frozen.keptBytes, this.#loggedBytes - loggedBytes);
    return this.#isAwaited || mostBytes > MAX_FROZEN_BYTES;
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
      this.#isDue = false;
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
    if (errorIdOf(error) !== 'OMNIKV_DISK_FULL') {
      onFailure(error);
      return;
    }
    for (const { done } of this.#requests) done(undefined);
    this.#requests = [];
    // Nodes that share a disk try one after the other: each may take as long as this one did.
    const nowMs = ports.clock.nowMs();
    const tookMs = SNAPSHOT_RETRY_MS / 8 + nowMs - (making?.beganAtMs ?? nowMs);
    this.#retryAtMs = nowMs + SNAPSHOT_RETRY_MS + tookMs * (pid % 8);
    ports.logger.warn('snapshot-ended', { reason: 'the disk is nearly full' });
  }
}
