/**
 * The states of single servers, and the transitions between them.
 *
 * A server is deterministic, so each pair of a state and an input runs only once on a real instance.
 * A million states of a cluster consist of a few thousand states of its servers. An instance cannot
 * be copied, so it is rebuilt by repeating the inputs that first led to its state.
 */

import type { Pid } from '../../../src/core/log/omnipaxos/model/ballot.ts';
import { ACTIONS, type Action, type Entry, type Input, type Step } from '../model/inputs.ts';
import { Violation, type Observed } from '../model/invariants.ts';
import { limitOf, pidsOf, type Scenario } from '../model/scenario.ts';
import { Server, type Setup } from '../model/server.ts';
import { fingerprintOf, normalize } from './fingerprint.ts';
import { isStale } from './stale-messages.ts';

/** The index of a step in `ServerStates.steps`. A message is the step in which it is received. */
export type StepId = number;

export interface ServerState extends Observed {
  readonly id: number;
  /** Equal for states that differ only in their past, that is, in `used`, `decided` and `wasReady`. */
  readonly instanceId: number;
  readonly origin: { readonly state: ServerState; readonly input: Input } | undefined;
  readonly used: Readonly<Record<Action, number>>;
  readonly wasReady: boolean;
  readonly log: readonly Entry[];
  /** The steps other than messages that the scenario allows this server now. */
  readonly ownSteps: readonly StepId[];
  /** The own steps that may just send messages, without changing the server. */
  readonly prompts: readonly StepId[];
  /** The transitions that have run so far, by step. */
  readonly transitions: (Transition | undefined)[];
}

export interface Transition {
  readonly next: ServerState;
  readonly sent: readonly StepId[];
  /** Whether the step is a message that can never again change the server. */
  readonly isStale: boolean;
  /** Set if the step breaks an invariant of this server. */
  readonly violation: Violation | undefined;
}

/** This many of the most recently used instances are kept, which saves rebuilding them. */
const KEPT_INSTANCES = 2_000;

export class ServerStates {
  readonly all: ServerState[] = [];
  readonly steps: Step[] = [];
  readonly #setup: Setup;
  readonly #stepIds = new Map<string, StepId>();
  readonly #instanceIds = new Map<string, number>();
  readonly #byKey = new Map<string, ServerState>();
  readonly #instances = new Map<ServerState, Server>();

  constructor(setup: Setup) {
    this.#setup = setup;
  }

