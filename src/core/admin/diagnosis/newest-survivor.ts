/** Finds the survivor on whose host a rescue belongs, for `rescue` and for the advice of `why`. This module is pure. */

import { parseBallot, ZERO_BALLOT } from '../../log/omnipaxos/model/ballot.ts';
import { withNewestLog, type LogPosition } from '../../log/omnipaxos/model/newest-log.ts';
import type { NodeView } from '../status/cluster-status.ts';

export function logPositionOf(status: NonNullable<NodeView['status']>): LogPosition {
  const { acceptedRound, acceptedIdx, decidedIdx } = status;
  return { acceptedRound: parseBallot(acceptedRound) ?? ZERO_BALLOT, acceptedIdx, decidedIdx };
}

/** The lowest id wins a tie, so that all survivors name one host. */
export function newestSurvivor<Node extends { readonly pid: number; readonly log: LogPosition }>(
  survivors: readonly Node[],
): Node {
  const sorted = survivors.toSorted((a, b) => a.pid - b.pid);
  return withNewestLog(sorted, ({ log }) => log);
}

/** Undefined if no member answers. */
export function newestRunningMember(nodes: readonly NodeView[]): number | undefined {
  const running = nodes.flatMap(({ pid, standing, status }) =>
    standing === 'member' && status !== undefined ? { pid, log: logPositionOf(status) } : [],
  );
  return running.length === 0 ? undefined : newestSurvivor(running).pid;
}
