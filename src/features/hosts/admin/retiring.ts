/** Finds out at which members the nodes of a replaced cluster can still retire (N63). */

import { OmnikvError } from '../../../core/base/errors.ts';
import type { NodeStatus } from '../../../core/store/wire/node-status.ts';
import type { Client } from '../../../core/client/index.ts';

/** What the members have said. A member that has not answered is undefined. */
export type RetiringReports = ReadonlyMap<
  number,
  Pick<NodeStatus, 'predecessors' | 'retires'> | undefined
>;

/** A member that is to be removed is often silent, and must not hold up the command. */
const ASK_MS = 3_000;

/** Empty for a cluster that has replaced none, or that does not answer. */
export async function readRetiring(client: Client): Promise<RetiringReports> {
  const statusOf = async (options?: { readonly node: number; readonly deadlineMs: number }) => {
    const answer = await client.send({ kind: 'status' }, options).catch(unlessBug);
    return answer && (JSON.parse(answer.json) as NodeStatus);
  };
  const first = await statusOf();
  if (first?.predecessors === undefined) return new Map();
  const reports = (first.configuration?.members ?? []).map(async (node) => {
    return [
      node,
      node === first.pid ? first : await statusOf({ node, deadlineMs: ASK_MS }),
    ] as const;
  });
  return new Map(await Promise.all(reports));
}

/** Each replaced cluster, with the members at which its nodes retire. */
export function retiringNodes(reports: RetiringReports): ReadonlyMap<string, readonly number[]> {
  const predecessors = [...reports.values()].flatMap((report) => report?.predecessors ?? []);
  const pidsFor = (clusterId: string) =>
    [...reports.keys()].filter((pid) => reports.get(pid)?.retires?.includes(clusterId));
  return new Map(predecessors.map((clusterId) => [clusterId, pidsFor(clusterId)]));
}

/** The replaced clusters that may retire at one of the leaving members, and at no other. */
export function retiringEndsFor(
  reports: RetiringReports,
  leaving: readonly number[],
): readonly string[] {
  const isUnknown = (pid: number) => reports.get(pid)?.retires === undefined;
  const mayStay = [...reports].some(
    ([pid, report]) => !leaving.includes(pid) && report !== undefined && isUnknown(pid),
  );
  return [...retiringNodes(reports)].flatMap(([clusterId, pids]) => {
    const isLast = !mayStay && pids.every((pid) => leaving.includes(pid));
    return isLast && (pids.length > 0 || leaving.some(isUnknown)) ? clusterId : [];
  });
}

function unlessBug(error: unknown): undefined {
  if (!(error instanceof OmnikvError)) throw error;
  return undefined;
}
