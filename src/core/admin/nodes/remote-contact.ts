/**
 * Finds the nodes on other hosts, and requests their status.
 *
 * A dead host costs a full timeout, so a `RemoteContact` waits for it only once. After that it is
 * reported as unreachable immediately, and is pinged in the background until it responds again.
 */

import type { Client } from '../../client/index.ts';
import { nodeStatus } from '../../client/results.ts';
import { errorIdOf, OmnikvError, type ErrorId } from '../../base/errors.ts';
import { DEFAULT_COMMAND_TIMEOUT_MS } from '../../base/limits.ts';
import { nowMs } from '../../base/platform/node/real-time.ts';
import type { ManagedCluster, NodeAnswer } from './managed-cluster.ts';
import { unsupportedAnswer } from './unsupported-nodes.ts';

/** How often a repeated poll also asks for the members. */
const MEMBERS_PERIOD_MS = 1_000;
/** These errors are about this host's credentials, and say nothing about the nodes. */
const REJECTIONS: readonly (ErrorId | undefined)[] = [
  'OMNIKV_CERTIFICATE',
  'OMNIKV_NOT_ALLOWED',
  'OMNIKV_NO_CREDENTIALS',
];

interface Silence {
  readonly problem: string;
  isPinging: boolean;
}

export class RemoteContact {
  readonly #cluster: ManagedCluster;
  readonly #client: () => Promise<Client>;
  readonly #silent = new Map<number, Silence>();
  #membersAtMs = -Infinity;

  constructor(cluster: ManagedCluster, client: () => Promise<Client>) {
    this.#cluster = cluster;
    this.#client = client;
  }

  /**
   * Returns the answers of the nodes on other hosts together with `local`, in order of id. Without a
   * node on this host, it throws if the credentials are rejected or if no member can be found.
   */
  async askAll(
    local: Promise<readonly NodeAnswer[]>,
    timeoutMs: number,
  ): Promise<readonly NodeAnswer[]> {
    const { pids, network } = this.#cluster;
    const answers: NodeAnswer[] = [];
    const askNew = async (): Promise<number> => {
      const asked = network.remotePids.filter((pid) => answers.every((known) => known.pid !== pid));
      answers.push(...(await Promise.all(asked.map((pid) => this.#ask(pid, timeoutMs)))));
      return asked.length;
    };
    const isDue = nowMs() >= this.#membersAtMs || pids.length + network.remotePids.length === 0;
    // On a node's host, the first poll needs no request: a client asks on every new connection.
    const isNeeded = isDue && (pids.length === 0 || this.#membersAtMs > -Infinity);
    if (isDue) this.#membersAtMs = nowMs() + MEMBERS_PERIOD_MS;
    const search = isNeeded ? this.#findMembers(timeoutMs) : undefined;
    const [here] = await Promise.all([local, askNew()]);
    if (pids.length === 0 && answers.every(({ status }) => status === undefined)) {
      // The known members may all have been replaced, and only a seed can tell.
      const error = await search;
      const isFatal = answers.length === 0 || REJECTIONS.includes(errorIdOf(error));
      if (error !== undefined && isFatal) throw error;
    }
    // The nodes that answered may have named others.
    while ((await askNew()) > 0);
    return [...here, ...answers].sort((a, b) => a.pid - b.pid);
  }

  /** Never rejects, because the caller does not always wait for it. */
  async #findMembers(deadlineMs: number): Promise<Error | undefined> {
    try {
      await (await this.#client()).send({ kind: 'members' }, { deadlineMs });
      return undefined;
    } catch (error) {
      return error as Error;
    }
  }

  async #ask(pid: number, deadlineMs: number): Promise<NodeAnswer> {
    const client = await this.#client();
    let silence = this.#silent.get(pid);
    if (silence !== undefined) this.#ping(client, pid, silence);
    else {
      try {
        const status = await nodeStatus(client, pid, { deadlineMs });
        return { pid, process: { kind: 'running' }, status, problem: undefined };
      } catch (error) {
        if (!(error instanceof OmnikvError)) throw error;
        const unsupported = unsupportedAnswer(pid, error);
        if (unsupported !== undefined) return unsupported;
        silence = { problem: error.message, isPinging: false };
        this.#silent.set(pid, silence);
      }
    }
    return { pid, process: { kind: 'unreachable' }, status: undefined, problem: silence.problem };
  }

  #ping(client: Client, node: number, silence: Silence): void {
    if (silence.isPinging) return;
    silence.isPinging = true;
    client.send({ kind: 'ping' }, { node, deadlineMs: DEFAULT_COMMAND_TIMEOUT_MS }).then(
      () => this.#silent.delete(node),
      () => (silence.isPinging = false),
    );
  }
}

/**
 * An unreachable node whose heartbeats another node receives is running. Only the path from this
 * host to it is broken, which must not count against the cluster's quorum.
 */
export function withHearsay(answers: readonly NodeAnswer[]): readonly NodeAnswer[] {
  return answers.map((answer) => {
    if (answer.process.kind !== 'unreachable') return answer;
    const witness = answers.find(({ status }) => {
      const link = status?.links[String(answer.pid)];
      return link?.state === 'connected' && link.isHeard === true;
    });
    if (witness === undefined) return answer;
    const problem = `node ${witness.pid} hears it, but this host does not: ${answer.problem}`;
    return { ...answer, process: { kind: 'running' }, problem };
  });
}

/** Returns a leader on another host that does not answer here, but whose followers vouch for it. */
export function leaderByHearsay(
  cluster: ManagedCluster,
  answers: readonly NodeAnswer[],
): number | undefined {
  const followers = answers.filter(({ status }) => status?.election?.isHappy === true);
  return answers.find(({ pid, process, status }) => {
    if (cluster.pids.includes(pid) || process.kind !== 'running' || status !== undefined)
      return false;
    return followers.some((follower) => follower.status?.leader === pid);
  })?.pid;
}

/** Brings `cluster.network` up to date. Throws if the cluster has no node here and none answers. */
export async function findMembers(cluster: ManagedCluster): Promise<void> {
  if (!cluster.network.isEnabled) return;
  const client = await cluster.connect();
  try {
    await client.send({ kind: 'members' });
  } catch (error) {
    // A node's host knows the members from the node's files.
    if (cluster.pids.length === 0 || !(error instanceof OmnikvError)) throw error;
  } finally {
    client.close();
  }
}
