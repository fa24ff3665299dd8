/**
 * Starts and stops the Redis gateway of a cluster directory as a background process.
 *
 * The process gets its settings over an IPC channel, so that the password appears neither in its
 * command line nor in its environment. It reports over the same channel that it listens, or why not.
 */

import { closeSync, openSync } from 'node:fs';

import { omnikv } from '../../../base/advice/index.js';
import type { RedisConfig } from '../../../io/config/redis-config.js';
import type { FailureFile } from '../../../io/config/run-file.js';
import { OmnikvError } from '../../../base/errors.js';
import { DEFAULT_START_TIMEOUT_MS, SHUTDOWN_GRACE_MS } from '../../../base/limits.js';
import { findProgram, type OwnProgram } from '../../../io/platform/programs/own-programs.js';
import { requireOwner } from '../../../io/platform/node/ownership.js';
import { realClock, realScheduler, sleep } from '../../../io/platform/node/real-time.js';
import { ensureDirectory, writing } from '../directory/cluster-files.js';
import type { Cluster } from '../directory/find-cluster.js';
import { signalProcess, waitUntilGone } from '../processes/node-process.js';
import { flagsFor } from '../../../io/platform/memory/start-flags.js';
import { loadSpawner, type Detached, type Spawner } from '../processes/spawn-detached.js';
import { nodeEnvironment } from '../processes/spawn-node.js';
import { killProcesses } from '../processes/stop-nodes.js';
import {
  findGateway,
  isGatewayConfigured,
  forgetGateway,
  type GatewayRecord,
  type PlacedCluster,
} from './gateway-record.js';
import type { GatewaySettings } from './gateway-settings.js';

export interface GatewayStartMessage extends GatewaySettings {
  /** Makes the gateway stop when the channel closes. */
  readonly isForeground: boolean;
  /** The base name of the gateway's files, if `omnikv run` supervises it. */
  readonly supervisedAs?: string;
}

export type GatewayReadyMessage =
  | { readonly record: GatewayRecord }
  | { readonly failure: FailureFile };

export interface StartGatewayOptions {
  /** Default: those of `config/redis.toml` and the environment. */
  readonly settings?: GatewaySettings | undefined;
  /** Ties the gateway's life to that of this process. */
  readonly isForeground?: boolean | undefined;
  readonly timeoutMs?: number | undefined;
}

export interface StartedGateway extends GatewayRecord {
  readonly outcome: 'started' | 'alreadyRunning';
}

export type GatewayStopOutcome = 'stopped' | 'killed' | 'alreadyDown';

/** The gateway needs a moment to exit after its own grace period. */
const EXIT_MARGIN_MS = 500;
const POLL_MS = 50;

/** Throws `OMNIKV_INVALID_CONFIG` or `OMNIKV_IO`. */
export async function configuredSettings(cluster: Cluster): Promise<GatewaySettings> {
  const { gatewaySettings } = await import('./gateway-settings.js');
  return gatewaySettings(cluster);
}

/** Returns the settings in `config/redis.toml`. Throws if a gateway could not serve with them. */
export async function requireValidGateway(cluster: Cluster): Promise<RedisConfig> {
  if (!isGatewayConfigured(cluster)) return {};
  const { checkGatewayFile } = await import('./gateway-settings.js');
  const running = await findGateway(cluster);
  return checkGatewayFile(cluster, { hasFlags: running?.isManaged === false });
}

/** Resolves once the gateway listens. The nodes need not be running. */
export async function startGateway(
  cluster: Cluster,
  options: StartGatewayOptions = {},
): Promise<StartedGateway> {
  const { isForeground = false, timeoutMs = DEFAULT_START_TIMEOUT_MS } = options;
  const running = await findGateway(cluster);
  if (running !== undefined) return { ...running, outcome: 'alreadyRunning' };
  const settings = options.settings ?? (await configuredSettings(cluster));
  const gateway = spawnGateway(cluster, await findGatewayProgram(), await loadSpawner());
  const { child } = gateway;
  try {
    const record = await awaitReady(gateway, { ...settings, isForeground }, timeoutMs);
    return { ...record, outcome: 'started' };
  } catch (error) {
    if (child.pid !== undefined) child.kill('SIGKILL');
    // A concurrent command may have started a gateway first.
    const other = await findGateway(cluster);
    if (other === undefined || other.osPid === child.pid) throw error;
    return { ...other, outcome: 'alreadyRunning' };
  } finally {
    if (isForeground) child.channel?.unref();
    else if (child.connected) child.disconnect();
    child.unref();
  }
}

