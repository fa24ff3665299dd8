/**
 * Classifies the leadership of a cluster. This module is pure; describe-diagnosis.ts has the wording.
 *
 * The first matching row of this table gives the diagnosis. Its conditions are who claims to lead,
 * and which nodes are connected to a quorum. Candidates are the other nodes that could take over.
 *
 * | leader                        | quorum-connected     | diagnosis                             |
 * |-------------------------------|----------------------|---------------------------------------|
 * | a node with its quorum        |                      | leads                                 |
 * | (any)                         | all nodes are down   | stopped                               |
 * | (any)                         | too few are reached  | tooFewReached                         |
 * | (any)                         | too few nodes run    | tooFewRun                             |
 * | a node, not serving yet       | that node            | takingOver                            |
 * | a node without its quorum     | some, or none        | leaderWithoutQuorum, with candidates  |
 * | none                          | some, or none        | noLeader, with candidates             |
 */

import {
  canStore,
  candidatesOf,
  claimantOf,
  nodeIn,
  quorumSize,
  type ClusterOverview,
  type NodeOverview,
} from '../status/cluster-overview.ts';

export type Diagnosis =
  | { readonly kind: 'leads'; readonly pid: number; readonly n: number | undefined }
  | { readonly kind: 'stopped' }
  | {
      readonly kind: 'tooFewRun';
      readonly running: number;
      readonly of: number;
      readonly needed: number;
      readonly paused: readonly number[];
    }
  /** The nodes on other hosts that do not answer may be running, and may even have a leader. */
  | {
      readonly kind: 'tooFewReached';
      readonly of: number;
      readonly needed: number;
      readonly running: number;
      readonly unreachable: readonly number[];
    }
  | { readonly kind: 'takingOver'; readonly pid: number; readonly n: number | undefined }
  | {
      readonly kind: 'leaderWithoutQuorum';
      readonly pid: number;
      readonly n: number | undefined;
      readonly candidates: readonly number[];
    }
  | {
      readonly kind: 'noLeader';
      readonly candidates: readonly number[];
      readonly needed: number;
      readonly runsWhole: boolean;
    };

export function diagnose(overview: ClusterOverview): Diagnosis {
  const leader = nodeIn(overview, overview.leader);
  if (leader?.isQuorumConnected === true)
    return { kind: 'leads', pid: leader.pid, n: leader.ballot?.n };
  const { nodes } = overview;
  const running = nodes.filter((node) => node.state === 'running').length;
  const needed = quorumSize(overview);
  const paused = pidsOf(nodes.filter((node) => node.state === 'paused'));
  if (nodes.every((node) => node.state === 'down')) return { kind: 'stopped' };
  const unreachable = pidsOf(nodes.filter((node) => node.state === 'unreachable'));
  if (running < needed && unreachable.length > 0) {
    return { kind: 'tooFewReached', running, of: nodes.length, needed, unreachable };
  }
  if (running < needed) return { kind: 'tooFewRun', running, of: nodes.length, needed, paused };
  const claimant = leader ?? claimantOf(overview);
  const candidates = pidsOf(candidatesOf(overview)).filter((pid) => pid !== claimant?.pid);
  if (claimant === undefined) {
    return { kind: 'noLeader', candidates, needed, runsWhole: running === nodes.length };
  }
  const { pid, ballot } = claimant;
  if (claimant.isQuorumConnected) return { kind: 'takingOver', pid, n: ballot?.n };
  return { kind: 'leaderWithoutQuorum', pid, n: ballot?.n, candidates };
}

/**
 * Names the cut links as `cut` and `heal` accept them: `1-3` for both directions, `1>3` for one.
 */
export function cutLinks(overview: ClusterOverview): readonly string[] {
  return linkNames(overview.links.filter((link) => link.fault?.isCut === true));
}

/** Names links, merging the two directions `1>3` and `3>1` into `1-3`. */
export function linkNames(links: readonly { from: number; to: number }[]): readonly string[] {
  const has = (from: number, to: number) => links.some((at) => at.from === from && at.to === to);
  return links.flatMap(({ from, to }) => {
    if (!has(to, from)) return [`${from}>${to}`];
    return from < to ? [`${from}-${to}`] : [];
  });
}

function pidsOf(nodes: readonly NodeOverview[]): readonly number[] {
  return nodes.map((node) => node.pid);
}

/** How many arbitrary nodes may fail, with the links as they are, before no node can lead. */
export function spareNodes(overview: ClusterOverview): number {
  const needed = quorumSize(overview);
  const failed = pidsOf(overview.nodes.filter((at) => !canStore(at)));
  const nodes = overview.nodes.filter((node) => node.isAnswering && !failed.includes(node.pid));
  const canLead = (gone: readonly number[]) =>
    nodes.some(({ pid, reaches }) => {
      const heard = reaches.filter((peer) => ![...gone, ...failed].includes(peer)).length;
      return !gone.includes(pid) && heard + 1 >= needed;
    });
  const survivesAny = (count: number, gone: readonly number[] = [], from = 0): boolean => {
    if (gone.length === count) return canLead(gone);
    const rest = nodes.slice(from);
    return rest.every(({ pid }, index) => survivesAny(count, [...gone, pid], from + index + 1));
  };
  let count = 0;
  while (count < nodes.length && survivesAny(count + 1)) count += 1;
  return canLead([]) ? count : 0;
}
