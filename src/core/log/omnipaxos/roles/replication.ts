/**
 * Tracks each follower's progress and streams AcceptDecide messages to it.
 *
 * Messages are created when the application collects them, so everything appended since the last
 * collection is batched. The stream is pipelined: it runs ahead of the Accepted replies by up to
 * one window (R3), and restarts from the index in a new Promise (H2, H5). A slow follower never
 * delays the others.
 */

import type { Ballot, LogIndex, Pid } from '../model/ballot.ts';
import { snapshotOffer } from './decided-transfer.ts';
import type { AcceptDecide, Decide, SnapshotOffer } from '../model/messages.ts';
import { reachedBy } from '../model/members.ts';
import type { ReplicatedLog } from '../log/replicated-log.ts';
import { maxDistanceTicks, type RoundTrips } from './round-trips.ts';
import { Fifo } from '../../../base/fifo.ts';
import { MAX_CHUNK_BYTES, MAX_INFLIGHT_BYTES, MIN_INFLIGHT_BYTES } from '../../../base/limits.ts';

interface InflightChunk {
  readonly endIdx: LogIndex;
  readonly sizeBytes: number;
  readonly sentAtTick: number;
  /** The bytes in flight just after this chunk was sent, including the chunk. */
  readonly inflightBytes: number;
}

interface Chunk<T> {
  readonly firstIdx: LogIndex;
  readonly maxBytes: number;
  readonly entries: readonly T[];
  readonly sizeBytes: number;
}

interface FollowerProgress {
  readonly pid: Pid;
  /**
   * The index of the next entry to send; all earlier ones are delivered or in transit. Undefined
   * while replication is paused until the follower's next Promise.
   */
  nextIdx: LogIndex | undefined;
  /** The last decided index that was sent to the follower. It never exceeds `nextIdx`. */
  announcedDecidedIdx: LogIndex;
  /** The chunks that were sent but not yet acknowledged, in log order. */
  readonly inflight: Fifo<InflightChunk>;
  /** The total size of `inflight`. It can exceed `windowBytes` by at most one chunk. */
  inflightBytes: number;
  /** The flow control window. It grows with timely replies and shrinks with late ones (R10). */
  windowBytes: number;
  /** The round trip of the link when nothing is queued on it (E10). */
  distanceTicks: number;
}

export class Replication<T> {
  readonly #ballot: Ballot;
  readonly #log: ReplicatedLog<T>;
  readonly #followers: Map<Pid, FollowerProgress>;
  /** An Accepted that takes longer than this plus the link's distance shrinks the window (R10). */
  readonly #targetTicks: number;
  readonly #maxDistanceTicks: number;
  readonly #roundTrips: RoundTrips;
  #ticks = 0;
  /** The chunk that was last read during the current `sendAll()` call. */
  #lastChunk: Chunk<T> | undefined;

  constructor(options: {
    readonly ballot: Ballot;
    readonly log: ReplicatedLog<T>;
    readonly peers: readonly Pid[];
    readonly electionTickTimeout: number;
    readonly roundTrips: RoundTrips;
  }) {
    this.#ballot = options.ballot;
    this.#log = options.log;
    this.#targetTicks = Math.max(1, Math.floor(options.electionTickTimeout / 4));
    this.#maxDistanceTicks = maxDistanceTicks(options.electionTickTimeout);
    this.#roundTrips = options.roundTrips;
    // Use a map rather than an array, because pids may be sparse and large (A5).
    this.#followers = new Map(options.peers.map((pid) => [pid, startingAt(pid, undefined, 0)]));
  }

  /**
   * Starts replicating to a follower whose log matches the leader's up to `nextIdx`, or will once
   * the AcceptSync arrives. The window starts small, because the link's capacity is unknown and it
   * may still be losing messages (R3, R10).
   */
  start(pid: Pid, nextIdx: LogIndex, announcedDecidedIdx: LogIndex): void {
    this.#followers.set(pid, startingAt(pid, nextIdx, announcedDecidedIdx));
  }

  /** Pauses replication to a follower until it sends a new Promise. */
  stop(pid: Pid): void {
    const follower = this.#followers.get(pid);
    if (follower !== undefined) follower.nextIdx = undefined;
  }

  /** Whether the whole log has been sent to this follower. */
  isAllSent(pid: Pid): boolean {
    return this.#followers.get(pid)?.nextIdx === this.#log.acceptedIdx;
  }

  tick(): void {
    this.#ticks += 1;
  }

