/** The part that the Redis gateway has in start, stop, restart, status and logs. */

import {
  configuredSettings,
  findGateway,
  gatewayDirectoryOf,
  isGatewayConfigured,
  requireRedisLevel,
  startGateway,
  stopGateway,
  type Cluster,
  type ClusterLocation,
  type GatewayAddress,
  type GatewayStopOutcome,
  type StartedGateway,
} from '../core/cluster/index.js';
import { OmnikvError } from '../core/errors.js';
import { printable } from '../core/text.js';
import type { JsonObject, Output } from './terminal/output.js';

/** The argument NODES, in which the word `redis` names the gateway. */
export interface ProcessChoice {
  readonly selectors: readonly string[];
  /** False if the argument names only the gateway. */
  readonly hasNodes: boolean;
  /** `implied` means that the argument is absent or `all`. */
  readonly gateway: 'named' | 'implied' | 'no';
}

export function chooseProcesses(argument: readonly string[] = []): ProcessChoice {
  const words = argument.flatMap((word) => word.split(','));
  if (!words.includes('redis')) {
    const isAll = words.length === 0 || words.includes('all');
    return { selectors: argument, hasNodes: true, gateway: isAll ? 'implied' : 'no' };
  }
  const selectors = words.filter((word) => word !== 'redis');
  return { selectors, hasNodes: selectors.length > 0, gateway: 'named' };
}

export async function startChosenGateway(
  cluster: Cluster,
  { gateway }: ProcessChoice,
  options: { readonly timeoutMs: number; readonly isForeground?: boolean },
): Promise<StartedGateway | undefined> {
  const isWanted = gateway === 'named' || (gateway === 'implied' && isGatewayConfigured(cluster));
  return isWanted ? await startGateway(cluster, options) : undefined;
}

/** A gateway that `omnikv redis` runs is stopped only if it is named. */
export async function stopChosenGateway(
  cluster: Cluster,
  { gateway }: ProcessChoice,
  timeoutMs: number,
): Promise<GatewayStopOutcome | undefined> {
  if (gateway === 'no') return undefined;
  if (gateway === 'implied' && (await findGateway(cluster))?.isManaged !== true) return undefined;
  return await stopGateway(cluster, timeoutMs);
}

export async function restartChosenGateway(
  cluster: Cluster,
  choice: ProcessChoice,
  timeoutMs: number,
): Promise<StartedGateway | undefined> {
  const running = choice.gateway === 'no' ? undefined : await findGateway(cluster);
  if (choice.gateway === 'named' || running?.isManaged === true) await requireRedisLevel(cluster);
  if (running === undefined) return await startChosenGateway(cluster, choice, { timeoutMs });
  if (running.isManaged) {
    // Read the settings first, so that a mistake in them leaves the gateway running.
    const settings = await configuredSettings(cluster);
    await stopGateway(cluster);
    return await startGateway(cluster, { settings, timeoutMs });
  }
  if (choice.gateway === 'implied') return undefined;
  const message = `process ${running.osPid} is omnikv redis, whose flags restart does not know`;
  throw new OmnikvError('OMNIKV_GATEWAY_RUNS', message);
}

export function describeAddress({ socket, port, url }: GatewayAddress): string {
  const addresses = [socket, port && `127.0.0.1:${port}`, url];
  return printable(addresses.filter(Boolean).join(' and '));
}

/** Prints what happened, and returns the fields for the command's JSON result. */
export function renderGatewayStart(
  output: Output,
  started: StartedGateway | undefined,
): JsonObject {
  if (started === undefined) return {};
  const { outcome, osPid, socket, port, url } = started;
  const details = `(process ${osPid}) at ${describeAddress(started)}`;
  if (outcome === 'started') output.line(`Redis gateway started ${details}`);
  else output.note(`the Redis gateway is already running ${details}`);
  return { redis: { outcome, osPid, socket, port: port ?? null, url } };
}

export function renderGatewayStop(
  output: Output,
  outcome: GatewayStopOutcome | undefined,
): JsonObject {
  if (outcome === undefined) return {};
  if (outcome === 'alreadyDown') output.note('the Redis gateway was already down');
  else output.line(`Redis gateway ${outcome}`);
  return { redis: { outcome } };
}

/** Prints nothing for a directory that neither runs nor configures a gateway. */
export async function renderGatewayStatus(
  output: Output,
  location: ClusterLocation,
): Promise<JsonObject> {
  const cluster = gatewayDirectoryOf(location);
  if (cluster === undefined) return {};
  const running = await findGateway(cluster);
  if (running !== undefined) {
    const { osPid, socket, port, url } = running;
    output.line(`Redis gateway: running (process ${osPid}) at ${describeAddress(running)}`);
    return { redis: { state: 'running', osPid, socket, port: port ?? null, url } };
  }
  if (!isGatewayConfigured(cluster)) return {};
  output.line('Redis gateway: down; next: omnikv start redis');
  return { redis: { state: 'down' } };
}
