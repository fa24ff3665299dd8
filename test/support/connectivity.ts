/** What stays connected after cuts: which nodes can lead, and which can make progress. */

import { cutUnless, type CutLink } from '../../src/lab/simulator/network/partitions.ts';

/** Everything but the links inside `core` is cut both ways. */
export function allBut(pids: readonly number[], core: readonly number[]): readonly CutLink[] {
  const members = new Set(core);
  return cutUnless(pids, (a, b) => members.has(a) && members.has(b));
}

export function majority(pids: readonly number[]): number {
  return (pids.length >> 1) + 1;
}

/** The nodes that reach a quorum, themselves included: one of them can lead. */
export function quorumConnectedNodes(
  pids: readonly number[],
  cuts: readonly CutLink[],
  quorumSize = majority(pids),
): readonly number[] {
  const reaches = reachability(cuts);
  return pids.filter((pid) => pids.filter((other) => reaches(pid, other)).length >= quorumSize);
}

/**
 * The largest fully connected set of nodes, or the first if there are several. Undefined if it is
 * not a quorum.
 */
export function quorumConnectedCore(
  pids: readonly number[],
  cuts: readonly CutLink[],
  quorumSize = majority(pids),
): readonly number[] | undefined {
  const reaches = reachability(cuts);
  let best: readonly number[] = [];
  const grow = (core: readonly number[], rest: readonly number[]): void => {
    if (core.length > best.length) best = core;
    for (const [i, pid] of rest.entries()) {
      if (core.length + rest.length - i <= best.length) return;
      const after = rest.slice(i + 1).filter((other) => reaches(pid, other));
      grow([...core, pid], after);
    }
  };
  grow([], pids);
  return best.length >= quorumSize ? best : undefined;
}

function reachability(cuts: readonly CutLink[]): (a: number, b: number) => boolean {
  const cut = new Set(cuts.map(([from, to]) => `${from}→${to}`));
  return (a, b) => a === b || !(cut.has(`${a}→${b}`) || cut.has(`${b}→${a}`));
}
