/**
 * What a leader knows of each follower's log, and the stream of AcceptDecide to it.
 *
 * Messages are created when the owner takes them, so one message per follower holds everything
 * appended since the last. The stream is optimistic: it runs ahead of Accepted, up to a window
 * (R3), and restarts at the index that a new Promise names (H2, H5). A slow follower never holds up
 * the others.
 */

import type { Ballot, LogIndex, Pid } from '../model/ballot.js';
import { snapshotOffer } from './decided-transfer.js';
import type { AcceptDecide, Decide, SnapshotOffer } from '../model/messages.js';
import { reachedBy } from '../model/members.js';
import type { ReplicatedLog } from '../log/replicated-log.js';
import { MAX_CHUNK_BYTES, MAX_INFLIGHT_BYTES, MIN_INFLIGHT_BYTES } from '../../limits.js';

interface InflightChunk {
  readonly endIdx: LogIndex;
  readonly sizeBytes: number;
  readonly sentAtTick: number;
  /** In flight once it was sent, itself included. */
  readonly inflightBytes: number;
}

interface Chunk<T> {
  readonly firstIdx: LogIndex;
  readonly maxBytes: number;
  readonly entries: readonly T[];
  readonly sizeBytes: number;
}

interface FollowerProgress {
  /** The next entry to send: all below is there or on its way. Undefined: it must promise (again) first. */
  nextIdx: LogIndex | undefined;
  /** How much it was last told is decided; never beyond `nextIdx`. */
  announcedDecidedIdx: LogIndex;
  /** Sent and not yet accepted, in log order. */
  inflight: InflightChunk[];
  /** The sum of `inflight`. Below `windowBytes` one more chunk may go, so it is passed by one at most. */
  inflightBytes: number;
  /** Grows with answers that come in time, shrinks with late ones (R10). */
  windowBytes: number;
}

export class Replication<T> {
  readonly #ballot: Ballot;
  readonly #log: ReplicatedLog<T>;
  readonly #followers: Map<Pid, FollowerProgress>;
  /** How long an Accepted may take before less is sent at once (R10). */
  readonly #patienceTicks: number;
  #ticks = 0;
  /** Of the messages that are being made. */
  #lastChunk: Chunk<T> | undefined;

  constructor(options: {
    readonly ballot: Ballot;
    readonly log: ReplicatedLog<T>;
    readonly peers: readonly Pid[];
    readonly electionTickTimeout: number;
  }) {
    this.#ballot = options.ballot;
    this.#log = options.log;
    this.#patienceTicks = Math.max(1, Math.floor(options.electionTickTimeout / 4));
    // By pid, because pids may be sparse and large (A5).
    this.#followers = new Map(options.peers.map((pid) => [pid, startingAt(undefined, 0)]));
  }

  /**
   * The follower's log agrees with ours up to `nextIdx`, or will when an AcceptSync arrives. Little
   * at first (R3, R10): nobody knows yet what the link carries, or whether it still loses.
   */
  start(pid: Pid, nextIdx: LogIndex, announcedDecidedIdx: LogIndex): void {
    this.#followers.set(pid, startingAt(nextIdx, announcedDecidedIdx));
  }

  /** Sends nothing more until a new Promise arrives. */
  stop(pid: Pid): void {
    const follower = this.#followers.get(pid);
    if (follower !== undefined) follower.nextIdx = undefined;
  }

  /** Everything in the log is on its way to it. */
  isAllSent(pid: Pid): boolean {
    return this.#followers.get(pid)?.nextIdx === this.#log.acceptedIdx;
  }

  tick(): void {
    this.#ticks += 1;
  }

  /** What the links to the `count` quickest followers carry without delaying a heartbeat (R10). */
  paceBytes(count: number): number {
    if (count === 0) return MAX_INFLIGHT_BYTES;
    const windows: number[] = [];
    for (const { windowBytes } of this.#followers.values()) windows.push(windowBytes);
    return reachedBy(count, windows) ?? MAX_INFLIGHT_BYTES;
  }

  accepted(pid: Pid, acceptedIdx: LogIndex): void {
    const follower = this.#followers.get(pid);
    if (follower === undefined) return;
    let acknowledged = 0;
    for (const chunk of follower.inflight) {
      if (chunk.endIdx > acceptedIdx) break;
      follower.inflightBytes -= chunk.sizeBytes;
      follower.windowBytes = this.#windowAfter(follower.windowBytes, chunk);
      acknowledged++;
    }
    follower.inflight.splice(0, acknowledged);
    // A Promise that was made before the AcceptSync came names an earlier index (M13).
    if (follower.nextIdx !== undefined) follower.nextIdx = Math.max(follower.nextIdx, acceptedIdx);
  }

  /** Sends everything that may be sent now. */
  sendAll(send: (to: Pid, body: AcceptDecide<T> | Decide | SnapshotOffer) => void): void {
    for (const [to, follower] of this.#followers) {
      if (follower.nextIdx === undefined) continue;
      if (follower.nextIdx < this.#log.compactedIdx) {
        // The log was trimmed while the follower's window was full (P9).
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

  /** Doubles with each answer in time. After a late one, it is what would have come in time. */
  #windowAfter(windowBytes: number, chunk: InflightChunk): number {
    const ageTicks = this.#ticks - chunk.sentAtTick;
    if (ageTicks <= this.#patienceTicks) {
      return Math.min(MAX_INFLIGHT_BYTES, windowBytes + chunk.sizeBytes);
    }
    const inTimeBytes = Math.floor((chunk.inflightBytes * this.#patienceTicks) / ageTicks);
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

  /** Followers in step get the same array, so that its entries are read and encoded once. */
  #chunkAt(firstIdx: LogIndex, maxBytes: number): Chunk<T> {
    const last = this.#lastChunk;
    if (last?.firstIdx === firstIdx && last.maxBytes === maxBytes) return last;
    this.#lastChunk = { firstIdx, maxBytes, ...this.#log.chunk(firstIdx, maxBytes) };
    return this.#lastChunk;
  }
}

function startingAt(
  nextIdx: LogIndex | undefined,
  announcedDecidedIdx: LogIndex,
): FollowerProgress {
  const windowBytes = MIN_INFLIGHT_BYTES;
  return { nextIdx, announcedDecidedIdx, inflight: [], inflightBytes: 0, windowBytes };
}
