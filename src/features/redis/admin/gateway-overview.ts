/** The Redis gateways of a cluster, as their nodes report them. This module is pure. */

import {
  knownGatewaysOf,
  type KnownGateway,
  type ReportingNode,
} from '../../../core/admin/status/companion-reports.ts';
import { formatDuration } from '../../../core/base/text.ts';
import type { GatewayReport, GatewayStatus } from '../../../core/store/wire/node-status.ts';

export interface GatewayOverview extends Omit<KnownGateway, 'status' | 'silentForMs'> {
  readonly version: string | undefined;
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

/** The alert `OmnikvRedisCertificateExpires` warns equally early. */
const CERTIFICATE_WARNING_MS = 14 * 86_400_000;

const STATES = {
  ready: 'ready',
  noQuorum: 'no quorum',
  waiting: 'waiting for its address',
  down: 'down',
} as const;

export function gatewaysOf(nodes: readonly ReportingNode[]): readonly GatewayOverview[] {
  return knownGatewaysOf(nodes).map(({ status, silentForMs, ...gateway }) => ({
    ...figuresOf(status),
    ...(silentForMs !== undefined && {
      summary: `down, silent for ${formatDuration(silentForMs)}`,
    }),
    ...gateway,
  }));
}

function figuresOf(status: GatewayStatus): Omit<GatewayOverview, keyof KnownGateway> {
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
