/**
 * Waits until the launched nodes are up, a leader serves and, for `recover` and a rolling restart,
 * they have caught up. A node that joined by invitation is ready only once it votes.
 *
 * If a node was refused or exits, the wait fails as soon as the others are up or have failed too. If
 * too few nodes run for a quorum, the wait needs no leader, and the nodes need not catch up.
 */

import {
  advice,
  omnikv,
  recoverNodes,
  restartNodes,
  showLogs,
  type Advice,
} from '../../base/advice/index.ts';
import { OmnikvError } from '../../base/errors.ts';
import { DEFAULT_START_TIMEOUT_MS } from '../../base/limits.ts';
import type { Membership } from '../../base/membership.ts';
import type { NodeStatus } from '../../store/wire/node-status.ts';
import type { OnStep, NodeAnswer } from '../../admin/nodes/managed-cluster.ts';
import type { Cluster } from '../directory/cluster-handle.ts';
import { diskFaultsOf } from '../../admin/nodes/injected-faults.ts';
import { learnedOf } from '../../admin/status/cluster-overview.ts';
import { failureOf, type LaunchedNode } from './launch-nodes.ts';
import { describeSilence, waitNotice } from '../../admin/nodes/wait-notice.ts';
import { askUntil, servingLeader } from '../../admin/nodes/node-contact.ts';
import { membersInForce, quorumSizeOf } from '../../admin/nodes/current-members.ts';
import { manage, type LocalCluster } from './local-cluster.ts';
import { readRunFile } from './node-process.ts';
import { launchError, type StartFailure } from './start-failures.ts';

export interface ReadinessOptions {
  readonly goal: 'leader' | 'caughtUp';
  /** Default: DEFAULT_START_TIMEOUT_MS. */
  readonly timeoutMs?: number | undefined;
  readonly onStep?: OnStep | undefined;
  /** Ends the wait early. The result then describes the state at that moment. */
  readonly signal?: AbortSignal | undefined;
}

export interface Readiness {
  /** Undefined if too few nodes run to elect a leader, or if the wait was aborted. */
  readonly leader: number | undefined;
  /** The number of members that are running, as far as this host can tell. */
  readonly runningCount: number;
  readonly memberCount: number;
  readonly quorumSize: number;
  /** The first and the latest status that each launched node reported. */
  readonly first: ReadonlyMap<number, NodeStatus>;
  readonly last: ReadonlyMap<number, NodeStatus>;
  readonly downPids: readonly number[];
  readonly pausedPids: readonly number[];
}

const WRONG_ADDRESS = advice`The node keeps waiting. If the address is wrong, correct listen in its configuration file, and run ${restartNodes()}.`;

type LiveNode = Exclude<LaunchedNode, { kind: 'refused' }>;

export async function awaitReadiness(
  cluster: Cluster,
  launched: readonly LaunchedNode[],
  options: ReadinessOptions,
): Promise<Readiness> {
  return await new ReadinessWaiter(cluster, launched, options).run();
}

class ReadinessWaiter {
  readonly #cluster: LocalCluster;
  readonly #launched: readonly LaunchedNode[];
  readonly #awaited: readonly LiveNode[];
  /** The awaited nodes that joined by invitation. The leader admits them by itself. */
  readonly #invited: readonly number[];
  readonly #options: ReadinessOptions;
  readonly #timeoutMs: number;
  /** The current membership, as far as the nodes have reported it. */
  #membership: Membership | undefined;
  readonly #first = new Map<number, NodeStatus>();
  readonly #last = new Map<number, NodeStatus>();
  /** The highest share of the log that each invited node has reported. */
  readonly #copiedPercent = new Map<number, number>();
  /** The errors of the awaited nodes that have exited, in the order in which they were noticed. */
  readonly #exited = new Map<number, OmnikvError>();
  #targetIdx: number | undefined;
  #leader: number | undefined;
  #isWaitShown = false;
  readonly #notice: (reason: string) => void;

