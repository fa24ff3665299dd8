/**
 * Resolves `leader>followers`, `2-others` or `1,2/3` to the directed links that they currently
 * mean.
 */

import { OTHERS } from '../../core/admin/nodes/fault-names.ts';
import {
  linksOfSpec,
  linksOfSplit,
  parseGroups,
  parseLinkSpecs,
  uniqueLinks,
  type DirectedLink,
  type LinkSpec,
} from './link-spec.ts';
import { resolveSelectors } from '../../core/admin/nodes/selectors.ts';
import type { ManagedCluster } from '../../core/admin/nodes/managed-cluster.ts';

/**
 * Throws `OMNIKV_USAGE`, `OMNIKV_UNKNOWN_NODE`, `OMNIKV_NOT_HERE` for a node on another host, or
 * `OMNIKV_NO_QUORUM` if a selector needs a leader and there is none.
 */
export async function resolveLinks(
  cluster: ManagedCluster,
  texts: readonly string[],
): Promise<readonly DirectedLink[]> {
  if (texts.some((text) => text.includes('/'))) return await resolveSplit(cluster, texts);
  // Reject syntax errors before contacting any node.
  const specs = parseLinkSpecs(texts);
  const links: DirectedLink[] = [];
  for (const spec of specs) links.push(...(await resolveSpec(cluster, spec)));
  return uniqueLinks(links);
}

async function resolveSpec(
  cluster: ManagedCluster,
  spec: LinkSpec,
): Promise<readonly DirectedLink[]> {
  if (spec.left === OTHERS) {
    const right = await resolveSide(cluster, spec.right);
    return linksOfSpec(spec, without(cluster, right), right);
  }
  const left = await resolveSide(cluster, spec.left);
  const rest = without(cluster, left);
  if (spec.right === OTHERS) return linksOfSpec(spec, left, rest);
  // In `1-random`, the random node must not be node 1 itself.
  const isRandom = spec.right === 'random' && rest.length > 0;
  const others = isRandom ? { ...cluster, pids: rest } : cluster;
  const right = await resolveSide(others, spec.right);
  // The leader is among the followers only if an election fell between the two lookups.
  const areRoles = [spec.left, spec.right].sort().join() === 'followers,leader';
  if (areRoles && left.some((pid) => right.includes(pid))) return await resolveSpec(cluster, spec);
  return linksOfSpec(spec, left, right);
}

function without({ pids }: ManagedCluster, named: readonly number[]): readonly number[] {
  return pids.filter((pid) => !named.includes(pid));
}

async function resolveSide(cluster: ManagedCluster, side: string): Promise<readonly number[]> {
  return await resolveSelectors(cluster, { selectors: [side], fallback: 'all' });
}

/** The arguments are joined first, because the user may put spaces around the `/`. */
async function resolveSplit(
  cluster: ManagedCluster,
  texts: readonly string[],
): Promise<readonly DirectedLink[]> {
  const groups: (readonly number[])[] = [];
  for (const group of parseGroups(texts.join(' '))) {
    groups.push(await resolveSide(cluster, group));
  }
  return linksOfSplit(groups);
}
