/** Mutants of the comparison of logs, which keeps servers apart after a restore from copies (P14). */

import type * as Forks from '../../core/log/omnipaxos/forks.ts';
import type { Load, Mutant } from '../mutant.ts';

const GUARD = 'src/core/log/omnipaxos/roles/fork-guard.ts';
const COMMON = { takenFrom: 'rule P14', features: ['restored-copies'] } as const;

const forksOf = (load: Load) => load<typeof Forks>('test/core/log/omnipaxos/forks.ts');

export const FORK_MUTANTS: readonly Mutant[] = [
  {
    ...COMMON,
    id: 1860,
    title: 'two logs are joined without a comparison of the entries before the join',
    edits: [
      {
        file: GUARD,
        find: 'return this.#compareDigests(from, body, summary);',
        replace: 'return true;',
      },
    ],
    kill: async (load) => (await forksOf(load)).stopsAForkedFollower(),
  },
  {
    ...COMMON,
    id: 1861,
    title: "a follower that has decided more than its leader's whole log is synchronised",
    edits: [
      { file: GUARD, find: 'haveImpossibleLengths(this.#extent, summary)', replace: 'false' },
    ],
    kill: async (load) => (await forksOf(load)).stopsAServerThatIsAheadOfAllThatIsLeft(),
  },
  {
    ...COMMON,
    id: 1862,
    title: 'a leader counts the votes for a ballot that it had used before its restore',
    edits: [
      { file: GUARD, find: 'if (this.#isOfForgottenBallot(from, body))', replace: 'if (false)' },
    ],
    kill: async (load) => (await forksOf(load)).stopsAServerThatFollowsAForgottenBallot(),
  },
  {
    ...COMMON,
    id: 1863,
    title: 'the server that notices a fork stops, although it may be the healthy one',
    edits: [
      { file: GUARD, find: 'if (isQuorum && members.configurationId > 0)', replace: 'if (true)' },
    ],
    kill: async (load) => (await forksOf(load)).keepsAPairApartWithoutStoppingEither(),
  },
  {
    ...COMMON,
    id: 1977,
    title: 'a forked server neither stops nor catches up once a follower has compacted the fork',
    edits: [{ file: GUARD, find: 'this.#noteCompactedFork(from, summary);', replace: ';' }],
    kill: async (load) => (await forksOf(load)).stopsAForkedFollowerThatOnlyTheLeaderCanCompare(),
  },
  {
    ...COMMON,
    id: 1978,
    title: "a transfer from the leader hides that a later one contradicts the leader's log",
    edits: [{ file: GUARD, find: 'lastFetch?.decidedIdx === decidedIdx ?', replace: 'false ?' }],
    kill: async (load) => (await forksOf(load)).keepsAFollowerThatFetchedFromBothSidesApart(),
  },
];
