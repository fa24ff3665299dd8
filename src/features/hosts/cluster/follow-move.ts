/**
 * Writes a node's new address from `omnikv run --members` into its configuration file. In a
 * container that exits at once, the operator could not edit that file.
 */

import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';

import { decodeLeniently } from '../../../core/base/text/decode.ts';
import { readAddressesFile } from '../../../core/config/addresses-file.ts';
import type { NetworkConfig } from '../../../core/config/network-config.ts';
import { loadNodeConfig } from '../../../core/config/node-config.ts';
import { withNetwork } from '../../../core/config/templates.ts';
import { formatEndpoint, isWildcard, type TcpEndpoint } from '../../../core/base/endpoint.ts';
import { requireOwner } from '../../../core/base/platform/node/ownership.ts';
import type { Logger } from '../../../core/base/platform/ports/index.ts';
import { reading, writeSettings } from '../../../core/cluster/directory/cluster-files.ts';
import type { Cluster } from '../../../core/cluster/directory/cluster-handle.ts';

interface CommandLine {
  readonly members: readonly TcpEndpoint[];
  readonly network: NetworkConfig;
  readonly isListenGiven: boolean;
  readonly logger: Logger;
}

/**
 * Changes nothing if only this node's entry differs, and the list still has all known addresses. The
 * volume then probably belongs to another node, which `runHere` reports.
 */
export function followMove(cluster: Cluster, given: CommandLine): void {
  const { fileSystem, layout } = cluster;
  const [pid, ...others] = cluster.pids;
  if (pid === undefined || others.length > 0) return;
  const { network: stored } = loadNodeConfig({ ...cluster, pid });
  const nodes = readAddressesFile(fileSystem, layout.addressesFile(pid))?.nodes ?? [];
  const known = nodes.flatMap(({ address, standing }) =>
    standing === 'member' ? (address ?? []) : [],
  );
  if (stored === undefined || !hasMoved(stored, known, given)) return;
  requireOwner(layout, [pid]);
  const path = layout.nodeConfigFile(pid);
  const text = decodeLeniently(reading(path, () => fileSystem.readFile(path)));
  const edited = withNetwork(text, given.network);
  if (edited === undefined) return;
  writeSettings(fileSystem, path, edited);
  const [from, to, listen] = [stored.advertise, given.network.advertise, given.network.listen].map(
    formatEndpoint,
  );
  given.logger.info('address-changed', { from, to, listen });
}

function hasMoved(
  stored: NetworkConfig,
  known: readonly string[],
  { members, network, isListenGiven }: CommandLine,
): boolean {
  const address = formatEndpoint(stored.advertise);
  if (address !== formatEndpoint(network.advertise)) {
    const listed = members.map(formatEndpoint);
    return [address, ...known].some((each) => !listed.includes(each));
  }
  // The name is the same, but `--listen` may follow the IP address of a container.
  const isOther = formatEndpoint(stored.listen) !== formatEndpoint(network.listen);
  return isListenGiven && isOther && isForeign(stored.listen);
}

function isForeign(listen: TcpEndpoint): boolean {
  if (isIP(listen.host) === 0 || isWildcard(listen)) return false;
  const own = Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
  return own.every(({ address }) => address !== listen.host);
}
