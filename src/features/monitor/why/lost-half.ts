/** Finds out whether `member abandon` would help a cluster that is stuck. This module is pure. */

import { ABANDON_SILENCE_MS } from '../../../core/base/limits.ts';
import { meetsEveryQuorum } from '../../../core/base/membership.ts';
import { quorumSizeOf } from '../../../core/admin/nodes/current-members.ts';
import type { ClusterStatus, NodeView } from '../../../core/admin/status/cluster-status.ts';

export interface LostHalf {
  readonly lost: readonly number[];
  readonly survivors: readonly number[];
  /** The survivors that must first be started, and those that must first be upgraded. */
  readonly stopped: readonly number[];
  readonly older: readonly number[];
  /** How much longer the lost nodes must be silent before the survivors accept the command. */
  readonly waitMs: number;
}

export function lostHalfOf({ configuration, nodes, leader }: ClusterStatus): LostHalf | undefined {
  if (configuration === undefined || leader !== undefined) return undefined;
  const members = nodes.filter(({ standing }) => standing === 'member');
  const isLost = ({ state, hasData, failure }: NodeView): boolean =>
    state === 'unreachable' || !hasData || failure?.code === 'OMNIKV_CORRUPT_DATA';
  // A node on this host that still has its data can be started, so it counts as lost only if no
  // other node is. That is the case in a rehearsal with `omnikv crash`.
  const lost = members.filter(members.some(isLost) ? isLost : ({ state }) => state === 'down');
  const left = members.filter((member) => !lost.includes(member));
  if (members.length !== configuration.members.length) return undefined;
  if (left.length >= quorumSizeOf(configuration) || !meetsEveryQuorum(left.length, configuration))
    return undefined;
  const absences = ({ status }: NodeView) => {
    return status === undefined ? [] : lost.map(({ pid }) => status.links[pid]?.absentForMs);
  };
  const absentMs = Math.min(...left.flatMap(absences).filter((ms) => ms !== undefined));
  return {
    lost: pidsOf(lost),
    survivors: pidsOf(left),
    stopped: pidsOf(left.filter(({ status }) => status === undefined)),
    older: pidsOf(left.filter((node) => absences(node).includes(undefined))),
    waitMs: Math.max(0, ABANDON_SILENCE_MS - absentMs),
  };
}

function pidsOf(nodes: readonly NodeView[]): readonly number[] {
  return nodes.map(({ pid }) => pid);
}
