/**
 * Suspends nodes with SIGSTOP. They keep their memory, their data lock and their sockets.
 *
 * To its peers, a paused node is simply silent. When it resumes, its view of the cluster may be far
 * out of date (S3). Either all of the given nodes are paused, or none.
 */

import { recoverNodes } from '../../base/advice/index.ts';
import { OmnikvError } from '../../base/errors.ts';
import { withCliLock } from '../directory/cli-lock.ts';
import type { OnStep } from '../../admin/nodes/managed-cluster.ts';
import type { Cluster } from '../directory/cluster-handle.ts';
import {
  HUNG_DISK_ADVICE,
  inspectNode,
  isLive,
  signalProcess,
  waitUntilGone,
  waitUntilStopped,
  type LiveProcess,
} from './node-process.ts';
import { staleSignalError } from './stop-nodes.ts';

export interface PauseOptions {
  /** Node ids. The caller has already resolved selectors such as `leader`. */
  readonly pids: readonly number[];
  readonly onStep?: OnStep | undefined;
}

export interface PausedNode {
  readonly pid: number;
  readonly osPid: number;
  readonly outcome: 'paused' | 'alreadyPaused';
}

export interface PauseReport {
  readonly nodes: readonly PausedNode[];
}

/** SIGSTOP takes effect only once no thread of the process is inside a disk operation. */
const STOP_TIMEOUT_MS = 5_000;

/** Resolves when the processes are suspended. Throws `OMNIKV_NODE_DOWN`. */
export async function pauseNodes(cluster: Cluster, options: PauseOptions): Promise<PauseReport> {
  return await withCliLock(cluster, { ...options, anyUser: true }, async () => {
    const found: (readonly [number, LiveProcess])[] = [];
    for (const pid of options.pids) found.push([pid, await findLive(cluster, pid)]);
    const nodes: PausedNode[] = [];
    for (const [pid, process] of found) {
      const { osPid, kind } = process;
      try {
        if (kind !== 'paused') await stop(pid, process);
      } catch (error) {
        for (const [, other] of found) {
          if (other.kind !== 'paused') await signalProcess(other.identity, 'SIGCONT');
        }
        throw error;
      }
      const outcome = kind === 'paused' ? 'alreadyPaused' : 'paused';
      options.onStep?.(
        `node ${pid} ${kind === 'paused' ? 'is paused' : 'paused'} (process ${osPid})`,
      );
      nodes.push({ pid, osPid, outcome });
    }
    return { nodes };
  });
}

async function findLive(cluster: Cluster, pid: number): Promise<LiveProcess> {
  const process = await inspectNode(cluster, pid);
  if (isLive(process)) return process;
  if (process.kind === 'stale') throw staleSignalError(pid, process.problem);
  throw isDown(pid, 'it is not running');
}

async function stop(pid: number, { identity, osPid }: LiveProcess): Promise<void> {
  await signalProcess(identity, 'SIGSTOP');
  if (await waitUntilStopped(identity, STOP_TIMEOUT_MS)) return;
  if (await waitUntilGone(identity, 0)) throw isDown(pid, 'it has just exited');
  throw new OmnikvError(
    'OMNIKV_IO',
    `node ${pid} (process ${osPid}) is still running after SIGSTOP: it is waiting for a disk`,
    { suggestions: [HUNG_DISK_ADVICE] },
  );
}

function isDown(pid: number, why: string): OmnikvError {
  return new OmnikvError('OMNIKV_NODE_DOWN', `node ${pid} cannot be paused: ${why}`, {
    suggestions: [recoverNodes(pid)],
  });
}
