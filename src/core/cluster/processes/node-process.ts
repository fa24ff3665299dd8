/**
 * Is the process of a node alive, and is it really this node's (S5)?
 *
 * A pid is believed only together with start time, boot id and the data directory that the process
 * serves. What does not match is never signalled. A zombie is dead (D30). Files in `run/` are the
 * quick way; a node that has lost them is found by the guard of its data.
 */

import { parseRunFile, parseSpawnFile, type RunFile } from '../../config/run-file.js';
import { OmnikvError } from '../../errors.js';
import { machine } from '../../platform/machine.js';
import { nowMs, sleep } from '../../platform/node/real-time.js';
import type { LivingProcess, ProcessIdentity } from '../../platform/ports/processes.js';
import { hasCode, readIfThere, removeIfThere } from '../directory/cluster-files.js';
import type { Cluster } from '../directory/find-cluster.js';
import { untilChanged } from '../directory/file-cache.js';
import { isStartedIn, checkHolder, searchProcess } from './process-search.js';

export type NodeProcess =
  | { readonly kind: 'down' }
  | LiveProcess
  /** A living process is in the node's way, and may not be the node. It is never signalled. */
  | {
      readonly kind: 'stale';
      /** Undefined if the system does not tell. */
      readonly osPid: number | undefined;
      readonly problem: string;
    };

export interface LiveProcess {
  /** `starting`: spawned, and not yet in possession of its data directory. */
  readonly kind: 'starting' | 'running' | 'paused';
  readonly osPid: number;
  readonly identity: ProcessIdentity;
  readonly runFile: RunFile | undefined;
}

/** For a node that is stale. */
export const STALE_ADVICE: readonly string[] = [
  'Put the data directories back in their places, then try again.',
  `Who has them open: ${machine.holderCommand} (as root for all users)`,
];

export const HUNG_DISK_ADVICE =
  'Check the disk or network mount of the cluster (dmesg), and try again when it responds.';

const STATE_POLL_MS = 5;

export async function inspectNode(cluster: Cluster, pid: number): Promise<NodeProcess> {
  const runFile = readRunFile(cluster, pid);
  const running = runFile && (await findLive(runFile, { pid, runFile, kind: 'running' }));
  if (runFile !== undefined && running !== undefined) {
    const problem = await dataProblem(cluster, pid, runFile);
    if (problem === undefined) return running;
    const { osPid } = runFile;
    // In a copied cluster directory the files name nodes of the original, which are not its own.
    if (await isStartedIn(cluster, osPid)) return { kind: 'stale', osPid, problem };
  }
  const starting = await findSpawned(cluster, pid);
  const found =
    starting === undefined
      ? await searchProcess(cluster, pid)
      : await checkHolder(cluster, pid, starting.osPid);
  if (found === undefined) return starting ?? { kind: 'down' };
  if (found.kind === 'other') return { kind: 'stale', osPid: found.osPid, problem: found.problem };
  const node = { pid, runFile: undefined, kind: 'running' } as const;
  return (await findLive(found.identity, node)) ?? { kind: 'down' };
}

export async function inspectNodes(
  cluster: Cluster,
  pids = cluster.pids,
): Promise<readonly { readonly pid: number; readonly process: NodeProcess }[]> {
  return await Promise.all(
    pids.map(async (pid) => ({ pid, process: await inspectNode(cluster, pid) })),
  );
}

/** What a command has started, and what has not said yet that it runs. */
async function findSpawned(cluster: Cluster, pid: number): Promise<LiveProcess | undefined> {
  const file = readIfThere(cluster.fileSystem, cluster.layout.spawnFile(pid), parseSpawnFile);
  if (file === undefined) return undefined;
  const process = await findLive(file, { pid, runFile: undefined, kind: 'starting' });
  return process !== undefined && (await isStartedIn(cluster, file.osPid)) ? process : undefined;
}

interface FoundNode {
  readonly pid: number;
  readonly runFile: RunFile | undefined;
  readonly kind: 'running' | 'starting';
}

/** Undefined if the process is gone, or is not this node by its command line. */
async function findLive(
  { osPid, startTime, bootId }: ProcessIdentity,
  { pid, runFile, kind }: FoundNode,
): Promise<LiveProcess | undefined> {
  const identity = { osPid, startTime, bootId };
  const process = await machine.processes.look(identity);
  if (process?.nodePid !== pid) return undefined;
  return { kind: process.isStopped ? 'paused' : kind, osPid, identity, runFile };
}

export function isLive(process: NodeProcess): process is LiveProcess {
  return process.kind === 'starting' || process.kind === 'running' || process.kind === 'paused';
}

