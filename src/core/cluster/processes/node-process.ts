/**
 * Determines whether a node's process is alive, and whether it really is that node (S5).
 *
 * An OS pid is trusted only if the start time, the boot id and the open data directory match too. A
 * process that does not match is never signalled, and a zombie counts as dead (D30). The files in
 * `run/` are the fast path; without them, a node is found by the lock on its data directory.
 *
 * Two of those files name a node's process. The command that spawns the process writes the spawn
 * file, and the node writes the run file once it has locked its data directory and listens.
 */

import type { SupervisedAudience } from '../../base/advice/index.ts';
import {
  parseRunFile,
  parseSpawnFile,
  parseSupervisorFile,
  type RunFile,
} from '../../config/run-file.ts';
import { attempt, hasCode, OmnikvError } from '../../base/errors.ts';
import { machine } from '../../base/platform/machine.ts';
import { commandAudience } from '../../base/platform/supervisor.ts';
import { nowMs, sleep } from '../../base/platform/node/real-time.ts';
import type { LivingProcess, ProcessIdentity } from '../../base/platform/ports/processes.ts';
import { readIfThere, removeIfThere } from '../directory/cluster-files.ts';
import type { Cluster } from '../directory/cluster-handle.ts';
import { untilChanged } from '../directory/file-cache.ts';
import { isStartedIn, checkHolder, searchProcess } from './process-search.ts';

export type NodeProcess =
  | { readonly kind: 'down' }
  | LiveProcess
  /** A live process conflicts with the node but may not be the node, so it is never signalled. */
  | {
      readonly kind: 'stale';
      /** Undefined if the operating system does not reveal the process. */
      readonly osPid: number | undefined;
      readonly problem: string;
    };

export interface LiveProcess {
  /** `starting` means that the process was spawned but has not locked its data directory yet. */
  readonly kind: 'starting' | 'running' | 'paused';
  readonly osPid: number;
  readonly identity: ProcessIdentity;
  readonly runFile: RunFile | undefined;
  /** Whether the process is `omnikv run`, which a supervisor such as systemd starts. */
  readonly isSupervised: boolean;
}

/** Suggestions for a node in the `stale` state. */
export const STALE_ADVICE: readonly string[] = [
  'Put the data directories back in their places, then try again.',
  `List the processes that have them open: ${machine.holderCommand} (as root for all users)`,
];

export const HUNG_DISK_ADVICE =
  'Check the disk or network mount of the cluster (dmesg), and try again when it responds.';

const STATE_POLL_MS = 5;
/** A killed process needs time to free its memory. One that takes longer is stuck on its disk. */
const EXIT_TIMEOUT_MS = 2_000;

