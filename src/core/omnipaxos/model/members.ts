/**
 * Who takes part in a configuration, and how many of them it takes to lead and to decide.
 *
 * One value for all roles, since they change together. Invariant: every prepare quorum meets every
 * accept quorum (prepare + accept > servers).
 */

import type { Membership } from '../../membership.js';
import type { ConfigurationId, Pid } from './ballot.js';

export class Members {
  readonly configurationId: ConfigurationId;
  /** All but this server, ascending. */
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
   * The largest index that an accept quorum has reached; 0 if too few have answered. `acceptedIdxs`
   * holds one exclusive length per server that accepted in this ballot.
   */
  chosenIdx(acceptedIdxs: Iterable<number>): number {
    return reachedBy(this.acceptSize, [...acceptedIdxs]) ?? 0;
  }
}

/**
 * The largest value that `count` servers have reached; undefined if there are fewer servers. Asked several times
 * an entry, of a handful of servers: comparing them all is quicker than sorting.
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
