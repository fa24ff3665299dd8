import { membershipOf, type Membership } from '../../membership.js';
import { nodeConfigOf, untilChanged } from './file-cache.js';
import type { Cluster } from './find-cluster.js';

/**
 * All nodes that have a file. Quorum sizes are those that the data was written with, unless the number of nodes has
 * changed since; majorities if no file can be read: start will say so.
 */
export async function membersByFiles(cluster: Cluster): Promise<Membership> {
  const { fileSystem, layout, pids } = cluster;
  const { readMembershipFile } = await import('../../storage/index.js');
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
      const isOfToday = nodeCount === pids.length;
      return isOfToday ? { ...byDefault, readQuorumSize, writeQuorumSize } : byDefault;
    } catch {
      continue;
    }
  }
  return byDefault;
}