export function findGatewayProgram(): Promise<OwnProgram> {
  return findProgram('dist/esm/redis-gateway.js');
}

/** A supervised gateway shares the standard error of this process, which a supervisor collects. */
export function spawnGateway(
  { layout, fileSystem, pids }: Cluster,
  { node, version, script }: OwnProgram,
  spawn: Spawner,
  { isSupervised = false } = {},
): Detached {
  requireOwner(layout, pids);
  ensureDirectory(fileSystem, layout.logDirectory);
  const output = writing(layout.redisLogFile, () => openSync(layout.redisLogFile, 'a', 0o600));
  try {
    const flags = flagsFor('gateway', process.env.OMNIKV_NODE_OPTIONS, { version });
    return spawn(node, [...flags, script, layout.directory], {
      cwd: layout.directory,
      env: nodeEnvironment(),
      stdio: ['ignore', output, isSupervised ? 'inherit' : output, 'ipc'],
    });
  } finally {
    closeSync(output);
  }
}

export function awaitReady(
  { child, ended }: Detached,
  message: GatewayStartMessage,
  timeoutMs: number,
): Promise<GatewayRecord> {
  return new Promise((resolve, reject) => {
    const suggestions = [omnikv`logs redis`];
    const timer = realScheduler.after(timeoutMs, () => reject(startTimeout(timeoutMs)));
    const fail = (how: string): void => {
      timer.cancel();
      reject(
        new OmnikvError('OMNIKV_IO', `the Redis gateway did not start: ${how}`, { suggestions }),
      );
    };
    // Unlike the exit, this event follows the last message.
    child.on('close', () => void ended.then(fail));
    child.on('message', (reply: GatewayReadyMessage) => {
      timer.cancel();
      if ('record' in reply) resolve(reply.record);
      else {
        const { code, message, suggestions, advice = suggestions } = reply.failure;
        reject(new OmnikvError(code, message, { suggestions: advice }));
      }
    });
    if (child.pid === undefined) void ended.then(fail);
    else child.send(message, () => undefined);
  });
}

/** Stops a gateway that `omnikv run` supervises, and waits for the one that replaces it. */
export async function renewSupervisedGateway(
  cluster: Cluster,
  timeoutMs: number,
): Promise<StartedGateway> {
  await stopGateway(cluster);
  const untilMs = realClock.nowMs() + timeoutMs;
  while (realClock.nowMs() < untilMs) {
    const record = await findGateway(cluster);
    if (record !== undefined) return { ...record, outcome: 'started' };
    await sleep(POLL_MS);
  }
  throw startTimeout(timeoutMs);
}

function startTimeout(timeoutMs: number): OmnikvError {
  const message = `the Redis gateway did not start within ${timeoutMs} ms`;
  return new OmnikvError('OMNIKV_START_TIMEOUT', message, { suggestions: [omnikv`logs redis`] });
}

/** Sends SIGTERM, and SIGKILL if the gateway has not exited after `timeoutMs`. */
export async function stopGateway(
  cluster: PlacedCluster,
  timeoutMs = SHUTDOWN_GRACE_MS + EXIT_MARGIN_MS,
): Promise<GatewayStopOutcome> {
  const record = await findGateway(cluster);
  if (record === undefined) return 'alreadyDown';
  await signalProcess(record, 'SIGTERM');
  await signalProcess(record, 'SIGCONT');
  const isGone = await waitUntilGone(record, timeoutMs);
  if (!isGone) await killProcesses([record]);
  forgetGateway(cluster, record.osPid);
  return isGone ? 'stopped' : 'killed';
}
