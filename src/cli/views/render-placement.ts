/** The lines of `status` about zones, the preferred leader and the distances between the nodes. */

import { formatDuration } from '../../core/base/text.js';
import type { ClusterStatus } from '../../core/management/admin/index.js';
import type { ClusterOverview } from '../../core/management/admin/status/cluster-overview.js';
import { renderTable } from '../terminal/output.js';

/** The nodes' zones themselves are a column of the table of nodes. */
export function placementLines(status: ClusterStatus, { zones }: ClusterOverview): string[] {
  return [...(zones === undefined ? [] : [zones.summary]), ...preferenceLines(status)];
}

function preferenceLines({ nodes, leader }: ClusterStatus): string[] {
  const preferred = nodes.find(({ pid }) => pid === leader)?.status?.preferredLeader;
  if (preferred === undefined) return [];
  const { pid, state, waitMs, leftMs } = preferred;
  const endings = {
    waiting: `and takes over in ${formatDuration(Math.ceil((leftMs ?? 0) / 1_000) * 1_000)}`,
    behind: `and takes over once it has kept up with the log for ${formatDuration(waitMs)}`,
    declined: 'but did not take over when asked; check its links, its disk and its free space',
    overridden: `but the leader was chosen by hand; omnikv leader move ${pid} ends that`,
  };
  return [`node ${pid} has a higher priority, ${endings[state]}`];
}

/** The round trips that each node has measured to its peers. Empty if no node reports one. */
export function roundTripTable({ nodes }: ClusterStatus): string[] {
  const rows = nodes.map(({ pid, status }) => {
    const times = nodes.map((peer) => status?.links[String(peer.pid)]?.roundTripMs);
    return [`from ${pid}`, ...times.map((ms) => (typeof ms === 'number' ? `${ms} ms` : '-'))];
  });
  if (rows.every((row) => row.slice(1).every((cell) => cell === '-'))) return [];
  return ['', ...renderTable([['ROUND TRIP', ...nodes.map(({ pid }) => `to ${pid}`)], ...rows])];
}
