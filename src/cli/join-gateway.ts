/** The Redis gateway that `omnikv join --redis` sets up on an application's host. */

import {
  chooseLocalPort,
  findGateway,
  gatewayDirectoryOf,
  isGatewayConfigured,
  locateCluster,
  startGateway,
  type JoinReport,
} from '../core/management/cluster/index.js';
import { ClusterLayout } from '../core/io/config/cluster-layout.js';
import { nodeFileSystem as fileSystem } from '../core/io/platform/node/node-file-system.js';
import { renderGatewayStart, setLocalPort } from './redis-gateway.js';
import type { JsonObject, Output } from './terminal/output.js';

export interface GatewayPlan {
  readonly port: number;
  readonly starts: boolean;
}

/** Runs before the invitation is redeemed, so that a port which is in use does not waste it. */
export async function planGateway(
  directory: string,
  wantedPort: number | undefined,
  mayStart: boolean,
): Promise<GatewayPlan> {
  const place = { layout: new ClusterLayout({ directory, fileSystem }), fileSystem };
  // The join stops a running gateway. If that is `omnikv redis`, its supervisor starts the next.
  const isSupervised = (await findGateway(place))?.isManaged === false;
  return { port: await chooseLocalPort(place, wantedPort), starts: mayStart && !isSupervised };
}

/** Prints what happened, and returns the fields for the command's JSON result. */
export async function setUpGateway(
  output: Output,
  { directory, pid }: JoinReport,
  plan: GatewayPlan | undefined,
): Promise<JsonObject> {
  const cluster = gatewayDirectoryOf(locateCluster({ directory }))!;
  const isClient = pid === undefined;
  if (plan === undefined) {
    if (isClient && isGatewayConfigured(cluster))
      output.note('the Redis gateway is down; next: omnikv start');
    return {};
  }
  try {
    const howToConnect = await setLocalPort(cluster, plan.port);
    if (isClient && plan.starts)
      return renderGatewayStart(output, { ...(await startGateway(cluster)), howToConnect });
    output.line(howToConnect);
  } catch (error) {
    output.note(`the host has joined, but has no gateway; next: omnikv start --redis ${plan.port}`);
    throw error;
  }
  if (isClient) output.note('the gateway serves once its unit or omnikv start has started it');
  return { redis: { outcome: 'configured', port: plan.port } };
}