  constructor(cluster: Cluster, launched: readonly LaunchedNode[], options: ReadinessOptions) {
    this.#cluster = manage(cluster);
    this.#launched = launched;
    this.#awaited = launched.filter(
      (node): node is LiveNode => node.kind === 'spawned' || node.kind === 'alreadyRunning',
    );
    this.#invited = this.#awaited
      .map(({ pid }) => pid)
      .filter((pid) => cluster.fileSystem.status(cluster.layout.invitationFile(pid)) !== undefined);
    this.#options = options;
    this.#notice = waitNotice(options.onStep);
    this.#timeoutMs = options.timeoutMs ?? DEFAULT_START_TIMEOUT_MS;
  }

  /** An invited node first copies all data, so the timeout restarts while it makes progress. */
  async run(): Promise<Readiness> {
    for (;;) {
      const result = await this.#wait();
      if (result !== 'progressed') return result;
    }
  }

  async #wait(): Promise<Readiness | 'progressed'> {
    const before = this.#copyProgress;
    return await askUntil(this.#cluster, this.#timeoutMs, async (answers, isOver) => {
      const failures = await this.#findFailures();
      if (failures.length > 0) {
        const alive = this.#awaited.filter(({ pid }) => !this.#exited.has(pid));
        // The error says that the other nodes are running, so it waits until they are.
        const isSettled = alive.every((node) => this.#hasStarted(node, answers));
        if (!isSettled && !isOver && this.#options.signal?.aborted !== true) return undefined;
        const alivePids = alive.map(({ pid }) => pid);
        throw await launchError(this.#cluster, failures, alivePids);
      }
      this.#membership = await membersInForce(this.#cluster, answers);
      this.#note(answers);
      this.#noteCopying(answers);
      const isEnough = this.#isReady(answers) || this.#options.signal?.aborted === true;
      if (isEnough) return this.#result(answers);
      const unready = this.#unready(answers);
      if (unready.length > 0) this.#notice(unready.join('; '));
      if (!isOver) return undefined;
      if (this.#copyProgress !== before) return 'progressed';
      throw this.#timedOut(answers);
    });
  }

  get #copyProgress(): number {
    return [...this.#copiedPercent.values()].reduce((sum, percent) => sum + percent, 0);
  }

  /** Returns the invited nodes that are not members yet in the eyes of themselves and the leader. */
  #unadmitted(answers: readonly NodeAnswer[]): readonly number[] {
    const leader = servingLeader(answers)?.status;
    return this.#invited.filter((pid) => {
      const own = this.#last.get(pid);
      const views = leader === undefined ? [own] : [own, leader];
      return views.some((status) => status?.configuration?.members.includes(pid) !== true);
    });
  }

  #noteCopying(answers: readonly NodeAnswer[]): void {
    const highestIdx = servingLeader(answers)?.status?.decidedIdx;
    if (highestIdx === undefined) return;
    for (const pid of this.#unadmitted(answers)) {
      const percent = Math.floor(100 * (learnedOf(this.#last.get(pid), highestIdx) ?? 0));
      if (percent <= (this.#copiedPercent.get(pid) ?? 0)) continue;
      this.#copiedPercent.set(pid, percent);
      this.#options.onStep?.(`node ${pid} has learned ${percent}%`);
    }
  }

  /** Lists the nodes that have exited first, because the first failure decides the exit status. */
  async #findFailures(): Promise<readonly StartFailure[]> {
    const watched = this.#awaited.filter(({ pid }) => !this.#exited.has(pid));
    const errors = await Promise.all(watched.map((node) => failureOf(this.#cluster, node)));
    for (const [at, error] of errors.entries()) {
      if (error !== undefined) this.#exited.set(watched[at]!.pid, error);
    }
    const exited = [...this.#exited].map(([pid, error]) => ({ pid, error }));
    return [...exited, ...this.#launched.filter((node) => node.kind === 'refused')];
  }

  /** A node writes its run file once it has opened its data and its ports. */
  #hasStarted({ pid, identity }: LiveNode, answers: readonly NodeAnswer[]): boolean {
    const answer = answers.find((each) => each.pid === pid);
    if (answer?.status !== undefined || answer?.process.kind === 'paused') return true;
    return readRunFile(this.#cluster, pid)?.osPid === identity.osPid;
  }

  #note(answers: readonly NodeAnswer[]): void {
    const { onStep } = this.#options;
    const wereWaiting = this.#waitingForAddress();
    for (const { pid } of this.#awaited) {
      const status = answers.find((answer) => answer.pid === pid)?.status;
      if (status === undefined) continue;
      if (!this.#first.has(pid)) {
        this.#first.set(pid, status);
        onStep?.(`node ${pid} is up, decided entries: ${status.decidedIdx}`);
      }
      this.#last.set(pid, status);
    }
    for (const line of this.#waitingForAddress()) {
      if (!wereWaiting.includes(line)) onStep?.(line);
    }
    const leader = servingLeader(answers);
    if (leader?.pid !== this.#leader && leader !== undefined) {
      onStep?.(`node ${leader.pid} leads`);
    }
    this.#leader = leader?.pid;
    // The target is set only once. Under load, a node might never reach a moving target.
    this.#targetIdx ??= leader?.status?.decidedIdx;
  }

  #isReady(answers: readonly NodeAnswer[]): boolean {
    const isUp = this.#awaited.every(({ pid }) => {
      return answers.find((answer) => answer.pid === pid)?.status !== undefined;
    });
    if (this.#waitingForAddress().length > 0) return false;
    if (!isUp || this.#replaying().length > 0 || this.#unadmitted(answers).length > 0) return false;
    if (this.#leader === undefined) {
      const hasQuorum = this.#liveCount(answers) >= this.#quorumSize;
      if (hasQuorum && !this.#isWaitShown) {
        this.#isWaitShown = true;
        this.#options.onStep?.('waiting for a leader');
      }
      return !hasQuorum;
    }
    return this.#options.goal === 'leader' || this.#laggard() === undefined;
  }

  /**
   * Returns the spawned nodes that are still loading their snapshot or applying their own log. A
   * node responds before it has done so, and can still die of it, for example at its heap limit.
   * Entries that it fetches from other nodes do not count here.
   */
  #replaying(): readonly number[] {
    const spawned = this.#awaited.filter(({ kind }) => kind === 'spawned').map(({ pid }) => pid);
    return spawned.filter((pid) => {
      const status = this.#last.get(pid);
      if (status === undefined) return false;
      const storedIdx = Math.min(status.decidedIdx, status.recovered?.acceptedIdx ?? 0);
      return status.isLoading || status.appliedIdx < storedIdx;
    });
  }

  /** Returns a sentence for each node whose listen address is missing. */
  #waitingForAddress(): readonly string[] {
    return [...this.#last].flatMap(([pid, { whyNotListening }]) => {
      return whyNotListening === undefined ? [] : [`node ${pid}: ${whyNotListening}`];
    });
  }

  #laggard(): { readonly pid: number; readonly decidedIdx: number } | undefined {
    const targetIdx = this.#targetIdx ?? 0;
    for (const [pid, { decidedIdx }] of this.#last) {
      if (decidedIdx >= targetIdx) continue;
      this.#options.onStep?.(`node ${pid} is catching up: ${decidedIdx} of ${targetIdx}`);
      return { pid, decidedIdx };
    }
    return undefined;
  }

  #result(answers: readonly NodeAnswer[]): Readiness {
    const pidsThatAre = (kind: 'down' | 'paused') =>
      answers.filter((answer) => answer.process.kind === kind).map((answer) => answer.pid);
    return {
      leader: this.#leader,
      runningCount: this.#liveCount(answers),
      memberCount: this.#membership?.members.length ?? answers.length,
      quorumSize: this.#quorumSize,
      first: this.#first,
      last: this.#last,
      downPids: pidsThatAre('down'),
      pausedPids: pidsThatAre('paused'),
    };
  }

  get #quorumSize(): number {
    return this.#membership === undefined ? 1 : quorumSizeOf(this.#membership);
  }

  #liveCount(answers: readonly NodeAnswer[]): number {
    const members = answers.filter(({ pid }) => this.#membership?.members.includes(pid) !== false);
    return members.filter(({ process }) => ['running', 'starting'].includes(process.kind)).length;
  }

  /** Returns a sentence for each node that does not answer or vote yet. */
  #unready(answers: readonly NodeAnswer[]): readonly string[] {
    const silent = this.#awaited.filter((node) => !this.#first.has(node.pid));
    const unadmitted = this.#unadmitted(answers).filter((pid) => this.#first.has(pid));
    return [
      ...silent.map(({ pid }) => {
        const problem = answers.find((answer) => answer.pid === pid)?.problem;
        return describeSilence(pid, problem);
      }),
      ...this.#replaying().map((pid) => `node ${pid} is still loading its data`),
      ...unadmitted.map((pid) => `node ${pid} does not vote yet, and keeps trying to join`),
    ];
  }

  #timedOut(answers: readonly NodeAnswer[]): OmnikvError {
    const seconds = this.#timeoutMs / 1000;
    const silent = this.#awaited.filter((node) => !this.#first.has(node.pid));
    const waiting = this.#waitingForAddress();
    const facts = [...waiting, ...this.#unready(answers)];
    const laggard = this.#laggard();
    if (this.#leader === undefined) facts.push('no leader serves');
    else if (laggard !== undefined) {
      facts.push(`node ${laggard.pid} is at ${laggard.decidedIdx} of ${this.#targetIdx ?? 0}`);
    }
    const unadmitted = this.#unadmitted(answers).filter((pid) => this.#first.has(pid));
    const stalled = diskFaultsOf(this.#cluster).filter(({ fault }) => fault.kind === 'stall');
    for (const { pid } of stalled) facts.push(`the disk of node ${pid} has an injected stall`);
    const message = `after ${seconds} s ${facts.join('; ')}`;
    const slowest = silent[0] ?? this.#awaited[0];
    const suggestions: Advice[] = [omnikv`status`, slowest ? showLogs(slowest.pid) : showLogs()];
    if (stalled.length > 0) suggestions.unshift(omnikv`disk --heal`);
    if (waiting.length > 0) suggestions.unshift(WRONG_ADDRESS);
    for (const pid of unadmitted) {
      const address = this.#cluster.network.addressOf(pid) ?? `node ${pid}`;
      suggestions.push(`Check that the members can connect to ${address}, and this host to them.`);
    }
    return new OmnikvError('OMNIKV_START_TIMEOUT', message, { suggestions });
  }
}

/**
 * Returns a note such as "waiting for a quorum (1 of 3 runs); next: omnikv recover 2", or undefined
 * if there is a leader.
 */
export function quorumNote(readiness: Readiness): Advice | undefined {
  const { leader, runningCount, memberCount, quorumSize, downPids, pausedPids } = readiness;
  if (leader !== undefined) return undefined;
  const runs = `${runningCount} of ${memberCount} ${runningCount === 1 ? 'runs' : 'run'}`;
  if (downPids.length + pausedPids.length === 0) {
    return advice`waiting for a quorum (${runs}); next: ${omnikv`status`}`;
  }
  const missingCount = Math.max(quorumSize - runningCount, 1);
  // Prefer paused nodes, because they resume immediately and need no recovery.
  const next =
    pausedPids.length >= missingCount || downPids.length === 0
      ? omnikv`resume ${pausedPids.slice(0, missingCount)}`
      : recoverNodes(...downPids.slice(0, missingCount));
  return advice`waiting for a quorum (${runs}); next: ${next}`;
}
