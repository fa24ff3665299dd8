/** Finds the settings that a new host takes over from the node that it replaces. */

import { readTcpEndpoint } from '../../../core/base/endpoint.ts';
import type { ManagedCluster } from '../../../core/admin/nodes/managed-cluster.ts';
import { collectStatus } from '../../../core/admin/status/cluster-status.ts';

export interface ReplacedHost {
  readonly port?: number | undefined;
  readonly zone?: string | undefined;
}

/** The replaced host is often silent, and the query then takes this long. Its peers remember its zone. */
const QUERY_MS = 3_000;

export async function describeReplacedHost(
  cluster: ManagedCluster,
  pid: number,
): Promise<ReplacedHost> {
  const { nodes } = await collectStatus(cluster, { timeoutMs: QUERY_MS });
  const { address = '', zone } = nodes.find((node) => node.pid === pid) ?? {};
  const endpoint = readTcpEndpoint(address);
  return { port: typeof endpoint === 'string' ? undefined : endpoint.port, zone };
}
