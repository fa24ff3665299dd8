/** The busiest clients that Redis gateways have lately reported to this node. */

import type { Clock } from '../../../core/base/platform/ports/index.ts';
import type {
  ClientTraffic,
  ReportedTraffic,
  TrafficNotice,
} from '../../../core/store/wire/client-traffic.ts';

/** A busy gateway reports every second, and a few seconds later while it waits for a quorum. */
const KEPT_MS = 5_000;
const MAX_GATEWAYS = 256;
const MAX_PER_CREDENTIAL = 128;

interface Entry extends TrafficNotice {
  readonly credential: string;
  readonly atMs: number;
}

export class TrafficReports {
  readonly #clock: Clock;
  readonly #entries = new Map<string, Entry>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `credential` is the sender's authenticated name, so a sender can replace only its own reports. */
  record(credential: string, notice: TrafficNotice): void {
    const gateway = `${credential}@${notice.gateway}`;
    if (this.#entries.has(gateway) || this.#hasCapacity(credential))
      this.#entries.set(gateway, { ...notice, gateway, credential, atMs: this.#clock.nowMs() });
  }

  /** With a credential, only the gateways that use it are listed, and nothing of any key (G90). */
  list(onlyOf?: string): ReportedTraffic[] {
    const nowMs = this.#clock.nowMs();
    for (const [gateway, { atMs }] of this.#entries)
      if (nowMs - atMs >= KEPT_MS) this.#entries.delete(gateway);
    return [...this.#entries.values()]
      .filter(({ credential }) => credential === (onlyOf ?? credential))
      .map(({ gateway, clients, atMs }) => ({
        gateway,
        clients: onlyOf === undefined ? clients : clients.map(withoutKeys),
        ageMs: Math.round(nowMs - atMs),
      }));
  }

  #hasCapacity(credential: string): boolean {
    return this.list(credential).length < MAX_PER_CREDENTIAL && this.#entries.size < MAX_GATEWAYS;
  }
}

/** A client can name keys that the credential of its gateway may not read. */
function withoutKeys(client: ClientTraffic): ClientTraffic {
  return client.busiest ? { ...client, busiest: { ...client.busiest, keyPrefix: '' } } : client;
}
