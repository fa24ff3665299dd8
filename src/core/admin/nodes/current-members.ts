/**
 * Who takes part in the cluster, and how many of them it needs to work.
 *
 * The nodes say so: files only tell who began (M12), and count where no node answers. For messages, and for deciding
 * whether waiting makes sense; the protocol judges for itself.
 */

import type { Configuration, FlexibleQuorum, Membership } from '../../membership.js';
import { NodeContact } from './node-contact.js';
import type { ManagedCluster, NodeAnswer } from './managed-cluster.js';

const ASK_MS = 500;

/** `joining`: it learns, and does not vote yet. `removed`: it runs on, and is not needed any more. */
export type Standing = 'member' | 'joining' | 'removed';

/** Of several, the newest: whoever names an older one has not heard yet. */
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

/** To elect and to decide: the larger of both quorums. */
export function quorumSizeOf({ readQuorumSize, writeQuorumSize }: FlexibleQuorum): number {
  return Math.max(readQuorumSize, writeQuorumSize);
}

/** Which members are missing, and how many a leader needs. */
export async function whoRuns(cluster: ManagedCluster) {
  const contact = new NodeContact(cluster);
  const answers = await contact.ask(cluster.pids, ASK_MS).finally(() => contact.close());
  const membership = await membersInForce(cluster, answers);
  const members = answers.filter(({ pid }) => membership.members.includes(pid));
  const pidsOf = (isWanted: (kind: string) => boolean) => {
    return members.filter(({ process }) => isWanted(process.kind)).map(({ pid }) => pid);
  };
  const down = pidsOf((kind) => kind === 'down' || kind === 'stale');
  const paused = pidsOf((kind) => kind === 'paused');
  const running = members.length - down.length - paused.length;
  return { down, paused, running, of: members.length, needed: quorumSizeOf(membership) };
}
