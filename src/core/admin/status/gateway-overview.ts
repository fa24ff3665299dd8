/** The Redis gateways of a cluster, as their nodes report them. This module is pure. */

import { formatDuration, printable } from '../../base/text.ts';
import type {
  GatewayReport,
  GatewayStatus,
  NodeStatus,
  ReportedGateway,
} from '../../store/wire/node-status.ts';

export interface GatewayOverview {
  /** The nodes that share the gateway's directory. A gateway beside an application has none. */
  readonly pids: readonly number[];
  /** Whose gateway this is, such as "node 1" or "shop on app1". */
  readonly name: string;
  /** The host and the credential are known only for a gateway without nodes. */
  readonly host?: string | undefined;
  readonly credential?: string | undefined;
  readonly version: string | undefined;
  readonly isRemote: boolean;
  readonly state: GatewayReport['state'] | 'down';
  readonly url: string | undefined;
  readonly osPid: number | undefined;
  readonly clientCount: number | undefined;
  readonly maxClientCount?: number | undefined;
  readonly rejectedConnectionCount?: number | undefined;
  readonly commandCount: number | undefined;
  readonly commandsPerSecond?: number | undefined;
  readonly errorCount?: number | undefined;
  readonly assertionFailureCount?: number | undefined;
  /** Undefined unless `omnikv run` supervises the gateway. */
  readonly restartCount: number | undefined;
  /** Set if the certificate that the operator has supplied has expired, or will soon. */
  readonly certificateProblem?: string | undefined;
  readonly isCertificateExpired?: boolean | undefined;
  /** The state and the counts in words, such as "ready, 2 clients". */
  readonly summary: string;
}

interface ReportingNode {
  readonly pid: number;
  readonly isRemote?: boolean | undefined;
  readonly status: Pick<NodeStatus, 'redis' | 'reportedGateways'> | undefined;
}

/** The alert `OmnikvRedisCertificateExpires` warns equally early. */
const CERTIFICATE_WARNING_MS = 14 * 86_400_000;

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
    const { id, report } = status.redis;
    // Hosts that were cloned from one image can have the same id.
    const key = `${id} ${report?.osPid} ${report?.url}`;
    const pids = [...(gateways.get(key)?.pids ?? []), pid];
    const name = `${pids.length === 1 ? 'node' : 'nodes'} ${pids.join(', ')}`;
    gateways.set(key, { ...figuresOf(status.redis), pids, name, isRemote });
  }
  return [...gateways.values(), ...latestReports(nodes).map(overviewOfReported)];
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

function overviewOfReported(gateway: ReportedGateway): GatewayOverview {
  const { credential, host, report, ageMs } = gateway;
  return {
    ...figuresOf(gateway),
    ...(report === undefined && { summary: `down, silent for ${formatDuration(ageMs)}` }),
    pids: [],
    name: printable(`${credential} on ${host}`),
    host,
    credential,
    isRemote: true,
  };
}

function figuresOf(status: GatewayStatus): Omit<GatewayOverview, 'pids' | 'name' | 'isRemote'> {
  const { report, restartCount } = status;
  return {
    state: report?.state ?? 'down',
    version: report?.version,
    url: report?.url,
    osPid: report?.osPid,
    clientCount: report?.clientCount,
    maxClientCount: report?.maxClientCount,
    rejectedConnectionCount: report?.rejectedConnectionCount,
    commandCount: report?.commandCount,
    commandsPerSecond: report?.commandsPerSecond,
    errorCount: report?.errorCount,
    assertionFailureCount: report?.assertionFailureCount,
    restartCount,
    certificateProblem: certificateProblemOf(report),
    isCertificateExpired: certificateLeftMs(report) <= 0,
    summary: summaryOf(status),
  };
}

/** The gateway's own clock decides, so that this module needs none. */
function certificateLeftMs(report: GatewayReport | undefined): number {
  return (report?.certificateExpiresAtEpochMs ?? Infinity) - (report?.atEpochMs ?? 0);
}

function certificateProblemOf(report: GatewayReport | undefined): string | undefined {
  const leftMs = certificateLeftMs(report);
  if (leftMs <= 0) return 'has expired, so clients reject it';
  return leftMs < CERTIFICATE_WARNING_MS ? `expires in ${formatDuration(leftMs)}` : undefined;
}

function summaryOf({ report, restartCount = 0 }: GatewayStatus): string {
  const counted = (count: number, noun: string) => `${count} ${noun}${count === 1 ? '' : 's'}`;
  const parts: string[] = [STATES[report?.state ?? 'down']];
  if (report !== undefined) parts.push(counted(report.clientCount, 'client'));
  if (restartCount > 0) parts.push(counted(restartCount, 'restart'));
  const problem = certificateProblemOf(report);
  if (problem !== undefined) parts.push(`its certificate ${problem}`);
  const failureCount = report?.assertionFailureCount ?? 0;
  if (failureCount > 0) parts.push(counted(failureCount, 'failed internal check'));
  return parts.join(', ');
}

/** The line that `status` and `top` show. */
export function describeGateway({ name, url, summary }: GatewayOverview): string {
  return `Redis gateway of ${name}${url === undefined ? '' : ` at ${url}`}: ${summary}`;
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
    host: gateway.host ?? null,
    credential: gateway.credential ?? null,
    version: gateway.version ?? null,
    commandsPerSecond: gateway.commandsPerSecond ?? null,
    errorCount: gateway.errorCount ?? null,
    certificateProblem: gateway.certificateProblem ?? null,
    assertionFailureCount: gateway.assertionFailureCount ?? null,
  };
}
