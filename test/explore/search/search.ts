/** Visits every state of a scenario, breadth first, so that a finding has a short path. */

import type { Membership } from '../../../src/core/base/membership.js';
import type { Pid } from '../../../src/core/logic/omnipaxos/model/ballot.js';
import { isAction, type Step } from '../model/inputs.js';
import { checkCluster, mostDecided, Violation } from '../model/invariants.js';
import { Stall } from '../model/recovery.js';
import { countAtStart, firstMembership, pidsOf, type MessageKind } from '../model/scenario.js';
import type { Setup } from '../model/server.js';
import { ClusterStates, NONE } from './cluster-states.js';
import { Cluster } from './cluster.js';
import { withSilentSteps } from './full-path.js';
import { ProgressCheck } from './progress-check.js';
import { ServerStates, type ServerState, type StepId } from './server-states.js';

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
];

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

  /** Elects server 1 and lets it decide the first entries. The result is the first state. */
  #open(): void {
    const appends = Array<'append'>(this.#setup.scenario.firstEntries).fill('append');
    const visited = new Set(this.#current.servers);
    for (const kind of ['lead' as const, ...appends]) {
      let step: StepId | undefined = this.#servers.idOf({ pid: 1, input: { kind } });
      for (; step !== undefined; step = this.#settlingStep(visited)) {
        if (!this.#take(step)) throw new Error(`server 1 cannot ${kind} before the search`);
        checkCluster(this.#next.servers, this.#membership);
        this.#opening.push(step);
        for (const server of this.#next.servers) visited.add(server);
        [this.#current, this.#next] = [this.#next, this.#current];
      }
    }
    this.#step = NONE;
    this.#add(this.#current);
  }

  /** Two versions of a message can move a server back and forth, so it must reach a new state. */
  #settlingStep(visited: ReadonlySet<ServerState>): StepId | undefined {
    const { servers, messages, messageCount } = this.#current;
    const ownSteps = servers.flatMap((server) => server.ownSteps);
    return [...ownSteps, ...messages.subarray(0, messageCount)].find((step) => {
      const { pid, input } = this.#servers.steps[step]!;
      const isSettling =
        input.kind === 'receive'
          ? SETTLING.includes(input.message.body.kind)
          : input.kind === 'flush';
      if (!isSettling || pid === this.#setup.scenario.lagging) return false;
      const { next, violation } = this.#servers.transition(servers[pid - 1]!, step);
      return !visited.has(next) || violation !== undefined;
    });
  }

  #expand(): void {
    const { servers, messages, messageCount } = this.#current;
    for (let at = 0; at < messageCount; at++) if (this.#take(messages[at]!)) this.#add(this.#next);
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
