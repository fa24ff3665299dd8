/** Handles with one method per call, which keeps tests short. They also have `send`. */

import * as clients from '../../src/core/client/index.ts';
import * as clusters from '../../src/core/cluster/directory/connect-to-cluster.ts';
import { Handle } from '../../bench/omnikv/handle.ts';

export type Client = Handle;

export function openHandle(options: clients.HandleOptions): Client {
  return new Handle(clients.openHandle(options).sender);
}

export async function connectToCluster(
  ...args: Parameters<typeof clusters.connectToCluster>
): Promise<Client> {
  return new Handle((await clusters.connectToCluster(...args)).sender);
}
