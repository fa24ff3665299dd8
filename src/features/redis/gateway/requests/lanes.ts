/**
 * Queues runs by user, and decides when each user may send another batch (G30).
 *
 * A batch holds the commands of one user, so a costly command never sits in front of another user's.
 * A user has few batches in flight, so the leader, which knows the work that each user has used,
 * always has a batch of every waiting user to choose from. A connection has one run at a time, so
 * the connections of a user take turns.
 */

import { REDIS_BATCH_BYTES } from '../../../../core/base/limits.ts';
import type { Timer } from '../../../../core/base/platform/ports/index.ts';
import type { ClusterPorts } from './cluster.ts';

/** The lane of the gateway's own commands, which never wait here. Users have their serial numbers. */
export const OWN_LANE = -1;

/** Runs wait at most this long for a silent cluster, because batches in doubt wait without end. */
const MAX_QUEUE_MS = 100;
/** The batches of all users. The rest of the client's sessions remain for the gateway's own writes. */
const MAX_BATCHES = 192;

export interface LanesOptions<R> {
  readonly ports: ClusterPorts;
  /** The batches of one user that may be in flight. */
  readonly maxBatches: number;
  /** The higher limit that applies when enough commands wait to fill a whole batch. */
  readonly maxFullBatches: number;
  /** Until when the leader's silence is explained by a long command. */
  readonly busyUntilMs: () => number;
  /** Chooses the runs of a user that may leave next, even if they are overdue. Default: the oldest. */
  readonly select?: (lane: number, queue: readonly R[]) => readonly R[] | undefined;
  /** Whether a user's batch that is not full must stay, although the user may have more in flight. */
  readonly holds?: (lane: number, batchesInFlight: number) => boolean;
  /** Sends a batch. The caller must call `release` when it has ended. */
  readonly send: (runs: readonly R[], lane: number) => void;
}

interface Queued {
  readonly sizeBytes: number;
  /** Runs share a batch only if they have the same deadline. */
  readonly deadlineMs?: number;
}

export class Lanes<R extends Queued> {
  readonly #options: LanesOptions<R>;
  /** The lanes with waiting runs, in the order of their turns. */
  readonly #queues = new Map<number, R[]>();
  readonly #batchCounts = new Map<number, number>();
  /** The lanes that count as full, each once for every call of `pause`. */
  readonly #paused: number[] = [];
  #batchCount = 0;
  #releasedAtMs = -Infinity;
  #timer: Timer | undefined;

  constructor(options: LanesOptions<R>) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  /** Whether no run waits, and no batch is in flight. */
  get isIdle(): boolean {
    return this.isEmpty && this.#batchCount === 0;
  }

  add(lane: number, run: R): void {
    const queue = this.#queues.get(lane);
    if (queue === undefined) this.#queues.set(lane, [run]);
    else queue.push(run);
  }

  /** Queues runs that have been sent before, ahead of the others of their lane. */
  addFirst(lane: number, runs: readonly R[]): void {
    this.#queues.set(lane, runs.concat(this.#queues.get(lane) ?? []));
  }

  release(lane: number): void {
    this.#count(lane, -1);
    if (this.#timer !== undefined) this.#releasedAtMs = this.#options.ports.clock.nowMs();
  }

  /** Holds the lane's runs back until `resume`, as if it had all its batches in flight. */
  pause(lane: number): void {
    this.#paused.push(lane);
  }

  resume(lane: number): void {
    this.#paused.splice(this.#paused.indexOf(lane), 1);
  }

  /** Sends the batches that may leave now. */
  flush(isOverdue = false): void {
    while (this.#sendNext(OWN_LANE, true));
    for (let hasSent = true; hasSent;) {
      hasSent = false;
      for (const lane of [...this.#queues.keys()])
        hasSent = this.#sendNext(lane, isOverdue) || hasSent;
    }
    if (this.isEmpty) {
      this.#timer?.cancel();
      this.#timer = undefined;
    } else this.#timer ??= this.#options.ports.scheduler.after(MAX_QUEUE_MS, this.#onTimer);
  }

  readonly #onTimer = (): void => {
    const { ports, busyUntilMs } = this.#options;
    this.#timer = undefined;
    this.flush(ports.clock.nowMs() >= Math.max(this.#releasedAtMs, busyUntilMs()) + MAX_QUEUE_MS);
  };

  #sendNext(lane: number, isUnlimited: boolean): boolean {
    const { maxBatches, maxFullBatches, send } = this.#options;
    const queue = this.#queues.get(lane);
    if (queue === undefined) return false;
    const count = countFitting(queue);
    const isFull = count < queue.length;
    const inFlight = this.#batchCounts.get(lane) ?? 0;
    const isAtLimit =
      inFlight >= (isFull ? maxFullBatches : maxBatches) || this.#batchCount >= MAX_BATCHES;
    if ((isAtLimit || this.#paused.includes(lane)) && !isUnlimited) return false;
    if (!isFull && !isUnlimited && this.#options.holds?.(lane, inFlight) === true) return false;
    const selected = lane === OWN_LANE ? undefined : this.#options.select?.(lane, queue);
    if (selected?.length === 0) return false;
    const runs = selected?.slice(0, countFitting(selected)) ?? queue.splice(0, count);
    const rest = selected === undefined ? queue : without(queue, runs);
    this.#queues.delete(lane);
    if (rest.length > 0) this.#queues.set(lane, rest);
    this.#count(lane, 1);
    send(runs, lane);
    return true;
  }

  #count(lane: number, change: number): void {
    const count = (this.#batchCounts.get(lane) ?? 0) + change;
    this.#batchCount += change;
    if (count === 0) this.#batchCounts.delete(lane);
    else this.#batchCounts.set(lane, count);
  }
}

function without<R>(queue: readonly R[], runs: readonly R[]): R[] {
  const taken = new Set(runs);
  return queue.filter((run) => !taken.has(run));
}

/** Counts the first runs that fit one batch. A larger run is a batch of its own. */
function countFitting(runs: readonly Queued[]): number {
  const { deadlineMs } = runs[0]!;
  let sizeBytes = runs[0]!.sizeBytes;
  let count = 1;
  for (; count < runs.length && runs[count]!.deadlineMs === deadlineMs; count++) {
    if ((sizeBytes += runs[count]!.sizeBytes) > REDIS_BATCH_BYTES) break;
  }
  return count;
}
