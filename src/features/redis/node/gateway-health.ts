/** The readiness and metrics of Redis gateways, as both the nodes and a gateway itself serve them. */

import type { GatewayReport, GatewayStatus } from '../../../core/store/wire/node-status.ts';
import type { Exposition, Labels } from '../../../core/node/server/exposition.ts';

type Measured = Omit<GatewayStatus, 'id'> & { readonly labels?: Labels };

/** A gateway reports every second. One that has been silent for this long counts as down. */
export const MAX_REPORT_AGE_MS = 10_000;

const WHY_NOT_READY = {
  ready: undefined,
  noQuorum: 'the Redis gateway reaches no quorum',
  waiting: 'the Redis gateway waits for its address',
  down: 'the Redis gateway is down',
} as const;

const COUNTERS = [
  ['omnikv_redis_commands_total', 'commandCount', 'Commands that were answered.'],
  ['omnikv_redis_errors_total', 'errorCount', 'Commands that got an error.'],
  ['omnikv_redis_assertion_failures_total', 'assertionFailureCount', 'Failed internal checks.'],
  ['omnikv_redis_logins_failed_total', 'failedLoginCount', 'Wrong names or passwords.'],
] as const;

export function whyGatewayNotReady(report: GatewayReport | undefined): string | undefined {
  return WHY_NOT_READY[report?.state ?? 'down'];
}

export function writeGatewayMetrics(out: Exposition, gateways: readonly Measured[]): void {
  if (gateways.length === 0) return;
  const each = <Value>(valueOf: (gateway: Measured) => Value, labels?: Labels) =>
    gateways.map((gateway) => [{ ...gateway.labels, ...labels }, valueOf(gateway)] as const);
  const figure = <Name extends keyof GatewayReport>(name: Name, labels?: Labels) =>
    each(({ report }) => report?.[name], labels);
  out.gauge(
    'omnikv_redis_up',
    'Whether the Redis gateway runs and responds.',
    each(({ report }) => report !== undefined),
  );
  out.gauge(
    'omnikv_redis_is_ready',
    'Whether the gateway listens and reaches a quorum.',
    each(({ report }) => report?.state === 'ready'),
  );
  out.counter(
    'omnikv_redis_restarts_total',
    'Restarts of the gateway by omnikv run.',
    each(({ restartCount }) => restartCount),
  );
  out.gauge('omnikv_redis_clients', 'Open connections of Redis clients.', figure('clientCount'));
  out.gauge(
    'omnikv_redis_max_clients',
    'The limit on those connections.',
    figure('maxClientCount'),
  );
  out.gauge(
    'omnikv_redis_blocked_clients',
    'Clients in a blocking command.',
    figure('blockedCount'),
  );
  for (const [name, field, help] of COUNTERS) out.counter(name, help, figure(field));
  out.counter(
    'omnikv_redis_connections_rejected_total',
    'Connections that the gateway turned away.',
    [
      ...figure('rejectedConnectionCount', { reason: 'limit' }),
      ...figure('failedHandshakeCount', { reason: 'handshake' }),
    ],
  );
  out.gauge('omnikv_redis_memory_bytes', 'Resident memory of the gateway.', figure('memoryBytes'));
  out.gauge(
    'omnikv_redis_certificate_expiry_timestamp_seconds',
    'When the certificate that the operator has supplied expires.',
    figure('certificateExpiresAtEpochMs').map(([labels, atMs]) => [labels, atMs && atMs / 1_000]),
  );
}
