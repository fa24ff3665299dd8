/**
 * Asks nodes what they say of themselves, many times over if need be.
 *
 * A process that runs need not answer (N4): only an answer counts as up.
 */

import { setTimeout as sleep } from 'node:timers/promises';

import type { Client, NodeStatus } from '../../client/index.js';
import { OmnikvError } from '../../errors.js';
import type { Cluster } from '../../cluster/directory/find-cluster.js';
import { inspectNode, type NodeProcess } from '../../cluster/processes/node-process.js';

export interface NodeAnswer {
  readonly pid: number;
  readonly process: NodeProcess;
  readonly status: NodeStatus | undefined;
  /** Why there is no status of a node that runs. */
  readonly problem: string | undefined;
}

const POLL_MS = 20;
/** What has taken long will hardly end in this moment, and each look takes a little from the cluster's clients. */
const POLL_SHARE = 0.05;
const MAX_REST_MS = 300;
const LOOK_MS = 50;
/** A node that hangs does not hold up what the others say. */
const MAX_ASK_MS = 1_000;

/**
 * Asks all nodes again and again until `judge` makes something of their answers. Once the time
 * `isOver`, it must do so, or throw.
 */
export async function askUntil<Result>(
  cluster: Cluster,
  timeoutMs: number,
  judge: (
    answers: readonly NodeAnswer[],
    isOver: boolean,
    contact: NodeContact,
  ) => Result | undefined | Promise<Result | undefined>,
): Promise<Result> {
  const startedAtMs = performance.now();
  const deadlineMs = startedAtMs + timeoutMs;
  const contact = new NodeContact(cluster);
  try {
    for (;;) {
      const leftMs = Math.max(deadlineMs - performance.now(), 1);
      const askedAtMs = performance.now();
      const answers = await contact.ask(cluster.pids, Math.min(leftMs, MAX_ASK_MS));
      const restMs = restAfter(performance.now() - askedAtMs);
      const result = await judge(answers, performance.now() >= deadlineMs, contact);
      if (result !== undefined) return result;
      const pollMs = Math.max(POLL_MS, restMs, POLL_SHARE * (performance.now() - startedAtMs));
      await sleep(Math.min(pollMs, MAX_REST_MS, leftMs));
    }
  } finally {
    contact.close();
  }
}

/** How long to leave nodes alone that took so long to answer: they are busy, but what happens must be seen soon. */
export function restAfter(tookMs: number): number {
  return Math.min(3 * tookMs, MAX_REST_MS);
}

export class NodeContact {
  readonly #cluster: Cluster;
  #client: Client | undefined;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Asks the nodes that run; the others are told by their process alone. */
  async ask(pids: readonly number[], timeoutMs: number): Promise<readonly NodeAnswer[]> {
    return await Promise.all(pids.map((pid) => this.askOne(pid, timeoutMs)));
  }

  async askOne(pid: number, timeoutMs: number): Promise<NodeAnswer> {
    const process = await inspectNode(this.#cluster, pid);
    const silent = { pid, process, status: undefined };
    if (process.kind !== 'running') return { ...silent, problem: undefined };
    const { fileSystem, layout } = this.#cluster;
    if (fileSystem.status(layout.socketPath(pid)) === undefined) {
      return { ...silent, problem: 'it does not listen yet' };
    }
    const ended = new AbortController();
    const look = async () => {
      if ((await inspectNode(this.#cluster, pid)).kind !== 'running') ended.abort();
    };
    // One that ends while it is asked would be asked again until the deadline. Whatever keeps it from being
    // looked at is thrown below.
    const timer = setInterval(() => void look().catch(() => ended.abort()), LOOK_MS);
    try {
      const client = await this.#connect();
      const options = { deadlineMs: timeoutMs, signal: ended.signal };
      return { pid, process, status: await client.status(pid, options), problem: undefined };
    } catch (error) {
      if (!(error instanceof OmnikvError)) throw error;
      if (!ended.signal.aborted) return { ...silent, problem: error.message };
      return { ...silent, process: await inspectNode(this.#cluster, pid), problem: undefined };
    } finally {
      clearInterval(timer);
    }
  }

  /** Whether they have taken it, their next answers tell. */
  async requestDigests(pids: readonly number[], atIdx: number): Promise<void> {
    const client = await this.#connect();
    const options = { deadlineMs: MAX_ASK_MS };
    await Promise.allSettled(pids.map((pid) => client.requestDigest(pid, atIdx, options)));
  }

  close(): void {
    this.#client?.close();
  }

  async #connect(): Promise<Client> {
    if (this.#client !== undefined) return this.#client;
    const { openHandle } = await import('../../client/index.js');
    const { clusterId, layout } = this.#cluster;
    this.#client ??= openHandle({ clusterId, nodes: layout.endpoints() });
    return this.#client;
  }
}

/** The node that serves as leader; of two that say so, the one that more nodes follow. */
export function servingLeader(answers: readonly NodeAnswer[]): NodeAnswer | undefined {
  const followers = (pid: number) =>
    answers.filter((answer) => answer.status?.leader === pid).length;
  const serving = answers.filter((answer) => answer.status?.isServing === true);
  return [...serving].sort((a, b) => followers(b.pid) - followers(a.pid))[0];
}
