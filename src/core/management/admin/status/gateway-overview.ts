/** The Redis gateways of a cluster, as their nodes report them. This module is pure. */

import type { GatewayReport, GatewayStatus } from '../../../logic/wire/node-status.js';

export interface GatewayOverview {
  /** The nodes that share the gateway's directory. */
  readonly pids: readonly number[];
  readonly isRemote: boolean;
  readonly state: GatewayReport['state'] | 'down';
  readonly url: string | undefined;
  readonly osPid: number | undefined;
  readonly clientCount: number | undefined;
  readonly commandCount: number | undefined;
  readonly commandsPerSecond?: number | undefined;
  readonly errorCount?: number | undefined;
  /** Undefined unless `omnikv run` supervises the gateway. */
  readonly restartCount: number | undefined;
  /** The state and the counts in words, such as "ready, 2 clients". */
  readonly summary: string;
}

interface ReportingNode {
  readonly pid: number;
  readonly isRemote?: boolean | undefined;
  readonly status: { readonly redis?: GatewayStatus | undefined } | undefined;
}

const STATES = {
  ready: 'ready',
  noQuorum: 'no quorum',
  waiting: 'waiting for its address',
  down: 'down',
} as const;

export function gatewaysOf(nodes: readonly ReportingNode[]): readonly GatewayOverview[] {
  const gateways = new Map<string, GatewayOverview>();
  for (const { pid, isRemote = false, status } of nodes) {
    if (status?.redis === undefined) continue;
    const { id, report, restartCount } = status.redis;
    // Hosts that were cloned from one image can have the same id.
    const key = `${id} ${report?.osPid} ${report?.url}`;
    gateways.set(key, {
      pids: [...(gateways.get(key)?.pids ?? []), pid],
      isRemote,
      state: report?.state ?? 'down',
      url: report?.url,
      osPid: report?.osPid,
      clientCount: report?.clientCount,
      commandCount: report?.commandCount,
      commandsPerSecond: report?.commandsPerSecond,
      errorCount: report?.errorCount,
      restartCount,
      summary: summaryOf(status.redis),
    });
  }
  return [...gateways.values()];
}

function summaryOf({ report, restartCount = 0 }: GatewayStatus): string {
  const counted = (count: number, noun: string) => `${count} ${noun}${count === 1 ? '' : 's'}`;
  const parts: string[] = [STATES[report?.state ?? 'down']];
  if (report !== undefined) parts.push(counted(report.clientCount, 'client'));
  if (restartCount > 0) parts.push(counted(restartCount, 'restart'));
  return parts.join(', ');
}

/** The line that `status` and `top` show. */
export function describeGateway({ pids, url, summary }: GatewayOverview): string {
  const nodes = `${pids.length === 1 ? 'node' : 'nodes'} ${pids.join(', ')}`;
  return `Redis gateway of ${nodes}${url === undefined ? '' : ` at ${url}`}: ${summary}`;
}

/** Every field is always present. */
export function gatewayToJson(gateway: GatewayOverview): Readonly<Record<string, unknown>> {
  return {
    nodes: gateway.pids,
    state: gateway.state,
    url: gateway.url ?? null,
    osPid: gateway.osPid ?? null,
    clientCount: gateway.clientCount ?? null,
    commandCount: gateway.commandCount ?? null,
    restartCount: gateway.restartCount ?? null,
  };
}
