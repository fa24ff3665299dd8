/**
 * Debian and Ubuntu map a machine's own name to 127.0.1.1 in /etc/hosts. A node that listens at that
 * name starts normally, but no other host can reach it.
 */

import { lookup } from 'node:dns/promises';
import { hostname } from 'node:os';

import type { NetworkConfig } from '../../../core/config/network-config.ts';
import { formatEndpoint } from '../../../core/base/endpoint.ts';

export interface OwnName {
  readonly name: string;
  addressOf(host: string): Promise<string>;
}

/** Returns a warning if `listen` names this machine and that name leads to a loopback address. */
export async function loopbackWarning(
  { listen, advertise }: NetworkConfig,
  own: OwnName = { name: hostname(), addressOf: async (host) => (await lookup(host)).address },
): Promise<string | undefined> {
  const firstLabel = (name: string): string => name.toLowerCase().split('.')[0]!;
  if (firstLabel(listen.host) !== firstLabel(own.name) || listen.host === 'localhost')
    return undefined;
  // The node reports a name that cannot be resolved when it starts.
  const address = await own.addressOf(listen.host).catch(() => '');
  if (!address.startsWith('127.') && address !== '::1') return undefined;
  return (
    `${listen.host} resolves to ${address} here, which other hosts cannot reach; in config/node*.toml, ` +
    `set listen = "[::]:${listen.port}" and advertise = "${formatEndpoint(advertise)}"`
  );
}
