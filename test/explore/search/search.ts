/** Visits every state of a scenario, breadth first, so that a finding has a short path. */

import type { Membership } from '../../../src/core/base/membership.ts';
import { ballotsEqual, type Pid } from '../../../src/core/log/omnipaxos/model/ballot.ts';
import type { MessageBody } from '../../../src/core/log/omnipaxos/model/messages.ts';
import { isAction, type Entry, type Step } from '../model/inputs.ts';
import { checkCluster, mostDecided, Violation } from '../model/invariants.ts';
import { Stall } from '../model/recovery.ts';
import {
  countAtStart,
  firstMembership,
  openingOf,
  pidsOf,
  type MessageKind,
  type Move,
} from '../model/scenario.ts';
import type { Setup } from '../model/server.ts';
import { ClusterStates, NONE } from './cluster-states.ts';
import { Cluster } from './cluster.ts';
import { withSilentSteps } from './full-path.ts';
import { ProgressCheck } from './progress-check.ts';
import { ServerStates, type ServerState, type StepId } from './server-states.ts';

export interface Finding {
  readonly message: string;
  /** Every input of every server since they started with empty disks. */
  readonly steps: readonly Step[];
  /** Set if the fault shows only when these servers try to go on after the steps. */
  readonly running: readonly Pid[] | undefined;
}

export interface Counts {
  readonly states: number;
  readonly serverStates: number;
  readonly recoveries: number;
}

export type SearchResult =
  | { readonly kind: 'holds' | 'unfinished' }
  | { readonly kind: 'found'; readonly finding: Finding };

export interface SearchOptions {
  readonly maxStates: number;
  /** Called every `REPORT_INTERVAL` states, with the number that are still waiting. */
  readonly onProgress?: ((counts: Counts, waitingCount: number) => void) | undefined;
}

/** Only these messages are delivered before the search begins. All others stay in the network. */
const SETTLING: readonly MessageKind[] = [
  'prepare',
  'promise',
  'acceptSync',
  'acceptDecide',
  'accepted',
  'decide',
  'readRequest',
  'readConfirmation',
];

/** A faulty protocol may reach a new state with every copy of a message. */
const MAX_OPENING_STEPS = 300;
const REPORT_INTERVAL = 1_000;

export class Search {
  readonly #setup: Setup;
  readonly #options: SearchOptions;
  readonly #membership: Membership;
  readonly #servers: ServerStates;
  readonly #clusters: ClusterStates;
  readonly #progress: ProgressCheck;
  #current: Cluster;
  #next: Cluster;
  /** The steps before the search begins. */
  readonly #opening: StepId[] = [];
  /** The first state of each combination of servers. The checks do not depend on the messages. */
  readonly #combinations: number[] = [];
  /** The state that `#current` holds, and the step that is being tried in it. */
  #state = NONE;
  #step: StepId = NONE;
  #searchedCount = 0;

  constructor(setup: Setup, options: SearchOptions) {
    this.#setup = setup;
    this.#options = options;
    this.#membership = firstMembership(setup.scenario);
    this.#servers = new ServerStates(setup);
    const pids = pidsOf(setup.scenario);
    this.#clusters = new ClusterStates(this.#servers, pids.length);
    this.#progress = new ProgressCheck(setup);
    this.#current = new Cluster(this.#servers, pids);
    this.#next = new Cluster(this.#servers, pids);
  }

  get counts(): Counts {
    return {
      states: this.#searchedCount,
      serverStates: this.#servers.all.length,
      recoveries: this.#progress.recoveryCount,
    };
  }