  first(pid: Pid): ServerState {
    const server = new Server(this.#setup, pid);
    normalize(server, this.#setup.scenario);
    return this.#stateOf(server, undefined);
  }

  idOf(step: Step): StepId {
    const key = JSON.stringify(step);
    let id = this.#stepIds.get(key);
    if (id === undefined) this.#stepIds.set(key, (id = this.steps.push(step) - 1));
    return id;
  }

  transition(state: ServerState, step: StepId): Transition {
    return state.transitions[step] ?? this.#run(state, step);
  }

  /**
   * Gives each message that was dropped as stale to all later states of its receiver. Throws if it
   * changes one of them, because the search has then skipped an order of events.
   */
  checkDroppedMessages(): void {
    const successors = this.all.map(({ transitions }) => {
      return new Set(transitions.flatMap((transition) => transition?.next ?? []));
    });
    const dropped = this.all.map(({ transitions }) => {
      return new Set(transitions.flatMap((transition, step) => (transition?.isStale ? step : [])));
    });
    const waiting = new Set(this.all);
    for (const state of waiting) {
      waiting.delete(state);
      for (const next of successors[state.id]!) {
        for (const step of dropped[state.id]!) {
          if (dropped[next.id]!.has(step)) continue;
          if (!this.#isIgnored(next, step)) {
            const message = JSON.stringify(this.steps[step]);
            throw new Error(`a message was dropped as stale, but has an effect later: ${message}`);
          }
          dropped[next.id]!.add(step);
          waiting.add(next);
        }
      }
    }
  }

  /** Whether the message leaves the server as it is, apart from a reply that waits for the disk. */
  #isIgnored(state: ServerState, step: StepId): boolean {
    const { next, violation } = this.transition(state, step);
    if (next === state) return violation === undefined;
    const [before, after] = [state, next].map((one) => {
      const server = this.#rebuild(one);
      server.node._outbox._held = [];
      return fingerprintOf(server);
    });
    return before === after;
  }

  #run(state: ServerState, step: StepId): Transition {
    const { input } = this.steps[step]!;
    const server = this.#instances.get(state) ?? this.#rebuild(state);
    this.#instances.delete(state);
    let transition: Transition = { next: state, sent: [], isStale: false, violation: undefined };
    try {
      const messages = server.take(input);
      if (messages !== undefined) {
        normalize(server, this.#setup.scenario);
        const next = this.#stateOf(server, { state, input });
        transition = {
          next,
          sent: messages.map((message) => {
            return this.idOf({ pid: message.to, input: { kind: 'receive', message } });
          }),
          isStale: next === state && input.kind === 'receive' && isStale(input.message, server),
          violation: undefined,
        };
      }
      this.#keep(transition.next, server);
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      transition = { ...transition, violation: error };
    }
    // V8 would turn an array with a large gap into a hash table.
    while (state.transitions.length < step) state.transitions.push(undefined);
    state.transitions[step] = transition;
    return transition;
  }

  #rebuild({ pid, origin }: ServerState): Server {
    const server =
      origin === undefined ? new Server(this.#setup, pid) : this.#rebuild(origin.state);
    if (origin !== undefined) server.take(origin.input);
    normalize(server, this.#setup.scenario);
    return server;
  }

  #keep(state: ServerState, server: Server): void {
    if (this.#instances.size >= KEPT_INSTANCES) this.#instances.clear();
    this.#instances.set(state, server);
  }

  #stateOf(server: Server, origin: ServerState['origin']): ServerState {
    const { pid, decided, durable, used, wasReady } = server;
    const fingerprint = fingerprintOf(server);
    let instanceId = this.#instanceIds.get(fingerprint);
    if (instanceId === undefined) {
      this.#instanceIds.set(fingerprint, (instanceId = this.#instanceIds.size));
    }
    const key = `${instanceId} ${Object.values(used).join('')} ${JSON.stringify(decided)} ${wasReady}`;
    const known = this.#byKey.get(key);
    if (known !== undefined) return known;

    const { scenario } = this.#setup;
    const idsOf = (inputs: Input[]) => inputs.map((input) => this.idOf({ pid, input }));
    const prompts = idsOf(promptsOf(scenario, pid));
    const state: ServerState = {
      id: this.all.length,
      instanceId,
      origin,
      pid,
      used: { ...used },
      decided,
      wasReady,
      durable,
      log: server.disk.latest.entries,
      ownSteps: [...idsOf(actionsOf(scenario, server)), ...prompts],
      prompts,
      transitions: [],
    };
    this.all.push(state);
    this.#byKey.set(key, state);
    return state;
  }
}

function actionsOf(scenario: Scenario, { pid, used, disk }: Server): Input[] {
  const allowed = ACTIONS.filter((action) => used[action] < limitOf(scenario, pid, action));
  const inputs = allowed.flatMap((kind): Input | Input[] => {
    if (kind === 'change') return (scenario.changes ?? []).map((next) => ({ kind, next }));
    if (kind === 'narrow')
      return (scenario.survivors ?? []).map((survivors) => ({ kind, survivors }));
    // The search fills in the index, which depends on the other servers.
    return kind === 'read' ? { kind, decidedIdx: 0 } : { kind };
  });
  if (used.narrow > 0) inputs.push({ kind: 'widen' });
  if (disk.isSlow) inputs.push({ kind: 'flush' });
  return inputs;
}

function promptsOf(scenario: Scenario, pid: Pid): Input[] {
  const inputs = (scenario.fetches?.[pid] ?? []).map((peer): Input => ({ kind: 'fetch', peer }));
  if (!scenario.lost.includes('heartbeatRequest')) inputs.push({ kind: 'heartbeat' });
  if (scenario.hasReconnections === true) {
    for (const peer of pidsOf(scenario)) if (peer !== pid) inputs.push({ kind: 'reconnect', peer });
  }
  return inputs;
}
