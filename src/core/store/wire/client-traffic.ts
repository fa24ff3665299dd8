/** The busiest Redis clients, as gateways report them in the request `gatewayConnections`. */

import { list, optional, record, text, uint } from '../../base/codec/fields.ts';
import { REPORTED_BUSY_CLIENTS } from '../../base/limits.ts';

/** A longer name of a client is cut off. */
export const MAX_CLIENT_LABEL_BYTES = 128;

/** The connections with one name, user and host that were active since a gateway's last report. */
export interface ClientTraffic {
  /** Empty if the client has set none. */
  readonly name: string;
  readonly user: string;
  readonly host: string;
  readonly connectionCount: number;
  readonly commandsPerSecond: number;
  readonly inputBytesPerSecond: number;
  readonly outputBytesPerSecond: number;
  readonly busiest?: BusyConnection | undefined;
}

/** The connection of a client that has sent the most commands. */
export interface BusyConnection {
  /** As in CLIENT LIST at its gateway. */
  readonly id: number;
  /** The client's own port, or 0 on a Unix socket. */
  readonly port: number;
  readonly commandsPerSecond: number;
  /** The most frequent command, or empty if it has sent none. */
  readonly command: string;
  /** The usual first segment of that command's keys, with its colon. Empty if it could be a secret. */
  readonly keyPrefix: string;
}

export interface TrafficNotice {
  /** Distinguishes the gateways that share a credential. */
  readonly gateway: string;
  readonly clients: readonly ClientTraffic[];
}

/** The last notice that a node has received from a gateway. `gateway` includes the credential. */
export interface ReportedTraffic extends TrafficNotice {
  readonly ageMs: number;
}

const CLIENT_FIELDS = {
  name: text(2 * MAX_CLIENT_LABEL_BYTES, 'name'),
  user: text(2 * MAX_CLIENT_LABEL_BYTES, 'user'),
  host: text(255, 'host'),
  connectionCount: uint,
  commandsPerSecond: uint,
  inputBytesPerSecond: uint,
  outputBytesPerSecond: uint,
};

const busiest = record<BusyConnection>({
  id: uint,
  port: uint,
  commandsPerSecond: uint,
  command: text(MAX_CLIENT_LABEL_BYTES, 'command'),
  keyPrefix: text(MAX_CLIENT_LABEL_BYTES, 'key prefix'),
});

export const connectionsNotice = record<TrafficNotice>({
  gateway: text(300, 'gateway'),
  clients: list(
    record<ClientTraffic>({ ...CLIENT_FIELDS, busiest: optional(busiest) }),
    REPORTED_BUSY_CLIENTS,
  ),
});

/**
 * Returns up to `count` clients, those with the most commands first. The client with the most bytes
 * is always among them, because a few large values can load a cluster as much as many commands.
 */
export function busiestClients(clients: readonly ClientTraffic[], count: number): ClientTraffic[] {
  const bytesOf = (each: ClientTraffic) => each.inputBytesPerSecond + each.outputBytesPerSecond;
  const ranked = clients.toSorted(
    (a, b) => b.commandsPerSecond - a.commandsPerSecond || bytesOf(b) - bytesOf(a),
  );
  if (ranked.length <= count) return ranked;
  const largest = ranked.reduce((most, each) => (bytesOf(each) > bytesOf(most) ? each : most));
  const busiest = ranked.slice(0, count);
  return busiest.includes(largest) ? busiest : busiest.with(-1, largest);
}
