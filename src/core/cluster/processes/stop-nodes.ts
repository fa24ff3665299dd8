/**
 * Stops nodes, either gracefully or with SIGKILL to simulate a crash.
 *
 * A node that is already down is not an error. The cluster's command lock (`run/cli.lock`) is held
 * while sending signals and removing the files in `run/` that name the processes, but not while a
 * graceful stop waits for the nodes to exit (S8).
 */

import { OmnikvError } from '../../base/errors.ts';
import { SHUTDOWN_GRACE_MS } from '../../base/limits.ts';
import { withCliLock } from '../directory/cli-lock.ts';
import type { OnStep } from '../../admin/nodes/managed-cluster.ts';
import type { Cluster } from '../directory/cluster-handle.ts';
import {
  forgetProcess,
  HUNG_DISK_ADVICE,
  inspectNode,
  isLive,
  signalProcess,
  STALE_ADVICE,
  waitUntilGone,
  type LiveProcess,
} from './node-process.ts';
import type { ProcessIdentity } from '../../base/platform/ports/processes.ts';

export interface StopOptions {
  /** Node ids. The caller has already resolved selectors such as `leader`. */
  readonly pids: readonly number[];
  /** How long `stopNodes` waits before SIGKILL. Default: slightly more than SHUTDOWN_GRACE_MS. */
  readonly timeoutMs?: number | undefined;
  readonly onStep?: OnStep | undefined;
  /**
   * Set if the nodes will be restarted. On a full disk, the call then fails without stopping them.
   */
  readonly needsSpace?: boolean | undefined;
  /** Called before the first signal is sent. */
  readonly onStopping?: (() => void) | undefined;
}

export interface StoppedNode {
  readonly pid: number;
  readonly outcome: 'stopped' | 'killed' | 'alreadyDown';
}

export interface StopReport {
  readonly nodes: readonly StoppedNode[];
}

interface Target {
  readonly pid: number;
  readonly process: LiveProcess;
}

/** Extra time, so that a node that exits at the very end of its grace period is not killed. */
const EXIT_MARGIN_MS = 250;
/** How long to wait after SIGKILL. Only a hung disk keeps a process alive that long. */
const KILL_TIMEOUT_MS = 5_000;

/** Sends SIGTERM, and SIGKILL if a node is still alive after the grace period (S1). */
export async function stopNodes(cluster: Cluster, options: StopOptions): Promise<StopReport> {
  const onStep = options.onStep ?? (() => undefined);
  const targets = await withCliLock(cluster, { ...options, anyUser: true }, async () => {
    const found = await findTargets(cluster, options);
    options.onStopping?.();
    for (const { pid, process } of found) {
      onStep(`stopping node ${pid} (process ${process.osPid})`);
      await signalProcess(process.identity, 'SIGTERM');
      // A paused process handles SIGTERM only after it resumes. Always send SIGCONT: a process that
      // is just being paused may still appear to run, and the signal is harmless to a running one.
      await signalProcess(process.identity, 'SIGCONT');
    }
    return found;
  });
  const graceMs = options.timeoutMs ?? SHUTDOWN_GRACE_MS + EXIT_MARGIN_MS;
  const outcomes = await Promise.all(
    targets.map(async (target) => {
      const isGone = await waitUntilGone(target.process.identity, graceMs);
      if (isGone) onStep(`node ${target.pid} stopped`);
      return { target, isGone };
    }),
  );
  const hanging = outcomes.filter((outcome) => !outcome.isGone).map((outcome) => outcome.target);
  await withCliLock(cluster, { ...options, anyUser: true }, async () => {
    for (const { pid } of hanging) onStep(`node ${pid} did not stop in time and was killed`);
    await killProcesses(hanging.map(({ process }) => process.identity));
    for (const { pid, process } of targets) forgetProcess(cluster, pid, process.osPid);
  });
  return report(options, (pid) => {
    if (hanging.some((target) => target.pid === pid)) return 'killed';
    return targets.some((target) => target.pid === pid) ? 'stopped' : 'alreadyDown';
  });
}

/** Sends SIGKILL to the nodes, and resolves when their processes are gone. */
export async function crashNodes(cluster: Cluster, options: StopOptions): Promise<StopReport> {
  const onStep = options.onStep ?? (() => undefined);
  return await withCliLock(cluster, { ...options, anyUser: true }, async () => {
    const targets = await findTargets(cluster, options);
    await killProcesses(targets.map(({ process }) => process.identity));
    for (const { pid, process } of targets) {
      forgetProcess(cluster, pid, process.osPid);
      onStep(`node ${pid} killed (process ${process.osPid})`);
    }
    return report(options, (pid) =>
      targets.some((target) => target.pid === pid) ? 'killed' : 'alreadyDown',
    );
  });
}

async function findTargets(cluster: Cluster, options: StopOptions): Promise<readonly Target[]> {
  const targets: Target[] = [];
  for (const pid of options.pids) {
    const process = await inspectNode(cluster, pid);
    if (isLive(process)) targets.push({ pid, process });
    else if (process.kind === 'stale') throw staleSignalError(pid, process.problem);
    else options.onStep?.(`node ${pid} was already down`);
  }
  return targets;
}

/** Sends SIGKILL, and resolves when the processes are gone. Throws `OMNIKV_IO` if one stays. */
export async function killProcesses(identities: readonly ProcessIdentity[]): Promise<void> {
  await Promise.all(identities.map((identity) => signalProcess(identity, 'SIGKILL')));
  for (const identity of identities) {
    if (await waitUntilGone(identity, KILL_TIMEOUT_MS)) continue;
    const message = `process ${identity.osPid} was killed but has not exited: it is waiting for a disk`;
    throw new OmnikvError('OMNIKV_IO', message, { suggestions: [HUNG_DISK_ADVICE] });
  }
}

export function staleSignalError(pid: number, problem: string): OmnikvError {
  return new OmnikvError('OMNIKV_IDENTITY_MISMATCH', `node ${pid} was not signalled: ${problem}`, {
    suggestions: STALE_ADVICE,
  });
}

function report(
  options: StopOptions,
  outcomeOf: (pid: number) => StoppedNode['outcome'],
): StopReport {
  return { nodes: options.pids.map((pid) => ({ pid, outcome: outcomeOf(pid) })) };
}
