/** The lines of `status` and `top` about hosts, memory and Redis commands. */

import { formatBytes, printable } from '../../../core/base/text.ts';
import { nodeList } from '../../../core/admin/diagnosis/describe-diagnosis.ts';
import type { ClusterOverview, NodeOverview } from '../../../core/admin/status/cluster-overview.ts';
import type { GatewayOverview } from '../../redis/admin/gateway-overview.ts';
import { counted } from '../../../cli/terminal/counted.ts';
import { wrapText } from '../../../cli/terminal/wrap-text.ts';

export function workloadLines(
  {
    nodes,
    gateways = [],
  }: ClusterOverview & { readonly gateways: readonly GatewayOverview[] | undefined },
  columns: number,
): string[] {
  const hosts = [...new Set(nodes.map(hostOf))];
  const lines = hosts.flatMap((host) =>
    hostLine(
      host,
      nodes.filter((node) => hostOf(node) === host),
    ),
  );
  const rates = gateways.flatMap(({ commandsPerSecond }) => commandsPerSecond ?? []);
  const rate = rates.reduce((sum, each) => sum + each, 0);
  if (rates.length > 0) lines.push(`${counted(rate, 'Redis command')} a second`);
  return lines.flatMap((line) => wrapText(printable(line), columns));
}

function hostOf({ address }: NodeOverview): string | undefined {
  return address?.replace(/:\d+$/, '');
}

/** The nodes of one host share a line, which shows the fullest of them. */
function hostLine(host: string | undefined, nodes: readonly NodeOverview[]): string[] {
  const [fullest] = nodes
    .flatMap(({ memory }) => memory ?? [])
    .sort((a, b) => b.usedBytes / b.budgetBytes - a.usedBytes / a.budgetBytes);
  const place = nodeList(nodes.map(({ pid }) => pid)) + (host === undefined ? '' : ` on ${host}`);
  if (fullest === undefined) return host === undefined ? [] : [`${place}: memory unknown`];
  const { usedBytes, budgetBytes } = fullest;
  const percent = Math.floor((100 * usedBytes) / budgetBytes);
  return [
    `${place}: memory ${formatBytes(usedBytes)} of ${formatBytes(budgetBytes)} (${percent}%)`,
  ];
}