/**
 * Signals the process group that was made for the node, or only the node if it has none. False if
 * the process is gone.
 */
export async function signalProcess(
  identity: ProcessIdentity,
  signal: NodeJS.Signals,
): Promise<boolean> {
  const living = await machine.processes.look(identity);
  if (living === undefined) return false;
  const { osPid } = identity;
  try {
    process.kill(living.group === osPid ? -osPid : osPid, signal);
    return true;
  } catch (error) {
    if (hasCode(error, 'ESRCH')) return false;
    const message = `process ${osPid} cannot be signalled: ${String(error)}`;
    throw new OmnikvError('OMNIKV_IO', message, {
      suggestions: ['The node belongs to another user: run the command as that user.'],
      cause: error,
    });
  }
}

/** True once the process holds nothing any more: not its data, not its sockets. */
export async function waitUntilGone(
  identity: ProcessIdentity,
  timeoutMs: number,
): Promise<boolean> {
  return await waitUntil(identity, (process) => process === undefined, timeoutMs);
}

/** False if it still runs after `timeoutMs`, or is gone. */
export async function waitUntilStopped(
  identity: ProcessIdentity,
  timeoutMs: number,
): Promise<boolean> {
  await waitUntil(identity, (process) => process?.isStopped !== false, timeoutMs);
  return (await machine.processes.look(identity))?.isStopped === true;
}

/** True once it runs again, or is gone. */
export async function waitUntilContinued(
  identity: ProcessIdentity,
  timeoutMs: number,
): Promise<boolean> {
  return await waitUntil(identity, (process) => process?.isStopped !== true, timeoutMs);
}

async function waitUntil(
  identity: ProcessIdentity,
  isTrue: (process: LivingProcess | undefined) => boolean,
  timeoutMs: number,
): Promise<boolean> {
  const deadlineMs = nowMs() + timeoutMs;
  while (!isTrue(await machine.processes.look(identity))) {
    if (nowMs() >= deadlineMs) return false;
    await sleep(STATE_POLL_MS);
  }
  return true;
}

/** Removes what a process left in `run/`, unless another one has written it anew. */
export function forgetProcess(cluster: Cluster, pid: number, osPid: number): void {
  const { fileSystem, layout } = cluster;
  if (readRunFile(cluster, pid)?.osPid === osPid) removeIfThere(fileSystem, layout.runFile(pid));
  const spawned = readIfThere(fileSystem, layout.spawnFile(pid), parseSpawnFile);
  if (spawned?.osPid === osPid) removeIfThere(fileSystem, layout.spawnFile(pid));
}

/** Removes all that `run/` says about a node that no longer exists. */
export function forgetNode({ fileSystem, layout }: Cluster, pid: number): void {
  const paths = [layout.runFile(pid), layout.spawnFile(pid), layout.failureFile(pid)];
  for (const path of paths) removeIfThere(fileSystem, path);
}

/** Removes the run file, whichever process it names. */
export function forgetRunFile(cluster: Cluster, pid: number): void {
  removeIfThere(cluster.fileSystem, cluster.layout.runFile(pid));
}

export function readRunFile(cluster: Cluster, pid: number): RunFile | undefined {
  const runFile = readIfThere(cluster.fileSystem, cluster.layout.runFile(pid), parseRunFile);
  return runFile?.pid === pid ? runFile : undefined;
}

/** What speaks against this process serving this data directory; undefined: nothing. */
async function dataProblem(
  cluster: Cluster,
  pid: number,
  runFile: RunFile,
): Promise<string | undefined> {
  const { fileSystem, layout } = cluster;
  const path = layout.nodeDataDirectory(pid);
  const status = fileSystem.status(path);
  if (status === undefined || fileSystem.status(`${path}/IDENTITY`) === undefined) {
    // The data is gone under a running node; its command line still tells whose it is.
    if (await isStartedIn(cluster, runFile.osPid)) return undefined;
    return `process ${runFile.osPid} serves another directory, and ${path} is gone`;
  }
  if (runFile.dataIdentity !== '' && status.identity !== runFile.dataIdentity) {
    return `process ${runFile.osPid} serves another directory than ${path}`;
  }
  const { readIdentity } = await import('../../storage/index.js');
  const dirId = readDirId(() => {
    return untilChanged(
      cluster,
      `${path}/IDENTITY`,
      () => readIdentity({ fileSystem, path }).dirId,
    );
  });
  if (dirId === undefined || dirId === runFile.dirId) return undefined;
  return `process ${runFile.osPid} serves other data than ${path} holds now`;
}

/** An IDENTITY that cannot be read tells nothing against the process. */
function readDirId(read: () => string): string | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof OmnikvError) return undefined;
    throw error;
  }
}
