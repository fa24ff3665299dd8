/**
 * The field names that `OmniPaxos.status()` had in the release at commit 35b0596, beside the
 * current ones.
 */

import type { Ballot, Pid } from '../../logic/omnipaxos/model/ballot.js';
import type * as current from '../../logic/omnipaxos/omnipaxos.js';

interface OldElectionFields {
  /** @deprecated Use `followed`. */
  readonly leader: Ballot;
}

/** A server's view of itself and its peers. */
export interface OmniPaxosStatus extends current.OmniPaxosStatus {
  /** @deprecated Use `leaderPid`. */
  readonly leader: Pid | undefined;
  readonly election: current.OmniPaxosStatus['election'] & OldElectionFields;
  readonly peers: readonly (Omit<current.OmniPaxosStatus['peers'][number], 'lastReply'> & {
    /** The peer's reply in the last full heartbeat round, if it sent one. */
    readonly lastReply: (current.ElectionStatus & OldElectionFields) | undefined;
  })[];
}

export function withOldStatusFields(status: current.OmniPaxosStatus): OmniPaxosStatus {
  return {
    ...status,
    leader: status.leaderPid,
    election: { ...status.election, leader: status.election.followed },
    peers: status.peers.map(({ lastReply, ...peer }) => ({
      ...peer,
      lastReply: lastReply && { ...lastReply, leader: lastReply.followed },
    })),
  };
}
