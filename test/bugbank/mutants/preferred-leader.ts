/** Incidents of placement: a leader that never returns, flaps or cannot serve, and a wrong report. */

import assert from 'node:assert/strict';

import type * as ZonesModule from '../../../src/core/base/zones.ts';
import type * as WorldModule from '../../support/preferring-world.ts';
import { put } from '../../support/replica-world.ts';
import type { Load, Mutant } from '../mutant.ts';

const PREFERENCE = 'src/core/node/replica/requests/leader-preference.ts';
const WAIT = 'src/core/node/replica/requests/return-wait.ts';
const ONLY_COSTS_TIME = 'it only changes which node leads for a while';

async function worldOf(load: Load, priorities = [10, 0, 0]) {
  const module = await load<typeof WorldModule>('test/support/preferring-world.ts');
  return new module.PreferringWorld(priorities, module.SHORT_TIMING);
}

export const PREFERRED_LEADER_MUTANTS: readonly Mutant[] = [
  {
    id: 265,
    title: 'a preferred node with a slow disk gets the leadership back after a fixed wait',
    takenFrom: 'E17',
    features: ['preference'],
    edits: [{ file: WAIT, find: 'firstWaitMs * 2 ** this.#lossCount', replace: 'firstWaitMs' }],
    async kill(load) {
      const world = await worldOf(load);
      world.deposeBySlowDisk(1);
      assert.ok(world.msUntilLeads(1) >= 2_000);
    },
  },
  {
    id: 266,
    title: 'a priority only breaks ties, so the leader never returns',
    takenFrom: 'omnikv 0.5.0, E16',
    features: ['preference'],
    edits: [{ file: PREFERENCE, find: 'if (nowMs >= this.#dueAtMs(peer))', replace: 'if (false)' }],
    async kill(load) {
      const world = await worldOf(load);
      world.crashAndRecover(1);
      world.msUntilLeads(1, 3_000);
    },
  },
  {
    id: 267,
    title: 'nodes with equal priorities hand the leadership back and forth',
    takenFrom: 'E16',
    unseenBySimulator: 'its priorities above 0 are distinct',
    edits: [
      {
        file: PREFERENCE,
        find: 'peer.priority <= election.ballot.priority) return;',
        replace: 'peer.priority < election.ballot.priority) return;',
      },
    ],
    async kill(load) {
      const world = await worldOf(load, [7, 7, 7]);
      world.run(3_000);
      assert.equal(world.handOverCount, 0);
    },
  },
  {
    id: 268,
    title: 'every rolling restart doubles the wait of the preferred node',
    takenFrom: 'E17',
    unseenBySimulator: ONLY_COSTS_TIME,
    edits: [
      { file: WAIT, find: 'if (ballot.n === 0) this.#latest = undefined;', replace: 'if (false);' },
    ],
    async kill(load) {
      const world = await worldOf(load);
      world.stopGracefully(1);
      world.restart(1);
      assert.ok(world.msUntilLeads(1) < 2_000);
    },
  },
  {
    id: 269,
    title: 'a leader that stops hands over to a distant node although a preferred one is in step',
    takenFrom: 'omnikv 0.5.0, E18',
    unseenBySimulator: ONLY_COSTS_TIME,
    edits: [
      {
        file: 'src/core/node/replica/requests/hand-over.ts',
        find: 'rankOf(b) - rankOf(a) || ',
        replace: '',
      },
    ],
    async kill(load) {
      const world = await worldOf(load, [10, 0, 5]);
      world.stopGracefully(1);
      assert.equal(world.leaderPid, 3);
    },
  },
  {
    id: 270,
    title: 'the priorities undo a leader move',
    takenFrom: 'E19',
    unseenBySimulator: ONLY_COSTS_TIME,
    edits: [{ file: PREFERENCE, find: 'this.#isPinned || handOver', replace: 'handOver' }],
    async kill(load) {
      const world = await worldOf(load);
      world.moveLeader(2);
      world.run(3_000);
      assert.equal(world.leaderPid, 2);
    },
  },
  {
    id: 271,
    title: 'a preferred follower that lacks decided entries counts as in step',
    takenFrom: 'dledger #39, E16',
    unseenBySimulator: 'such a follower ignores the hand-over (E8)',
    edits: [{ file: PREFERENCE, find: 'accepted.acceptedIdx >= last.decidedIdx', replace: 'true' }],
    async kill(load) {
      const world = await worldOf(load, [10, 5, 0]);
      world.node(2).disk.isFast = false;
      world.node(1).write(put('key', 1n));
      world.run(1_000);
      world.stopGracefully(1);
      assert.equal(world.handOverCount, 1);
    },
  },
  {
    id: 272,
    title: 'a preferred node takes over before it has applied its log',
    takenFrom: 'E16',
    unseenBySimulator: 'applying its small logs takes no time',
    edits: [{ file: PREFERENCE, find: 'appliedIdx() >= this.#announcedIdxs[0]', replace: 'true' }],
    async kill(load) {
      const world = await worldOf(load);
      world.crashAndRecover(1);
      world.holdApplying(1);
      world.elect().write(put('key', 1n));
      world.run(3_000);
      assert.notEqual(world.node(1).omniPaxos.status().role, 'leader');
    },
  },
  {
    id: 273,
    title: 'the report on zones assumes majorities, although the write quorum is smaller',
    takenFrom: 'foundationdb #4970',
    unseenBySimulator: 'no quorum depends on a zone',
    edits: [
      {
        file: 'src/core/base/zones.ts',
        find: 'survivors.length + writeQuorumSize <= memberCount',
        replace: '2 * survivors.length < memberCount',
      },
    ],
    async kill(load) {
      const { lossCostOf } = await load<typeof ZonesModule>('src/core/base/zones.ts');
      const survivors = [1, 2, 3].map(() => ({ isWorking: true }));
      assert.equal(lossCostOf(survivors, 5, { readQuorumSize: 4, writeQuorumSize: 2 }), 'writes');
    },
  },
];
