/**
 * Finds the cluster as the command line does, and gives a handle on it.
 */

import { connectToCluster } from '../cluster/directory/connect-to-cluster.js';
import { findCluster } from '../cluster/directory/find-cluster.js';
import { checkOptions } from '../client/kv/call-check.js';
import type { DirectoryOptions, Kv } from '../client/kv/kv.js';
import { KvHandle } from '../client/kv/kv-handle.js';
import { throwForProgram } from '../client/kv/program-error.js';
import { connect as connectToSockets } from '../compat/client.js';
import type { Client, SocketOptions } from '../compat/client-types.js';

/** Every option of `connect`. The deprecated `clusterId` and `nodes` select the deprecated `Client`. */
export interface ConnectOptions extends DirectoryOptions, Partial<SocketOptions> {}

/**
 * A handle on the cluster around the working directory, or on the one that `dir` or `OMNIKV_DIR`
 * names. It connects when the first call needs it, and again by itself: the nodes need not run yet.
 * OMNIKV_NOT_A_CLUSTER.
 */
export function connect(
  options?: DirectoryOptions & { readonly clusterId?: undefined },
): Promise<Kv>;
/** @deprecated Use `await connect({ dir })`, which returns a `Kv`. */
export function connect(options: SocketOptions): Client;
/** The type of the options does not show which handle they select, so the result has both types. */
export function connect(options: ConnectOptions): Promise<Kv> & Client;
/** TypeScript uses the last signature for `ReturnType<typeof connect>`. */
export function connect(options?: ConnectOptions): Promise<Kv>;
export function connect(options: ConnectOptions = {}): Promise<Kv> | Client {
  return hasSockets(options) ? connectToSockets(options) : connectToDirectory(options);
}

function hasSockets(options: ConnectOptions | null): options is SocketOptions {
  return options?.clusterId !== undefined && options.nodes !== undefined;
}

async function connectToDirectory(options: DirectoryOptions): Promise<Kv> {
  try {
    checkOptions('connect', options);
    const { OMNIKV_DIR = '' } = process.env;
    const cluster = findCluster({
      directory: options.dir ?? (OMNIKV_DIR === '' ? undefined : OMNIKV_DIR),
    });
    const limits = { deadlineMs: options.deadlineMs, signal: options.signal };
    return new KvHandle(await connectToCluster(cluster, limits), limits);
  } catch (error) {
    throwForProgram(error);
  }
}
