/**
 * The names by which people know nodes. A node at `db2.example.com:16664` answers to that address,
 * to `db2.example.com` and to `db2`. Names come from the advertised addresses and are never looked
 * up in DNS, so they also work while a host or the resolver is down. This module is pure.
 */

import { formatEndpoint, readTcpEndpoint } from '../../base/endpoint.ts';

export const NODE_WORDS = ['all', 'leader', 'followers', 'random', 'minority', 'down'] as const;

/** Words with another meaning where a node is expected. A host of such a name needs its port. */
const RESERVED_WORDS: readonly string[] = [...NODE_WORDS, 'others', 'redis'];

export interface AddressedNode {
  readonly pid: number;
  /** The advertised `HOST:PORT`, if the node has one. */
  readonly address?: string | undefined;
}

/** The id in `2` or `node2`. The second form is used in the names of log and configuration files. */
export function idIn(word: string): number | undefined {
  const digits = /^(?:node)?([0-9]+)$/.exec(word)?.[1];
  return digits === undefined ? undefined : Number(digits);
}

/** Returns every node that the word could mean, as an id or as the name of a host. */
export function nodesNamed(word: string, nodes: readonly AddressedNode[]): readonly number[] {
  const name = canonical(word);
  const id = idIn(word);
  return nodes
    .filter(({ pid, address }) => pid === id || namesOf(address).includes(name))
    .map(({ pid }) => pid);
}

/** For each node with an address, the shortest name that selects it alone, or else the address. */
export function hostNames(nodes: readonly AddressedNode[]): ReadonlyMap<number, string> {
  const names = new Map<number, string>();
  for (const { pid, address } of nodes) {
    const isUnique = (name: string) => nodesNamed(name, nodes).every((other) => other === pid);
    if (address !== undefined) names.set(pid, namesOf(address).find(isUnique) ?? address);
  }
  return names;
}

/** Formats ids as "node 3 (db3)" or "nodes 1 (db1) and 2 (db2)". A host that is not known is omitted. */
export function nodesWithHosts(
  pids: readonly number[],
  hosts: ReadonlyMap<number, string>,
): string {
  const names = pids.map((pid) => (hosts.has(pid) ? `${pid} (${hosts.get(pid)})` : `${pid}`));
  if (names.length === 1) return `node ${names[0]}`;
  return `nodes ${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}

/** The names for an address, shortest first. */
function namesOf(address: string | undefined): readonly string[] {
  const endpoint = readTcpEndpoint(address ?? '');
  if (typeof endpoint === 'string') return [];
  const host = canonical(endpoint.host);
  const isIp = host.includes(':') || /^[0-9.]+$/.test(host);
  const labels = isIp ? [host] : host.split('.');
  const names = labels.map((_, at) => labels.slice(0, at + 1).join('.'));
  return [
    ...names.filter((name) => !RESERVED_WORDS.includes(name) && !/^[0-9]+$/.test(name)),
    canonical(formatEndpoint(endpoint)),
  ];
}

/** Ignores case, the final dot of a name, and the spelling of an IPv6 address. */
function canonical(word: string): string {
  const isBareIpv6 = !word.includes('[') && word.split(':').length > 2;
  const endpoint = readTcpEndpoint(isBareIpv6 ? `[${word}]` : word);
  if (typeof endpoint === 'string') return word;
  const host = endpoint.host.replace(/\.$/, '');
  return !isBareIpv6 && /:[0-9]+$/.test(word) ? formatEndpoint({ ...endpoint, host }) : host;
}
