/** The part that the Redis gateway has in start, stop, restart, status and logs. */

import { relative } from 'node:path';

import {
  describeGateway,
  type GatewayOverview,
} from '../core/management/admin/status/gateway-overview.js';
import {
  configuredSettings,
  configureLocalPort,
  findGateway,
  gatewayDirectoryOf,
  isGatewayConfigured,
  raiseRedisLevel,
  renewSupervisedGateway,
  requireRedisLevel,
  startGateway,
  stopGateway,
  type Cluster,
  type ClusterLocation,
  type GatewayAddress,
  type GatewayStopOutcome,
  type LevelOutcome,
  type StartedGateway,
} from '../core/management/cluster/index.js';
import { OmnikvError } from '../core/base/errors.js';
import { workingDirectory } from '../core/io/platform/surroundings.js';
import { printable, shellQuote } from '../core/base/text.js';
import type { JsonObject, Output } from './terminal/output.js';

/** The argument NODES, in which the word `redis` names the gateway. */
export interface ProcessChoice {
  readonly selectors: readonly string[];
  /** False if the argument names only the gateway. */
  readonly hasNodes: boolean;
  /** `implied` means that the argument is absent or `all`. */
  readonly gateway: 'named' | 'implied' | 'no';
}

interface ReportedGateway extends StartedGateway {
  readonly howToConnect?: string | undefined;
  readonly level?: LevelOutcome;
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
  const running = await findGateway(cluster);
  if (gateway === 'implied' && running?.isManaged !== true) return undefined;
  if (running?.isSupervised === true) throw supervisedError();
  return await stopGateway(cluster, timeoutMs);
}

/**
 * Naming the gateway is the last step of an upgrade, so it also raises the feature level. That ends
 * the chance of a rollback, and therefore happens only after the new gateway has started.
 */
export async function restartChosenGateway(
  cluster: Cluster,
  choice: ProcessChoice,
  timeoutMs: number,
): Promise<ReportedGateway | undefined> {
  const running = choice.gateway === 'no' ? undefined : await findGateway(cluster);
  const isNamed = choice.gateway === 'named';
  const failure =
    isNamed || running?.isManaged === true ? await requireRedisLevel(cluster) : undefined;
  const started = await replaceGateway(cluster, running, choice, timeoutMs);
  if (started === undefined || !isNamed) return started;
  // A cluster that has just failed to answer would make the user wait for a second deadline.
  const level: LevelOutcome =
    failure === undefined
      ? await raiseRedisLevel(cluster)
      : { kind: 'unchanged', reason: failure.message };
  return { ...started, level };
}

async function replaceGateway(
  cluster: Cluster,
  running: Awaited<ReturnType<typeof findGateway>>,
  choice: ProcessChoice,
  timeoutMs: number,
): Promise<StartedGateway | undefined> {
  if (running === undefined) return await startChosenGateway(cluster, choice, { timeoutMs });
  if (running.isManaged) {
    // Read the settings first, so that a mistake in them leaves the gateway running.
    const settings = await configuredSettings(cluster);
    await stopGateway(cluster);
    return await startGateway(cluster, { settings, timeoutMs });
  }
  if (choice.gateway === 'implied') return undefined;
  if (running.isSupervised) return await renewSupervisedGateway(cluster, timeoutMs);
  const message = `process ${running.osPid} is omnikv redis, whose flags restart does not know`;
  throw new OmnikvError('OMNIKV_GATEWAY_RUNS', message);
}

function supervisedError(): OmnikvError {
  const message = 'the Redis gateway belongs to omnikv run, which would start it again';
  return new OmnikvError('OMNIKV_GATEWAY_RUNS', message, {
    suggestions: ['Restart the node without --redis.'],
  });
}

/**
 * Configures a port of 127.0.0.1, and stops a gateway that runs without it. Returns the line that
 * tells the user how to connect.
 */
export async function prepareLocalPort(cluster: Cluster, port: number): Promise<string> {
  const running = await findGateway(cluster);
  if (running !== undefined && !running.isManaged) {
    const message = `process ${running.osPid} is a Redis gateway that omnikv start did not start`;
    throw new OmnikvError('OMNIKV_GATEWAY_RUNS', message);
  }
  const mustStop = running !== undefined && running.port !== port;
  if (mustStop) await requireRedisLevel(cluster);
  const howToConnect = await setLocalPort(cluster, port);
  // Read the settings first, so that a mistake in them leaves the gateway running.
  await configuredSettings(cluster);
  if (mustStop) await stopGateway(cluster);
  return howToConnect;
}

/** Edits the configuration, and returns the line that tells the user how to connect. */
export async function setLocalPort(cluster: Cluster, port: number): Promise<string> {
  const file = relative(workingDirectory(), await configureLocalPort(cluster, port));
  const password = process.env.OMNIKV_REDIS_PASSWORD
    ? '$OMNIKV_REDIS_PASSWORD'
    : `$(cat ${shellQuote(file)})`;
  return printable(`export REDIS_URL=redis://default:${password}@127.0.0.1:${port}`);
}

export function describeAddress({ socket, port, url }: GatewayAddress): string {
  const addresses = [socket, port && `127.0.0.1:${port}`, url];
  return printable(addresses.filter(Boolean).join(' and '));
}

/** Prints what happened, and returns the fields for the command's JSON result. */
export function renderGatewayStart(
  output: Output,
  started: ReportedGateway | undefined,
): JsonObject {
  if (started === undefined) return {};
  const { outcome, osPid, socket, port, url } = started;
  const details = `(process ${osPid}) at ${describeAddress(started)}`;
  if (outcome === 'started') output.line(`Redis gateway started ${details}`);
  else output.note(`the Redis gateway is already running ${details}`);
  if (started.howToConnect !== undefined) output.line(started.howToConnect);
  const redis = { outcome, osPid, socket, port: port ?? null, url };
  return { redis, ...(started.level && renderLevel(output, started.level)) };
}

function renderLevel(output: Output, outcome: LevelOutcome): JsonObject {
  if (outcome.kind === 'reached') {
    output.line(`the cluster is at feature level ${outcome.level}`);
    return { level: outcome.level };
  }
  output.note(`the feature level was not raised: ${printable(outcome.reason)}`);
  return { level: null };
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

/** Prints the gateway of this directory, if it runs or configures one, and those of other nodes. */
export async function renderGatewayStatus(
  output: Output,
  location: ClusterLocation,
  reported: readonly GatewayOverview[] = [],
): Promise<JsonObject> {
  const cluster = gatewayDirectoryOf(location);
  const running = cluster && (await findGateway(cluster));
  const local = reported.filter(({ isRemote }) => !isRemote);
  const own = local.find(({ restartCount }) => restartCount === undefined);
  let json: JsonObject = {};
  if (running !== undefined) {
    const { osPid, socket, port, url } = running;
    const state = own === undefined || own.state === 'down' ? '' : `; ${own.summary}`;
    // A supervised gateway is listed with those of the other nodes.
    if (!running.isSupervised || local.length === 0) {
      output.line(
        `Redis gateway: running (process ${osPid}) at ${describeAddress(running)}${state}`,
      );
    }
    json = { redis: { state: 'running', osPid, socket, port: port ?? null, url } };
  } else if (cluster !== undefined && isGatewayConfigured(cluster)) {
    if (own !== undefined || local.length === 0)
      output.line('Redis gateway: down; next: omnikv start redis');
    json = { redis: { state: 'down' } };
  }
  for (const gateway of reported)
    if (gateway !== own) output.line(printable(describeGateway(gateway)));
  return json;
}
