/**
 * The members that a command knows before it has reached a node. A node's host has them from its
 * nodes. A guest directory (a cluster directory without nodes) keeps them in `run/members.json`, so
 * that it still finds the cluster after its seed addresses have left.
 */

import type { MemberList } from '../../client/dispatch/address-book.ts';
import { readAddressesFile } from '../../config/addresses-file.ts';
import type { ClusterLayout } from '../../config/cluster-layout.ts';
import { MAX_PID } from '../../base/limits.ts';
import { nodeFileSystem as fileSystem } from '../../base/platform/node/node-file-system.ts';
import { otherOwnerOf } from '../../base/platform/node/ownership.ts';
import type { MemberAddress } from '../../store/wire/client-messages.ts';
import { ensureDirectory, writeFileAtomically } from './cluster-files.ts';
import type { Cluster } from './cluster-handle.ts';

/** Returns the most recent list that a node in this directory has stored. */
export function readStoredMembers({ layout, pids }: Cluster): MemberList | undefined {
  const rosters = pids.flatMap(
    (pid) => readAddressesFile(fileSystem, layout.addressesFile(pid)) ?? [],
  );
  const [newest] = rosters.sort((a, b) => b.idx - a.idx);
  if (newest === undefined) return undefined;
  const members = newest.nodes.map(({ pid, address, standing }) => {
    return { pid, address, isJoining: standing !== 'member' };
  });
  return { idx: newest.idx, members };
}

/** Returns undefined if the file is missing, invalid or of another cluster: the seeds remain. */
export function readKnownMembers(layout: ClusterLayout, clusterId: string): MemberList | undefined {
  try {
    const text = new TextDecoder().decode(fileSystem.readFile(layout.knownMembersFile));
    const { idx, members, ...rest } = JSON.parse(text) as Record<string, unknown>;
    const isValid = rest.clusterId === clusterId && Number.isSafeInteger(idx);
    if (!isValid || !Array.isArray(members) || !members.every(isMember)) return undefined;
    return { idx: idx as number, members };
  } catch {
    return undefined;
  }
}

/** Does nothing in a directory that is read-only, such as a mounted secret, or another user's. */
export function writeKnownMembers(
  layout: ClusterLayout,
  clusterId: string,
  list: MemberList,
): void {
  const bytes = new TextEncoder().encode(`${JSON.stringify({ clusterId, ...list })}\n`);
  try {
    const isGone = fileSystem.status(layout.clusterFile) === undefined;
    if (isGone || otherOwnerOf(layout, []) !== undefined) return;
    ensureDirectory(fileSystem, layout.runDirectory);
    writeFileAtomically(fileSystem, layout.knownMembersFile, bytes);
  } catch {
    // The file is only a cache, and the caller has the list in memory.
  }
}

function isMember(value: unknown): value is MemberAddress {
  const { pid, address, isJoining } = value as Record<keyof MemberAddress, unknown>;
  const isPid = typeof pid === 'number' && Number.isInteger(pid) && pid >= 1 && pid <= MAX_PID;
  const isAddress = address === undefined || typeof address === 'string';
  return isPid && isAddress && typeof isJoining === 'boolean';
}
