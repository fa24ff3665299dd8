/**
 * Shares the event loop between the commands that the gateway executes itself (G30).
 *
 * Each such command has a bound on its work, but a pipeline or a transaction may hold thousands of
 * them. Once they have used up a slice of time, the rest wait for later turns of the event loop. The
 * user that has used the least time then goes first, and its connections take turns.
 */

import type { ClusterPorts } from '../requests/cluster.ts';
import type { Outcome } from './plan.ts';

const SLICE_MS = 5;

interface UserQueue {
  readonly tasks: (() => void)[];
  usedMs: number;
}

export class TaskTurns {
  /** The replies that the transactions in progress have collected from such commands. */
  heldBytes = 0;
  readonly #ports: Pick<ClusterPorts, 'clock' | 'scheduler'>;
  /** The users that have waited since the event loop was last free. */
  readonly #users = new Map<number, UserQueue>();
  #waitingCount = 0;
  #sliceUsedMs = 0;
  /** The used time of the user that was served last, with which a newcomer starts. */
  #floorMs = 0;

  constructor(ports: Pick<ClusterPorts, 'clock' | 'scheduler'>) {
    this.#ports = ports;
  }

  /** Runs the task now if the slice has time left, and otherwise in its user's turn. */
  run(user: number, task: () => Outcome): Outcome {
    if (this.#waitingCount === 0 && this.#sliceUsedMs < SLICE_MS) {
      const { clock } = this.#ports;
      const startedAtMs = clock.nowMs();
      const outcome = task();
      this.#sliceUsedMs += clock.nowMs() - startedAtMs;
      return outcome;
    }
    const queue = this.#users.getOrInsert(user, { tasks: [], usedMs: 0 });
    if (queue.tasks.length === 0) queue.usedMs = Math.max(queue.usedMs, this.#floorMs);
    if (this.#waitingCount++ === 0) this.#ports.scheduler.defer(this.#runSlice);
    return new Promise((resolve) => {
      queue.tasks.push(() => resolve(Promise.try(task)));
    });
  }

  readonly #runSlice = (): void => {
    const { clock, scheduler } = this.#ports;
    this.#sliceUsedMs = 0;
    while (this.#waitingCount > 0 && this.#sliceUsedMs < SLICE_MS) {
      const queue = this.#leastUsed();
      const startedAtMs = clock.nowMs();
      queue.tasks.shift()!();
      this.#waitingCount--;
      const tookMs = clock.nowMs() - startedAtMs;
      this.#floorMs = queue.usedMs;
      queue.usedMs += tookMs;
      this.#sliceUsedMs += tookMs;
    }
    if (this.#waitingCount > 0) scheduler.defer(this.#runSlice);
    else if (this.#sliceUsedMs < SLICE_MS) this.#users.clear();
  };

  #leastUsed(): UserQueue {
    let least: UserQueue | undefined;
    for (const queue of this.#users.values()) {
      if (queue.tasks.length > 0 && queue.usedMs < (least?.usedMs ?? Infinity)) least = queue;
    }
    return least!;
  }
}
