/** P14: servers whose logs have forked are never joined. */

import { describe, it } from 'vitest';

import * as forks from './forks.ts';

describe('after a restore from copies of different ages, the cluster', () => {
  it('stops a follower whose decided entries differ from the quorum', forks.stopsAForkedFollower);
  it(
    'stops a server that has compacted past the end of the other logs',
    forks.stopsAServerThatIsAheadOfAllThatIsLeft,
  );
  it(
    'stops a follower that differs from the leader, if the other follower has compacted the fork',
    forks.stopsAForkedFollowerThatOnlyTheLeaderCanCompare,
  );
  it(
    'stops a candidate of the other side, whatever its ballot',
    forks.stopsAForkedCandidateWithAHigherBallot,
  );
  it(
    'stops a server that follows a ballot which its leader has forgotten',
    forks.stopsAServerThatFollowsAForgottenBallot,
  );
  it(
    'keeps a follower that has fetched from a newer copy apart from its leader',
    forks.keepsAFollowerThatFetchedFromBothSidesApart,
  );
  it(
    'sees no fork with a peer of the same side, whose ballot a restored leader has used again',
    forks.trustsAPeerWhoseBallotARestoredLeaderReuses,
  );
  it(
    'keeps two servers apart, and stops neither without a quorum against it',
    forks.keepsAPairApartWithoutStoppingEither,
  );
  it(
    'takes a server back that returns on matching data',
    forks.takesBackAServerThatReturnsOnMatchingData,
  );
  it(
    'loses nothing if the newest copy is in the first quorum',
    forks.continuesTheNewestCopyIfItIsInTheFirstQuorum,
  );
});
