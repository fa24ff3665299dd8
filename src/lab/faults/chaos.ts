/**
 * Crashes and pauses nodes of a running cluster, or breaks their disks, for a while, then restores
 * the cluster.
 *
 * One lane runs for each node that may be out at the same time. A lane is a loop that waits,
 * injects a fault, holds it, and brings the node back. However the run ends, every node is resumed
 * and recovered as far as possible. If a node exits on its own or does not come back, the run ends
 * and reports it.
 */

import { omnikv, showLogs } from '../../core/base/advice/index.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { DEFAULT_START_TIMEOUT_MS } from '../../core/base/limits.ts';
import { nowMs, sleep } from '../../core/base/platform/node/real-time.ts';
import type { DiskFault } from '../../core/store/wire/disk-fault.ts';
import { breakDisks, healDisks } from './disk-faults.ts';
import { injectConfirmed } from './link-faults.ts';
import {
  chooseVictim,
  drawFault,
  type ChaosKind,
  type ChaosRandom,
  type PlannedFault,
} from './chaos-draws.ts';
import { askUntil, requireRunning, servingLeader } from '../../core/admin/nodes/node-contact.ts';
import { inspectNode, inspectNodes } from '../../core/cluster/processes/node-process.ts';
import { pauseNodes } from '../../core/cluster/processes/pause-nodes.ts';
import { whoRuns } from '../../core/admin/nodes/current-members.ts';
import { recoverNodes } from '../../core/cluster/processes/recover-nodes.ts';
import { resumeNodes } from '../../core/cluster/processes/resume-nodes.ts';
import { crashNodes } from '../../core/cluster/processes/stop-nodes.ts';
import type { LocalCluster } from '../../core/cluster/processes/local-cluster.ts';
import { findFailure } from '../../core/cluster/processes/node-failure.ts';

export interface ChaosOptions {
  readonly durationMs: number;
  readonly mix: readonly ChaosKind[];
  /** Returns an independent random stream for each lane. */
  readonly randomOf: (lane: number) => ChaosRandom;
  /** With `minority`, enough nodes for a quorum are always left alone. */
  readonly atOnce: 'minority' | 'any';
  /** With `leader`, every fault hits the leader if there is one. By default the seed decides. */
  readonly aim?: 'leader';
  /** Ends the run early. The cluster is still restored. */
  readonly signal: AbortSignal;
  readonly onAction: (action: ChaosAction) => void;
}

/** One step of a run. `atMs` is the time since the run started. */
export type ChaosAction = { readonly atMs: number; readonly pid: number } & (
  | {
      readonly kind: ChaosKind;
      readonly isLeader: boolean;
      readonly holdMs: number;
      readonly disk?: DiskFault;
    }
  | { readonly kind: 'resume' | 'heal' }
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
  readonly diskCount: number;
  /** How many of the faults hit the leader. */
  readonly leaderCount: number;
  readonly leader: number | undefined;
  readonly runningCount: number;
  readonly nodeCount: number;
  /** The first unexpected failure, or undefined if there was none. */
  readonly problem: OmnikvError | undefined;
}

const ASK_MS = 250;
const LOCK_RETRY_MS = 100;
/** A disk fault expires this long after its planned end, in case the run is killed. */
const DISK_EXPIRY_MARGIN_MS = 5_000;

/**
 * Throws `OMNIKV_NODE_DOWN` if a node is not running, and `OMNIKV_USAGE` if `atOnce` is `minority`
 * and the quorum cannot spare any node.
 */
export async function runChaos(cluster: LocalCluster, options: ChaosOptions): Promise<ChaosReport> {
  await requireRunning(cluster, (pid, kind) => {
    return `chaos needs all nodes to be running: node ${pid} is ${kind}`;
  });
  const laneCount = await laneCountOf(cluster, options.atOnce);
  const chaos = new Chaos(cluster, options);
  const lanes = Array.from({ length: laneCount }, (_, lane) => chaos.runLane(lane));
  const ends = await Promise.allSettled(lanes);
  const report = await chaos.restore();
  const failed = ends.find((end) => end.status === 'rejected');
  if (failed !== undefined) throw failed.reason;
  return report;
}

async function laneCountOf(cluster: LocalCluster, atOnce: ChaosOptions['atOnce']): Promise<number> {
  const { of: nodeCount, needed } = await whoRuns(cluster);
  if (atOnce === 'any') return nodeCount;
  const laneCount = nodeCount - needed;
  if (laneCount > 0) return laneCount;
  const message = `a cluster of ${nodeCount} loses its quorum if any node fails`;
  throw new OmnikvError('OMNIKV_USAGE', message, { suggestions: [omnikv`chaos --quorum-loss`] });
}

class Chaos {
  readonly #cluster: LocalCluster;
  readonly #options: ChaosOptions;
  readonly #startedMs = nowMs();
  /** Nodes that currently have a fault, or that did not come back from one. */
  readonly #taken = new Set<number>();
  readonly #counts = { crash: 0, pause: 0, disk: 0, leader: 0 };
  #problem: OmnikvError | undefined;

  constructor(cluster: LocalCluster, options: ChaosOptions) {
    this.#cluster = cluster;
    this.#options = options;
  }

