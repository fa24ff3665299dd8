/** Readings of the Redis gateways, and of the job queues that they serve. */

import { advice, omnikv, type Advice } from '../../../../core/base/advice/index.ts';
import type { GatewayOverview } from '../../../redis/admin/gateway-overview.ts';
import type { Reading } from './reading.ts';

/** The alert `OmnikvRedisConnectionsAlmostUsed` has the same threshold. */
const HIGH_CONNECTION_SHARE = 0.8;

/** A gateway finds a restarted node within this time. */
const RECONNECT_MS = 15_000;

const FORGET = advice`if it is gone for good: ${omnikv`redis --forget`}`;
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
  const isSilent = all.some(({ state, pids }) => state === 'down' && pids.length === 0);
  const actions = [...(canStart ? [omnikv`start redis`] : []), ...(isSilent ? [FORGET] : [])];
  // Application hosts come and go, as under autoscaling, and each takes its clients with it.
  const isAnyReady = gateways.length > all.length;
  const isServiceDown = all.some(({ state, pids }) => {
    return state === 'down' && (pids.length > 0 || !isAnyReady);
  });
  return [{ nodes, sentence, actions, isServiceDown }];
};

/** A gateway that has stopped cleanly is in no node's list. */
export const missing: Reading = ({ status, overview: { gateways = [] }, leader }) => {
  if (leader === undefined) return [];
  if (status.isOwnGatewayDown === true) {
    const sentence = 'the Redis gateway of this directory is down';
    return [{ sentence, actions: [omnikv`start redis`], isServiceDown: true }];
  }
  const answers = status.nodes
    .filter(({ standing }) => standing === 'member')
    .map((node) => node.status);
  // A node that does not answer may have a gateway, and a credential with a prefix is shown none.
  const isKnown =
    answers.every((node) => node?.reportedGateways !== undefined) &&
    answers.some((node) => node!.uptimeMs >= RECONNECT_MS);
  const isExpected = answers.some((node) => node?.pid === leader.pid && node.expectsGateway);
  if (!isKnown || !isExpected || gateways.length > 0) return [];
  const actions = [advice`start the gateway again on its host, or ${FORGET}`];
  return [{ sentence: 'no Redis gateway runs any more', actions, isServiceDown: true }];
};

export const queuesStuck: Reading = ({ status, leader }) => {
  const count = status.nodes.find(({ pid }) => pid === leader?.pid)?.status?.stuckQueueCount ?? 0;
  if (count === 0) return [];
  const subject = count === 1 ? 'a job queue has' : `${count} job queues have`;
  return [{ sentence: `${subject} due jobs that no worker takes`, actions: [omnikv`queues`] }];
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
