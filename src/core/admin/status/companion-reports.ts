/**
 * Merges what the nodes report about the archivers and the Redis gateways. An upgrade must consider
 * both, wherever they run. This module is pure.
 */

import { ARCHIVE_WARNING_MS } from '../../base/limits.ts';
import { printable } from '../../base/text.ts';
import { summarizeArchives } from '../../store/wire/archive-summary.ts';
import type {
  ArchiveStatus,
  GatewayStatus,
  NodeStatus,
  ReportedGateway,
} from '../../store/wire/node-status.ts';
import type { ClusterStatus } from './cluster-status.ts';
import { isStale } from './staleness.ts';

/**
 * The node that has applied the most knows whether there is an archive, and the node with the latest
 * report of an archive knows its health. Returns undefined if there is none.
 */
export function archiveOf({ nodes }: Pick<ClusterStatus, 'nodes'>): ArchiveStatus | undefined {
  const known = nodes
    .flatMap(({ status }) => (status?.archive === undefined ? [] : [status]))
    .sort((a, b) => b.appliedIdx - a.appliedIdx);
  if (!known[0]?.archive) return undefined;
  const views = known
    .flatMap(({ archive }) => archive ?? [])
    .sort((a, b) => silenceOf(a) - silenceOf(b));
  // A node that no archiver reaches may still list archives that have been renamed since.
  const informed = views.filter(
    (view) => silenceOf(view) - silenceOf(views[0]!) < ARCHIVE_WARNING_MS,
  );
  const reports = informed
    .flatMap(({ archives = [] }) => archives)
    .sort((a, b) => b.reportAgeMs - a.reportAgeMs);
  const latest = [...new Map(reports.map((report) => [report.id, report])).values()];
  const archive = latest.length === 0 ? views[0]! : { ...views[0]!, ...summarizeArchives(latest) };
  return isStale({ nodes }) ? { ...archive, isStale: true } : archive;
}

/** How long ago a node last heard from any archiver. */
function silenceOf({ reportAgeMs, archives = [] }: ArchiveStatus): number {
  return Math.min(reportAgeMs ?? Number.MAX_VALUE, ...archives.map((each) => each.reportAgeMs));
}

export interface KnownGateway {
  /** The nodes that share the gateway's directory. A gateway beside an application has none. */
  readonly pids: readonly number[];
  /** Whose gateway this is, such as "node 1" or "shop on app1". */
  readonly name: string;
  /** The host and the credential are known only for a gateway without nodes. */
  readonly host?: string | undefined;
  readonly credential?: string | undefined;
  readonly isRemote: boolean;
  readonly status: GatewayStatus;
  /** Set if a gateway without nodes has stopped reporting. */
  readonly silentForMs?: number | undefined;
}

export interface ReportingNode {
  readonly pid: number;
  readonly isRemote?: boolean | undefined;
  readonly status: Pick<NodeStatus, 'redis' | 'reportedGateways'> | undefined;
}

export function knownGatewaysOf(nodes: readonly ReportingNode[]): readonly KnownGateway[] {
  const gateways = new Map<string, KnownGateway>();
  for (const { pid, isRemote = false, status } of nodes) {
    if (status?.redis === undefined) continue;
    const { id, report } = status.redis;
    // Hosts that were cloned from one image can have the same id.
    const key = `${id} ${report?.osPid} ${report?.url}`;
    const pids = [...(gateways.get(key)?.pids ?? []), pid];
    const name = `${pids.length === 1 ? 'node' : 'nodes'} ${pids.join(', ')}`;
    gateways.set(key, { status: status.redis, pids, name, isRemote });
  }
  const withoutNodes = latestReports(nodes).map((status): KnownGateway => {
    const { credential, host, report, ageMs } = status;
    const name = printable(`${credential} on ${host}`);
    const silentForMs = report === undefined ? ageMs : undefined;
    return { status, silentForMs, pids: [], name, host, credential, isRemote: true };
  });
  return [...gateways.values(), ...withoutNodes];
}

/** The node that heard from a gateway last knows best whether it runs, has stopped or has vanished. */
function latestReports(nodes: readonly ReportingNode[]): ReportedGateway[] {
  const oldestFirst = nodes
    .flatMap(({ status }) => status?.reportedGateways ?? [])
    .sort((a, b) => b.ageMs - a.ageMs);
  const latest = new Map(oldestFirst.map((gateway) => [gateway.id, gateway]));
  return [...latest.values()]
    .filter(({ isStopped }) => !isStopped)
    .sort((a, b) => (a.id < b.id ? -1 : 1));
}
