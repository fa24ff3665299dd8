/** The `[network]` section of a node's configuration. */

import {
  formatEndpoint,
  isWildcard,
  MAX_PORT,
  readTcpEndpoint,
  tcpEndpoint,
  type TcpEndpoint,
} from '../base/endpoint.ts';
import { OmnikvError } from '../base/errors.ts';

export interface NetworkConfig {
  /** Where the node accepts TLS connections. */
  readonly listen: TcpEndpoint;
  /** The address that other hosts dial. It defaults to `listen`. */
  readonly advertise: TcpEndpoint;
}

export interface NetworkProblem {
  readonly key: 'listen' | 'advertise';
  /** Continues a sentence whose subject is the key. */
  readonly reason: string;
}

/** Validates the two settings. An `advertise` without a port has the port of `listen`. */
export function readNetwork(
  listenText: string,
  advertiseText: string | undefined,
): NetworkConfig | NetworkProblem {
  const listen = readTcpEndpoint(listenText);
  if (typeof listen === 'string') return { key: 'listen', reason: `is invalid: ${listen}` };
  const advertise = readTcpEndpoint(advertiseText ?? listenText, listen.port);
  if (typeof advertise === 'string') {
    return { key: 'advertise', reason: `is invalid: ${advertise}` };
  }
  if (!isWildcard(advertise)) return { listen, advertise };
  return advertiseText === undefined
    ? { key: 'listen', reason: 'names every interface, so advertise must name the address to dial' }
    : { key: 'advertise', reason: 'names every interface, which other hosts cannot dial' };
}

/** Like `readNetwork`, for the flags `--listen` and `--advertise`. Throws `OMNIKV_USAGE`. */
export function parseNetwork(listen: string, advertise: string | undefined): NetworkConfig {
  const result = readNetwork(listen, advertise);
  if (!('reason' in result)) return result;
  throw new OmnikvError('OMNIKV_USAGE', `--${result.key} ${result.reason}`, {
    suggestions: ["Write --listen '[::]:16664' --advertise db1, or --listen 10.0.0.1:16664."],
  });
}

/** Adds `offset` to both ports, for another node on the same host. Throws `OMNIKV_USAGE`. */
export function withPortOffset(network: NetworkConfig, offset: number): NetworkConfig {
  const shift = (endpoint: TcpEndpoint): TcpEndpoint => {
    if (endpoint.port + offset <= MAX_PORT)
      return tcpEndpoint(endpoint.host, endpoint.port + offset);
    const message = `each node needs its own port, and too few follow ${formatEndpoint(endpoint)}`;
    throw new OmnikvError('OMNIKV_USAGE', message, { suggestions: ['Use a lower port.'] });
  };
  return { listen: shift(network.listen), advertise: shift(network.advertise) };
}

/** Returns the addresses for one more node on a host, or undefined if no node there listens. */
export function nextNetwork(
  others: readonly (NetworkConfig | undefined)[],
): NetworkConfig | undefined {
  const listening = others.filter((network) => network !== undefined);
  const highest = listening.sort((a, b) => a.listen.port - b.listen.port).at(-1);
  return highest && withPortOffset(highest, 1);
}
