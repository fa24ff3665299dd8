/**
 * Deploys two versions of a user's machine at random. The older code throws on some commands that
 * the current code accepts, after it has changed the state. Each start of a node draws its version,
 * so leaders, followers and replays of the log meet every combination (F6, F7).
 *
 * Some clusters start below feature level 7, and an admin finishes their upgrade under the faults.
 * The older code throws only from then on, because nodes could not agree on failures before.
 */

import { errorIdOf } from '../../base/errors.js';
import { OPERATOR_LEVEL } from '../../logic/kv/model/format-constants.js';
import type { EventQueue } from './base/event-queue.js';
import type { Prng } from './base/prng.js';
import type { NewStateMachine, Workload } from './base/workload.js';
import type { SimulatedNode } from './node/simulated-node.js';

const FINISH_UPGRADE = {
  id: 0,
  deadlineMs: 1_000,
  body: { kind: 'finishUpgrade', level: OPERATOR_LEVEL },
  commandBytes: undefined,
} as const;

const UPGRADE_RETRY_MS = 200;

/** The random clients alone seldom have a command under way when a leader fails. */
export const STEADY_CLIENT = { thinkUs: 10_000, deadlineMs: 1_000, callerCount: 4, maxSessions: 4 };

export interface DeploymentsOptions {
  readonly workload: Workload;
  readonly prng: Prng;
  readonly queue: EventQueue;
  readonly nodes: () => Iterable<SimulatedNode>;
  /** After this time the code of all nodes is corrected, so that the cluster must make progress. */
  readonly safetyMs: number;
}

export class Deployments {
  readonly startsBelowLevel: boolean;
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
    this.startsBelowLevel = prng.chance(0.25);
    this.#olderShare = prng.pick([0.3, 0.6]);
    this.#interval = prng.pick([3, 11, 41]);
    if (this.startsBelowLevel) this.#scheduleUpgrade(options);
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

  /** The request may meet no leader, so the admin sends it to all nodes, and repeats it. */
  #scheduleUpgrade({ queue, nodes, safetyMs }: DeploymentsOptions): void {
    const sink = { reply: () => undefined };
    const ask = (): void => {
      for (const node of nodes()) node.handle((replica) => replica.submit(sink, FINISH_UPGRADE));
    };
    const firstMs = this.#prng.int(0, Math.floor(safetyMs / 2));
    for (let atMs = firstMs; atMs < safetyMs; atMs += UPGRADE_RETRY_MS)
      queue.after(atMs * 1_000, ask);
  }
}
