/** The part that the Redis gateway has in start, stop, restart, status and logs. */

import { localDirectoryOf } from '../../../core/cluster/directory/find-cluster.ts';
import { advice, omnikv } from '../../../core/base/advice/index.ts';
import { describeGateway, type GatewayOverview } from '../admin/gateway-overview.ts';
import {
  configuredSettings,
  renewSupervisedGateway,
  startGateway,
  stopGateway,
  type StartedGateway,
} from '../cluster/gateway-process.ts';
import {
  findGateway,
  isGatewayConfigured,
  type GatewayAddress,
} from '../cluster/gateway-record.ts';
import type { Cluster, ClusterLocation } from '../../../core/cluster/index.ts';
import { collectStatus, type ManagedCluster } from '../../../core/admin/index.ts';
import { storeOf } from '../../../core/admin/status/store-usage.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { printable } from '../../../core/base/text.ts';
import type {
  Choice,
  ProcessContext,
  ReportStop,
  Restart,
  Started,
} from '../../../cli/extension/command-feature.ts';
import { counted } from '../../../cli/terminal/counted.ts';
import type { JsonObject, Output } from '../../../cli/terminal/output.ts';
import { wrapText } from '../../../cli/terminal/wrap-text.ts';

const LEVEL_QUERY_MS = 2_000;

interface ReportedGateway extends StartedGateway {
  readonly howToConnect?: string | undefined;
}

export async function startChosenGateway(
  cluster: Cluster,
  choice: Choice,
  options: { readonly timeoutMs: number; readonly isForeground?: boolean },
): Promise<StartedGateway | undefined> {
  const isWanted = choice === 'named' || (choice === 'implied' && isGatewayConfigured(cluster));
  return isWanted ? await startGateway(cluster, options) : undefined;
}

/** A gateway that `omnikv redis` runs is stopped only if it is named. */
export async function stopChosenGateway(
  { output, findDirectory, timeoutMs }: ProcessContext,
  choice: Choice,
): Promise<ReportStop> {
  const cluster = findDirectory();
  const running = choice === 'no' ? undefined : await findGateway(cluster);
  if (choice !== 'named' && running?.isManaged !== true) return () => Promise.resolve({});
  if (running?.isSupervised === true) throw supervisedError();
  const outcome = await stopGateway(cluster, timeoutMs);
  if (outcome === 'alreadyDown') output.note('the Redis gateway was already down');
  else output.line(`Redis gateway ${outcome}`);
  return () => Promise.resolve({ redis: { outcome } });
}

/** A rolling restart keeps the gateway's connections, unless the gateway is named. */
export async function restartChosenGateway(
  context: ProcessContext,
  { choice, isRolling }: Restart,
): Promise<Started> {
  const isKept = isRolling && choice !== 'named';
  const started = isKept
    ? undefined
    : await restartGateway(context.findDirectory(), choice, context.timeoutMs);
  const level = choice === 'named' && (await readLevel(context.reachCluster()));
  return { render: () => ({ ...renderGatewayStart(context.output, started), ...level }) };
}

async function restartGateway(
  cluster: Cluster,
  choice: Choice,
  timeoutMs: number,
): Promise<StartedGateway | undefined> {
  const running = choice === 'no' ? undefined : await findGateway(cluster);
  if (running === undefined) return await startChosenGateway(cluster, choice, { timeoutMs });
  if (running.isManaged) {
    // Read the settings first, so that a mistake in them leaves the gateway running.
    const settings = await configuredSettings(cluster);
    await stopGateway(cluster);
    return await startGateway(cluster, { settings, timeoutMs });
  }
  if (choice === 'implied') return undefined;
  if (running.isSupervised) return await renewSupervisedGateway(cluster, timeoutMs);
  const message = `process ${running.osPid} is omnikv redis, whose flags restart does not know`;
  throw new OmnikvError('OMNIKV_GATEWAY_RUNS', message);
}

/** The field `level` of the result of `restart redis`. It is null if no node reports the feature level. */
async function readLevel(cluster: ManagedCluster): Promise<JsonObject> {
  try {
    const status = await collectStatus(cluster, { timeoutMs: LEVEL_QUERY_MS });
    return { level: storeOf(status)?.level ?? null };
  } catch (error) {
    if (error instanceof OmnikvError) return { level: null };
    throw error;
  }
}

function supervisedError(): OmnikvError {
  const message = 'the Redis gateway belongs to omnikv run, which would start it again';
  return new OmnikvError('OMNIKV_GATEWAY_RUNS', message, {
    suggestions: ['Restart the node without --redis.'],
  });
}

export function describeAddress({ socket, port, url, noPassword }: GatewayAddress): string {
  const addresses = [socket, port && `127.0.0.1:${port}`, url];
  return (
    printable(addresses.filter(Boolean).join(' and ')) + (noPassword ? ', without a password' : '')
  );
}

/** Prints what happened, and returns the fields for the command's JSON result. */
export function renderGatewayStart(
  output: Output,
  started: ReportedGateway | undefined,
): JsonObject {
  if (started === undefined) return {};
  const { outcome, osPid, socket, port, url, noPassword } = started;
  const details = `(process ${osPid}) at ${describeAddress(started)}`;
  if (outcome === 'started') output.line(`Redis gateway started ${details}`);
  else output.note(`the Redis gateway is already running ${details}`);
  if (started.howToConnect !== undefined) output.line(started.howToConnect);
  if (noPassword)
    output.warn('every user of this machine can read and write all keys at that port');
  const redis = {
    outcome,
    osPid,
    socket,
    port: port ?? null,
    url,
    ...(noPassword && { noPassword }),
  };
  return { redis };
}

/** Prints the gateway of this directory, if it runs or configures one, and those of other nodes. */
export async function renderGatewayStatus(
  output: Output,
  location: ClusterLocation,
  reported: readonly GatewayOverview[] = [],
): Promise<JsonObject> {
  const cluster = localDirectoryOf(location);
  const running = cluster && (await findGateway(cluster));
  const local = reported.filter(({ isRemote }) => !isRemote);
  const own = local.find(({ restartCount }) => restartCount === undefined);
  let json: JsonObject = {};
  if (running !== undefined) {
    const { osPid, socket, port, url, noPassword } = running;
    const state = own === undefined || own.state === 'down' ? '' : `; ${own.summary}`;
    // A supervised gateway is listed with those of the other nodes.
    if (!running.isSupervised || local.length === 0 || noPassword) {
      output.paragraph(
        `Redis gateway: running (process ${osPid}) at ${describeAddress(running)}${state}`,
      );
    }
    json = {
      redis: {
        state: 'running',
        osPid,
        socket,
        port: port ?? null,
        url,
        ...(noPassword && { noPassword }),
      },
    };
  } else if (cluster !== undefined && isGatewayConfigured(cluster)) {
    if (own !== undefined || local.length === 0)
      output.line(advice`Redis gateway: down; next: ${omnikv`start redis`}`);
    json = { redis: { state: 'down' } };
  }
  for (const gateway of reported) {
    if (gateway === own) continue;
    const { pids, version, commandCount = 0, errorCount = 0 } = gateway;
    for (const line of wrapText(printable(describeGateway(gateway)), output.drawing.columns))
      output.line(line);
    if (pids.length > 0 || version === undefined) continue;
    output.line(
      `  omnikv ${printable(version)}, ${counted(commandCount, 'command')}, ${counted(errorCount, 'error')}`,
    );
  }
  return json;
}
