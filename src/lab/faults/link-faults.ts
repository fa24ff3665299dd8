/**
 * Injects and heals link faults by updating `run/links.json` and then notifying the nodes.
 *
 * The file is the source of truth and is written first. A node that misses the notification reads
 * it when it starts or resumes, and a killed command leaves either the old or the new faults.
 */

import { showLogs } from '../../core/base/advice/index.ts';
import { OmnikvError } from '../../core/base/errors.ts';
import { epochMs } from '../../core/base/platform/node/real-time.ts';
import type { DirectedFault } from '../../core/store/wire/link-fault.ts';
import {
  faultsOf,
  withFaults,
  withoutFaults,
  withResets,
  type LinkChange,
} from './link-changes.ts';
import type { DirectedLink } from './link-spec.ts';
import {
  tellNodes,
  withoutExpired,
  type UnreachedNode,
} from '../../core/admin/nodes/injected-faults.ts';
import type { ManagedCluster, OnStep } from '../../core/admin/nodes/managed-cluster.ts';
import type { LinksFile } from '../../core/config/links-file.ts';

export interface BreakLinksOptions {
  readonly links: readonly DirectedLink[];
  readonly change: LinkChange;
  /** If undefined, the faults last until they are healed. */
  readonly durationMs?: number | undefined;
  /** Also closes the connections, so that the nodes notice immediately. */
  readonly isReset?: boolean | undefined;
  /** Whether all existing faults are healed first. Default: `kept`. */
  readonly before?: 'healed' | 'kept' | undefined;
  readonly onStep?: OnStep | undefined;
}

export interface HealLinksOptions {
  /** Default: all. */
  readonly links?: readonly DirectedLink[] | undefined;
  readonly onStep?: OnStep | undefined;
}

export interface LinksReport {
  /** The faults that were injected, or the faults that were healed. */
  readonly changed: readonly DirectedFault[];
  /** All faults that are in effect on this host after the change. */
  readonly faults: readonly DirectedFault[];
  readonly unreached: readonly UnreachedNode[];
}

/** A node on a busy machine can miss a few of the timeouts of `tellNodes`. */
const MAX_INJECTIONS = 5;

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
 * Healing is idempotent (U7). The nodes are notified even if the file had no fault, because one of
 * them may have missed an earlier change.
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

/**
 * Injects a fault until each running node among `pids` has confirmed it, for a caller that would be
 * misled by a fault without effect. Each attempt starts the fault's duration anew. Throws
 * `OMNIKV_UNREACHABLE`.
 */
export async function injectConfirmed(
  pids: readonly number[],
  inject: () => Promise<Pick<LinksReport, 'unreached'>>,
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const { unreached } = await inject();
    const node = unreached.find(({ pid, isPaused }) => pids.includes(pid) && isPaused !== true);
    if (node === undefined) return;
    if (attempt < MAX_INJECTIONS) continue;
    const message = `node ${node.pid} has not applied the fault: ${node.problem}`;
    throw new OmnikvError('OMNIKV_UNREACHABLE', message, {
      suggestions: [showLogs(node.pid)],
    });
  }
}

/** Applies `change` to the stored faults that have not expired. */
export async function changeLinksFile(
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
