/** The value of `omnikv run --members`: the addresses of all nodes, in the same order on each. */

import { launch, omnikv } from '../../../core/base/advice/index.ts';
import {
  formatEndpoint,
  readTcpEndpoint,
  tcpEndpoint,
  type TcpEndpoint,
} from '../../../core/base/endpoint.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { MAX_INIT_NODES } from '../../../core/base/limits.ts';

/** Parses addresses that are separated by commas or spaces. Throws `OMNIKV_USAGE`. */
export function parseMemberList(text: string): readonly TcpEndpoint[] {
  const words = text.split(/[\s,]+/).filter((word) => word !== '');
  if (words.length < 1 || words.length > MAX_INIT_NODES) {
    throw usage(`--members lists ${words.length} addresses; allowed: 1 to ${MAX_INIT_NODES}`);
  }
  const members = words.map((word) => {
    const endpoint = readTcpEndpoint(word);
    if (typeof endpoint !== 'string') return endpoint;
    throw usage(`--members lists ${JSON.stringify(word)}, which is invalid: ${endpoint}`);
  });
  const addresses = members.map(formatEndpoint);
  const repeated = addresses.find((address, at) => addresses.indexOf(address) < at);
  if (repeated !== undefined) throw usage(`--members lists ${repeated} twice`);
  return members;
}

/**
 * Returns this node's entry: the one that `advertise` names, or else the one whose name has the
 * same first label as the name of this host, as a pod's does in a StatefulSet. Throws
 * `OMNIKV_USAGE`.
 */
export function findOwnEntry(
  members: readonly TcpEndpoint[],
  own: { readonly advertise: string | undefined; readonly hostName: string },
): TcpEndpoint {
  const { advertise, hostName } = own;
  const found = members.filter((member) => {
    if (advertise === undefined) return firstLabel(member.host) === firstLabel(hostName);
    const endpoint = readTcpEndpoint(advertise, member.port);
    return typeof endpoint !== 'string' && formatEndpoint(endpoint) === formatEndpoint(member);
  });
  if (found.length === 1) return found[0]!;
  const what = advertise === undefined ? 'the host name' : '--advertise';
  const count = found.length === 0 ? 'none' : 'several';
  throw usage(`${what} ${JSON.stringify(advertise ?? hostName)} matches ${count} of --members`);
}

/**
 * Where a node listens by default. A name other than `localhost` means every interface, IPv4 and IPv6,
 * because a host often resolves its own name to a loopback address, and a pod's name may not
 * resolve yet.
 */
export function defaultListen(own: TcpEndpoint): TcpEndpoint {
  const isFixed = /^[\d.]+$|:|^localhost$/.test(own.host);
  return isFixed ? own : tcpEndpoint('::', own.port);
}

function firstLabel(name: string): string | undefined {
  return name.toLowerCase().split('.')[0];
}

function usage(message: string): OmnikvError {
  return new OmnikvError('OMNIKV_USAGE', message, {
    suggestions: [launch(omnikv`run --members db1,db2,db3 --advertise db2`)],
  });
}
