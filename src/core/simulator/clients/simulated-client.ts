/**
 * A client process in virtual time: the real client, sessions, routing and deadlines included, on a
 * simulated connector, and the callers that share it. Now and then it closes its handle and opens another.
 */

import { CallbackClient } from '../../client/callback-client.js';
import type { HistoryRecorder } from '../../checker/index.js';
import { reasonOf } from '../../errors.js';
import type { EventQueue } from '../base/event-queue.js';
import { InvariantViolation, violationIn } from '../invariants/invariant-violation.js';
import { Life } from '../base/life.js';
import { seededRandom, type Prng } from '../base/prng.js';
import { Caller } from './caller.js';
import type { ClientNetwork } from './client-network.js';
import { drawClientPlan, type ClientPlan } from './client-plan.js';

export interface SimulatedClientOptions {
  readonly id: number;
  readonly prng: Prng;
  readonly queue: EventQueue;
  readonly network: Pick<ClientNetwork, 'pids' | 'connectorFor'>;
  readonly history: HistoryRecorder;
  /** Default: drawn from `prng`. */
  readonly plan?: ClientPlan | undefined;
}

const MAX_CALLERS = 10;

export class SimulatedClient {
  readonly #life: Life;
  readonly #openHandle: () => CallbackClient;
  readonly #callers: readonly Caller[];
  #handle: CallbackClient;

  constructor(options: SimulatedClientOptions) {
    const { id, prng, queue, network, history } = options;
    const plan = options.plan ?? drawClientPlan(prng.split('plan'));
    const life = new Life({
      queue,
      clockRate: 0.96 + 0.08 * prng.split('clock').fraction(),
      handle: (event) => mustNotThrow(id, event),
    });
    this.#life = life;
    const random = seededRandom(prng.split('random'));
    const own = network.pids[id % network.pids.length]!;
    this.#openHandle = () => {
      return new CallbackClient({
        findNodes: () => (plan.isConfined ? [own] : network.pids),
        connector: network.connectorFor(id, life),
        ports: { clock: life, scheduler: life, random },
        maxSessions: plan.maxSessions,
        deadlineMs: plan.deadlineMs,
      });
    };
    this.#handle = this.#openHandle();
    this.#callers = Array.from({ length: plan.callerCount }, (_, index) => {
      return new Caller({
        ...{ life, plan, history },
        handle: () => this.#handle,
        id: id * MAX_CALLERS + index,
        prng: prng.split(`caller ${index}`),
      });
    });
    if (plan.closeEveryMs < Infinity) this.#closeLater(plan.closeEveryMs, prng.split('closing'));
  }

  /** Nothing is under way, and nothing will begin. */
  get isIdle(): boolean {
    return this.#callers.every((caller) => caller.isIdle);
  }

  start(): void {
    for (const caller of this.#callers) caller.start();
  }

  /** Ends the calls under way, and makes no other. */
  stopNew(): void {
    for (const caller of this.#callers) caller.stopNew();
  }

  /** Reads every key that any client may have written, each until it is answered. */
  readAll(): void {
    this.#callers[0]?.readAll();
  }

  #closeLater(meanMs: number, prng: Prng): void {
    this.#life.after(prng.exponential(meanMs), () => {
      const closed = this.#handle;
      this.#handle = this.#openHandle();
      closed.close();
      this.#closeLater(meanMs, prng);
    });
  }
}

/** It would have ended the process of the user. */
function mustNotThrow(id: number, event: () => void): void {
  try {
    event();
  } catch (error) {
    const message = `client ${id}: ${reasonOf(error)}`;
    throw violationIn(error) ?? new InvariantViolation(13, message, { cause: error });
  }
}
