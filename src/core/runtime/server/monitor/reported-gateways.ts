/**
 * The reports of the gateways that run outside the nodes' directories, such as beside an application.
 * Each gateway tells every member, so a new leader knows as much as the old one without any log entry.
 */

import type { Clock } from '../../../io/platform/ports/index.js';
import type {
  AssertionNotice,
  GatewayNotice,
  ReportedGateway,
} from '../../../logic/wire/node-status.js';
import { MAX_REPORT_AGE_MS } from './gateway-health.js';

const KEPT_MS = 3_600_000;
const MAX_GATEWAYS = 256;
const MAX_PER_CREDENTIAL = 128;

interface Entry extends GatewayNotice {
  readonly credential: string;
  readonly atMs: number;
  assertionFailureCount: number | undefined;
}

function idOf(credential: string, { host, place }: Pick<GatewayNotice, 'host' | 'place'>): string {
  return `${credential}@${host}/${place}`;
}

export class ReportedGateways {
  readonly #clock: Clock;
  /** Oldest report first. */
  readonly #entries = new Map<string, Entry>();

  constructor(clock: Clock) {
    this.#clock = clock;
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
        assertionFailureCount,
      });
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
    for (const [id, { atMs }] of this.#entries)
      if (this.#clock.nowMs() - atMs >= KEPT_MS) this.#entries.delete(id);
  }
}
