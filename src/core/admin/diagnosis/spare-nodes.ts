/**
 * How many more nodes may fail before nobody can lead. Pure.
 *
 * It counts the links as they are: if only one node reaches a quorum, none may fail.
 */

import { quorumSize, type ClusterOverview } from '../status/cluster-overview.js';

/** Any nodes, in any order; 0 also if nobody can lead now. */
export function spareNodes(picture: ClusterOverview): number {
  const needed = quorumSize(picture);
  // A full disk accepts nothing: its node is as good as gone.
  const full = picture.nodes.filter((node) => node.isDiskFull).map(({ pid }) => pid);
  const nodes = picture.nodes.filter((node) => node.isAnswering && !node.isDiskFull);
  const canLead = (gone: readonly number[]) =>
    nodes.some(({ pid, reaches }) => {
      const heard = reaches.filter((peer) => ![...gone, ...full].includes(peer)).length;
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
