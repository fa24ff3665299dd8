/**
 * Breaks links between nodes and heals them: changes `run/links.json`, then tells the nodes.
 *
 * The file is what counts, written before any node hears of it: a node that does not answer reads it
 * when it starts or goes on, and a command that is killed leaves the old faults or the new ones.
 */

import type { Client } from '../../client/index.js';
import { OmnikvError } from '../../errors.js';
import { epochMs } from '../../platform/node/real-time.js';
import type { DirectedFault } from '../../wire/link-fault.js';
import {
  faultsOf,
  withFaults,
  withoutExpired,
  withoutFaults,
  withResets,
  type LinkChange,
} from './link-changes.js';
import type { DirectedLink } from './link-spec.js';
import type { ManagedCluster, OnStep } from '../nodes/managed-cluster.js';
import type { LinksFile } from '../../config/links-file.js';

export interface BreakLinksOptions {
  readonly links: readonly DirectedLink[];
  readonly change: LinkChange;
  /** Undefined: until they are healed. */
  readonly durationMs?: number | undefined;
  /** Closes the connections as well, so that the nodes notice. */
  readonly isReset?: boolean | undefined;
  /** What was wrong before: heals it first. Default: it stays. */
  readonly before?: 'healed' | 'kept' | undefined;
  readonly onStep?: OnStep | undefined;
}

export interface HealLinksOptions {
  /** Default: all. */
  readonly links?: readonly DirectedLink[] | undefined;
  readonly onStep?: OnStep | undefined;
}

/** A node that is there and did not take the change up. */
export interface UnreachedNode {
  readonly pid: number;
  readonly problem: string;
}

export interface LinksReport {
  /** The directions that were broken, as they are now, or healed, as they were. */
  readonly changed: readonly DirectedFault[];
  /** Everything that is wrong now. */
  readonly faults: readonly DirectedFault[];
  readonly unreached: readonly UnreachedNode[];
}

const RELOAD_TIMEOUT_MS = 1_000;

/** What is wrong with the links now, also while no node runs. */
export function linkFaultsOf(cluster: ManagedCluster): readonly DirectedFault[] {
  return withoutExpired(cluster.readLinks(), epochMs()).faults;
}

export async function breakLinks(
  cluster: ManagedCluster,
  options: BreakLinksOptions,
): Promise<LinksReport> {
  const { links, change, durationMs } = options;
  const { after } = await changeLinksFile(cluster, options, (file, nowEpochMs) => {
    const expiresAtEpochMs = durationMs === undefined ? undefined : nowEpochMs + durationMs;
    const base = options.before === 'healed' ? withoutFaults(file, undefined) : file;
    const broken = withFaults(base, { links, change, expiresAtEpochMs });
    return options.isReset === true ? withResets(broken, links) : broken;
  });
  const unreached = await tellNodes(cluster, cluster.pids);
  return { changed: faultsOf(after, links), faults: after.faults, unreached };
}

/**
 * Idempotent (U7). The nodes are told even if the file had no fault: one of them may have missed a
 * change.
 */
export async function healLinks(
  cluster: ManagedCluster,
  options: HealLinksOptions,
): Promise<LinksReport> {
  const { links } = options;
  const { before, after } = await changeLinksFile(cluster, options, (file) =>
    withoutFaults(file, links),
  );
  const changed = links === undefined ? before.faults : faultsOf(before, links);
  const unreached = await tellNodes(cluster, cluster.pids);
  return { changed, faults: after.faults, unreached };
}

async function changeLinksFile(
  cluster: ManagedCluster,
  options: { readonly onStep?: OnStep | undefined },
  change: (file: LinksFile, nowEpochMs: number) => LinksFile,
): Promise<{ readonly before: LinksFile; readonly after: LinksFile }> {
  let changed!: { readonly before: LinksFile; readonly after: LinksFile };
  await cluster.updateLinks((file) => {
    const nowEpochMs = epochMs();
    const before = withoutExpired(file, nowEpochMs);
    changed = { before, after: change(before, nowEpochMs) };
    return changed.after;
  }, options.onStep);
  return changed;
}

/** Tells the running nodes among `pids` to reload the link faults. */
export async function tellNodes(
  cluster: ManagedCluster,
  pids: readonly number[],
): Promise<readonly UnreachedNode[]> {
  const states = await Promise.all(pids.map(cluster.stateOf));
  const live = pids.filter((_, at) => states[at] === 'running' || states[at] === 'starting');
  const paused = pids.filter((_, at) => states[at] === 'paused');
  const unreached = paused.map((pid) => ({ pid, problem: 'it is paused' }));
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
