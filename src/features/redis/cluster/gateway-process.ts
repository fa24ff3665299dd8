/** Starts and stops the Redis gateway of a cluster directory as a background process. */

import type { RedisConfig } from './redis-config.ts';
import { flagsFor } from '../../../core/base/platform/memory/start-flags.ts';
import {
  awaitReplacement,
  startCompanion,
  stopCompanion,
  type CompanionKind,
  type StartCompanionOptions,
  type Started,
  type StopOutcome,
} from '../../../core/cluster/companions/companion-process.ts';
import type { Cluster, Place } from '../../../core/cluster/directory/cluster-handle.ts';
import { gatewayNames } from './gateway-files.ts';
import {
  findGateway,
  isGatewayConfigured,
  forgetGateway,
  type GatewayRecord,
} from './gateway-record.ts';
import type { GatewaySettings } from './gateway-settings.ts';

export const GATEWAY: CompanionKind<GatewayRecord> = {
  title: 'the Redis gateway',
  word: 'redis',
  event: 'gateway',
  script: 'dist/esm/redis-gateway.js',
  logFile: (layout) => layout.redisLogFile,
  names: gatewayNames,
  find: findGateway,
  nodeFlags: ({ version }) => flagsFor('gateway', process.env.OMNIKV_NODE_OPTIONS, { version }),
};

export interface StartGatewayOptions extends StartCompanionOptions {
  /** Default: those of `config/redis.toml` and the environment. */
  readonly settings?: GatewaySettings | undefined;
}

export type StartedGateway = Started<GatewayRecord>;

/** Throws `OMNIKV_INVALID_CONFIG` or `OMNIKV_IO`. */
export async function configuredSettings(cluster: Cluster): Promise<GatewaySettings> {
  const { gatewaySettings } = await import('./gateway-settings.ts');
  return gatewaySettings(cluster);
}

/** Returns the settings in `config/redis.toml`. Throws if a gateway could not serve with them. */
export async function requireValidGateway(cluster: Cluster): Promise<RedisConfig> {
  if (!isGatewayConfigured(cluster)) return {};
  const { checkGatewayFile } = await import('./gateway-settings.ts');
  const running = await findGateway(cluster);
  return checkGatewayFile(cluster, { hasFlags: running?.isManaged === false });
}

/** Resolves once the gateway listens. The nodes need not be running. */
export function startGateway(
  cluster: Cluster,
  options: StartGatewayOptions = {},
): Promise<StartedGateway> {
  const readSettings = async () => options.settings ?? (await configuredSettings(cluster));
  return startCompanion(cluster, GATEWAY, options, readSettings);
}

/** Stops a gateway that `omnikv run` supervises, and waits for the one that replaces it. */
export async function renewSupervisedGateway(
  cluster: Cluster,
  timeoutMs: number,
): Promise<StartedGateway> {
  await stopGateway(cluster);
  return await awaitReplacement(cluster, GATEWAY, timeoutMs);
}

export async function stopGateway(cluster: Place, timeoutMs?: number): Promise<StopOutcome> {
  const record = await findGateway(cluster);
  if (record === undefined) return 'alreadyDown';
  const outcome = await stopCompanion(record, timeoutMs);
  forgetGateway(cluster, record.osPid);
  return outcome;
}
