/**
 * The members and quorum sizes of one configuration, shared by all roles of a server.
 *
 * Invariant: every prepare quorum intersects every accept quorum (prepareSize + acceptSize > number
 * of servers).
 */

import type { Membership } from '../../../base/membership.js';
import type { ConfigurationId, Pid } from './ballot.js';

export class Members {
  readonly configurationId: ConfigurationId;
  /** All members except this server, in ascending order. */
  readonly peers: readonly Pid[];
  readonly prepareSize: number;
  readonly acceptSize: number;

  constructor(pid: Pid, membership: Membership) {
    this.configurationId = membership.configurationId;
    this.peers = membership.members.filter((member) => member !== pid);
    this.prepareSize = membership.readQuorumSize;
    this.acceptSize = membership.writeQuorumSize;
  }

  isPrepareQuorum(serverCount: number): boolean {
    return serverCount >= this.prepareSize;
  }

  isAcceptQuorum(serverCount: number): boolean {
    return serverCount >= this.acceptSize;
  }

  /**
   * Returns the longest log length that an accept quorum has accepted, or 0 if too few servers have
   * replied. `acceptedIdxs` has one length for each server that has accepted in this ballot.
   */
  chosenIdx(acceptedIdxs: Iterable<number>): number {
    return reachedBy(this.acceptSize, [...acceptedIdxs]) ?? 0;
  }
}

/**
 * Returns the `count`-th largest value, or undefined if there are fewer values. This runs several
 * times per entry on a handful of values, for which comparing all pairs is faster than sorting.
 */
export function reachedBy(count: number, values: readonly number[]): number | undefined {
  let reached: number | undefined;
  for (const value of values) {
    if (reached !== undefined && value <= reached) continue;
    let servers = 0;
    for (const other of values) if (other >= value) servers++;
    if (servers >= count) reached = value;
  }
  return reached;
}
