/** Mutants of the reads that a client confirms itself. */

import type * as Scenarios from '../../features/redis/gateway/read-scenarios.ts';
import type { Load, Mutant } from '../mutant.ts';

const READS = 'src/features/redis/client/confirmed-reads.ts';

const scenariosOf = (load: Load) =>
  load<typeof Scenarios>('test/features/redis/gateway/read-scenarios.ts');

export const CONFIRMED_READ_MUTANTS: readonly Mutant[] = [
  {
    id: 1330,
    title: "a client delivers the leader's answer without a confirmation",
    takenFrom: 'https://github.com/deventlab/d-engine/issues/381',
    edits: [{ file: READS, find: 'if (this.#missingCount === 0)', replace: 'if (true)' }],
    features: ['readers'],
    kill: async (load) => (await scenariosOf(load)).readsNothingStaleFromADeposedLeader(),
  },
  {
    id: 1331,
    title: 'the confirmation of one read also counts for the next',
    takenFrom: 'https://github.com/etcd-io/etcd/issues/20418',
    edits: [
      {
        file: READS,
        find: 'this.#missingCount = followers.pids.length;',
        replace:
          'this.#missingCount = followers.pids.length; this.isCovered = followers.wasConfirmed; followers.wasConfirmed = false;',
      },
      {
        file: READS,
        find: 'if (--this.#missingCount > 0) return;',
        replace: 'if (--this.#missingCount > 0) return; this.followers.wasConfirmed = true;',
      },
      {
        file: READS,
        find: 'if (this.#missingCount === 0)',
        replace: 'if (this.#missingCount === 0 || this.isCovered)',
      },
    ],
    features: ['readers'],
    kill: async (load) => (await scenariosOf(load)).readsNothingStaleFromADeposedLeader(),
  },
  {
    id: 1332,
    title: 'the quorum of another configuration confirms a read',
    takenFrom: 'rule Q8',
    edits: [
      {
        file: 'src/core/node/replica/requests/read-ballots.ts',
        find: "import { formatBallot } from '../../../log/omnipaxos/model/ballot.ts';",
        replace: 'const formatBallot = ({ n, priority, pid }) => [n, priority, pid].join();',
      },
    ],
    features: ['readers'],
    kill: async (load) => (await scenariosOf(load)).asksTheQuorumOfTheNewMembers(),
  },
];
