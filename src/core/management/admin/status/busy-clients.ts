/** The busiest Redis clients of all gateways, from the reports that the nodes hold. This module is pure. */

import { busiestClients, type ClientTraffic } from '../../../logic/wire/client-traffic.js';
import type { NodeStatus } from '../../../logic/wire/node-status.js';

const SHOWN_CLIENTS = 5;

interface ReportingNode {
  readonly status: Pick<NodeStatus, 'clientTraffic'> | undefined;
}

/** A gateway reports to whichever node it reaches, so only its newest report counts. */
export function busyClientsOf(nodes: readonly ReportingNode[]): ClientTraffic[] {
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
  return busiestClients([...sums.values()], SHOWN_CLIENTS);
}

function sumOf(a: ClientTraffic, b: ClientTraffic): ClientTraffic {
  return {
    ...a,
    connectionCount: a.connectionCount + b.connectionCount,
    commandsPerSecond: a.commandsPerSecond + b.commandsPerSecond,
    inputBytesPerSecond: a.inputBytesPerSecond + b.inputBytesPerSecond,
    outputBytesPerSecond: a.outputBytesPerSecond + b.outputBytesPerSecond,
  };
}
