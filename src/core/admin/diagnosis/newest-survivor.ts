/** Finds the survivor on whose host a rescue belongs, for `rescue` and for the advice of `why`. This module is pure. */

import {
  compareLogs,
  parseBallot,
  ZERO_BALLOT,
  type AcceptedLength,
} from '../../log/omnipaxos/model/ballot.ts';
import type { NodeView } from '../status/cluster-status.ts';

export interface LogPosition extends AcceptedLength {
  readonly decidedIdx: number;
}

export function logPositionOf(status: NonNullable<NodeView['status']>): LogPosition {
  const { acceptedRound, acceptedIdx, decidedIdx } = status;
  return { acceptedRound: parseBallot(acceptedRound) ?? ZERO_BALLOT, acceptedIdx, decidedIdx };
}

/** Orders the logs as `newestOf` does. The lowest id wins a tie, so that all survivors name one host. */
export function newestSurvivor<Node extends { readonly pid: number; readonly log: LogPosition }>(
  survivors: readonly Node[],
): Node {
  const sorted = survivors.toSorted((a, b) => a.pid - b.pid);
  const best = sorted.reduce((a, b) => (compareLogs(b.log, a.log) > 0 ? b : a));
  const surest = sorted.reduce((a, b) => (b.log.decidedIdx > a.log.decidedIdx ? b : a));
  return surest.log.decidedIdx > best.log.acceptedIdx ? surest : best;
}

/** Undefined if no member answers. */
export function newestRunningMember(nodes: readonly NodeView[]): number | undefined {
  const running = nodes.flatMap(({ pid, standing, status }) =>
    standing === 'member' && status !== undefined ? { pid, log: logPositionOf(status) } : [],
  );
  return running.length === 0 ? undefined : newestSurvivor(running).pid;
}
