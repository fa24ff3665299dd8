/**
 * Starts and stops a companion: a background process beside the nodes of a cluster directory, which is
 * either its Redis gateway or its archiver.
 *
 * The process gets its settings over an IPC channel, so that a password appears neither in its
 * command line nor in its environment. It reports over the same channel that it is ready, or why not.
 */

import { closeSync, existsSync, openSync } from 'node:fs';

import { omnikv } from '../../base/advice/index.ts';
import { OmnikvError } from '../../base/errors.ts';
import { DEFAULT_START_TIMEOUT_MS, SHUTDOWN_GRACE_MS } from '../../base/limits.ts';
import type { ClusterLayout } from '../../config/cluster-layout.ts';
import type { FailureFile } from '../../config/run-file.ts';
import { openCrashFile } from '../../base/platform/node/file-logger.ts';
import { requireOwner } from '../../base/platform/node/ownership.ts';
import { realClock, realScheduler, sleep } from '../../base/platform/node/real-time.ts';
import type { ProcessIdentity } from '../../base/platform/ports/processes.ts';
import { findProgram, type OwnProgram } from '../../base/platform/programs/own-programs.ts';
import { ensureDirectory, writing } from '../directory/cluster-files.ts';
import { renewIdentity } from '../directory/cluster-identity.ts';
import type { Cluster, Place } from '../directory/cluster-handle.ts';
import { requireNames } from '../directory/own-files.ts';
import { signalProcess, waitUntilGone } from '../processes/node-process.ts';
import { loadSpawner, type Detached, type Spawner } from '../processes/spawn-detached.ts';
import { nodeEnvironment } from '../processes/spawn-node.ts';
import { killProcesses } from '../processes/stop-nodes.ts';

export interface CompanionKind<Found extends ProcessIdentity = ProcessIdentity> {
  /** How messages call it. */
  readonly title: string;
  /** How commands such as `omnikv logs` select it. */
  readonly word: string;
  /** How the names of its supervisor's log events begin. */
  readonly event: string;
  /** The program, relative to omnikv's package.json. */
  readonly script: string;
  readonly logFile: (layout: ClusterLayout) => string;
  /** The paths that the process writes. */
  readonly names: (layout: ClusterLayout) => readonly string[];
  /** Returns the record of the directory's process, if that is alive. */
  readonly find: (cluster: Place) => Promise<Found | undefined>;
  readonly nodeFlags?: (program: OwnProgram) => readonly string[];
  /** Whether it gets a variable that a node would not get. */
  readonly inherits?: (variable: string) => boolean;
}

export interface StartMessage {
  /** Makes the process stop when the channel closes. */
  readonly isForeground: boolean;
  /** The base name of the process's files, if `omnikv run` supervises it. */
  readonly supervisedAs?: string;
  /** The supervisor's `DirectoryLinks`, because the directory may have been deleted since it read them. */
  readonly links?: readonly (readonly [string, string])[] | undefined;
}

export type ReadyMessage<Found> =
  | { readonly record: Found }
  | { readonly failure: FailureFile }
  /** The process is not ready yet, but has made progress, so its timeout starts again. */
  | { readonly isWorking: true };

export interface StartCompanionOptions {
  /** Ties the companion's life to that of this process. */
  readonly isForeground?: boolean | undefined;
  readonly timeoutMs?: number | undefined;
}

export type Started<Found> = Found & { readonly outcome: 'started' | 'alreadyRunning' };
export type StopOutcome = 'stopped' | 'killed' | 'alreadyDown';

/** A process needs a moment to exit after its own grace period. */
const EXIT_MARGIN_MS = 500;
const POLL_MS = 50;

/** Resolves once the process is ready. The nodes need not be running. */
export async function startCompanion<Found extends ProcessIdentity>(
  cluster: Cluster,
  kind: CompanionKind<Found>,
  options: StartCompanionOptions,
  readSettings?: () => Promise<object>,
): Promise<Started<Found>> {
  const { isForeground = false, timeoutMs = DEFAULT_START_TIMEOUT_MS } = options;
  const running = await kind.find(cluster);
  if (running !== undefined) return { ...running, outcome: 'alreadyRunning' };
  const settings = await readSettings?.();
  const [program, spawn] = [await findProgram(kind.script), await loadSpawner()];
  const spawned = spawnCompanion(cluster, kind, { program, spawn, isSupervised: false });
  const { child } = spawned;
  try {
    const record = await awaitReady(kind, spawned, { ...settings, isForeground }, timeoutMs);
    return { ...record, outcome: 'started' };
  } catch (error) {
    if (child.pid !== undefined) child.kill('SIGKILL');
    // A concurrent command may have started one first.
    const other = await kind.find(cluster);
    if (other === undefined || other.osPid === child.pid) throw error;
    return { ...other, outcome: 'alreadyRunning' };
  } finally {
    if (isForeground) child.channel?.unref();
    else if (child.connected) child.disconnect();
    child.unref();
  }
}

