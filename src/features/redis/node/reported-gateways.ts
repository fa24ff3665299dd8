/**
 * The reports of the gateways that run outside the nodes' directories, such as beside an application.
 * Each gateway tells every member, so a new leader knows as much as the old one without any log entry.
 */

import type { Clock } from '../../../core/base/platform/ports/index.ts';
import type {
  AssertionNotice,
  GatewayNotice,
  ReportedGateway,
} from '../../../core/store/wire/node-status.ts';
import { MAX_REPORT_AGE_MS } from './gateway-health.ts';
import { hasForgottenGateways } from '../../../core/store/kv/expectations.ts';

const KEPT_MS = 3_600_000;
const MAX_GATEWAYS = 256;
const MAX_PER_CREDENTIAL = 128;

interface Entry extends GatewayNotice {
  readonly credential: string;
  readonly atMs: number;
  readonly expectation: string;
  assertionFailureCount: number | undefined;
}

function idOf(credential: string, { host, place }: Pick<GatewayNotice, 'host' | 'place'>): string {
  return `${credential}@${host}/${place}`;
}

export interface GatewayExpectation {
  /** The stored expectation of a gateway. It shows when an admin has forgotten the silent gateways. */
  readonly current: () => string;
  readonly onReady: () => void;
}

export class ReportedGateways {
  readonly #clock: Clock;
  readonly #expectation: GatewayExpectation | undefined;
  /** Oldest report first. */
  readonly #entries = new Map<string, Entry>();

  constructor(clock: Clock, expectation?: GatewayExpectation) {
    this.#clock = clock;
    this.#expectation = expectation;
  }

  /** `credential` is the sender's authenticated name, so a sender can replace only its own reports. */
  record(credential: string, notice: GatewayNotice): void {
    const id = idOf(credential, notice);
    const assertionFailureCount = this.#entries.get(id)?.assertionFailureCount;
    if (this.#entries.delete(id) || this.#findCapacity(credential))
      this.#entries.set(id, {
        ...notice,
        credential,
        atMs: this.#clock.nowMs(),
        expectation: this.#expectation?.current() ?? '',
        assertionFailureCount,
      });
    if (notice.report?.state === 'ready') this.#expectation?.onReady();
  }

  recordAssertions(credential: string, notice: AssertionNotice): void {
    const entry = this.#entries.get(idOf(credential, notice));
    if (entry !== undefined) entry.assertionFailureCount = notice.failureCount;
  }

  /** Stopped gateways are listed too, to overrule a node that has missed their last notice. */
  list(): ReportedGateway[] {
    this.#expire();
    return Array.from(
      this.#entries,
      ([id, { credential, host, report, atMs, assertionFailureCount }]) => {
        const ageMs = Math.round(this.#clock.nowMs() - atMs);
        const fresh =
          ageMs < MAX_REPORT_AGE_MS ? report && { ...report, assertionFailureCount } : undefined;
        return { id, credential, host, ageMs, isStopped: report === undefined, report: fresh };
      },
    );
  }

  /** At a limit, a new gateway replaces a stopped one, or a silent one of the same credential. */
  #findCapacity(credential: string): boolean {
    const all = this.list();
    const own = all.filter((gateway) => gateway.credential === credential);
    const hasShare = own.length < MAX_PER_CREDENTIAL;
    if (hasShare && all.length < MAX_GATEWAYS) return true;
    const replaced =
      (hasShare ? all : own).find(({ isStopped }) => isStopped) ??
      own.find(({ report }) => report === undefined);
    return replaced !== undefined && this.#entries.delete(replaced.id);
  }

  #expire(): void {
    const current = this.#expectation?.current() ?? '';
    for (const [id, { atMs, expectation }] of this.#entries) {
      const keptMs = hasForgottenGateways(expectation, current) ? MAX_REPORT_AGE_MS : KEPT_MS;
      if (this.#clock.nowMs() - atMs >= keptMs) this.#entries.delete(id);
    }
  }
}