  run(): SearchResult {
    try {
      this.#open();
      if (!this.#visitStates()) return { kind: 'unfinished' };
      this.#checkProgress();
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      return { kind: 'found', finding: this.#findingOf(error) };
    }
    this.#servers.checkDroppedMessages();
    return { kind: 'holds' };
  }

  /** Returns false if states remain after `maxStates`. */
  #visitStates(): boolean {
    const { maxStates, onProgress } = this.#options;
    for (this.#state = 0; this.#state < this.#clusters.count; this.#state++) {
      if (this.#clusters.isCovered(this.#state)) continue;
      if (this.#searchedCount >= maxStates) return false;
      this.#clusters.read(this.#state, this.#current);
      this.#expand();
      this.#searchedCount += 1;
      if (this.#searchedCount % REPORT_INTERVAL > 0) continue;
      onProgress?.(this.counts, this.#clusters.count - this.#state - 1);
    }
    return true;
  }

  /** This comes last, because a fault of safety is the more useful finding, and the cheaper one. */
  #checkProgress(): void {
    this.#step = NONE;
    for (const [at, state] of this.#combinations.entries()) {
      this.#state = state;
      this.#clusters.read(state, this.#current);
      this.#progress.check(this.#current.servers);
      if (at % REPORT_INTERVAL > 0) continue;
      this.#options.onProgress?.(this.counts, this.#combinations.length - at);
    }
  }

  /** Plays the scenario's opening. The result is the first state. */
  #open(): void {
    for (const move of openingOf(this.#setup.scenario)) this.#play(move);
    this.#current.keepsStale = this.#next.keepsStale = this.#setup.scenario.keepsStale === true;
    this.#step = NONE;
    this.#add(this.#current);
  }

  #play(move: Move): void {
    const { servers, messages, messageCount } = this.#current;
    const visited = new Set(servers);
    const earlier = new Set(move.catchesUp === true ? [] : messages.subarray(0, messageCount));
    let step = servers[move.pid - 1]!.ownSteps.find(
      (own) => this.#servers.steps[own]!.input.kind === move.action,
    );
    do {
      if (step === undefined || !this.#take(this.#completed(step))) {
        // The scenario is at fault, unless the protocol is stuck.
        this.#step = NONE;
        this.#progress.check(this.#current.servers);
        throw new Error(`server ${move.pid} cannot ${move.action} before the search`);
      }
      checkCluster(this.#next.servers, this.#membership);
      if (this.#opening.push(this.#step) > MAX_OPENING_STEPS) {
        throw new Error('the servers do not settle before the search');
      }
      for (const server of this.#next.servers) visited.add(server);
      [this.#current, this.#next] = [this.#next, this.#current];
      step = this.#settlingStep(move, earlier, visited);
    } while (step !== undefined);
  }

  /** Two versions of a message can move a server back and forth, so it must reach a new state. */
  #settlingStep(
    move: Move,
    earlier: ReadonlySet<StepId>,
    visited: ReadonlySet<ServerState>,
  ): StepId | undefined {
    const { servers, messages, messageCount } = this.#current;
    const ownSteps = servers.flatMap((server) => server.ownSteps);
    return [...ownSteps, ...messages.subarray(0, messageCount)].find((step) => {
      const { pid, input } = this.#servers.steps[step]!;
      const isSettling =
        input.kind === 'receive'
          ? SETTLING.includes(input.message.body.kind) &&
            !isDelayed(input.message.body, move, servers[pid - 1]!)
          : input.kind === 'flush';
      const isReached = pid === move.pid || move.reaches.includes(pid);
      if (!isSettling || !isReached || earlier.has(step)) return false;
      const { next, violation } = this.#servers.transition(servers[pid - 1]!, step);
      return !visited.has(next) || violation !== undefined;
    });
  }

  #expand(): void {
    const { servers, messages, messageCount } = this.#current;
    const { fixed } = this.#setup.scenario;
    for (let at = 0; at < messageCount; at++) {
      const message = messages[at]!;
      if (fixed?.includes(this.#servers.steps[message]!.pid) === true) continue;
      if (this.#take(message)) this.#add(this.#next);
    }
    for (const { ownSteps } of servers) {
      for (const step of ownSteps) {
        if (this.#isAllowed(step) && this.#take(this.#completed(step))) this.#add(this.#next);
      }
    }
  }

  #isAllowed(step: StepId): boolean {
    const { scenario } = this.#setup;
    if (scenario.total === undefined) return true;
    const { kind } = this.#servers.steps[step]!.input;
    if (!isAction(kind)) return true;
    let count = -countAtStart(scenario, kind);
    for (const { used } of this.#current.servers) count += used[kind];
    return count < (scenario.total[kind] ?? Infinity);
  }

  /** A read must see everything that any server has decided before it arrives. */
  #completed(step: StepId): StepId {
    const { pid, input } = this.#servers.steps[step]!;
    if (input.kind !== 'read') return step;
    const decidedIdx = mostDecided(this.#current.servers).decided.length;
    return this.#servers.idOf({ pid, input: { kind: 'read', decidedIdx } });
  }

  /** Writes the state after the step into `#next`. Returns false instead if no server changes. */
  #take(step: StepId): boolean {
    this.#step = step;
    const before = this.#current.servers[this.#servers.steps[step]!.pid - 1]!;
    const { next, sent, violation } = this.#servers.transition(before, step);
    if (violation !== undefined) throw violation;
    if (next === before) return false;
    this.#next.follow(this.#current, next, sent);
    return true;
  }

  #add(cluster: Cluster): void {
    if (!this.#clusters.add(cluster, this.#state, this.#step)) return;
    this.#combinations.push(this.#clusters.count - 1);
    checkCluster(cluster.servers, this.#membership);
  }

  #findingOf(violation: Violation): Finding {
    const path = [...this.#opening, ...this.#clusters.pathTo(this.#state)];
    if (this.#step !== NONE) path.push(this.#step);
    return {
      message: violation.message,
      steps: withSilentSteps(this.#servers, pidsOf(this.#setup.scenario), path),
      running: violation instanceof Stall ? violation.running : undefined,
    };
  }
}

/** Whether the message is of the delayed kind, or would have the same effect. */
function isDelayed(body: MessageBody<Entry>, { delays }: Move, receiver: ServerState): boolean {
  if (body.kind === delays) return true;
  if (delays === 'decide')
    return 'firstIdx' in body && body.firstIdx + body.entries.length <= receiver.log.length;
  return (
    delays === 'accepted' &&
    body.kind === 'promise' &&
    ballotsEqual(body.acceptedRound, body.ballot)
  );
}
