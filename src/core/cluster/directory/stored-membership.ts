import { membershipOf, type Membership } from '../../base/membership.ts';
import { nodeConfigOf, untilChanged } from './file-cache.ts';
import type { Cluster } from './cluster-handle.ts';

/**
 * Derives the membership from the files alone: every node in the cluster directory counts as a
 * member.
 *
 * The quorum sizes come from the stored data, or else from a configuration file. They fall back to
 * majorities if the number of nodes has changed since, or if no file is readable (`start` reports
 * that error).
 */
export async function membersByFiles(cluster: Cluster): Promise<Membership> {
  const { fileSystem, layout, pids } = cluster;
  const { readMembershipFile } = await import('../../log/storage/index.ts');
  const attempts = [
    ...pids.map((pid) => () => {
      const data = layout.nodeDataDirectory(pid);
      const stored = untilChanged(cluster, `${data}/members.json`, () => {
        return readMembershipFile(fileSystem, data);
      });
      const { readQuorumSize, writeQuorumSize, peers = [] } = stored ?? {};
      if (readQuorumSize === undefined || writeQuorumSize === undefined) return undefined;
      return { readQuorumSize, writeQuorumSize, nodeCount: peers.length + 1 };
    }),
    ...pids.map((pid) => async () => {
      const { membership } = (await nodeConfigOf(cluster, pid)).omniPaxos;
      return { ...membership, nodeCount: membership.members.length };
    }),
  ];
  const [pid = 1, ...peers] = pids;
  const byDefault = membershipOf({ configurationId: 1, pid, peers });
  for (const attempt of attempts) {
    try {
      const found = await attempt();
      if (found === undefined) continue;
      const { readQuorumSize, writeQuorumSize, nodeCount } = found;
      const isCurrent = nodeCount === pids.length;
      return isCurrent ? { ...byDefault, readQuorumSize, writeQuorumSize } : byDefault;
    } catch {
      continue;
    }
  }
  return byDefault;
}
