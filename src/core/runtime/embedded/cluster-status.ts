/** Collects the answer of `node.status()` from the members. */

import { OmnikvError } from '../../base/errors.js';
import type { Connector } from '../client/dispatch/connector.js';
import { askStatus } from './node-contact.js';
import type { MemberStatus, NodeStatus } from './replicated-node.js';

export interface Progress {
  readonly pid: number;
  readonly appliedIdx: number;
  readonly isServing: boolean;
}

/** Resolves to undefined if the node does not answer before the signal aborts. */
export async function askProgress(
  connector: Connector,
  pid: number,
  signal: AbortSignal,
): Promise<Progress | undefined> {
  // The index comes from the handshake, because a node's status lacks it.
  let appliedIdx = 0;
  const observed: Connector = (to, handlers) =>
    connector(to, {
      ...handlers,
      opened: (server) => {
        ({ appliedIdx } = server);
        handlers.opened(server);
      },
    });
  const status = await askStatus(observed, pid, AbortSignal.any([signal]));
  if (status instanceof OmnikvError) return undefined;
  return { pid, appliedIdx, isServing: status.leads !== undefined };
}

/** A deposed leader may not know it yet, so of two leaders the one that has applied more counts. */
export function statusOf(
  own: Progress,
  members: readonly number[],
  answers: readonly (Progress | undefined)[],
): NodeStatus {
  const all = [own, ...answers.filter((answer) => answer !== undefined)];
  all.sort((a, b) => b.appliedIdx - a.appliedIdx);
  const newestIdx = all[0]!.appliedIdx;
  const describe = (id: number): MemberStatus => {
    const appliedIdx = all.find(({ pid }) => pid === id)?.appliedIdx;
    return { id, appliedIdx, lag: appliedIdx === undefined ? undefined : newestIdx - appliedIdx };
  };
  return {
    id: own.pid,
    leader: all.find(({ isServing }) => isServing)?.pid,
    appliedIdx: own.appliedIdx,
    lag: newestIdx - own.appliedIdx,
    members: members.map(describe),
  };
}
