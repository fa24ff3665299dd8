/**
 * One state of the cluster: the states of its servers, and the messages in the network.
 *
 * A message stays in the network when it is received, so it may arrive never, late or many times.
 * A step that changes no server can only add messages, and more messages never take a behaviour away.
 * Such a *silent* step is therefore taken at once, instead of being a choice.
 *
 * The search overwrites two of these objects millions of times, so they allocate nothing.
 */

import type { Pid } from '../../../src/core/log/omnipaxos/model/ballot.ts';
import type { ServerState, ServerStates, StepId } from './server-states.ts';

/** Step ids are stored in 16 bits. */
const MAX_STEPS = 2 ** 16;

type SilentStepListener = (state: ServerState, step: StepId) => void;

export class Cluster {
  /** In the order of their ids. */
  readonly servers: ServerState[];
  readonly messages = new Uint16Array(MAX_STEPS);
  messageCount = 0;
  /** Set before the search begins, so that a prepared state has every message of its past. */
  keepsStale = true;
  readonly #states: ServerStates;
  readonly #onSilentStep: SilentStepListener | undefined;
  /** The messages whose receivers have yet to be tried. */
  readonly #arriving = new Uint16Array(MAX_STEPS);
  #arrivingCount = 0;
  /** A message has been seen or kept in this state if its element equals `#stamp`. */
  readonly #seen = new Float64Array(MAX_STEPS);
  readonly #kept = new Float64Array(MAX_STEPS);
  #stamp = 1;

  /** The servers have empty disks, and have sent what they can send without changing. */
  constructor(states: ServerStates, pids: readonly Pid[], onSilentStep?: SilentStepListener) {
    this.#states = states;
    this.#onSilentStep = onSilentStep;
    this.servers = pids.map((pid) => states.first(pid));
    for (const server of this.servers) this.#prompt(server);
    this.#takeSilentSteps();
  }

  /** Whether the network holds the message. Invalid after `ClusterStates.read`. */
  has(message: StepId): boolean {
    return this.#kept[message] === this.#stamp;
  }

  /** Becomes the state after `before`, in which one server has moved to `next` and sent `sent`. */
  follow(before: Cluster, next: ServerState, sent: readonly StepId[]): void {
    const { servers } = this;
    const states = this.#states;
    for (let at = 0; at < servers.length; at++) servers[at] = before.servers[at]!;
    servers[next.pid - 1] = next;
    this.#stamp += 1;
    this.#arrivingCount = 0;
    this.messageCount = 0;

    for (let at = 0; at < before.messageCount; at++) {
      const message = before.messages[at]!;
      if (states.steps[message]!.pid === next.pid) this.#arrive(message);
      else this.#keep(message);
    }
    for (const message of sent) this.#arrive(message);
    this.#prompt(next);
    this.#takeSilentSteps();
  }

  #prompt(server: ServerState): void {
    for (const prompt of server.prompts) this.#tryStep(server, prompt);
  }

  #takeSilentSteps(): void {
    const { servers } = this;
    const states = this.#states;
    for (let at = 0; at < this.#arrivingCount; at++) {
      const message = this.#arriving[at]!;
      const isStale = this.#tryStep(servers[states.steps[message]!.pid - 1]!, message);
      if (!isStale || this.keepsStale) this.#keep(message);
    }
    if (states.steps.length > MAX_STEPS) throw new Error('the scenario has too many messages');
  }

  /** Takes the step if it is silent. Returns whether it is a stale message. */
  #tryStep(state: ServerState, step: StepId): boolean {
    const { next, sent, isStale } = this.#states.transition(state, step);
    if (next !== state) return false;
    this.#onSilentStep?.(state, step);
    for (const message of sent) this.#arrive(message);
    return isStale;
  }

  #arrive(message: StepId): void {
    if (this.#seen[message] === this.#stamp) return;
    this.#seen[message] = this.#stamp;
    this.#arriving[this.#arrivingCount++] = message;
  }

  #keep(message: StepId): void {
    this.#seen[message] = this.#kept[message] = this.#stamp;
    this.messages[this.messageCount++] = message;
  }
}
