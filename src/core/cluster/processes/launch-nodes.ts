/**
 * Spawns the nodes that are down while holding the cluster's lock, and explains startup failures.
 *
 * Each new process is recorded in a spawn file in `run/`, so a concurrent command finds it and
 * waits for the same processes. An invalid configuration of any node to be spawned prevents all
 * spawns, whereas a fault of a node's data (P10) or of its log file affects only that node.
 */

import { replaceLostData, startNodes } from '../../base/advice/index.ts';
import { adviceOf, EXIT, OmnikvError } from '../../base/errors.ts';
import type { ProcessIdentity } from '../../base/platform/ports/processes.ts';
import { withCliLock } from '../directory/cli-lock.ts';
import type { OnStep } from '../../admin/nodes/managed-cluster.ts';
import { ensureDirectory } from '../directory/cluster-files.ts';
import { renewIdentity } from '../directory/cluster-identity.ts';
import { checkCopy } from './copied-cluster.ts';
import type { Cluster } from '../directory/cluster-handle.ts';
import {
  inspectNodes,
  isLive,
  STALE_ADVICE,
  waitUntilGone,
  type NodeProcess,
} from './node-process.ts';
import { prepareSocketDirectory } from '../directory/socket-directory.ts';
import { createLogFile, spawnNode, type SpawnedNode } from './spawn-node.ts';
import { unreadableData } from '../directory/unreadable-data.ts';
import { combinedError, validateCluster } from '../directory/validate-cluster.ts';
import { recordExit } from './node-failure.ts';

export interface LaunchOptions {
  readonly pids: readonly number[];
  readonly purpose: 'start' | 'recover';
  readonly channel: 'none' | 'ipc';
  readonly onStep?: OnStep | undefined;
}

export type LaunchedNode =
  | {
      readonly kind: 'spawned' | 'alreadyRunning' | 'paused';
      readonly pid: number;
      readonly identity: ProcessIdentity;
      readonly spawned: SpawnedNode | undefined;
    }
  | { readonly kind: 'refused'; readonly pid: number; readonly error: OmnikvError };

export async function launchNodes(
  cluster: Cluster,
  options: LaunchOptions,
): Promise<readonly LaunchedNode[]> {
  return await withCliLock(cluster, { ...options, needsSpace: true }, async () => {
    const nodes = await inspectReadable(cluster);
    const found = new Map(nodes.map(({ pid, process }) => [pid, process]));
    const isDown = (pid: number) => found.get(pid)?.kind === 'down';
    const fileErrors = await checkFiles(cluster, options.pids.filter(isDown));
    ensureDirectory(cluster.fileSystem, cluster.layout.runDirectory);
    const isAnyNodeRunning = nodes.some(({ process }) => process.kind !== 'down');
    await prepareSocketDirectory(cluster, { isAnyNodeRunning });
    if (!isAnyNodeRunning) await checkCopy(cluster);
    renewIdentity(cluster);
    const launched: LaunchedNode[] = [];
    for (const pid of options.pids) {
      const process = found.get(pid) ?? { kind: 'down' };
      launched.push(await launchOne(cluster, options, { pid, process, fileErrors }));
    }
    return launched;
  });
}

/** Omits the nodes whose data cannot be read, which `dataError` rejects. */
export function inspectReadable(cluster: Cluster): ReturnType<typeof inspectNodes> {
  const readable = cluster.pids.filter((pid) => unreadableData(cluster, pid) === undefined);
  return inspectNodes(cluster, readable);
}

interface LaunchOne {
  readonly pid: number;
  readonly process: NodeProcess;
  readonly fileErrors: ReadonlyMap<number, OmnikvError>;
}