  async runLane(lane: number): Promise<void> {
    const random = this.#options.randomOf(lane);
    for (;;) {
      const fault = drawFault(random, this.#options.mix);
      await this.#sleep(fault.waitMs);
      if (this.#isOver) return;
      const leader = await this.#leader();
      const free = this.#cluster.pids.filter((pid) => !this.#taken.has(pid));
      const pid = chooseVictim({ ...fault, aim: this.#options.aim ?? fault.aim }, free, leader);
      if (pid === undefined) continue;
      // A node that does not come back stays in the set, so it still counts towards the limit.
      this.#taken.add(pid);
      if (!(await this.#injectAndUndo(fault, pid, pid === leader))) return;
      this.#taken.delete(pid);
    }
  }

  /** Resumes and recovers all nodes as far as possible, and returns the report. */
  async restore(): Promise<ChaosReport> {
    const { pids } = this.#cluster;
    let leader: number | undefined;
    let runningCount = 0;
    try {
      await this.#reportUnexpectedExits();
      await resumeNodes(this.#cluster, { pids });
      ({ leader, runningCount } = await this.#retryWhileBusy(async () => {
        return await recoverNodes(this.#cluster, { pids });
      }));
    } catch (error) {
      this.#reportProblem(pids[0] ?? 0, error);
      const nodes = await inspectNodes(this.#cluster);
      runningCount = nodes.filter(({ process }) => process.kind === 'running').length;
    }
    return {
      elapsedMs: this.#elapsedMs,
      crashCount: this.#counts.crash,
      pauseCount: this.#counts.pause,
      diskCount: this.#counts.disk,
      leaderCount: this.#counts.leader,
      leader,
      runningCount,
      nodeCount: pids.length,
      problem: this.#problem,
    };
  }

  /** Reports nodes that are down although no lane crashed them. */
  async #reportUnexpectedExits(): Promise<void> {
    for (const { pid, process } of await inspectNodes(this.#cluster)) {
      if (this.#taken.has(pid) || process.kind !== 'down') continue;
      this.#reportProblem(pid, await this.#died(pid, 'while no fault was injected'));
    }
  }

  /** Injects one fault and undoes it. Returns false if either step failed. */
  async #injectAndUndo(fault: PlannedFault, pid: number, isLeader: boolean): Promise<boolean> {
    const { kind, holdMs, disk } = fault;
    const pids = [pid];
    try {
      await this.#retryWhileBusy(async () => await this.#break(fault, pid));
      this.#counts[kind] += 1;
      if (isLeader) this.#counts.leader += 1;
      this.#options.onAction({
        atMs: this.#elapsedMs,
        pid,
        kind,
        isLeader,
        holdMs,
        ...(disk && { disk }),
      });
      await this.#sleep(holdMs);
      if (kind === 'crash') await this.#recover(pid);
      else if (kind === 'disk') await this.#healDisk(pid);
      else {
        const { nodes } = await resumeNodes(this.#cluster, { pids });
        if (nodes[0]?.outcome === 'down') throw await this.#died(pid, 'while it was paused');
        this.#options.onAction({ atMs: this.#elapsedMs, pid, kind: 'resume' });
      }
      return true;
    } catch (error) {
      this.#reportProblem(pid, error);
      return false;
    }
  }

  async #break({ kind, holdMs, disk }: PlannedFault, pid: number): Promise<void> {
    if ((await inspectNode(this.#cluster, pid)).kind === 'down') {
      throw await this.#died(pid, 'while no fault was injected');
    }
    const pids = [pid];
    if (disk !== undefined) {
      const durationMs = holdMs + DISK_EXPIRY_MARGIN_MS;
      await injectConfirmed(pids, () =>
        breakDisks(this.#cluster, { pids, fault: disk, durationMs }),
      );
    } else if (kind === 'crash') await crashNodes(this.#cluster, { pids });
    else await pauseNodes(this.#cluster, { pids });
  }

  async #healDisk(pid: number): Promise<void> {
    await this.#retryWhileBusy(async () => await healDisks(this.#cluster, { pids: [pid] }));
    if ((await inspectNode(this.#cluster, pid)).kind === 'down') {
      throw await this.#died(pid, 'while its disk had a fault');
    }
    this.#options.onAction({ atMs: this.#elapsedMs, pid, kind: 'heal' });
  }

  async #recover(pid: number): Promise<void> {
    const startedMs = nowMs();
    const { nodes } = await this.#retryWhileBusy(async () => {
      return await recoverNodes(this.#cluster, { pids: [pid] });
    });
    const { fromIdx = 0, toIdx = 0 } = nodes[0] ?? {};
    const tookMs = Math.round(nowMs() - startedMs);
    this.#options.onAction({ atMs: this.#elapsedMs, pid, kind: 'recover', fromIdx, toIdx, tookMs });
  }

  /**
   * Retries while another command or lane holds the cluster's lock, which is not a node failure.
   * Gives up after DEFAULT_START_TIMEOUT_MS.
   */
  async #retryWhileBusy<Result>(work: () => Promise<Result>): Promise<Result> {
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

  async #sleep(durationMs: number): Promise<void> {
    const { signal } = this.#options;
    const leftMs = this.#options.durationMs - this.#elapsedMs;
    const sleepMs = Math.max(Math.min(durationMs, leftMs), 0);
    await sleep(sleepMs, signal).catch(() => undefined);
  }

  async #leader(): Promise<number | undefined> {
    return servingLeader(await askUntil(this.#cluster, ASK_MS, (answers) => answers))?.pid;
  }

  async #died(pid: number, when: string): Promise<OmnikvError> {
    const failure = await findFailure(this.#cluster, pid);
    const cause = failure === undefined ? '' : `: ${failure.message}`;
    return new OmnikvError(
      'OMNIKV_NODE_EXITED',
      `node ${pid} exited unexpectedly ${when}${cause}`,
      {
        suggestions: [showLogs(pid)],
      },
    );
  }

  #reportProblem(pid: number, error: unknown): void {
    if (!(error instanceof OmnikvError)) throw error;
    this.#problem ??= error;
    this.#options.onAction({ atMs: this.#elapsedMs, pid, kind: 'problem', message: error.message });
  }
}
