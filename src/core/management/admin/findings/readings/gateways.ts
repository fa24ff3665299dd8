/** Readings of the Redis gateways. */

import { omnikv, type Advice } from '../../../../base/advice/index.js';
import type { GatewayOverview } from '../../status/gateway-overview.js';
import type { Reading } from './reading.js';

/** The alert `OmnikvRedisConnectionsAlmostUsed` has the same threshold. */
const HIGH_CONNECTION_SHARE = 0.8;

const FREE_CONNECTIONS =
  'look for an application that leaks connections with CLIENT LIST on an open one, or add a gateway';

/** `describe` returns undefined for a gateway that lacks the condition. */
function ofEachGateway(
  describe: (gateway: GatewayOverview) => string | undefined,
  action: Advice,
): Reading {
  return ({ overview: { gateways = [] } }) =>
    gateways.flatMap((gateway) => {
      const sentence = describe(gateway);
      return sentence === undefined ? [] : { nodes: gateway.pids, sentence, actions: [action] };
    });
}

export const notReady: Reading = ({ overview: { gateways = [] } }) => {
  const all = gateways.filter(({ state }) => state !== 'ready');
  const [first] = all;
  if (first === undefined) return [];
  const sentence =
    all.length > 1
      ? `${all.length} Redis gateways are not ready`
      : `the Redis gateway of ${first.name} is ${first.state === 'down' ? 'down' : 'not ready'}`;
  // A gateway that `omnikv run` supervises has a count of restarts, and needs no command.
  const canStart = all.some(({ state, isRemote, restartCount }) => {
    return state === 'down' && !isRemote && restartCount === undefined;
  });
  const nodes = all.flatMap(({ pids }) => pids);
  return [{ nodes, sentence, actions: canStart ? [omnikv`start redis`] : [] }];
};

function connectionShareOf({ clientCount = 0, maxClientCount }: GatewayOverview): number {
  return maxClientCount ? clientCount / maxClientCount : 0;
}

/** At its limit, a gateway first closes the connections that have not logged in, and rejects no client. */
function isRejecting(gateway: GatewayOverview): boolean {
  return connectionShareOf(gateway) >= 1 && (gateway.rejectedConnectionCount ?? 0) > 0;
}

export const rejectsClients = ofEachGateway((gateway) => {
  if (!isRejecting(gateway)) return undefined;
  return `the Redis gateway of ${gateway.name} rejects new clients, because all its ${gateway.maxClientCount} connections are in use`;
}, FREE_CONNECTIONS);

export const connectionsAlmostUsed = ofEachGateway((gateway) => {
  if (connectionShareOf(gateway) <= HIGH_CONNECTION_SHARE || isRejecting(gateway)) return undefined;
  return `the Redis gateway of ${gateway.name} uses ${gateway.clientCount} of its ${gateway.maxClientCount} connections`;
}, FREE_CONNECTIONS);

export function certificate(wanted: 'expired' | 'expiring'): Reading {
  return ofEachGateway(({ name, certificateProblem, isCertificateExpired }) => {
    const isWanted = (isCertificateExpired ? 'expired' : 'expiring') === wanted;
    if (certificateProblem === undefined || !isWanted) return undefined;
    return `the Redis certificate of ${name} ${certificateProblem}`;
  }, "replace the files of the gateway's certificate and key");
}

export const assertionFailed = ofEachGateway(
  ({ name, assertionFailureCount }) =>
    assertionFailureCount
      ? `an internal check has failed in the Redis gateway of ${name}`
      : undefined,
  "report the assertion-failed lines of the gateway's log",
);