async function launchOne(
  cluster: Cluster,
  options: LaunchOptions,
  one: LaunchOne,
): Promise<LaunchedNode> {
  const { pid, process, fileErrors } = one;
  if (isLive(process)) {
    const { osPid, identity } = process;
    const isPaused = process.kind === 'paused';
    options.onStep?.(
      `node ${pid} ${isPaused ? 'is paused' : 'is already running'} (process ${osPid})`,
    );
    const kind = isPaused ? 'paused' : 'alreadyRunning';
    return { kind, pid, identity, spawned: undefined };
  }
  const error =
    process.kind === 'stale'
      ? staleError(pid, process.problem)
      : (fileErrors.get(pid) ?? dataError(cluster, pid));
  if (error !== undefined) return { kind: 'refused', pid, error };
  const { loadNodeConfig } = await import('../../config/node-config.ts');
  const { loggerFile } = loadNodeConfig({ ...cluster, pid });
  try {
    createLogFile(cluster, loggerFile);
  } catch (cause) {
    if (!(cause instanceof OmnikvError)) throw cause;
    return { kind: 'refused', pid, error: cannotStart(pid, cause) };
  }
  const { purpose, channel } = options;
  const spawned = await spawnNode(cluster, { pid, loggerFile, purpose, channel });
  options.onStep?.(`node ${pid} spawned (process ${spawned.identity.osPid})`);
  return { kind: 'spawned', pid, identity: spawned.identity, spawned };
}

/** Throws if a setting of these nodes is wrong. Returns the errors of damaged or unreadable files. */
async function checkFiles(
  cluster: Cluster,
  pids: readonly number[],
): Promise<ReadonlyMap<number, OmnikvError>> {
  if (pids.length === 0) return new Map();
  const invalid = (await validateCluster(cluster)).flatMap(({ pid, error }) => {
    return error !== undefined && pids.includes(pid) ? [{ pid, error }] : [];
  });
  const errors = invalid.map(({ error }) => error);
  if (errors.some(({ exit }) => exit === EXIT.invalidConfig)) throw combinedError(errors);
  return new Map(invalid.map(({ pid, error }) => [pid, cannotStart(pid, error)]));
}

export function cannotStart(pid: number, cause: OmnikvError): OmnikvError {
  const message = `node ${pid} cannot start: ${cause.message}`;
  return new OmnikvError(cause.code, message, { suggestions: adviceOf(cause), cause });
}

/** A node whose data is gone must not start empty under its old id (P10). */
export function dataError(cluster: Cluster, pid: number): OmnikvError | undefined {
  const unreadable = unreadableData(cluster, pid);
  if (unreadable !== undefined) return cannotStart(pid, unreadable);
  const path = cluster.layout.nodeDataDirectory(pid);
  if (cluster.fileSystem.status(`${path}/IDENTITY`) !== undefined) return undefined;
  const isThere = cluster.fileSystem.status(path) !== undefined;
  const what = isThere ? `${path} has lost its IDENTITY` : `${path} is gone`;
  return new OmnikvError('OMNIKV_DATA_MISSING', `node ${pid} cannot start: ${what}`, {
    suggestions: [
      'Put the directory back, if it was only moved or is not mounted; never an older copy.',
      replaceLostData(pid),
    ],
  });
}

function staleError(pid: number, problem: string): OmnikvError {
  return new OmnikvError('OMNIKV_IDENTITY_MISMATCH', `node ${pid} cannot start: ${problem}`, {
    suggestions: STALE_ADVICE,
  });
}

/** Why the node has exited, or undefined while it runs. */
export async function failureOf(
  cluster: Cluster,
  node: Exclude<LaunchedNode, { kind: 'refused' }>,
): Promise<OmnikvError | undefined> {
  const { pid, identity, spawned } = node;
  if (!(await waitUntilGone(identity, 0))) return undefined;
  const how = await spawned?.ended;
  const failure = await recordExit(cluster, { pid, osPid: identity.osPid }, how);
  if (failure === undefined) {
    return new OmnikvError('OMNIKV_NODE_EXITED', `node ${pid} was stopped while it was starting`, {
      suggestions: [startNodes(pid)],
    });
  }
  const { code, message, suggestions } = failure;
  const what = code === 'OMNIKV_NODE_EXITED' ? 'died while it was starting' : 'cannot run';
  return new OmnikvError(code, `node ${pid} ${what}: ${message}`, { suggestions });
}
