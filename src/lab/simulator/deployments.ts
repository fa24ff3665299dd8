/**
 * Deploys two versions of a user's machine at random. The older code throws on some commands that
 * the current code accepts, after it has changed the state. Each start of a node draws its version,
 * so leaders, followers and replays of the log meet every combination (F6, F7).
 *
 * The older code does not throw in an old log below feature level 7, in which nodes could not agree on
 * failures.
 */

import { errorIdOf } from '../../core/base/errors.ts';
import { OPERATOR_LEVEL } from '../../core/store/kv/model/format-constants.ts';
import type { EventQueue } from './base/event-queue.ts';
import type { Prng } from './base/prng.ts';
import type { NewStateMachine, Workload } from './base/workload.ts';

/** The random clients alone seldom have a command under way when a leader fails. */
export const STEADY_CLIENT = { thinkUs: 10_000, deadlineMs: 1_000, callerCount: 4, maxSessions: 4 };

export interface DeploymentsOptions {
  readonly workload: Workload;
  readonly prng: Prng;
  readonly queue: EventQueue;
  /** After this time the code of all nodes is corrected, so that the cluster must make progress. */
  readonly safetyMs: number;
}

export class Deployments {
  readonly #workload: Workload;
  readonly #prng: Prng;
  readonly #olderShare: number;
  /** The older code throws at one log index in this many. */
  readonly #interval: number;
  /** The nodes whose latest process has the older code. */
  readonly #older = new Set<number>();
  #hasEnded = false;

  constructor(options: DeploymentsOptions) {
    const { workload, prng, queue, safetyMs } = options;
    this.#workload = workload;
    this.#prng = prng;
    this.#olderShare = prng.pick([0.3, 0.6]);
    this.#interval = prng.pick([3, 11, 41]);
    queue.after(safetyMs * 1_000, () => (this.#hasEnded = true));
  }

  stateMachinesOf(pid: number): NewStateMachine {
    return (replica) => {
      this.#older.delete(pid);
      if (!this.#prng.chance(this.#olderShare)) return this.#workload.newStateMachine(replica);
      this.#older.add(pid);
      const stateMachine = this.#workload.newStateMachine(replica, (index): boolean => {
        const mayThrow = !this.#hasEnded && stateMachine.level >= OPERATOR_LEVEL;
        return mayThrow && index % this.#interval === 0;
      });
      return stateMachine;
    };
  }

  /** Whether the node has stopped because its code is older, as it must (F7). */
  explains(pid: number, error: unknown): boolean {
    return this.#older.has(pid) && errorIdOf(error) === 'OMNIKV_COMMAND_DIVERGED';
  }
}
