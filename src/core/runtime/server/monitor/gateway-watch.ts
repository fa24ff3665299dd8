/**
 * Tells a node's status, metrics and readiness about the Redis gateway of its directory. The gateway
 * is another process, which may start and stop at any time, so its report is read from a file.
 */

import { existsSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';

import type { ClusterLayout } from '../../../io/config/cluster-layout.js';
import type { GatewayCompanion } from '../../../base/supervision.js';
import type { GatewayReport, GatewayStatus } from '../../../logic/wire/node-status.js';
import type { Exposition } from './exposition.js';

/** A gateway reports every second. One that has been silent for this long counts as down. */
const MAX_REPORT_AGE_MS = 10_000;

const WHY_NOT_READY = {
  ready: undefined,
  noQuorum: 'the Redis gateway reaches no quorum',
  waiting: 'the Redis gateway waits for its address',
  down: 'the Redis gateway is down',
} as const;

export class GatewayWatch {
  /** Whether a gateway was configured when the node started, or is supervised by it. */
  isExpected: boolean;
  #layout: ClusterLayout;
  #companion: GatewayCompanion | undefined;
  #last: GatewayReport | undefined;

  constructor(layout: ClusterLayout) {
    this.#layout = layout;
    this.isExpected = existsSync(layout.redisConfigFile);
  }

  /** From now on, the node is ready only while this gateway is. */
  attach(companion: GatewayCompanion): void {
    this.#companion = companion;
    this.isExpected = true;
    this.#layout = this.#layout.withGateway(companion.name);
  }

  /** Undefined if no gateway runs, and none should. */
  status(): GatewayStatus | undefined {
    const layout = this.#layout;
    const report = this.#read();
    if ((report ?? this.#companion) === undefined && !existsSync(layout.redisConfigFile))
      return undefined;
    const id = `${hostname()}:${layout.identity ?? ''}:${layout.gatewayName}`;
    return { id, restartCount: this.#companion?.restartCount, report };
  }

  whyNotReady(): string | undefined {
    return this.#companion && WHY_NOT_READY[this.#read()?.state ?? 'down'];
  }

  writeMetrics(out: Exposition): void {
    const status = this.status();
    if (status === undefined) return;
    const { report, restartCount } = status;
    const expiresAtMs = report?.certificateExpiresAtEpochMs;
    out.gauge(
      'omnikv_redis_up',
      'Whether the Redis gateway runs and responds.',
      report !== undefined,
    );
    out.gauge(
      'omnikv_redis_is_ready',
      'Whether the gateway listens and reaches a quorum.',
      report?.state === 'ready',
    );
    out.counter(
      'omnikv_redis_restarts_total',
      'Restarts of the gateway by omnikv run.',
      restartCount,
    );
    out.gauge('omnikv_redis_clients', 'Open connections of Redis clients.', report?.clientCount);
    out.gauge(
      'omnikv_redis_max_clients',
      'The limit on those connections.',
      report?.maxClientCount,
    );
    out.gauge(
      'omnikv_redis_blocked_clients',
      'Clients in a blocking command.',
      report?.blockedCount,
    );
    out.counter(
      'omnikv_redis_commands_total',
      'Commands that were answered.',
      report?.commandCount,
    );
    out.counter('omnikv_redis_errors_total', 'Commands that got an error.', report?.errorCount);
    out.counter(
      'omnikv_redis_logins_failed_total',
      'Wrong names or passwords.',
      report?.failedLoginCount,
    );
    out.counter(
      'omnikv_redis_connections_rejected_total',
      'Connections that the gateway turned away.',
      [
        [{ reason: 'limit' }, report?.rejectedConnectionCount],
        [{ reason: 'handshake' }, report?.failedHandshakeCount],
      ],
    );
    out.gauge('omnikv_redis_memory_bytes', 'Resident memory of the gateway.', report?.memoryBytes);
    out.gauge(
      'omnikv_redis_certificate_expiry_timestamp_seconds',
      'When the certificate that the operator has supplied expires.',
      expiresAtMs && expiresAtMs / 1_000,
    );
  }

  #read(): GatewayReport | undefined {
    try {
      this.#last = JSON.parse(readFileSync(this.#layout.redisReportFile, 'utf8')) as GatewayReport;
    } catch (error) {
      // The gateway overwrites the file in place, so a read can see parts of two reports.
      if (!(error instanceof SyntaxError)) this.#last = undefined;
    }
    const report = this.#last;
    const isFresh = Math.abs(Date.now() - (report?.atEpochMs ?? 0)) < MAX_REPORT_AGE_MS;
    return isFresh && isAlive(report!.osPid) ? report : undefined;
  }
}

function isAlive(osPid: number): boolean {
  try {
    return process.kill(osPid, 0);
  } catch {
    return false;
  }
}
