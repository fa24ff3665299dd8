/**
 * The members and quorum sizes of one configuration, shared by all roles of a server.
 *
 * Invariant: every prepare quorum intersects every accept quorum (prepareSize + acceptSize > number
 * of servers). In a narrowed configuration, the only quorum is the set of all survivors, which also
 * intersects every ordinary quorum (M18).
 */

import type { Membership } from '../../../base/membership.ts';
import type { ConfigurationId, Pid } from './ballot.ts';

export class Members {
  readonly configurationId: ConfigurationId;
  /** The other members that take part, in ascending order. */
  readonly peers: readonly Pid[];
  readonly prepareSize: number;
  readonly acceptSize: number;
  /** The only members that take part, including this server. Undefined unless it has narrowed. */
  readonly survivors: readonly Pid[] | undefined;
  /** Like `peers`, but with the members that are not survivors. */
  readonly allPeers: readonly Pid[];

  constructor(pid: Pid, membership: Membership, survivors?: readonly Pid[]) {
    this.configurationId = membership.configurationId;
    this.survivors = survivors;
    this.allPeers = membership.members.filter((member) => member !== pid);
    this.peers = survivors?.filter((member) => member !== pid) ?? this.allPeers;
    this.prepareSize = survivors?.length ?? membership.readQuorumSize;
    this.acceptSize = survivors?.length ?? membership.writeQuorumSize;
  }

  get isNarrowed(): boolean {
    return this.survivors !== undefined;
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
