/**
 * A client process in virtual time: the real client (with sessions, routing and deadlines) on
 * simulated connections, and the callers that share it, each making one call at a time. The process
 * occasionally closes its instance of the client (the "handle") and opens another.
 */

import { CallbackClient } from '../../../core/client/callback-client.ts';
import type { Sender } from '../../../core/client/client.ts';
import type { ClientPorts } from '../../../core/client/dispatch/connector.ts';
import type { HistoryRecorder } from '../../checker/index.ts';
import { reasonOf } from '../../../core/base/errors.ts';
import type { EventQueue } from '../base/event-queue.ts';
import { InvariantViolation, violationIn } from '../invariants/invariant-violation.ts';
import { Life } from '../base/life.ts';
import { drawClockRate } from '../base/plan.ts';
import { seededRandom, type Prng } from '../base/prng.ts';
import { Caller } from './caller.ts';
import type { ClientNetwork } from './client-network.ts';
import { drawClientPlan, type ClientPlan } from './client-plan.ts';
import type { Mix } from './operation-mix.ts';

/** One activity of a client process: a caller, a watcher, or a user of locks or of Redis. */
export interface Actor {
  /** Whether nothing is pending and nothing will be started. */
  readonly isIdle: boolean;
  start(): void;
  /** The actor finishes what it has begun, and begins nothing else. */
  stopNew(): void;
}

/** What actors use to reach the cluster. */
export interface ClientProcess {
  /** This sender knows all nodes and is never closed. */
  readonly sender: Sender;
  /** Returns the callers' current handle, which may know only one node, and may be closed. */
  readonly handle: () => Sender;
  readonly ports: ClientPorts;
}

export interface SimulatedClientOptions {
  readonly id: number;
  readonly prng: Prng;
  readonly queue: EventQueue;
  readonly network: Pick<ClientNetwork, 'pids' | 'connectorFor'>;
  readonly history: HistoryRecorder;
  /** Default: drawn from `prng`. */
  readonly plan?: ClientPlan | undefined;
  readonly mixFor?: (callerId: number, prng: Prng) => Mix;
  /** Creates the actors besides the callers. */
  readonly actorsFor?: (process: ClientProcess) => readonly Actor[];
}

const MAX_CALLERS = 10;

export class SimulatedClient {
  readonly #life: Life;
  readonly #openHandle: (isConfined?: boolean) => CallbackClient;
  readonly #callers: readonly Caller[];
  readonly #actors: readonly Actor[];
  #handle: CallbackClient;

  constructor(options: SimulatedClientOptions) {
    const { id, prng, queue, network, history } = options;
    const plan = options.plan ?? drawClientPlan(prng.split('plan'));
    const life = new Life({
      queue,
      clockRate: drawClockRate(prng.split('clock')),
      handle: (event) => mustNotThrow(id, event),
    });
    this.#life = life;
    const random = seededRandom(prng.split('random'));
    const own = network.pids[id % network.pids.length]!;
    const ports = { clock: life, scheduler: life, random };
    this.#openHandle = (isConfined = plan.isConfined) => {
      return new CallbackClient({
        findNodes: () => (isConfined ? [own] : network.pids),
        connector: network.connectorFor(id, life),
        ports,
        maxSessions: plan.maxSessions,
        deadlineMs: plan.deadlineMs,
      });
    };
    this.#handle = this.#openHandle();
    this.#callers = Array.from({ length: plan.callerCount }, (_, index) => {
      return new Caller({
        life,
        plan,
        history,
        handle: () => this.#handle,
        id: id * MAX_CALLERS + index,
        prng: prng.split(`caller ${index}`),
        mix: options.mixFor?.(id * MAX_CALLERS + index, prng.split(`mix ${index}`)),
      });
    });
    const handle = (): Sender => this.#handle;
    const others = options.actorsFor?.({ sender: this.#openHandle(false), handle, ports }) ?? [];
    this.#actors = [...this.#callers, ...others];
    if (plan.closeEveryMs < Infinity) this.#closeLater(plan.closeEveryMs, prng.split('closing'));
  }

  /** Whether nothing is pending and nothing will be started. */
  get isIdle(): boolean {
    return this.#actors.every((actor) => actor.isIdle);
  }

  start(): void {
    for (const actor of this.#actors) actor.start();
  }

  /** Lets the pending calls finish, and starts no more. */
  stopNew(): void {
    for (const actor of this.#actors) actor.stopNew();
  }

  /** Reads each key, retrying until it gets a response. */
  readAll(keys: readonly string[]): void {
    this.#callers[0]?.readAll(keys);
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

/** Reports an exception as a violation, because it would have crashed a real user's process. */
function mustNotThrow(id: number, event: () => void): void {
  try {
    event();
  } catch (error) {
    const message = `client ${id}: ${reasonOf(error)}`;
    throw violationIn(error) ?? new InvariantViolation(13, message, { cause: error });
  }
}
