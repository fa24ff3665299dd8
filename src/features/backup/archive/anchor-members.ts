/**
 * An archiver continues a history only if the leader has the archive's last stamp (Y6), and a new member
 * has no entries from before it joined. So after each change of members, the archiver commits an empty
 * transaction, which gets a new stamp even if no client writes.
 */

import { setTimeout as sleep } from 'node:timers/promises';

import { errorIdOf } from '../../../core/base/errors.ts';
import type { NodeStatus } from '../../../core/store/wire/node-status.ts';
import { connectToCluster } from '../../../core/cluster/directory/connect-to-cluster.ts';
import type { ClusterLocation } from '../../../core/cluster/directory/cluster-handle.ts';
import type { Client } from '../../../core/client/index.ts';

const CHECK_MS = 2_000;
const EMPTY_WRITE = { kind: 'transaction', checks: [], statements: [], onError: 'abort' } as const;

/** Runs until the signal aborts. `onAnchor` gets the index at which the members have changed. */
export async function anchorNewMembers(
  cluster: ClusterLocation,
  signal: AbortSignal,
  onAnchor?: (sinceIdx: number) => void,
): Promise<void> {
  const options = { deadlineMs: CHECK_MS, signal };
  let client: Client | undefined;
  let anchoredIdx = 0;
  try {
    while (await sleep(CHECK_MS, true, { signal }).catch(() => false)) {
      try {
        client ??= await connectToCluster(cluster, { signal });
        const { json } = await client.send({ kind: 'status' }, options);
        const sinceIdx = (JSON.parse(json) as NodeStatus).configuration?.sinceIdx ?? 0;
        if (sinceIdx <= anchoredIdx) continue;
        await client.send(EMPTY_WRITE, options);
        anchoredIdx = sinceIdx;
        onAnchor?.(sinceIdx);
      } catch (error) {
        // The archiver reports an outage itself.
        if (errorIdOf(error) === undefined && !signal.aborted) throw error;
        // A new client finds the nodes that were added to the directory meanwhile.
        client?.close();
        client = undefined;
      }
    }
  } finally {
    client?.close();
  }
}