export async function inspectNode(cluster: Cluster, pid: number): Promise<NodeProcess> {
  const runFile = readAnyRunFile(cluster, pid);
  const running = runFile && (await findLive(runFile, { pid, runFile, kind: 'running' }));
  if (runFile !== undefined && running !== undefined) {
    const problem = await dataProblem(cluster, pid, runFile);
    const { osPid } = runFile;
    if (problem === undefined) return running;
    // In a copy of a cluster, the run files name the original's processes, which are ignored.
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

/** Finds a process that a command has spawned and that has not written its run file yet. */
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

/**
 * Returns undefined if the process is gone, or if its command line is neither that of this node nor
 * `omnikv run`. Waits briefly for a process that is exiting, so that `omnikv start` directly after
 * `kill -9` starts the node.
 */
async function findLive(
  { osPid, startTime, bootId }: ProcessIdentity,
  { pid, runFile, kind }: FoundNode,
): Promise<LiveProcess | undefined> {
  const identity = { osPid, startTime, bootId };
  const process = await machine.processes.inspect(identity);
  if (process?.isExiting === true && (await waitUntilGone(identity, EXIT_TIMEOUT_MS))) {
    return undefined;
  }
  const isSupervised = process?.nodePid === 'any';
  if (process === undefined || (process.nodePid !== pid && !isSupervised)) return undefined;
  return { kind: process.isStopped ? 'paused' : kind, osPid, identity, runFile, isSupervised };
}

export function isLive(process: NodeProcess): process is LiveProcess {
  return process.kind === 'starting' || process.kind === 'running' || process.kind === 'paused';
}

/**
 * Signals only the process, because the group that it leads may be that of a script, and contain an
 * application (S5). Returns false if the process is gone.
 */
export async function signalProcess(
  identity: ProcessIdentity,
  signal: NodeJS.Signals,
): Promise<boolean> {
  if ((await machine.processes.inspect(identity)) === undefined) return false;
  const { osPid } = identity;
  try {
    process.kill(osPid, signal);
    return true;
  } catch (error) {
    if (hasCode(error, 'ESRCH')) return false;
    // macOS reports EPERM for a zombie.
    if ((await machine.processes.inspect(identity)) === undefined) return false;
    const message = `process ${osPid} cannot be signalled: ${String(error)}`;
    throw new OmnikvError('OMNIKV_IO', message, {
      suggestions: ['The node belongs to another user: run the command as that user.'],
      cause: error,
    });
  }
}

/** Returns true once the process has exited and released its data and sockets; false on timeout. */
export async function waitUntilGone(
  identity: ProcessIdentity,
  timeoutMs: number,
): Promise<boolean> {
  return await waitUntil(identity, (process) => process === undefined, timeoutMs);
}

/** Returns true once the process is suspended; false if it is gone or the timeout expires. */
export async function waitUntilStopped(
  identity: ProcessIdentity,
  timeoutMs: number,
): Promise<boolean> {
  await waitUntil(identity, (process) => process?.isStopped !== false, timeoutMs);
  return (await machine.processes.inspect(identity))?.isStopped === true;
}

/** Returns true once the process runs again or is gone; false on timeout. */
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
  while (!isTrue(await machine.processes.inspect(identity))) {
    if (nowMs() >= deadlineMs) return false;
    await sleep(STATE_POLL_MS);
  }
  return true;
}

/** Removes the run and spawn files of a process, unless a newer process has replaced them. */
export function forgetProcess(cluster: Cluster, pid: number, osPid: number): void {
  const { fileSystem, layout } = cluster;
  if (readRunFile(cluster, pid)?.osPid === osPid) removeIfThere(fileSystem, layout.runFile(pid));
  const spawned = readIfThere(fileSystem, layout.spawnFile(pid), parseSpawnFile);
  if (spawned?.osPid === osPid) removeIfThere(fileSystem, layout.spawnFile(pid));
}

/** Removes the files in `run/` of a node that no longer exists. */
export function forgetNode({ fileSystem, layout }: Cluster, pid: number): void {
  const paths = [
    layout.runFile(pid),
    layout.spawnFile(pid),
    layout.failureFile(pid),
    layout.supervisorFile(pid),
    layout.starvedFile(pid),
  ];
  for (const path of paths) removeIfThere(fileSystem, path);
}

/** Removes the run file, whichever process it names. */
export function forgetRunFile(cluster: Cluster, pid: number): void {
  removeIfThere(cluster.fileSystem, cluster.layout.runFile(pid));
}

/** Omits the file of a container's process 1, whose end and whose disk another container cannot judge. */
export function readRunFile(cluster: Cluster, pid: number): RunFile | undefined {
  const runFile = readAnyRunFile(cluster, pid);
  return runFile?.osPid === 1 ? undefined : runFile;
}

function readAnyRunFile(cluster: Cluster, pid: number): RunFile | undefined {
  const runFile = readIfThere(cluster.fileSystem, cluster.layout.runFile(pid), parseRunFile);
  return runFile?.pid === pid ? runFile : undefined;
}

/** Undefined unless the directory holds one node, and `omnikv run` was the last to start it. */
export function supervisedAudienceOf({
  fileSystem,
  layout,
  pids,
}: Cluster): SupervisedAudience | undefined {
  const [pid, ...others] = pids;
  if (pid === undefined || others.length > 0) return undefined;
  // The file only improves advice, so it must not replace the error that is being reported.
  return attempt(() => {
    const supervision = parseSupervisorFile(fileSystem.readFile(layout.supervisorFile(pid)));
    return supervision && commandAudience(supervision, layout.directory);
  });
}

/** Returns evidence that the process does not serve this data directory, or undefined if none. */
async function dataProblem(
  cluster: Cluster,
  pid: number,
  runFile: RunFile,
): Promise<string | undefined> {
  const { fileSystem, layout } = cluster;
  const path = layout.nodeDataDirectory(pid);
  const status = fileSystem.status(path);
  if (status === undefined || fileSystem.status(`${path}/IDENTITY`) === undefined) {
    // The data was deleted under a running node, but its command line still identifies it.
    if (await isStartedIn(cluster, runFile.osPid)) return undefined;
    return `process ${runFile.osPid} serves another directory, and ${path} is gone`;
  }
  if (runFile.dataIdentity !== '' && status.identity !== runFile.dataIdentity) {
    return `process ${runFile.osPid} serves a directory other than ${path}`;
  }
  const { readIdentity } = await import('../../log/storage/index.ts');
  const read = () => readIdentity({ fileSystem, path }).dirId;
  // An unreadable IDENTITY file is no evidence against the process.
  const dirId = attempt(() => untilChanged(cluster, `${path}/IDENTITY`, read));
  if (dirId === undefined || dirId === runFile.dirId) return undefined;
  return `process ${runFile.osPid} serves data other than what is now in ${path}`;
}
