/**
 * Reads the faults that the lab's commands have injected into `run/links.json`, and tells the nodes
 * to do the same. Reading works even if no node is running.
 */

import { OmnikvError } from '../../base/errors.ts';
import { epochMs } from '../../base/platform/node/real-time.ts';
import type { Client } from '../../client/index.ts';
import type { LinksFile } from '../../config/links-file.ts';
import type { NodeDiskFault } from '../../store/wire/disk-fault.ts';
import type { DirectedFault } from '../../store/wire/link-fault.ts';
import type { ManagedCluster } from './managed-cluster.ts';

/** A live node that did not confirm the change. */
export interface UnreachedNode {
  readonly pid: number;
  readonly problem: string;
  /** A paused node applies the change when it is resumed. */
  readonly isPaused?: boolean;
}

const RELOAD_TIMEOUT_MS = 1_000;

/** Returns the link faults in effect on this host. */
export function linkFaultsOf(cluster: ManagedCluster): readonly DirectedFault[] {
  return withoutExpired(cluster.readLinks(), epochMs()).faults;
}

/** Returns the disk faults in effect on this host. */
export function diskFaultsOf(cluster: ManagedCluster): readonly NodeDiskFault[] {
  const { disks } = withoutExpired(cluster.readLinks(), epochMs());
  return disks.filter(({ pid }) => cluster.pids.includes(pid));
}

export function withoutExpired(file: LinksFile, nowEpochMs: number): LinksFile {
  const isLive = (fault: { readonly expiresAtEpochMs: number | undefined }): boolean =>
    (fault.expiresAtEpochMs ?? Infinity) > nowEpochMs;
  return { ...file, faults: file.faults.filter(isLive), disks: file.disks.filter(isLive) };
}

/**
 * Tells the running and starting nodes among `pids` to reload their faults. Returns the nodes
 * that did not confirm, including paused ones.
 */
export async function tellNodes(
  cluster: ManagedCluster,
  pids: readonly number[],
): Promise<readonly UnreachedNode[]> {
  const states = await Promise.all(pids.map(cluster.stateOf));
  const live = pids.filter((_, at) => states[at] === 'running' || states[at] === 'starting');
  const paused = pids.filter((_, at) => states[at] === 'paused');
  const unreached = paused.map((pid) => ({ pid, problem: 'it is paused', isPaused: true }));
  // A cluster that never ran has no socket directory to connect through.
  if (live.length === 0) return unreached;
  const client = await cluster.connect();
  try {
    const problems = await Promise.all(live.map(async (pid) => await tell(client, pid)));
    return [...unreached, ...problems.flat()].sort((a, b) => a.pid - b.pid);
  } finally {
    client.close();
  }
}

async function tell(client: Client, pid: number): Promise<readonly UnreachedNode[]> {
  try {
    await client.send({ kind: 'reloadFaults' }, { node: pid, deadlineMs: RELOAD_TIMEOUT_MS });
    return [];
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
    return [{ pid, problem: error.message }];
  }
}
