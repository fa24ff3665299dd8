/** The advice for running nodes whose logs are damaged, which depends on what the others can do. */

import { advice, omnikv, replaceNodes, type Advice } from '../../../../core/base/advice/index.ts';
import { readTcpEndpoint } from '../../../../core/base/endpoint.ts';
import { canStore, quorumSize } from '../../../../core/admin/status/cluster-overview.ts';
import type { Facts } from './reading.ts';

const SAVE = advice`Do not stop a damaged node before you have saved the data from memory: ${omnikv`backup saved.omnikv`}`;
const START = 'Start the restored node, and then let the other hosts join it.';

export function wayOutOfDamage(facts: Facts, pids: readonly number[]): readonly Advice[] {
  const { overview, leader } = facts;
  const storing = overview.nodes.filter((node) => {
    return canStore(node) && (node === leader || leader?.reaches.includes(node.pid) === true);
  });
  if (leader !== undefined && storing.includes(leader) && storing.length >= quorumSize(overview))
    return [advice`The other nodes have every write. Replace the node: ${replaceNodes(...pids)}`];
  if (overview.nodes.length - pids.length < quorumSize(overview))
    return [SAVE, ...restoreSteps(facts, 'Too few nodes are intact, so stop all of them')];
  return [
    SAVE,
    advice`If the other nodes can run and meet, replace each damaged one: ${replaceNodes(...pids)}`,
    ...restoreSteps(facts, 'Otherwise stop all nodes'),
  ];
}

/** A plain restore creates three nodes in one directory, which suits no cluster on several hosts. */
function restoreSteps({ status }: Facts, stop: string): readonly Advice[] {
  const members = status.nodes.filter(({ standing }) => standing === 'member');
  const own = members.find(({ isRemote }) => isRemote !== true) ?? members[0];
  const isOneHost = members.every(({ isRemote }) => isRemote !== true);
  if (own?.address === undefined || (isOneHost && members.length > 1))
    return [
      advice`${stop}, with --force if that is refused, and restore the file: ${omnikv`restore saved.omnikv --force`}`,
    ];
  const hosts = members.flatMap(({ pid, address = '' }) => {
    const endpoint = readTcpEndpoint(address);
    if (pid === own.pid || typeof endpoint === 'string') return [];
    return [{ host: endpoint.host, addressFlags: ['--listen', address] }];
  });
  const restore = omnikv`restore saved.omnikv --force --nodes 1 --listen ${own.address} --keep-users`;
  return [
    advice`${stop}, with --force if that is refused, and restore the file on the host of node ${own.pid}: ${restore}`,
    'To keep the certificates of clients, add --keep-clients, and --keep-authority with the path of tls/.',
    ...(hosts.length === 0 ? [] : [START, { kind: 'joinAgain', hosts } as const]),
  ];
}
