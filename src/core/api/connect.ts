/** Locates a cluster as the command line does, and opens a handle on it. */

import { connectToCluster } from '../cluster/directory/connect-to-cluster.ts';
import { chooseCluster, locateCluster } from '../cluster/directory/find-cluster.ts';
import { checkOptions } from '../client/kv/call-check.ts';
import type { DirectoryOptions, Kv } from '../client/kv/kv.ts';
import { KvHandle } from '../client/kv/kv-handle.ts';
import { throwForProgram } from '../client/kv/program-error.ts';

/** Where `connect` finds the cluster, and the defaults for the calls of its handle. */
export type ConnectOptions = DirectoryOptions;

/**
 * Returns a handle on the cluster that `url` or `dir` names, or else `OMNIKV_URL` or `OMNIKV_DIR`,
 * or else the one in or above the working directory. A string is short for `{ url }`.
 *
 * The handle connects on its first call and reconnects automatically, so the nodes need not be
 * running yet. Rejects with OMNIKV_NOT_A_CLUSTER if no cluster is found.
 */
export function connect(options: ConnectOptions | string = {}): Promise<Kv> {
  return openKv(typeof options === 'string' ? { url: options } : options);
}

async function openKv(options: DirectoryOptions): Promise<Kv> {
  try {
    checkOptions('connect', options);
    const cluster = locateCluster(chooseCluster({ directory: options.dir, url: options.url }));
    const limits = { deadlineMs: options.deadlineMs, signal: options.signal, isPersistent: true };
    return new KvHandle(await connectToCluster(cluster, limits), limits);
  } catch (error) {
    throwForProgram(error);
  }
}
