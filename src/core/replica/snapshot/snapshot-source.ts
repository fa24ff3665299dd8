/**
 * Gives the chunks of this node's newest snapshot to nodes that lag behind the log.
 *
 * Every node with the same snapshot has the same chunks, so a node can take them from all of them
 * side by side. Nothing is remembered of a receiver. While somebody asks, the snapshot stays the
 * newest one: whoever has it must find the log behind it, or would begin anew for ever (X9).
 */

import { MAX_LOG_BEHIND_SERVED_BYTES, SERVED_SNAPSHOT_HOLD_MS } from '../../limits.js';
import type { ChunkMessage, ChunkRequest } from '../../wire/relay-codec.js';
import type { FinishedSnapshot } from './snapshotter.js';
import { StoredSnapshot, type StoredSnapshotOptions } from './stored-snapshot.js';

export interface SnapshotSourceOptions extends StoredSnapshotOptions {
  readonly send: (to: number, message: ChunkMessage) => void;
  /** False while so much waits in the link that heartbeats would be late. */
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

  /** From now on this one is given. */
  offer(snapshot: FinishedSnapshot): void {
    this.close();
    this.#snapshot = snapshot;
  }

  /** Somebody is on its way behind this snapshot: the next one would take the log away from under it. */
  followed(nowMs: number): void {
    this.#followedAtMs = nowMs;
  }

  /**
   * True while the snapshot must stay the newest one, unless the log has grown too long behind it. `orLog`: also for
   * who has it already, and follows the log.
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
      this.#options.send(from, { ...request, kind: 'chunk', bytes: undefined });
      return;
    }
    this.#askedAtMs = nowMs;
    const isRepeated = this.#waiting.some((asked) => {
      return asked.from === from && asked.request.number === request.number;
    });
    if (!isRepeated) this.#waiting.push({ from, request });
    this.look();
  }

  /** Somebody has asked, and had no room for the answer yet. */
  get isWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  /** Reads the next chunk for whoever has room in its link. */
  look(): void {
    if (this.#isReading || this.#snapshot === undefined) return;
    const at = this.#waiting.findIndex(({ from }) => this.#options.canSendTo(from));
    if (at < 0) return;
    const [asked] = this.#waiting.splice(at, 1);
    if (asked !== undefined) this.#give(asked, this.#snapshot);
  }

  /** Also forgets who has asked: they ask again. */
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
      this.look();
    });
  }
}
