/** Fetches the recent log lines of the nodes on other hosts. */

import type { Client } from '../../../core/client/index.ts';
import { errorIdOf } from '../../../core/base/errors.ts';
import { parseReport } from '../../../core/base/text.ts';
import { epochMs } from '../../../core/base/platform/node/real-time.ts';
import type { ManagedCluster } from '../../../core/admin/nodes/managed-cluster.ts';
import type { LoggedLine } from './past-events.ts';

/** The past is only context, so a silent host must not hold up the command for long. */
const TIMEOUT_MS = 1_500;

/** A node that does not answer contributes no lines. Their times follow this host's clock. */
export async function fetchRemoteLines(cluster: ManagedCluster): Promise<readonly LoggedLine[]> {
  const pids = cluster.network.remotePids;
  if (pids.length === 0) return [];
  const client = await cluster.connect();
  try {
    return (await Promise.all(pids.map((pid) => linesOf(client, pid)))).flat();
  } finally {
    client.close();
  }
}

async function linesOf(client: Client, pid: number): Promise<readonly LoggedLine[]> {
  try {
    const { json } = await client.send({ kind: 'events' }, { node: pid, deadlineMs: TIMEOUT_MS });
    const nowEpochMs = epochMs();
    const lines = parseReport(json) as readonly { readonly ageMs: number }[];
    return lines.map((line) => {
      return { pid, fields: { ...line, time: new Date(nowEpochMs - line.ageMs).toISOString() } };
    });
  } catch (error) {
    if (errorIdOf(error) === undefined) throw error;
    return [];
  }
}
