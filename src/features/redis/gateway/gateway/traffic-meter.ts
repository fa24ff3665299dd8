/**
 * Finds a gateway's busiest clients. A command only adds to the counters of its connection, which are
 * compared with their earlier values once for each report. Connections with the same name, user and
 * host count as one client, so that a pool or a series of short connections shows as a whole. Its busiest
 * connection is described, so that a client without a name can be found.
 */

import { REPORTED_BUSY_CLIENTS } from '../../../../core/base/limits.ts';
import type { Clock } from '../../../../core/base/platform/ports/index.ts';
import {
  busiestClients,
  MAX_CLIENT_LABEL_BYTES,
  type BusyConnection,
  type ClientTraffic,
} from '../../../../core/store/wire/client-traffic.ts';
import { userNameOf, type ClientState } from '../commands/client-state.ts';

type Counts = ClientState['traffic'];
interface Sum extends Counts, Pick<ClientTraffic, 'name' | 'user' | 'host'> {
  connectionCount: number;
  busiest: Omit<BusyConnection, 'commandsPerSecond'>;
  busiestCommandCount: number;
}

/** Beyond this number of clients between two reports, a user's closed connections share one row. */
const MAX_SUMS = 4_096;
/** The path of a Unix socket, or a loopback address. */
const OWN_HOST = /^(?:\/|127\.|\[::1\])/;
const NOTHING: Counts = { commandCount: 0, inputBytes: 0, outputBytes: 0 };

export class TrafficMeter {
  readonly #clock: Clock;
  readonly #counted = new WeakMap<ClientState, Counts>();
  #sums = new Map<string, Sum>();
  #sinceMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#sinceMs = clock.nowMs();
  }

  /** Keeps the last traffic of a connection that has closed. */
  noteClosed(client: ClientState): void {
    this.#add(client, this.#sums.size < MAX_SUMS);
  }

  /** Returns the rates since the previous call. The host of a local client is `ownHost`. */
  measure(clients: Iterable<ClientState>, ownHost: string): ClientTraffic[] {
    for (const client of clients) this.#add(client, true);
    const nowMs = this.#clock.nowMs();
    const seconds = Math.max(nowMs - this.#sinceMs, 1) / 1_000;
    const rates = Array.from(this.#sums.values(), (sum) => ({
      name: sum.name.slice(0, MAX_CLIENT_LABEL_BYTES),
      user: sum.user.slice(0, MAX_CLIENT_LABEL_BYTES),
      host: sum.host === '' ? ownHost : sum.host,
      connectionCount: sum.connectionCount,
      commandsPerSecond: Math.round(sum.commandCount / seconds),
      inputBytesPerSecond: Math.round(sum.inputBytes / seconds),
      outputBytesPerSecond: Math.round(sum.outputBytes / seconds),
      busiest: { ...sum.busiest, commandsPerSecond: Math.round(sum.busiestCommandCount / seconds) },
    }));
    this.#sinceMs = nowMs;
    this.#sums = new Map();
    return busiestClients(rates, REPORTED_BUSY_CLIENTS);
  }

  #add(client: ClientState, isApart: boolean): void {
    const { traffic } = client;
    if (!client.isAuthenticated) return;
    const counted = this.#counted.get(client) ?? NOTHING;
    const hasChanged =
      traffic.commandCount !== counted.commandCount ||
      traffic.inputBytes !== counted.inputBytes ||
      traffic.outputBytes !== counted.outputBytes;
    if (!hasChanged) return;
    this.#counted.set(client, { ...traffic });
    const user = userNameOf(client);
    const name = isApart ? client.settings.name : '(others)';
    const host = isApart ? (OWN_HOST.test(client.host) ? '' : client.host) : '*';
    const key = `${name} ${user} ${host}`;
    const commandCount = traffic.commandCount - counted.commandCount;
    const port = Number(client.address.slice(client.host.length + 1));
    const busiest = { id: client.id, port, ...client.tally.take() };
    let sum = this.#sums.get(key);
    if (sum === undefined) {
      sum = { ...NOTHING, name, user, host, connectionCount: 0, busiest, busiestCommandCount: 0 };
      this.#sums.set(key, sum);
    }
    sum.connectionCount++;
    if (commandCount > sum.busiestCommandCount) {
      sum.busiest = busiest;
      sum.busiestCommandCount = commandCount;
    }
    sum.commandCount += commandCount;
    sum.inputBytes += traffic.inputBytes - counted.inputBytes;
    sum.outputBytes += traffic.outputBytes - counted.outputBytes;
  }
}
