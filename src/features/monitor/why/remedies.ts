/**
 * Computes the smallest sets of actions (recover, resume, heal) that let some node reach a quorum.
 * The computation is pure and exact.
 *
 * For a given node, the cost of reaching one peer (the peer and the link to it) is independent of
 * the other peers. Its smallest set therefore consists of its cheapest peers, and no search over
 * subsets is needed. The result is the minimum over all nodes.
 */

import {
  quorumSize,
  type ClusterOverview,
  type NodeOverview,
} from '../../../core/admin/status/cluster-overview.ts';
import { isStalled } from '../../../core/admin/status/symptoms.ts';

export type Remedy =
  | { readonly kind: 'recover' | 'resume'; readonly pid: number }
  /** Heals both directions of a link. `a` is the lower pid. */
  | { readonly kind: 'heal'; readonly a: number; readonly b: number };

export interface RemedySet {
  readonly remedies: readonly Remedy[];
  /** The node that reaches a quorum once the remedies are applied. */
  readonly pid: number;
  readonly reached: number;
}

export interface SmallestRemedies {
  readonly sets: readonly RemedySet[];
  /** True if the list was truncated: more sets of the same size exist. */
  readonly isCut: boolean;
}

/** Returns no sets if some node already reaches a quorum, or if no known action would help. */
export function smallestRemedies(overview: ClusterOverview, maxSets: number): SmallestRemedies {
  const options = overview.nodes.flatMap((node) => {
    const option = optionOf(overview, node);
    return option === undefined ? [] : [option];
  });
  const size = Math.min(...options.map((option) => option.size));
  if (size === 0 || options.length === 0) return { sets: [], isCut: false };
  const found = new Map<string, RemedySet>();
  for (const option of options.filter((candidate) => candidate.size === size)) {
    for (const remedies of setsOf(option)) {
      const key = remedies.map(keyOf).sort().join(' ');
      const set = { remedies: remedies.sort(byKind), pid: option.pid, reached: option.reached };
      if (!found.has(key)) found.set(key, set);
      if (found.size > maxSets) break;
    }
  }
  const sorted = [...found].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, set]) => set);
  return { sets: sorted.slice(0, maxSets), isCut: sorted.length > maxSets };
}

interface Option {
  readonly pid: number;
  readonly size: number;
  readonly reached: number;
  readonly own: readonly Remedy[];
  /** The actions needed to reach each usable peer, cheapest peer first. */
  readonly peers: readonly (readonly Remedy[])[];
  readonly peersNeeded: number;
}

function optionOf(overview: ClusterOverview, node: NodeOverview): Option | undefined {
  const own = remediesOfNode(node);
  if (own === undefined) return undefined;
  const peers = overview.nodes
    .filter((peer) => peer.pid !== node.pid)
    .flatMap((peer) => {
      const needs = remediesOfPeer(overview, node, peer);
      return needs === undefined ? [] : [needs];
    })
    .sort((a, b) => a.length - b.length);
  const peersNeeded = quorumSize(overview) - 1;
  if (peers.length < peersNeeded) return undefined;
  const cheapest = peers.slice(0, peersNeeded);
  const size = own.length + cheapest.reduce((sum, remedies) => sum + remedies.length, 0);
  const free = peers.filter((remedies) => remedies.length === 0).length;
  const reached = Math.max(quorumSize(overview), free + 1);
  return { pid: node.pid, size, reached, own, peers, peersNeeded };
}

/** Returns the actions that make the node run, or undefined if no command can. */
function remediesOfNode(node: NodeOverview): readonly Remedy[] | undefined {
  const { pid, state, hasData } = node;
  if (isStalled(node.symptoms)) return undefined;
  switch (state) {
    case 'running':
    case 'starting':
      return [];
    case 'down':
      return hasData ? [{ kind: 'recover', pid }] : undefined;
    case 'paused':
      return [{ kind: 'resume', pid }];
    case 'stale':
    case 'unreachable':
      return undefined;
  }
}

function remediesOfPeer(
  overview: ClusterOverview,
  node: NodeOverview,
  peer: NodeOverview,
): readonly Remedy[] | undefined {
  const own = remediesOfNode(peer);
  if (own === undefined) return undefined;
  if (node.reaches.includes(peer.pid) || peer.reaches.includes(node.pid)) return own;
  const between = overview.links.filter(({ from, to }) => {
    return (from === node.pid && to === peer.pid) || (from === peer.pid && to === node.pid);
  });
  const [a, b] = [Math.min(node.pid, peer.pid), Math.max(node.pid, peer.pid)];
  // A fault other than a cut is blamed only if both nodes run and still no heartbeat gets through.
  const isFaulty = between.some(({ fault, areEndsUp }) => fault && (fault.isCut || areEndsUp));
  if (isFaulty) return [...own, { kind: 'heal', a, b }];
  // No fault is injected. A node that comes back will connect, but if both nodes are running and
  // still not connected, no known action helps.
  return between.some(({ areEndsUp }) => areEndsUp) ? undefined : own;
}

/** Yields the actions for every cheapest choice of `peersNeeded` peers. */
function* setsOf({ own, peers, peersNeeded }: Option): Generator<Remedy[]> {
  const limit = peers[peersNeeded - 1]?.length ?? 0;
  const cheaper = peers.filter((remedies) => remedies.length < limit);
  const equal = peers.filter((remedies) => remedies.length === limit);
  if (limit === 0) yield [...own];
  else {
    for (const chosen of choose(equal, peersNeeded - cheaper.length)) {
      yield [...own, ...cheaper.flat(), ...chosen.flat()];
    }
  }
}

function* choose<T>(items: readonly T[], count: number): Generator<readonly T[]> {
  if (count === 0) yield [];
  else {
    for (const [index, item] of items.entries()) {
      for (const rest of choose(items.slice(index + 1), count - 1)) yield [item, ...rest];
    }
  }
}

function keyOf(remedy: Remedy): string {
  return remedy.kind === 'heal' ? `heal ${remedy.a}-${remedy.b}` : `${remedy.kind} ${remedy.pid}`;
}

/** Sorts node actions before link actions, the order in which the user should run them. */
function byKind(a: Remedy, b: Remedy): number {
  return Number(a.kind === 'heal') - Number(b.kind === 'heal');
}
