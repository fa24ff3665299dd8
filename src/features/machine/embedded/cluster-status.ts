/** Collects the answers of `node.status()` and `statusOf` from the members. */

import { OmnikvError } from '../../../core/base/errors.ts';
import { isObject } from '../../../core/base/json.ts';
import { withNewestLog } from '../../../core/log/omnipaxos/model/newest-log.ts';
import type { Connector } from '../../../core/client/dispatch/connector.ts';
import { wrongCall } from '../../../core/client/kv/program-error.ts';
import { askStatus, connectorOf, type Progress } from './node-contact.ts';
import type { ClusterStatus, MemberStatus, NodeStatus, StatusOptions } from './replicated-node.ts';
import { contactOf } from './settings.ts';
import { withDeadline } from './waiting.ts';

export const STATUS_DEADLINE_MS = 1_000;

export interface NodeProgress extends Progress {
  readonly pid: number;
}

/** Resolves to undefined if the node does not answer before the signal aborts. */
export async function askProgress(
  connector: Connector,
  pid: number,
  signal: AbortSignal,
): Promise<NodeProgress | undefined> {
  // A node of 0.11.0 tells its index only in the handshake.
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
  return { pid, appliedIdx, isServing: status.leads !== undefined, ...status.progress };
}

/** A deposed leader may not know it yet, so of two leaders the one that has applied more counts. */
function clusterStatusOf(
  members: readonly number[],
  answers: readonly (NodeProgress | undefined)[],
): ClusterStatus {
  const all = answers.filter((answer) => answer !== undefined);
  all.sort((a, b) => b.appliedIdx - a.appliedIdx);
  const describe = (id: number): MemberStatus => {
    const appliedIdx = all.find(({ pid }) => pid === id)?.appliedIdx;
    const lag = appliedIdx === undefined ? undefined : all[0]!.appliedIdx - appliedIdx;
    return { id, appliedIdx, lag };
  };
  // A node of 0.11.0 does not report its log.
  const hasLogs = all.length > 0 && all.every(({ log }) => log !== undefined);
  const newest = hasLogs
    ? withNewestLog(all, ({ log, appliedIdx }) => ({ ...log!, decidedIdx: appliedIdx }))
    : all[0];
  return {
    leader: all.find(({ isServing }) => isServing)?.pid,
    newest: newest?.pid,
    members: members.map(describe),
  };
}

export function nodeStatusOf(
  own: NodeProgress,
  members: readonly number[],
  answers: readonly (NodeProgress | undefined)[],
): NodeStatus {
  const all = [own, ...answers];
  const newestIdx = Math.max(...all.map((answer) => answer?.appliedIdx ?? 0));
  const { pid: id, appliedIdx } = own;
  return { id, appliedIdx, lag: newestIdx - appliedIdx, ...clusterStatusOf(members, all) };
}

/** Asks the nodes of a machine for their status, without being one of them. */
export async function askCluster(
  machine: { readonly name: string },
  options: StatusOptions,
): Promise<ClusterStatus> {
  if (!isObject(machine) || typeof machine.name !== 'string')
    throw wrongCall('statusOf takes a machine, or an object with its name');
  const contact = contactOf(machine.name, options);
  const { deadlineMs = STATUS_DEADLINE_MS, signal } = options;
  const connector = connectorOf(contact, (pid) => contact.endpoints.get(pid));
  const pids = [...contact.endpoints.keys()];
  const limits = { deadlineMs, signal, closing: new AbortController().signal };
  return await withDeadline(limits, async (ending) => {
    const answers = await Promise.all(pids.map((pid) => askProgress(connector, pid, ending)));
    if (signal?.aborted === true)
      throw new OmnikvError('OMNIKV_ABORTED', 'the call was aborted', { cause: signal.reason });
    return clusterStatusOf(pids, answers);
  });
}
