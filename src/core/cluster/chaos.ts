/**
 * Kills and pauses nodes of a running cluster for a while, and puts everything right again.
 *
 * As many lanes run side by side as nodes may be out at once; each waits, breaks a node, holds it so
 * and brings it back. However it ends, every node is resumed and recovered. A node that ends by
 * itself, or does not come back, is a problem: it ends the run, and the report names it.
 */

import { OmnikvError } from '../errors.js';
import { DEFAULT_START_TIMEOUT_MS } from '../limits.js';
import { nowMs, sleep } from '../platform/node/real-time.js';
import {
  chooseVictim,
  drawFault,
  type ChaosKind,
  type ChaosRandom,
  type PlannedFault,
} from './chaos-draws.js';
import { askUntil, requireRunning, servingLeader } from '../admin/nodes/node-contact.js';
import { inspectNode, inspectNodes } from './processes/node-process.js';
import { pauseNodes } from './processes/pause-nodes.js';
import { whoRuns } from '../admin/nodes/current-members.js';
import { recoverNodes } from './processes/recover-nodes.js';
import { resumeNodes } from './processes/resume-nodes.js';
import { crashNodes } from './processes/stop-nodes.js';
import type { LocalCluster } from './processes/local-cluster.js';
import { findFailure } from './processes/node-failure.js';

export interface ChaosOptions {
  readonly durationMs: number;
  readonly mix: readonly ChaosKind[];
  /** A stream of its own for each lane. */
  readonly randomOf: (lane: number) => ChaosRandom;
  /** `minority`: a quorum of nodes is never broken at the same time. */
  readonly atOnce: 'minority' | 'any';
  /** Ends it early; everything is put right all the same. */
  readonly signal: AbortSignal;
  readonly onAction: (action: ChaosAction) => void;
}

/** `atMs` counts from the start. */
export type ChaosAction = { readonly atMs: number; readonly pid: number } & (
  | { readonly kind: ChaosKind; readonly isLeader: boolean; readonly holdMs: number }
  | { readonly kind: 'resume' }
  | {
      readonly kind: 'recover';
      readonly fromIdx: number;
      readonly toIdx: number;
      readonly tookMs: number;
    }
  | { readonly kind: 'problem'; readonly message: string }
);

export interface ChaosReport {
  readonly elapsedMs: number;
  readonly crashCount: number;
  readonly pauseCount: number;
  /** Of both, those that hit the leader. */
  readonly leaderCount: number;
  readonly leader: number | undefined;
  readonly runningCount: number;
  readonly nodeCount: number;
  /** The first thing that must not be; undefined: nothing. */
  readonly problem: OmnikvError | undefined;
}

const ASK_MS = 250;
const LOCK_RETRY_MS = 100;

/**
 * Throws `OMNIKV_NODE_DOWN` if a node does not run, and `OMNIKV_USAGE` if no node may be broken.
 */