interface SpawnOptions {
  readonly program: OwnProgram;
  readonly spawn: Spawner;
  /** Makes the child share the standard error of this process, which a supervisor collects. */
  readonly isSupervised: boolean;
}

export function spawnCompanion(
  cluster: Cluster,
  kind: CompanionKind,
  { program, spawn, isSupervised }: SpawnOptions,
): Detached {
  const { layout, fileSystem, pids } = cluster;
  requireOwner(layout, pids);
  requireNames(cluster, kind.names(layout));
  if (!isSupervised) renewIdentity(cluster);
  ensureDirectory(fileSystem, layout.logDirectory);
  const logFile = kind.logFile(layout);
  const output = writing(logFile, () => openSync(logFile, 'a', 0o600));
  const errors = isSupervised ? output : openCrashFile(logFile, output);
  try {
    const flags = kind.nodeFlags?.(program) ?? [];
    return spawn(program.node, [...flags, program.script, layout.directory], {
      cwd: existsSync(layout.directory) ? layout.directory : '/',
      env: companionEnvironment(kind),
      stdio: ['ignore', output, isSupervised ? 'inherit' : errors, 'ipc'],
    });
  } finally {
    for (const file of new Set([output, errors])) closeSync(file);
  }
}

export function companionEnvironment(kind: CompanionKind): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(([name]) => kind.inherits?.(name));
  return { ...Object.fromEntries(inherited), ...nodeEnvironment() };
}

export function awaitReady<Found extends ProcessIdentity>(
  kind: CompanionKind<Found>,
  { child, ended }: Detached,
  message: StartMessage,
  timeoutMs: number,
): Promise<Found> {
  return new Promise((resolve, reject) => {
    const suggestions = [omnikv`logs ${kind.word}`];
    const startTimer = () =>
      realScheduler.after(timeoutMs, () => reject(startTimeout(kind, timeoutMs)));
    let timer = startTimer();
    const fail = (how: string): void => {
      timer.cancel();
      reject(new OmnikvError('OMNIKV_IO', `${kind.title} did not start: ${how}`, { suggestions }));
    };
    // Unlike the exit, this event follows the last message.
    child.on('close', () => void ended.then(fail));
    child.on('message', (reply: ReadyMessage<Found>) => {
      timer.cancel();
      if ('isWorking' in reply) timer = startTimer();
      else if ('record' in reply) resolve(reply.record);
      else {
        const { code, message, suggestions, advice = suggestions } = reply.failure;
        reject(new OmnikvError(code, message, { suggestions: advice }));
      }
    });
    if (child.pid === undefined) void ended.then(fail);
    else child.send(message, () => undefined);
  });
}

/** Waits for the process with which `omnikv run` replaces one that has been stopped. */
export async function awaitReplacement<Found extends ProcessIdentity>(
  cluster: Cluster,
  kind: CompanionKind<Found>,
  timeoutMs: number,
): Promise<Started<Found>> {
  const untilMs = realClock.nowMs() + timeoutMs;
  while (realClock.nowMs() < untilMs) {
    const record = await kind.find(cluster);
    if (record !== undefined) return { ...record, outcome: 'started' };
    await sleep(POLL_MS);
  }
  throw startTimeout(kind, timeoutMs);
}

function startTimeout({ title, word }: CompanionKind, timeoutMs: number): OmnikvError {
  const message = `${title} did not start within ${timeoutMs} ms`;
  return new OmnikvError('OMNIKV_START_TIMEOUT', message, { suggestions: [omnikv`logs ${word}`] });
}

/** Sends SIGTERM, and SIGKILL if the process has not exited after `timeoutMs`. */
export async function stopCompanion(
  record: ProcessIdentity,
  timeoutMs = SHUTDOWN_GRACE_MS + EXIT_MARGIN_MS,
): Promise<StopOutcome> {
  await signalProcess(record, 'SIGTERM');
  await signalProcess(record, 'SIGCONT');
  const isGone = await waitUntilGone(record, timeoutMs);
  if (!isGone) await killProcesses([record]);
  return isGone ? 'stopped' : 'killed';
}