  /**
   * The bytes that each of the `count` fastest links can carry without delaying heartbeats (R10).
   */
  paceBytes(count: number): number {
    if (count === 0) return MAX_INFLIGHT_BYTES;
    const windows = new Array<number>(this.#followers.size);
    let at = 0;
    for (const { windowBytes } of this.#followers.values()) windows[at++] = windowBytes;
    return reachedBy(count, windows) ?? MAX_INFLIGHT_BYTES;
  }

  accepted(pid: Pid, acceptedIdx: LogIndex): void {
    const follower = this.#followers.get(pid);
    if (follower === undefined) return;
    this.#updateDistance(pid, follower);
    const { inflight } = follower;
    while (inflight.length > 0 && inflight.at(0)!.endIdx <= acceptedIdx) {
      const chunk = inflight.shift()!;
      follower.inflightBytes -= chunk.sizeBytes;
      follower.windowBytes = this.#windowAfter(follower, chunk);
    }
    // The follower can be ahead of `nextIdx` if the stream was restarted by a Promise that it sent
    // before the AcceptSync arrived (M13).
    if (follower.nextIdx !== undefined) follower.nextIdx = Math.max(follower.nextIdx, acceptedIdx);
  }

  /** Sends each follower as many entries as its window allows, and any new decided index. */
  sendAll(send: (to: Pid, body: AcceptDecide<T> | Decide | SnapshotOffer) => void): void {
    for (const follower of this.#followers.values()) {
      const to = follower.pid;
      if (follower.nextIdx === undefined) continue;
      if (follower.nextIdx < this.#log.compactedIdx) {
        // The log was compacted while the follower's window was full, so it needs a snapshot (P9).
        follower.nextIdx = undefined;
        const offer = snapshotOffer(this.#log, true);
        if (offer !== undefined) send(to, offer);
        continue;
      }
      for (;;) {
        const body = this.#nextChunk(follower, follower.nextIdx);
        if (body === undefined) break;
        follower.nextIdx = body.firstIdx + body.entries.length;
        send(to, body);
      }
      const decidedIdx = Math.min(this.#log.decidedIdx, follower.nextIdx);
      if (decidedIdx > follower.announcedDecidedIdx) {
        follower.announcedDecidedIdx = decidedIdx;
        send(to, { kind: 'decide', ballot: this.#ballot, decidedIdx });
      }
    }
    this.#lastChunk = undefined;
  }

  /**
   * A heartbeat's round trip includes the queue that the window itself causes, and counting that as
   * distance would let the window grow without end. So the distance may fall at any time, but rise
   * only while the window is at its minimum, to which it shrinks when the link becomes longer.
   */
  #updateDistance(pid: Pid, follower: FollowerProgress): void {
    const ticks = Math.min(this.#roundTrips.ticksTo(pid) ?? 0, this.#maxDistanceTicks);
    if (ticks < follower.distanceTicks || follower.windowBytes === MIN_INFLIGHT_BYTES) {
      follower.distanceTicks = ticks;
    }
  }

  /**
   * Returns the window after a chunk is acknowledged. A timely reply grows it by the chunk's size,
   * which doubles it per round trip. A late one shrinks it to what would have arrived in time.
   */
  #windowAfter({ windowBytes, distanceTicks }: FollowerProgress, chunk: InflightChunk): number {
    const targetTicks = distanceTicks + this.#targetTicks;
    const ageTicks = this.#ticks - chunk.sentAtTick;
    if (ageTicks <= targetTicks) {
      // A long series of small writes proves nothing about the link's capacity.
      const isSmall = chunk.sizeBytes < MAX_CHUNK_BYTES / 2;
      const provenBytes = isSmall ? Math.max(windowBytes, 2 * chunk.inflightBytes) : Infinity;
      return Math.min(MAX_INFLIGHT_BYTES, provenBytes, windowBytes + chunk.sizeBytes);
    }
    const inTimeBytes = Math.floor((chunk.inflightBytes * targetTicks) / ageTicks);
    return Math.max(MIN_INFLIGHT_BYTES, Math.min(windowBytes, inTimeBytes));
  }

  #nextChunk(follower: FollowerProgress, firstIdx: LogIndex) {
    if (firstIdx >= this.#log.acceptedIdx || follower.inflightBytes >= follower.windowBytes) {
      return undefined;
    }
    const maxBytes = Math.min(MAX_CHUNK_BYTES, follower.windowBytes);
    const { entries, sizeBytes } = this.#chunkAt(firstIdx, maxBytes);
    follower.inflightBytes += sizeBytes;
    follower.inflight.push({
      endIdx: firstIdx + entries.length,
      sizeBytes,
      sentAtTick: this.#ticks,
      inflightBytes: follower.inflightBytes,
    });
    const decidedIdx = this.#log.decidedIdx;
    follower.announcedDecidedIdx = Math.min(decidedIdx, firstIdx + entries.length);
    return { kind: 'acceptDecide', ballot: this.#ballot, firstIdx, entries, decidedIdx } as const;
  }

  /** Gives followers at the same index the same array, so its entries are read and encoded once. */
  #chunkAt(firstIdx: LogIndex, maxBytes: number): Chunk<T> {
    const last = this.#lastChunk;
    if (last?.firstIdx === firstIdx && last.maxBytes === maxBytes) return last;
    const { entries, sizeBytes } = this.#log.chunk(firstIdx, maxBytes);
    this.#lastChunk = { firstIdx, maxBytes, entries, sizeBytes };
    return this.#lastChunk;
  }
}

function startingAt(
  pid: Pid,
  nextIdx: LogIndex | undefined,
  announcedDecidedIdx: LogIndex,
): FollowerProgress {
  const windowBytes = MIN_INFLIGHT_BYTES;
  return {
    pid,
    nextIdx,
    announcedDecidedIdx,
    inflight: new Fifo(),
    inflightBytes: 0,
    windowBytes,
    distanceTicks: 0,
  };
}