export async function runChaos(cluster: LocalCluster, options: ChaosOptions): Promise<ChaosReport> {
  await requireRunning(cluster, (pid, kind) => {
    return `chaos begins with a whole cluster: node ${pid} is ${kind}`;
  });
  const laneCount = await laneCountOf(cluster, options.atOnce);
  const chaos = new Chaos(cluster, options);
  const lanes = Array.from({ length: laneCount }, (_, lane) => chaos.runLane(lane));
  const ends = await Promise.allSettled(lanes);
  const report = await chaos.putRight();
  const failed = ends.find((end) => end.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
  return report;
}

async function laneCountOf(cluster: LocalCluster, atOnce: ChaosOptions['atOnce']): Promise<number> {
  const { of: nodeCount, needed } = await whoRuns(cluster);
  if (atOnce === 'any') return nodeCount;
  const laneCount = nodeCount - needed;
  if (laneCount > 0) return laneCount;
  const message = `no node of ${nodeCount} can be spared: without it there is no quorum`;
  throw new OmnikvError('OMNIKV_USAGE', message, { suggestions: ['omnikv chaos --quorum-loss'] });
}

class Chaos {
  readonly #cluster: LocalCluster;
  readonly #options: ChaosOptions;
  readonly #startedMs = nowMs();
  /** Nodes that a lane has broken, or lost for good. */
  readonly #taken = new Set<number>();
  readonly #counts = { crash: 0, pause: 0, leader: 0 };
  #problem: OmnikvError | undefined;

  constructor(cluster: LocalCluster, options: ChaosOptions) {
    this.#cluster = cluster;
    this.#options = options;
  }

  async runLane(lane: number): Promise<void> {
    const random = this.#options.randomOf(lane);
    for (;;) {
      const fault = drawFault(random, this.#options.mix);
      await this.#rest(fault.waitMs);
      if (this.#isOver) return;
      const leader = await this.#leader();
      const free = this.#cluster.pids.filter((pid) => !this.#taken.has(pid));
      const pid = chooseVictim(fault, free, leader);
      if (pid === undefined) continue;
      // A node that does not come back stays taken: no more nodes than allowed are out at once.
      this.#taken.add(pid);
      if (!(await this.#breakAndMend(fault, pid, pid === leader))) return;
      this.#taken.delete(pid);
    }
  }

  /** All nodes run again, as far as they can. */
  async putRight(): Promise<ChaosReport> {
    const { pids } = this.#cluster;
    let leader: number | undefined;
    let runningCount = 0;
    try {
      await this.#noticeEnded();
      await resumeNodes(this.#cluster, { pids });
      ({ leader, runningCount } = await this.#patiently(async () => {
        return await recoverNodes(this.#cluster, { pids });
      }));
    } catch (error) {
      this.#tellProblem(pids[0] ?? 0, error);
      const nodes = await inspectNodes(this.#cluster);
      runningCount = nodes.filter(({ process }) => process.kind === 'running').length;
    }
    return {
      elapsedMs: this.#elapsedMs,
      crashCount: this.#counts.crash,
      pauseCount: this.#counts.pause,
      leaderCount: this.#counts.leader,
      leader,
      runningCount,
      nodeCount: pids.length,
      problem: this.#problem,
    };
  }

  /** A node that is down now, and was not before, ended by itself. */
  async #noticeEnded(): Promise<void> {
    for (const { pid, process } of await inspectNodes(this.#cluster)) {
      if (this.#taken.has(pid) || process.kind !== 'down') continue;
      this.#tellProblem(pid, await this.#died(pid, 'while nobody touched it'));
    }
  }

  /** False if the node is lost to chaos. */
  async #breakAndMend(fault: PlannedFault, pid: number, isLeader: boolean): Promise<boolean> {
    const { kind, holdMs } = fault;
    const pids = [pid];
    try {
      await this.#patiently(async () => await this.#break(kind, pid));
      this.#counts[kind] += 1;
      if (isLeader) this.#counts.leader += 1;
      this.#options.onAction({ atMs: this.#elapsedMs, pid, kind, isLeader, holdMs });
      await this.#rest(holdMs);
      if (kind === 'crash') await this.#recover(pid);
      else {
        const { nodes } = await resumeNodes(this.#cluster, { pids });
        if (nodes[0]?.outcome === 'down') throw await this.#died(pid, 'while it was paused');
        this.#options.onAction({ atMs: this.#elapsedMs, pid, kind: 'resume' });
      }
      return true;
    } catch (error) {
      this.#tellProblem(pid, error);
      return false;
    }
  }

  async #break(kind: ChaosKind, pid: number): Promise<void> {
    if ((await inspectNode(this.#cluster, pid)).kind === 'down') {
      throw await this.#died(pid, 'while nobody touched it');
    }
    if (kind === 'crash') await crashNodes(this.#cluster, { pids: [pid] });
    else await pauseNodes(this.#cluster, { pids: [pid] });
  }

  async #recover(pid: number): Promise<void> {
    const startedMs = nowMs();
    const { nodes } = await this.#patiently(async () => {
      return await recoverNodes(this.#cluster, { pids: [pid] });
    });
    const { fromIdx = 0, toIdx = 0 } = nodes[0] ?? {};
    const tookMs = Math.round(nowMs() - startedMs);
    this.#options.onAction({ atMs: this.#elapsedMs, pid, kind: 'recover', fromIdx, toIdx, tookMs });
  }

  /** If another command or lane holds the cluster's lock, that is not a problem of the node. */
  async #patiently<Result>(work: () => Promise<Result>): Promise<Result> {
    const deadlineMs = nowMs() + DEFAULT_START_TIMEOUT_MS;
    for (;;) {
      try {
        return await work();
      } catch (error) {
        const isBusy = error instanceof OmnikvError && error.code === 'OMNIKV_CLUSTER_BUSY';
        if (!isBusy || nowMs() > deadlineMs) throw error;
        await sleep(LOCK_RETRY_MS);
      }
    }
  }

  get #elapsedMs(): number {
    return Math.round(nowMs() - this.#startedMs);
  }

  get #isOver(): boolean {
    const { signal, durationMs } = this.#options;
    return signal.aborted || this.#problem !== undefined || this.#elapsedMs >= durationMs;
  }

  async #rest(durationMs: number): Promise<void> {
    const { signal } = this.#options;
    const leftMs = this.#options.durationMs - this.#elapsedMs;
    const restMs = Math.max(Math.min(durationMs, leftMs), 0);
    await sleep(restMs, signal).catch(() => undefined);
  }

  async #leader(): Promise<number | undefined> {
    return servingLeader(await askUntil(this.#cluster, ASK_MS, (answers) => answers))?.pid;
  }

  async #died(pid: number, when: string): Promise<OmnikvError> {
    const failure = await findFailure(this.#cluster, pid);
    const cause = failure === undefined ? '' : `: ${failure.message}`;
    return new OmnikvError('OMNIKV_NODE_EXITED', `node ${pid} ended by itself ${when}${cause}`, {
      suggestions: [`omnikv logs ${pid}`],
    });
  }

  #tellProblem(pid: number, error: unknown): void {
    if (!(error instanceof OmnikvError)) throw error;
    this.#problem ??= error;
    this.#options.onAction({ atMs: this.#elapsedMs, pid, kind: 'problem', message: error.message });
  }
}
