/** Finds the zones of the nodes, including those that do not answer. */

import { isZoneName } from '../../base/zones.ts';
import type { ManagedCluster, NodeAnswer } from './managed-cluster.ts';

/**
 * A node's own report counts first, then what its peers remember, and then its file on this host,
 * which `OMNIKV_ZONE` or a flag may have overridden. Returns undefined if no source has a zone.
 */
export async function zoneOf(
  cluster: ManagedCluster,
  { pid, status }: NodeAnswer,
  answers: readonly NodeAnswer[],
): Promise<string | undefined> {
  const reported =
    status === undefined
      ? answers.map((peer) => peer.status?.links[String(pid)]?.zone)
      : [status.zone];
  const zone = reported.find(isZoneName);
  if (zone !== undefined || status !== undefined || !cluster.pids.includes(pid)) return zone;
  return await cluster.configuredZoneOf?.(pid);
}
