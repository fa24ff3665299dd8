/**
 * Serves the chunks of this node's newest snapshot to nodes that need entries which are compacted.
 *
 * Equal snapshots have equal chunks on every node, so a receiver can fetch from several nodes in
 * parallel. The source keeps no state per transfer. While chunks are being requested, this node
 * postpones its next snapshot. Otherwise the receiver could find the following log compacted, and
 * would have to start over again and again (X9).
 */

import { MAX_LOG_BEHIND_SERVED_BYTES, SERVED_SNAPSHOT_HOLD_MS } from '../../../base/limits.ts';
import type { ChunkMessage, ChunkRequest } from '../../../store/wire/relay-codec.ts';
import type { FinishedSnapshot } from './snapshotter.ts';
import { StoredSnapshot, type StoredSnapshotOptions } from './stored-snapshot.ts';

export interface SnapshotSourceOptions extends StoredSnapshotOptions {
  readonly send: (to: number, message: ChunkMessage) => void;
  /** Returns false while the link's send queue is so long that heartbeats would be late. */
  readonly canSendTo: (to: number) => boolean;
}

interface Asked {
  readonly from: number;
  readonly request: ChunkRequest;
}

export class SnapshotSource {
  readonly #options: SnapshotSourceOptions;
  #snapshot: FinishedSnapshot | undefined;
  #file: StoredSnapshot | undefined;
  #isReading = false;
  #waiting: Asked[] = [];
  #askedAtMs = -Infinity;
  #followedAtMs = -Infinity;

  constructor(options: SnapshotSourceOptions) {
    this.#options = options;
  }

  /** Serves this snapshot from now on. */
  offer(snapshot: FinishedSnapshot): void {
    this.close();
    this.#snapshot = snapshot;
  }

  /** Notes that a lagging peer needs this snapshot, or entries which the next one would compact. */
  followed(nowMs: number): void {
    this.#followedAtMs = nowMs;
  }

  /**
   * Whether the next snapshot should wait because a peer is fetching this one, or, with `orLog`, is
   * catching up on the log after it. False once that log has grown too long.
   */
  isServing(nowMs: number, loggedBytes: number, orLog: boolean): boolean {
    const snapshot = this.#snapshot;
    const neededAtMs = orLog ? Math.max(this.#askedAtMs, this.#followedAtMs) : this.#askedAtMs;
    if (snapshot === undefined || nowMs - neededAtMs > SERVED_SNAPSHOT_HOLD_MS) return false;
    const mostBytes = Math.max(MAX_LOG_BEHIND_SERVED_BYTES, 2 * snapshot.info.sizeBytes);
    return loggedBytes - snapshot.loggedBytes < mostBytes;
  }

  handle(from: number, request: ChunkRequest, nowMs: number): void {
    const info = this.#snapshot?.info;
    const isKnown =
      info?.snapshotIdx === request.snapshotIdx &&
      info.digest === request.digest &&
      request.number < info.chunkCount;
    if (!isKnown) {
      // The peer was too late for a snapshot that has been replaced, and will ask for the newest one.
      // If snapshots follow each other within a round trip, it would otherwise miss every one (X9).
      if (request.number === 0 && request.snapshotIdx < (info?.snapshotIdx ?? 0))
        this.followed(nowMs);
      this.#options.send(from, { ...request, kind: 'chunk', bytes: undefined });
      return;
    }
    this.#askedAtMs = nowMs;
    const isRepeated = this.#waiting.some((asked) => {
      return asked.from === from && asked.request.number === request.number;
    });
    if (!isRepeated) this.#waiting.push({ from, request });
    this.poll();
  }

  /** Drops the queued requests of a disconnected peer, which repeats them if it comes back. */
  dropRequestsOf(pid: number): void {
    this.#waiting = this.#waiting.filter(({ from }) => from !== pid);
  }

  /** Whether a request is queued, for example because its link's send queue is full. */
  get isWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  /** Reads the chunk for the oldest request whose link can accept it. */
  poll(): void {
    if (this.#isReading || this.#snapshot === undefined) return;
    const at = this.#waiting.findIndex(({ from }) => this.#options.canSendTo(from));
    if (at < 0) return;
    const [asked] = this.#waiting.splice(at, 1);
    if (asked !== undefined) this.#give(asked, this.#snapshot);
  }

  /** Stops serving, and drops the queued requests. The peers will repeat them. */
  close(): void {
    this.#waiting = [];
    this.#file?.close();
    this.#file = undefined;
    this.#isReading = false;
    this.#snapshot = undefined;
  }

  #give({ from, request }: Asked, snapshot: FinishedSnapshot): void {
    this.#file ??= new StoredSnapshot(snapshot, this.#options);
    this.#isReading = true;
    this.#file.read(request.number, (bytes) => {
      this.#isReading = false;
      this.#options.send(from, { ...request, kind: 'chunk', bytes });
      this.poll();
    });
  }
}
