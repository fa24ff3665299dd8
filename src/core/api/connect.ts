/** Locates a cluster as the command line does, and opens a handle on it. */

import { connectToCluster } from '../cluster/directory/connect-to-cluster.ts';
import { chooseCluster, locateCluster } from '../cluster/directory/find-cluster.ts';
import { checkOptions } from '../client/kv/call-check.ts';
import type { DirectoryOptions, Kv } from '../client/kv/kv.ts';
import { KvHandle } from '../client/kv/kv-handle.ts';
import { throwForProgram } from '../client/kv/program-error.ts';
import type { ClusterFeature } from '../cluster/directory/cluster-handle.ts';

export async function openKv(
  options: DirectoryOptions,
  features: readonly ClusterFeature[],
): Promise<Kv> {
  try {
    checkOptions('connect', options);
    const name = chooseCluster({ directory: options.dir, url: options.url });
    const cluster = locateCluster({ ...name, features });
    const limits = { deadlineMs: options.deadlineMs, signal: options.signal, isPersistent: true };
    return new KvHandle(await connectToCluster(cluster, limits), limits);
  } catch (error) {
    throwForProgram(error);
  }
}
