/**
 * Injects and heals disk faults. They share `run/links.json` with the link faults, and reach the
 * nodes in the same way. A disk has one fault and one expiry time, and a command replaces both.
 */

import type { DiskFault, NodeDiskFault } from '../../core/store/wire/disk-fault.ts';
import type { ManagedCluster, OnStep } from '../../core/admin/nodes/managed-cluster.ts';
import { changeLinksFile, type LinksReport } from './link-faults.ts';
import { tellNodes, type UnreachedNode } from '../../core/admin/nodes/injected-faults.ts';

export interface BreakDisksOptions {
  readonly pids: readonly number[];
  readonly fault: DiskFault;
  /** If undefined, the faults last until they are healed. */
  readonly durationMs?: number | undefined;
  readonly onStep?: OnStep | undefined;
}

export interface HealDisksOptions {
  readonly pids: readonly number[];
  readonly onStep?: OnStep | undefined;
}

export interface DisksReport {
  /** The faults that were injected, or the faults that were healed. */
  readonly changed: readonly NodeDiskFault[];
  /** All disk faults that are in effect on this host after the change. */
  readonly faults: readonly NodeDiskFault[];
  readonly unreached: readonly UnreachedNode[];
}

/** The result of healing all links and all disks. */
export interface HealAllReport extends LinksReport {
  readonly healedDisks: readonly NodeDiskFault[];
}

export async function breakDisks(
  cluster: ManagedCluster,
  options: BreakDisksOptions,
): Promise<DisksReport> {
  const { pids, fault, durationMs } = options;
  const { after } = await changeLinksFile(cluster, options, (file, nowEpochMs) => {
    const expiresAtEpochMs = durationMs === undefined ? undefined : nowEpochMs + durationMs;
    const added = pids.map((pid) => ({ pid, fault, expiresAtEpochMs }));
    const disks = [...withoutNodes(file.disks, pids), ...added].sort((a, b) => a.pid - b.pid);
    return { ...file, disks };
  });
  const unreached = await tellNodes(cluster, pids);
  const faults = ofNodes(after.disks, cluster.pids);
  return { changed: ofNodes(after.disks, pids), faults, unreached };
}

/** Healing is idempotent (U7). The nodes are always notified, as they may have missed a change. */
export async function healDisks(
  cluster: ManagedCluster,
  options: HealDisksOptions,
): Promise<DisksReport> {
  const { pids } = options;
  const { before, after } = await changeLinksFile(cluster, options, (file) => {
    return { ...file, disks: withoutNodes(file.disks, pids) };
  });
  const unreached = await tellNodes(cluster, pids);
  const faults = ofNodes(after.disks, cluster.pids);
  return { changed: ofNodes(before.disks, pids), faults, unreached };
}

/** Heals all links and all disks in one change of the file. */
export async function healAll(
  cluster: ManagedCluster,
  options: { readonly onStep?: OnStep | undefined },
): Promise<HealAllReport> {
  const { before } = await changeLinksFile(cluster, options, (file) => {
    return { ...file, faults: [], disks: [] };
  });
  const unreached = await tellNodes(cluster, cluster.pids);
  const healedDisks = ofNodes(before.disks, cluster.pids);
  return { changed: before.faults, faults: [], healedDisks, unreached };
}

function ofNodes(disks: readonly NodeDiskFault[], pids: readonly number[]): NodeDiskFault[] {
  return disks.filter(({ pid }) => pids.includes(pid));
}

function withoutNodes(disks: readonly NodeDiskFault[], pids: readonly number[]): NodeDiskFault[] {
  return disks.filter(({ pid }) => !pids.includes(pid));
}
