/** The busiest Redis clients of all gateways, from the reports that the nodes hold. This module is pure. */

import { busiestClients, type ClientTraffic } from '../../../core/store/wire/client-traffic.ts';
import type { NodeStatus } from '../../../core/store/wire/node-status.ts';

export interface BusyClient extends ClientTraffic {
  /** The name for display. It differs from `name` for a connection of BullMQ or Bull. */
  readonly label: string;
}

const SHOWN_CLIENTS = 5;
/** These libraries name a connection `PREFIX:QUEUE`, with the queue in base64, and may add its role. */
const BULL_NAME = /^(.+?:)((?:[A-Za-z\d+/]{4})*[A-Za-z\d+/]{2}[A-Za-z\d+/=]{2})(:w:.*|:qe)?$/;
const QUEUE_NAME = /^[\p{L}\p{N}{_][\p{L}\p{N} _.{}/-]*$/u;

interface ReportingNode {
  readonly status: Pick<NodeStatus, 'clientTraffic'> | undefined;
}

/** A gateway reports to whichever node it reaches, so only its newest report counts. */
export function busyClientsOf(nodes: readonly ReportingNode[]): BusyClient[] {
  const oldestFirst = nodes
    .flatMap(({ status }) => status?.clientTraffic ?? [])
    .sort((a, b) => b.ageMs - a.ageMs);
  const latest = new Map(oldestFirst.map(({ gateway, clients }) => [gateway, clients]));
  const sums = new Map<string, ClientTraffic>();
  for (const client of [...latest.values()].flat()) {
    const key = JSON.stringify([client.name, client.user, client.host]);
    const known = sums.get(key);
    sums.set(key, known === undefined ? client : sumOf(known, client));
  }
  const busiest = busiestClients([...sums.values()], SHOWN_CLIENTS);
  return busiest.map((client) => ({ ...client, label: labelOf(client.name) }));
}

/** An ordinary word is often valid base64, but it very rarely decodes to another word. */
function labelOf(name: string): string {
  const [, prefix = '', encoded = '', role = ''] = BULL_NAME.exec(name) ?? [];
  const bytes = Buffer.from(encoded, 'base64');
  const queue = bytes.toString('base64') === encoded ? bytes.toString() : '';
  return QUEUE_NAME.test(queue) ? prefix + queue + role : name;
}

function sumOf(a: ClientTraffic, b: ClientTraffic): ClientTraffic {
  const rateOf = ({ busiest }: ClientTraffic) => busiest?.commandsPerSecond ?? -1;
  return {
    ...(rateOf(b) > rateOf(a) ? b : a),
    connectionCount: a.connectionCount + b.connectionCount,
    commandsPerSecond: a.commandsPerSecond + b.commandsPerSecond,
    inputBytesPerSecond: a.inputBytesPerSecond + b.inputBytesPerSecond,
    outputBytesPerSecond: a.outputBytesPerSecond + b.outputBytesPerSecond,
  };
}
