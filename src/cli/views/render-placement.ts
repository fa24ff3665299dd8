/** The lines of `status` about the distances between the nodes. */

import type { ClusterStatus } from '../../core/admin/index.ts';
import { renderTable } from '../terminal/output.ts';

/** The round trips that each node has measured to its peers. Empty if no node reports one. */
export function roundTripTable({ nodes }: ClusterStatus): string[] {
  const rows = nodes.map(({ pid, status }) => {
    const times = nodes.map((peer) => status?.links[String(peer.pid)]?.roundTripMs);
    return [`from ${pid}`, ...times.map((ms) => (typeof ms === 'number' ? `${ms} ms` : '-'))];
  });
  if (rows.every((row) => row.slice(1).every((cell) => cell === '-'))) return [];
  return ['', ...renderTable([['ROUND TRIP', ...nodes.map(({ pid }) => `to ${pid}`)], ...rows])];
}
