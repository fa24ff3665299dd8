/** The safety properties. They use what the servers have decided and what their disks hold. */

import type { Membership } from '../../../src/core/base/membership.ts';
import type { Pid } from '../../../src/core/log/omnipaxos/model/ballot.ts';
import { formatLog, nameOf, type Entry } from './inputs.ts';

export class Violation extends Error {}

export interface Observed {
  readonly pid: Pid;
  /** The longest log that the server has ever called decided, even before a crash. */
  readonly decided: readonly Entry[];
  /** The log that a power cut would leave. */
  readonly durable: readonly Entry[];
}

export function isSameEntry(a: Entry, b: Entry | undefined): boolean {
  if (a === b) return true;
  return typeof a === 'object' && typeof b === 'object' && nameOf(a) === nameOf(b);
}

/** Whether one log is a prefix of the other. */
export function areCompatible(some: readonly Entry[], others: readonly Entry[]): boolean {
  return some.every((entry, at) => at >= others.length || isSameEntry(entry, others[at]));
}

/** The membership after an entry. A stop sign of an earlier configuration has no effect (H23). */
export function membershipAfter(membership: Membership, entry: Entry): Membership {
  const isEnd = typeof entry === 'object' && entry.stopSign.ends === membership.configurationId;
  return isEnd ? entry.stopSign.next : membership;
}

export function mostDecided<Server extends Observed>(servers: readonly Server[]): Server {
  return servers.reduce((a, b) => (b.decided.length > a.decided.length ? b : a));
}

/**
 * Throws unless all servers agree, no entry is decided twice, and every prepare quorum would find
 * every decided entry after a power cut of all servers. `servers` are in the order of their ids.
 */
export function checkCluster(servers: readonly Observed[], first: Membership): void {
  const longest = mostDecided(servers);
  const other = servers.find(({ decided }) => !areCompatible(decided, longest.decided));
  if (other !== undefined) {
    const both = [longest, other].map(
      ({ pid, decided }) => `n${pid} decided ${formatLog(decided)}`,
    );
    throw new Violation(both.join(', but '));
  }
  let membership = first;
  longest.decided.forEach((entry, idx) => {
    if (typeof entry === 'string' && longest.decided.indexOf(entry) < idx) {
      throw new Violation(`${entry} was proposed once, but is decided twice`);
    }
    const { members, readQuorumSize } = membership;
    const lacking = members.filter((pid) => !isSameEntry(entry, servers[pid - 1]!.durable[idx]));
    if (lacking.length >= readQuorumSize) {
      const disks = `the disks of the prepare quorum n${lacking.join()}`;
      throw new Violation(`${nameOf(entry)} is decided, but ${disks} lack it`);
    }
    membership = membershipAfter(membership, entry);
  });
}
