/** Finds out which members run, how far their logs reach, and how long the others have been silent. */

import { parseTcpEndpoint } from '../../../core/base/endpoint.ts';
import { errorIdOf, reasonOf } from '../../../core/base/errors.ts';
import { nowMs, realScheduler } from '../../../core/base/platform/node/real-time.ts';
import { probeAddress, type ProbeResult } from '../../hosts/port/probe.ts';
import { logPositionOf, type ClusterStatus, type NodeView } from '../../../core/admin/index.ts';
import { NodeContact } from '../../../core/admin/nodes/node-contact.ts';
import { describeAnswers } from '../../../core/admin/status/cluster-status.ts';
import { listIfThere } from '../../../core/cluster/directory/cluster-files.ts';
import type { LocalCluster } from '../../../core/cluster/index.ts';
import { readNode } from '../snapshots/node-source.ts';
import type { NodeFacts, Survey } from './plan.ts';

/** A dead host costs this much in each poll. A slower node that another one hears counts as busy. */
export const PROBE_TIMEOUT_MS = 2_000;
const PATIENT_TIMEOUT_MS = 10_000;
/** At most this much of the time between two polls, or of a suspension, counts as silence. */
const MAX_GAP_MS = 4_000;
const TICK_MS = 1_000;

export interface MembersSeen extends Pick<Survey, 'membership' | 'hasLeader' | 'nodes'> {
  readonly status: ClusterStatus;
}

export class MemberWatch {
  /** Why the data of a node on this host cannot be read, by its id. */
  readonly damage = new Map<number, string>();
  readonly #cluster: LocalCluster;
  /** Since when each member has been silent, as far as this command or a survivor has seen. */
  readonly #silentSinceMs = new Map<number, number>();
  /** A member that has answered this command may still be too slow for the survivors' links. */
  readonly #heard = new Set<number>();
  readonly #nowMs: () => number;
  #watchedAtMs = Infinity;

  constructor(cluster: LocalCluster, clock = nowMs) {
    this.#nowMs = clock;
    this.#cluster = cluster;
  }

  async poll(): Promise<MembersSeen> {
    this.#skipUnwatchedTime();
    const ticks = setInterval(() => this.#skipUnwatchedTime(), TICK_MS);
    return await this.#poll().finally(() => clearInterval(ticks));
  }

  /** A member may have answered while this command asked a question, read its sources or was suspended. */
  #skipUnwatchedTime(): void {
    const atMs = this.#nowMs();
    const unwatchedMs = Math.max(0, atMs - this.#watchedAtMs - MAX_GAP_MS);
    this.#watchedAtMs = atMs;
    for (const [pid, sinceMs] of this.#silentSinceMs)
      this.#silentSinceMs.set(pid, sinceMs + unwatchedMs);
  }

  async #poll(): Promise<MembersSeen> {
    const cluster = this.#cluster;
    this.damage.clear();
    const probes = new Map(cluster.network.remotePids.map((pid) => [pid, this.#probe(pid)]));
    let status = await this.#collect(PROBE_TIMEOUT_MS);
    const missed = status.nodes.filter(({ state }) => state === 'unreachable');
    // A member that was only too slow for the poll must not be taken for a foreign node.
    if (
      (await Promise.all(missed.flatMap(({ pid }) => probes.get(pid) ?? []))).includes(
        'certificate',
      )
    )
      status = await this.#collect(PATIENT_TIMEOUT_MS);
    const membership = status.configuration ?? (await cluster.storedMembership());
    const pids = [...new Set([...membership.members, ...cluster.pids])];
    const nodes = await Promise.all(
      pids.map(async (pid) => {
        const view = status.nodes.find((node) => node.pid === pid);
        const facts = await this.#factsOf(pid, view);
        if (facts !== undefined) {
          this.#heard.add(pid);
          this.#silentSinceMs.delete(pid);
        }
        return facts ?? this.#silenceOf(pid, status, await (probes.get(pid) ?? this.#probe(pid)));
      }),
    );
    return { status, membership, nodes, hasLeader: status.leader !== undefined };
  }

  /** Only the first request waits for the dead hosts, so the second one returns current times. */
  async #collect(timeoutMs: number): Promise<ClusterStatus> {
    using contact = new NodeContact(this.#cluster);
    await contact.ask(timeoutMs);
    return await describeAnswers(this.#cluster, await contact.ask(timeoutMs));
  }

  /** Undefined for a node that no survivor hears. */
  async #factsOf(pid: number, view: NodeView | undefined): Promise<NodeFacts | undefined> {
    const { pids, layout, fileSystem } = this.#cluster;
    const isHere = pids.includes(pid);
    if (view?.status !== undefined)
      return { pid, isHere, state: 'running', log: logPositionOf(view.status) };
    if (view === undefined || view.state === 'unreachable') return undefined;
    if (view.state !== 'down') return { pid, isHere, state: 'busy' };
    const path = layout.nodeDataDirectory(pid);
    try {
      // Beside other nodes, a deleted directory is the loss itself, and has nothing that could be read.
      if (pids.length > 1 && listIfThere(fileSystem, path).length === 0)
        return { pid, isHere, state: 'unreadable' };
      if (view.failure?.code !== 'OMNIKV_CORRUPT_DATA') {
        const { state } = await readNode(path);
        return { pid, isHere, state: 'stopped', log: state };
      }
      this.damage.set(pid, view.failure.message);
    } catch (error) {
      if (errorIdOf(error) === undefined) throw error;
      this.damage.set(pid, reasonOf(error));
    }
    return { pid, isHere, state: 'unreadable' };
  }

  #silenceOf(pid: number, { nodes }: ClusterStatus, probe: ProbeResult): NodeFacts {
    const links = nodes.flatMap(({ status }) => status?.links[pid] ?? []);
    if (probe === 'certificate' || links.some(({ dial }) => dial?.isAnswered === true))
      return { pid, isHere: false, state: 'answering' };
    // The survivors have watched for longer than this command, and more closely.
    const absences = links.flatMap(({ absentForMs }) => absentForMs ?? []);
    this.#skipUnwatchedTime();
    const atMs = this.#watchedAtMs;
    if (absences.length === 0 || this.#heard.has(pid))
      absences.push(atMs - (this.#silentSinceMs.get(pid) ?? atMs));
    const silentMs = Math.min(...absences);
    this.#silentSinceMs.set(pid, atMs - silentMs);
    const connection = probe === 'nothing' ? undefined : probe;
    return { pid, isHere: false, state: 'silent', silentMs, connection };
  }

  async #probe(pid: number): Promise<ProbeResult> {
    const address = this.#cluster.network.addressOf(pid);
    if (address === undefined) return 'nothing';
    return await probeAddress(parseTcpEndpoint(address), realScheduler, PROBE_TIMEOUT_MS);
  }
}
