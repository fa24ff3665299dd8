/** Handles with one method per call, which keeps tests short. They also have `send`. */

import * as clients from '../../src/core/runtime/client/index.js';
import * as clusters from '../../src/core/management/cluster/directory/connect-to-cluster.js';
import { LegacyHandle } from '../../src/core/entry-points/compat/client-handle.js';

export type Client = LegacyHandle;

export function openHandle(options: clients.HandleOptions): Client {
  return new LegacyHandle(clients.openHandle(options).sender, options.ports?.clock);
}

export async function connectToCluster(
  ...args: Parameters<typeof clusters.connectToCluster>
): Promise<Client> {
  return new LegacyHandle((await clusters.connectToCluster(...args)).sender);
}
