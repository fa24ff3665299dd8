/** The messages by which a Sentinel would report a change of the gateways. */

import { createHash } from 'node:crypto';

import { formatEndpoint, type TcpEndpoint } from '../../../../core/base/endpoint.ts';

export interface GatewayGroup {
  readonly master: TcpEndpoint;
  /** The announced gateways except this one. */
  readonly others: readonly TcpEndpoint[];
  /** The other gateways that were announced once, and are not now. */
  readonly down: readonly TcpEndpoint[];
}

export type SentinelEvent = readonly [channel: string, message: string];

export function runIdOf(endpoint: TcpEndpoint): string {
  return createHash('sha1').update(formatEndpoint(endpoint)).digest('hex');
}

/**
 * Clients listen for different events: most for `+switch-master`, but node-redis only for `+sdown` and
 * `+odown`. They are published together, because node-redis asks for the master only once after each.
 */
export function eventsBetween(
  before: GatewayGroup,
  after: GatewayGroup,
  masterName: string,
): SentinelEvent[] {
  const events: SentinelEvent[] = [];
  const [from, to] = [wordsOf(before.master), wordsOf(after.master)];
  if (from !== to) {
    events.push(
      ['+sdown', `master ${masterName} ${from}`],
      ['+odown', `master ${masterName} ${from} #quorum 1/1`],
      ['+switch-master', `${masterName} ${from} ${to}`],
    );
  }
  const report = (channel: string, peer: TcpEndpoint): void => {
    events.push([channel, `sentinel ${runIdOf(peer)} ${wordsOf(peer)} @ ${masterName} ${to}`]);
  };
  for (const peer of before.others) if (!includes(after.others, peer)) report('+sdown', peer);
  for (const peer of after.others) {
    if (!includes(before.others, peer))
      report(includes(before.down, peer) ? '-sdown' : '+sentinel', peer);
  }
  return events;
}

function wordsOf({ host, port }: TcpEndpoint): string {
  return `${host} ${port}`;
}

function includes(endpoints: readonly TcpEndpoint[], wanted: TcpEndpoint): boolean {
  return endpoints.some((each) => wordsOf(each) === wordsOf(wanted));
}
