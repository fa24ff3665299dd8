/**
 * Determines the current members and the quorum size, for messages and to decide whether waiting
 * makes sense. The protocol does not rely on this.
 *
 * The nodes' reports take precedence. The files may list only the initial members (M12) or an
 * outdated set, and are used only if no node reports a configuration.
 */

import type { Configuration, FlexibleQuorum, Membership } from '../../base/membership.ts';
import { NodeContact } from './node-contact.ts';
import type { ManagedCluster, NodeAnswer } from './managed-cluster.ts';
import { unsupportedError } from './unsupported-nodes.ts';

const ASK_MS = 500;
const REMOTE_ASK_MS = 1_500;

/**
 * A `joining` node is copying the log and does not vote yet. A `removed` node may still run, but is
 * no longer needed.
 */
export type Standing = 'member' | 'joining' | 'removed';

/** Returns the newest reported configuration. A node that reports an older one is just behind. */
export function newestConfiguration(
  answers: readonly Pick<NodeAnswer, 'status'>[],
): Configuration | undefined {
  return answers
    .map(({ status }) => status?.configuration ?? undefined)
    .filter((configuration) => configuration !== undefined)
    .sort((a, b) => b.configurationId - a.configurationId)[0];
}

export async function membersInForce(
  cluster: ManagedCluster,
  answers: readonly Pick<NodeAnswer, 'status'>[],
): Promise<Membership> {
  return newestConfiguration(answers) ?? (await cluster.storedMembership());
}

export function standingOf(pid: number, { members, lastPid }: Configuration): Standing {
  if (members.includes(pid)) return 'member';
  return pid > lastPid ? 'joining' : 'removed';
}

/** The larger of the two quorums, which is enough both to elect a leader and to decide. */
export function quorumSizeOf({ readQuorumSize, writeQuorumSize }: FlexibleQuorum): number {
  return Math.max(readQuorumSize, writeQuorumSize);
}

/** Returns which members are down, paused or unreachable, how many run, and how many a leader needs. */
export async function whoRuns(cluster: ManagedCluster) {
  const contact = new NodeContact(cluster);
  const answers = await contact.ask(ASK_MS, REMOTE_ASK_MS).finally(() => contact.close());
  const membership = await membersInForce(cluster, answers);
  const members = answers.filter(({ pid }) => membership.members.includes(pid));
  const pidsOf = (isWanted: (kind: string) => boolean) => {
    return members.filter(({ process }) => isWanted(process.kind)).map(({ pid }) => pid);
  };
  const down = pidsOf((kind) => kind === 'down' || kind === 'stale');
  const paused = pidsOf((kind) => kind === 'paused');
  const unreachable = pidsOf((kind) => kind === 'unreachable');
  const running = members.length - down.length - paused.length - unreachable.length;
  return {
    down,
    paused,
    unreachable,
    running,
    of: members.length,
    needed: quorumSizeOf(membership),
    unsupported: await unsupportedError(cluster, answers),
  };
}
