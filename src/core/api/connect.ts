/**
 * Finds the cluster as the command line does, and gives a handle on it.
 */

import { connectToCluster } from '../cluster/directory/connect-to-cluster.js';
import { findCluster } from '../cluster/directory/find-cluster.js';
import { checkOptions } from '../client/kv/call-check.js';
import type { ConnectOptions, Kv } from '../client/kv/kv.js';
import { KvHandle } from '../client/kv/kv-handle.js';
import { throwForProgram } from '../client/kv/program-error.js';

/**
 * A handle on the cluster around the working directory, or on the one that `dir` or `OMNIKV_DIR`
 * names. It connects when the first call needs it, and again by itself: the nodes need not run yet.
 * OMNIKV_NOT_A_CLUSTER.
 */
export async function connect(options: ConnectOptions = {}): Promise<Kv> {
  try {
    checkOptions('connect', options);
    const { OMNIKV_DIR = '' } = process.env;
    const cluster = findCluster({
      directory: options.dir ?? (OMNIKV_DIR === '' ? undefined : OMNIKV_DIR),
    });
    return new KvHandle(await connectToCluster(cluster, options));
  } catch (error) {
    throwForProgram(error);
  }
}
