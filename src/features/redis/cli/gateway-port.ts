/** The port that `--redis` gives the Redis gateway in `start` and `join`. */

import { advice, launch, omnikv, startNodes } from '../../../core/base/advice/index.ts';
import { errorIdOf, OmnikvError } from '../../../core/base/errors.ts';
import { listUsers } from '../../hosts/admin/access.ts';
import { configuredSettings, startGateway, stopGateway } from '../cluster/gateway-process.ts';
import { findGateway, isGatewayConfigured } from '../cluster/gateway-record.ts';
import {
  localDirectoryOf,
  locateCluster,
  type Cluster,
  type ReachedCluster,
} from '../../../core/cluster/index.ts';
import type { JoinReport } from '../../hosts/cluster/join-cluster.ts';
import { gatewayNetwork } from '../cluster/gateway-network.ts';
import { configurePort, planPort, type WantedPort } from '../cluster/port-setup.ts';
import { readRedisConfig } from '../cluster/redis-config.ts';
import type { ClusterFeature, Place } from '../../../core/cluster/directory/cluster-handle.ts';
import { gatewayConfigOf } from './gateway-config.ts';
import { renderGatewayStart } from './redis-gateway.ts';
import type { JsonObject, Output } from '../../../cli/terminal/output.ts';
import { howToConnect } from './connect-line.ts';

/** Throws `OMNIKV_USAGE`, or `OMNIKV_INVALID_CONFIG` for `--no-password` beyond loopback. */
export function wantedPortOf(flags: { readonly redis: string | undefined }): WantedPort {
  const redis = flags.redis?.replace(/^(?:127\.0\.0\.1|localhost):(?=\d+$)/, '');
  const wanted = gatewayConfigOf({ ...flags, redis }, 'redis-');
  if (wanted.noPassword === true) gatewayNetwork(wanted, undefined);
  return wanted;
}

const NEEDS_PASSWORD = advice`to give the port a password, omit --no-password: ${launch(omnikv`start --redis PORT`)}`;

export function storesNoPassword(cluster: Cluster): boolean {
  try {
    return readRedisConfig(cluster)?.noPassword === true;
  } catch {
    // No gateway starts with such a file, and the attempt reports the mistake.
    return false;
  }
}

/** A new Redis user would lock out the clients that connect without a password (N32). */
export async function requirePasswords(location: ReachedCluster): Promise<void> {
  const cluster = localDirectoryOf(location);
  if (cluster === undefined) return;
  if (!storesNoPassword(cluster) && (await findGateway(cluster))?.noPassword !== true) return;
  const message = 'the Redis gateway has --no-password, which excludes Redis users';
  throw new OmnikvError('OMNIKV_INVALID_CONFIG', message, { suggestions: [NEEDS_PASSWORD] });
}

/** Returns the URL of the gateway that runs in the directory, if it has a port. */
export async function gatewayUrlOf(location: ReachedCluster): Promise<string | undefined> {
  const cluster = localDirectoryOf(location);
  const { url, port } = (cluster && (await findGateway(cluster))) ?? {};
  return url ?? (port === undefined ? undefined : `redis://127.0.0.1:${port}`);
}

/** Reports at once what the gateway would only log (N32). The gateway decides if no leader answers. */
export async function requireNoUsers(cluster: ReachedCluster): Promise<void> {
  const client = await cluster.connect();
  let problem: string;
  try {
    const [user] = await listUsers(client);
    if (user === undefined) return;
    problem = `excludes Redis users, and the cluster has the user ${user.name}`;
  } catch (error) {
    if (errorIdOf(error) !== 'OMNIKV_NOT_ALLOWED') return;
    problem = "needs a node's directory, or an admin's credential";
  } finally {
    client.close();
  }
  throw new OmnikvError('OMNIKV_INVALID_CONFIG', `--no-password ${problem}`, {
    suggestions: [NEEDS_PASSWORD],
  });
}

/**
 * Configures the port, and stops a gateway that runs with other settings. Returns the line that tells
 * the user how to connect.
 */
export async function preparePort(cluster: Cluster, wanted: WantedPort): Promise<string> {
  const running = await findGateway(cluster);
  if (running !== undefined && !running.isManaged) {
    const message = `process ${running.osPid} is a Redis gateway that omnikv start did not start`;
    throw new OmnikvError('OMNIKV_GATEWAY_RUNS', message);
  }
  const isServed =
    running?.noPassword === (wanted.noPassword ?? false) &&
    (wanted.listen === undefined ? running.port === wanted.port : running.url !== undefined);
  const configured = await configurePort(cluster, wanted);
  // Read the settings first, so that a mistake in them leaves the gateway running.
  await configuredSettings(cluster);
  if (!isServed || configured.isChanged) await stopGateway(cluster);
  return howToConnect(configured);
}

export interface GatewayPlan {
  readonly wanted: WantedPort;
  readonly starts: boolean;
}

/** Runs before the invitation is redeemed, so that a port which cannot be served does not waste it. */
export async function planGateway(
  place: Place,
  wanted: WantedPort,
  { isNode, mayStart }: { readonly isNode: boolean; readonly mayStart: boolean },
): Promise<GatewayPlan> {
  const config = await planPort(place, wanted);
  // A client has no authority that could issue a certificate.
  if (!isNode) gatewayNetwork(config, undefined);
  // The join stops a running gateway. If that is `omnikv redis`, its supervisor starts the next.
  const isSupervised = (await findGateway(place))?.isManaged === false;
  return { wanted, starts: mayStart && !isSupervised };
}

/** Prints what happened, and returns the fields for the command's JSON result. */
export async function setUpGateway(
  output: Output,
  { directory, pid }: JoinReport,
  plan: GatewayPlan | undefined,
  features: readonly ClusterFeature[],
): Promise<JsonObject> {
  const cluster = localDirectoryOf(locateCluster({ directory, features }))!;
  const isClient = pid === undefined;
  if (plan === undefined) {
    if (isClient && isGatewayConfigured(cluster))
      output.note(advice`the Redis gateway is down; next: ${startNodes()}`);
    return {};
  }
  try {
    const configured = await configurePort(cluster, plan.wanted);
    if (isClient && plan.starts) {
      const started = await startGateway(cluster);
      return renderGatewayStart(output, { ...started, howToConnect: howToConnect(configured) });
    }
    output.line(howToConnect(configured));
    if (isClient)
      output.note(
        advice`the gateway serves once it is started, by its unit or with ${omnikv`start redis`}`,
      );
    return { redis: { outcome: 'configured', port: configured.endpoint.port } };
  } catch (error) {
    const place = String(plan.wanted.listen ?? plan.wanted.port ?? 'PORT');
    output.note(
      advice`the host has joined, but has no gateway; next: ${omnikv`start redis --redis ${place}`}`,
    );
    throw error;
  }
}
