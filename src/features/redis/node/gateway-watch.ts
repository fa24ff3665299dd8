/**
 * Tells a node's status, metrics and readiness about the Redis gateway of its directory. The gateway
 * is another process, which may start and stop at any time, so its report is read from a file.
 */

import { existsSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';

import type { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import type { Companion } from '../../../core/base/companion.ts';
import type { GatewayReport, GatewayStatus } from '../../../core/store/wire/node-status.ts';
import { MAX_REPORT_AGE_MS, whyGatewayNotReady } from './gateway-health.ts';

export class GatewayWatch {
  /** Whether a gateway was configured when the node started, or is supervised by it. */
  readonly isExpected: boolean;
  readonly #layout: ClusterLayout;
  readonly #companion: Companion | undefined;
  /** The last complete report in each file. */
  readonly #last = new Map<string, GatewayReport>();

  /** With a companion, the node is ready only while that gateway is. */
  constructor(layout: ClusterLayout, companion?: Companion) {
    this.#layout = companion === undefined ? layout : layout.withGateway(companion.name);
    this.#companion = companion;
    this.isExpected = companion !== undefined || existsSync(layout.redisConfigFile);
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
    if (this.#companion === undefined) return undefined;
    // The gateway of this node's previous process may still report while it stops.
    const report = this.#read();
    return whyGatewayNotReady(report?.osPid === this.#companion.osPid ? report : undefined);
  }

  #read(): GatewayReport | undefined {
    return this.#readFile(this.#layout.redisReportFile);
  }

  #readFile(path: string): GatewayReport | undefined {
    try {
      this.#last.set(path, JSON.parse(readFileSync(path, 'utf8')) as GatewayReport);
    } catch (error) {
      // The gateway overwrites the file in place, so a read can see parts of two reports.
      if (!(error instanceof SyntaxError)) this.#last.delete(path);
    }
    const report = this.#last.get(path);
    const isFresh = Math.abs(Date.now() - (report?.atEpochMs ?? 0)) < MAX_REPORT_AGE_MS;
    return isFresh && isAlive(report!.osPid) ? report : undefined;
  }
}

export function isAlive(osPid: number): boolean {
  try {
    return process.kill(osPid, 0);
  } catch {
    return false;
  }
}
