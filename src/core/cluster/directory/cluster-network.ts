/** Presents a cluster's address book to the admin module. */

import type { ClusterNetwork } from '../../admin/nodes/managed-cluster.ts';
import { membershipOf, type Membership } from '../../base/membership.ts';
import { addressBookOf } from './cluster-addresses.ts';
import { isRemote } from './find-cluster.ts';
import type { ClusterLocation } from './cluster-handle.ts';

export function networkOf(location: ClusterLocation): ClusterNetwork {
  const book = addressBookOf(location);
  return {
    get isEnabled() {
      return book.isNetworked;
    },
    get remotePids() {
      if (book.members.length === 0) return [];
      const here = isRemote(location) ? [] : location.pids;
      return book.members.map(({ pid }) => pid).filter((pid) => !here.includes(pid));
    },
    addressOf: (pid) => book.members.find((member) => member.pid === pid)?.address,
  };
}

/** Whether this directory holds all members, as they were last seen. */
export function isOnOneHost(location: ClusterLocation): boolean {
  return !isRemote(location) && networkOf(location).remotePids.length === 0;
}

/**
 * The members as they were last seen, with majority quorums. Undefined unless one of them is on
 * another host, because the files of local nodes say more. Joining nodes are left out.
 */
export function knownMembership(location: ClusterLocation): Membership | undefined {
  if (networkOf(location).remotePids.length === 0) return undefined;
  const members = addressBookOf(location).members.filter(({ isJoining }) => !isJoining);
  const [pid, ...peers] = members.map((member) => member.pid);
  return pid === undefined ? undefined : membershipOf({ configurationId: 1, pid, peers });
}
