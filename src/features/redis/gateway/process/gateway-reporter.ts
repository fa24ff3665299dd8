/** Finds out whether a gateway reaches a quorum, and tells the nodes and its own health checks. */

import { AssertionCounter } from '../../../../core/base/assert.ts';
import type { Client } from '../../../../core/client/index.ts';
import { residentBytes } from '../../../../core/base/platform/node/resident-bytes.ts';
import { OmnikvError, reasonOf } from '../../../../core/base/errors.ts';
import { epochMs, realClock, sleep } from '../../../../core/base/platform/node/real-time.ts';
import type { GatewayReport } from '../../../../core/store/wire/node-status.ts';
import type { Logger } from '../../../../core/base/platform/ports/index.ts';
import type { HealthSource } from '../../../hosts/port/health-server.ts';
import { Exposition } from '../../../../core/node/server/exposition.ts';
import {
  MAX_REPORT_AGE_MS,
  whyGatewayNotReady,
  writeGatewayMetrics,
} from '../../node/gateway-health.ts';
import { isLockout } from '../../../hosts/renewal/error-kinds.ts';
import { isDelayed } from '../requests/failures.ts';
import { Quorum } from '../requests/quorum.ts';
import type { ReportSink } from './report-sinks.ts';

const INTERVAL_MS = 1_000;
/** Longer than an election, so that a failover leaves the gateway ready. */
const PROBE_DEADLINE_MS = 3_000;
/**
 * A linearizable read succeeds only with a quorum. This one is not a Redis command, which would
 * raise the feature level, and would keep an upgraded node unready until all others are upgraded.
 */
const PROBE = {
  kind: 'getMany',
  keys: [],
  omitsValues: true,
  consistency: 'linearizable',
} as const;

export interface ReporterOptions {
  readonly client: Client;
  readonly logger: Logger;
  readonly describe: (
    hasQuorum: boolean,
  ) => Omit<GatewayReport, 'osPid' | 'atEpochMs' | 'memoryBytes'>;
}

export class GatewayReporter implements HealthSource {
  readonly #options: ReporterOptions;
  readonly #assertions = new AssertionCounter();
  #last: GatewayReport | undefined;
  #lastAtMs = -Infinity;
  /** Why the nodes reject the gateway's credential. Only a successful probe clears it. */
  #lockout: string | undefined;

  constructor(options: ReporterOptions) {
    this.#options = options;
  }

  /** Says that the gateway runs, but has not reached a quorum yet. */
  async reportStart(sink: ReportSink): Promise<void> {
    await sink(this.#measure(false));
  }

  /** Reports until `signal` aborts. The sink is idle once the promise has resolved. */
  async run(sink: ReportSink, signal: AbortSignal): Promise<void> {
    await this.reportStart(sink);
    while (!signal.aborted) {
      await sink(this.#measure(await this.#reachesQuorum(signal)));
      await sleep(INTERVAL_MS, signal).catch(() => undefined);
    }
    await sink(undefined);
  }

  whyNotReady(): string | undefined {
    return this.#lockout === undefined
      ? whyGatewayNotReady(this.#fresh())
      : `the Redis gateway is locked out: ${this.#lockout}`;
  }

  metrics(): string {
    const out = new Exposition();
    writeGatewayMetrics(out, [{ report: this.#fresh() }]);
    return out.toString();
  }

  /** A hung disk blocks the sink, and with it the probes. The nodes then count the gateway as down too. */
  #fresh(): GatewayReport | undefined {
    return realClock.nowMs() - this.#lastAtMs < MAX_REPORT_AGE_MS ? this.#last : undefined;
  }

  #measure(hasQuorum: boolean): GatewayReport {
    const figures = this.#options.describe(hasQuorum);
    const count = Math.max(0, figures.commandCount - (this.#last?.commandCount ?? 0));
    const elapsedMs = Math.max(realClock.nowMs() - this.#lastAtMs, INTERVAL_MS);
    this.#lastAtMs = realClock.nowMs();
    this.#logAssertions();
    this.#last = {
      ...figures,
      assertionFailureCount: this.#assertions.count,
      commandsPerSecond: Math.round((1_000 * count) / elapsedMs),
      osPid: process.pid,
      atEpochMs: Math.round(epochMs()),
      memoryBytes: residentBytes(),
    };
    return this.#last;
  }

  /** One line for each report is enough, however many connections meet the same bug. */
  #logAssertions(): void {
    const { count, last } = this.#assertions;
    if (last === undefined || count === this.#last?.assertionFailureCount) return;
    this.#options.logger.error('assertion-failed', {
      rule: last.rule,
      reason: last.message,
      count,
    });
  }

  async #reachesQuorum(signal: AbortSignal): Promise<boolean> {
    const { client, logger } = this.#options;
    try {
      await client.send(PROBE, {
        deadlineMs: PROBE_DEADLINE_MS,
        attemptMs: INTERVAL_MS,
        isPersistent: true,
        signal,
      });
      if (this.#lockout !== undefined) logger.info('locked-out-ended');
      this.#lockout = undefined;
      return true;
    } catch (error) {
      if (signal.aborted) return false;
      if (!isLockout(error))
        return await isOnlyWaiting(new Quorum(client), error).catch(() => false);
      const reason = reasonOf(error);
      const remedy =
        'after restore --keep-clients, the gateway follows by itself; otherwise it needs a new invitation, and omnikv join with --force and --redis';
      if (this.#lockout === undefined) logger.error('locked-out', { reason, remedy });
      this.#lockout = reason;
      return false;
    }
  }
}

/** Whether the read failed because the leader is busy with other requests (G30). */
async function isOnlyWaiting(quorum: Quorum, error: unknown): Promise<boolean> {
  if (realClock.nowMs() < quorum.busyUntilMs + PROBE_DEADLINE_MS) return true;
  return error instanceof OmnikvError && isDelayed(error) && (await quorum.isConfirmed());
}
