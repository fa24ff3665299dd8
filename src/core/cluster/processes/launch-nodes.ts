/**
 * Spawns the nodes that are down, under the cluster's lock, and tells why one ended while it started.
 *
 * A second command that comes at the same time finds the spawn file, and waits for the same
 * processes. A configuration that is illegal stops all before anything is spawned; a data directory
 * that is gone stops only its own node (P10).
 */

import { readFileSync } from 'node:fs';

import { parseFailureFile } from '../../config/run-file.js';
import { isErrorId, OmnikvError } from '../../errors.js';
import type { ProcessIdentity } from '../../platform/ports/processes.js';
import { withCliLock } from '../directory/cli-lock.js';
import type { OnStep } from '../../admin/nodes/managed-cluster.js';
import { ensureDirectory, readIfThere } from '../directory/cluster-files.js';
import { checkCopy } from './copied-cluster.js';
import type { Cluster } from '../directory/find-cluster.js';
import {
  forgetProcess,
  inspectNodes,
  isLive,
  STALE_ADVICE,
  waitUntilGone,
  type NodeProcess,
} from './node-process.js';
import { prepareSocketDirectory } from '../directory/socket-directory.js';
import { spawnNode, type SpawnedNode } from './spawn-node.js';
import { requireValid } from '../directory/validate-cluster.js';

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
    const nodes = await inspectNodes(cluster);
    const found = new Map(nodes.map(({ pid, process }) => [pid, process]));
    const isDown = (pid: number) => found.get(pid)?.kind === 'down';
    const loggerFiles = await readLoggerFiles(cluster, options.pids.filter(isDown));
    ensureDirectory(cluster.fileSystem, cluster.layout.runDirectory);
    const isAnyNodeRunning = nodes.some(({ process }) => process.kind !== 'down');
    await prepareSocketDirectory(cluster, { isAnyNodeRunning });
    if (!isAnyNodeRunning) await checkCopy(cluster);
    const launched: LaunchedNode[] = [];
    for (const pid of options.pids) {
      const process = found.get(pid) ?? { kind: 'down' };
      launched.push(await launchOne(cluster, options, { pid, process, loggerFiles }));
    }
    return launched;
  });
}

interface LaunchOne {
  readonly pid: number;
  readonly process: NodeProcess;
  readonly loggerFiles: ReadonlyMap<number, string>;
}

async function launchOne(
  cluster: Cluster,
  options: LaunchOptions,
  one: LaunchOne,
): Promise<LaunchedNode> {
  const { pid, process, loggerFiles } = one;
  if (isLive(process)) {
    const { osPid, identity } = process;
    const isPaused = process.kind === 'paused';
    options.onStep?.(`node ${pid} ${isPaused ? 'is paused' : 'runs already'} (process ${osPid})`);
    const kind = isPaused ? 'paused' : 'alreadyRunning';
    return { kind, pid, identity, spawned: undefined };
  }
  const error =
    process.kind === 'stale' ? staleError(pid, process.problem) : dataError(cluster, pid);
  if (error !== undefined) return { kind: 'refused', pid, error };
  const loggerFile = loggerFiles.get(pid) ?? cluster.layout.defaultLogFile(pid);
  const { purpose, channel } = options;
  const spawned = await spawnNode(cluster, { pid, loggerFile, purpose, channel });
  options.onStep?.(`node ${pid} spawned (process ${spawned.identity.osPid})`);
  return { kind: 'spawned', pid, identity: spawned.identity, spawned };
}

/** Reads the files of the nodes to spawn, and refuses all if one is illegal. */
async function readLoggerFiles(
  cluster: Cluster,
  pids: readonly number[],
): Promise<ReadonlyMap<number, string>> {
  if (pids.length === 0) return new Map();
  await requireValid(cluster, pids);
  const { loadNodeConfig } = await import('../../config/node-config.js');
  const { fileSystem, layout } = cluster;
  return new Map(pids.map((pid) => [pid, loadNodeConfig({ fileSystem, layout, pid }).loggerFile]));
}

/** A node whose data is gone must not start empty under its old id (P10). */
function dataError(cluster: Cluster, pid: number): OmnikvError | undefined {
  const path = cluster.layout.nodeDataDirectory(pid);
  if (cluster.fileSystem.status(`${path}/IDENTITY`) !== undefined) return undefined;
  const isThere = cluster.fileSystem.status(path) !== undefined;
  const what = isThere ? `${path} has lost its IDENTITY` : `${path} is gone`;
  return new OmnikvError('OMNIKV_DATA_MISSING', `node ${pid} cannot start: ${what}`, {
    suggestions: [
      'Put the directory back, if it was only moved or is not mounted; never an older copy.',
      `omnikv member replace ${pid} puts a new node in its place, while the others are a majority`,
    ],
  });
}

function staleError(pid: number, problem: string): OmnikvError {
  return new OmnikvError('OMNIKV_IDENTITY_MISMATCH', `node ${pid} cannot start: ${problem}`, {
    suggestions: STALE_ADVICE,
  });
}

/** How a node names its error where it can write no file: on a full disk, say. */
const LAST_WORDS = /^(OMNIKV_[A-Z_]+): (.+)$/;

/** Why the node has exited, or undefined while it runs. */
export async function failureOf(
  cluster: Cluster,
  node: Exclude<LaunchedNode, { kind: 'refused' }>,
): Promise<OmnikvError | undefined> {
  const { pid, identity, spawned } = node;
  if (!(await waitUntilGone(identity, 0))) return undefined;
  forgetProcess(cluster, pid, identity.osPid);
  const { fileSystem, layout } = cluster;
  const failure = readIfThere(fileSystem, layout.failureFile(pid), parseFailureFile);
  if (failure !== undefined) {
    const { suggestions } = failure;
    return new OmnikvError(
      failure.code,
      `node ${pid} cannot run: ${failure.message}`,
      suggestions.length === 0 ? {} : { suggestions },
    );
  }
  const how = spawned === undefined ? 'it is gone' : await spawned.ended;
  const lines = spawned === undefined ? [] : readLastLines(spawned.loggerFile);
  const named = lines.findLast((line) => LAST_WORDS.test(line));
  const [, code = '', message = ''] = LAST_WORDS.exec(named ?? '') ?? [];
  if (isErrorId(code)) {
    const error = new OmnikvError(code, `node ${pid} cannot run: ${message}`);
    // Else they are the last words of an earlier process.
    if (how === `exit status ${error.exit}`) return error;
  }
  const lastLine = (lines.at(-1) ?? '').slice(0, 300);
  return new OmnikvError(
    'OMNIKV_NODE_EXITED',
    `node ${pid} ended while it was starting (${how})${lastLine === '' ? '' : `: ${lastLine}`}`,
    { suggestions: [`omnikv logs ${pid}`] },
  );
}

function readLastLines(path: string): readonly string[] {
  try {
    return readFileSync(path, 'utf8').trimEnd().split('\n').slice(-3);
  } catch {
    return [];
  }
}
