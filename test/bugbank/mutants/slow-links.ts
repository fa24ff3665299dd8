/** Incidents of heartbeats that wait behind a large entry (E15). */

import assert from 'node:assert/strict';

import type * as SlowLinks from '../../lab/simulator/slow-link-cluster.ts';
import type { Load, Mutant } from '../mutant.ts';

const ROLES = 'src/core/log/omnipaxos/roles';

async function clusterOf(load: Load) {
  const { slowLinkCluster } = await load<typeof SlowLinks>(
    'test/lab/simulator/slow-link-cluster.ts',
  );
  return await slowLinkCluster();
}

async function keepsLeader(load: Load): Promise<void> {
  const { cluster, put, lossCount } = await clusterOf(load);
  await cluster.until(put(120_000), 2_000);
  await cluster.pass(300);
  assert.equal(lossCount(), 0);
}

export const SLOW_LINK_MUTANTS: readonly Mutant[] = [
  {
    id: 164,
    title: 'followers depose a leader whose large entry they are receiving',
    takenFrom: 'E15',
    features: ['slow-links'],
    edits: [
      {
        file: `${ROLES}/leader-election.ts`,
        find: 'this.#isDelayed(this.#followed.pid)',
        replace: 'false',
      },
    ],
    kill: keepsLeader,
  },
  {
    id: 165,
    title: 'a leader loses its quorum while it sends a large entry',
    takenFrom: 'E15',
    features: ['slow-links'],
    edits: [
      {
        file: 'src/core/node/replica/transfers.ts',
        find: 'consensus.noteTransfer(from, true);',
        replace: 'return;',
      },
    ],
    kill: keepsLeader,
  },
  {
    id: 166,
    title: 'a transfer that has stopped excuses a silent leader for ever',
    takenFrom: 'E15',
    features: ['slow-links'],
    edits: [
      {
        file: `${ROLES}/backlogs.ts`,
        find: 'link.hasMoved ? 1 : -1',
        replace: 'link.hasMoved ? 1 : 0',
      },
    ],
    async kill(load) {
      const { cluster, world, put, leader, followers } = await clusterOf(load);
      void put(120_000);
      await cluster.pass(1_000);
      world.stop(leader);
      // The late replies that follow the entry lengthen two rounds (E9).
      await cluster.pass(4_000);
      assert.notEqual(world.node(followers[0]).consensus.getPromise().pid, leader);
    },
  },
];
