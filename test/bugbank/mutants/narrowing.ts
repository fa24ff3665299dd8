/** Bugs in `member abandon`, each of which loses a write, splits a cluster or leaves it stopped. */

import assert from 'node:assert/strict';

import type * as Plan from '../../../src/core/admin/members/abandon-plan.ts';
import type * as Guard from '../../../src/core/node/server/abandonment.ts';
import { answersOf, fakeSurvivor, REQUEST } from '../../support/abandonment.ts';
import { textStopSigns } from '../../support/changing-cluster.ts';
import type { Load, Mutant } from '../mutant.ts';
import { loadSteps } from './load-steps.ts';

const MEMBERS = 'src/core/log/omnipaxos/model/members.ts';
const NARROWING = 'src/core/log/omnipaxos/narrowing.ts';
const PARTICIPANT = 'src/core/log/omnipaxos/roles/participant.ts';
const GUARD = 'src/core/node/server/abandonment.ts';
const PLAN = 'src/core/admin/members/abandon-plan.ts';
const features = ['narrowing'] as const;

/** Node 3 of four, which has accepted one entry and then narrowed to itself and node 4. */
async function narrowedNode(load: Load, forTicks = 10_000) {
  const steps = await loadSteps(load);
  const protocol = { stopSigns: textStopSigns };
  const node = new steps.StepNode({ pid: 3, peers: [1, 2, 4], protocol });
  node.follow(steps.ballot(1, 1), ['a']).input(() => node.omniPaxos.narrow([3, 4], forTicks));
  return { ...steps, node };
}

async function narrowedLeader(load: Load) {
  const { node, promise } = await narrowedNode(load);
  const n = node.takeOver([4]);
  return { node: node.receive(4, promise(n)), n };
}

export const NARROWING_MUTANTS: readonly Mutant[] = [
  {
    id: 275,
    title: 'a narrowed leader adopts a log without the promise of one survivor',
    takenFrom: 'M18: that survivor may be the only one with the last write',
    edits: [
      {
        file: MEMBERS,
        find: 'this.prepareSize = survivors?.length ??',
        replace: 'this.prepareSize = survivors?.slice(1).length ??',
      },
    ],
    features,
    scenarios: ['abandon-2-of-4'],
    async kill(load) {
      const { node, ballot } = await narrowedNode(load);
      node.takeOver([4]);
      assert.deepEqual(node.disk.durable.acceptedRound, ballot(1, 1));
    },
  },
  {
    id: 276,
    title: 'a narrowed leader decides without the vote of one survivor',
    takenFrom: 'M18: the others can form a quorum with that survivor',
    edits: [
      {
        file: MEMBERS,
        find: 'this.acceptSize = survivors?.length ??',
        replace: 'this.acceptSize = (survivors && Math.max(1, survivors.length - 1)) ??',
      },
    ],
    features,
    scenarios: ['abandon-2-of-4'],
    async kill(load) {
      assert.equal((await narrowedLeader(load)).node.decidedIdx, 0);
    },
  },
  {
    id: 277,
    title: 'narrowing shrinks the quorums, but any member counts towards them',
    takenFrom: 'M18: two of four members need not intersect another two',
    edits: [
      {
        file: MEMBERS,
        find: 'survivors?.filter((member) => member !== pid) ?? this.allPeers',
        replace: 'this.allPeers',
      },
    ],
    features,
    async kill(load) {
      const { node, n } = await narrowedLeader(load);
      assert.equal(node.receive(1, { kind: 'accepted', ballot: n, acceptedIdx: 1 }).decidedIdx, 0);
    },
  },
  {
    id: 278,
    title: 'a narrowed leader serves writes',
    takenFrom: 'M20: half of the members would acknowledge writes without a stored change',
    edits: [
      {
        file: 'src/core/log/omnipaxos/roles/leader.ts',
        find: 'this.isLogOpen && !this.#context.members.isNarrowed',
        replace: 'this.isLogOpen',
      },
      {
        file: PARTICIPANT,
        find: 'if (this.#context.members.isNarrowed) return undefined;',
        replace: '',
      },
    ],
    features,
    async kill(load) {
      const { node, n } = await narrowedLeader(load);
      assert.deepEqual(node.receiveLastAccepted(4, n).append('b').log, ['a']);
    },
  },
  {
    id: 279,
    title: 'a narrowed leader rejects the stop sign, like every other entry',
    takenFrom: 'M20: the survivors would never serve again',
    edits: [
      { file: PARTICIPANT, find: '&& leadership.isLogOpen', replace: '&& leadership.takesEntries' },
    ],
    features,
    scenarios: ['abandon-1-of-2'],
    async kill(load) {
      const { node, n } = await narrowedLeader(load);
      node.receiveLastAccepted(4, n).tickFollowed(31, n, [4]);
      node.input(() => node.omniPaxos.reconfigure({ members: [3, 4] }));
      assert.equal(node.log.length, 2);
    },
  },
  {
    id: 280,
    title: 'a narrowing outlasts its time',
    takenFrom: 'M19: an interrupted command would stop the cluster until a restart',
    edits: [{ file: NARROWING, find: '--this.#leftTicks === 0', replace: 'false' }],
    features,
    async kill(load) {
      const { node } = await narrowedNode(load, 5);
      assert.equal(node.tick(5).omniPaxos.status().survivors, undefined);
    },
  },
  {
    id: 281,
    title: 'the survivors need to meet only the larger quorum',
    takenFrom: 'M18: with flexible quorums, two of four members can lack a write',
    edits: [
      {
        file: 'src/core/base/membership.ts',
        find: 'count + Math.min(',
        replace: 'count + Math.max(',
      },
    ],
    unseenBySimulator: 'the simulated operator names only survivors that meet both quorums',
    async kill(load) {
      const { StepNode } = await loadSteps(load);
      const protocol = { flexibleQuorum: { readQuorumSize: 3, writeQuorumSize: 2 } };
      const { omniPaxos } = new StepNode({ pid: 3, peers: [1, 2, 4], protocol });
      assert.throws(() => omniPaxos.narrow([3, 4], 1));
    },
  },
  {
    id: 282,
    title: 'a node accepts other survivors once its narrowing has ended',
    takenFrom: 'M21: the first attempt may have decided its stop sign',
    edits: [{ file: NARROWING, find: 'if (isSameSet(earlier, known))', replace: 'if (earlier)' }],
    unseenBySimulator: 'each simulated configuration has one fixed set of survivors',
    unseenBySearch:
      'two sets of survivors that share this node intersect, so agreement still holds',
    async kill(load) {
      const { node } = await narrowedNode(load, 1);
      assert.throws(() => node.tick().omniPaxos.narrow([2, 3], 1));
    },
  },
  {
    id: 283,
    title: 'a node counts as lost unless it is connected',
    takenFrom: 'M21: after a rotation of the authority, abandoned nodes abandon the real cluster',
    edits: [
      {
        file: GUARD,
        find: 'if (absentMs >= ABANDON_SILENCE_MS)',
        replace: 'if (!links.isUp(pid))',
      },
    ],
    unseenBySimulator: 'the simulator has no certificates',
    async kill(load) {
      const { abandon } = await load<typeof Guard>(GUARD);
      const { node } = fakeSurvivor({ absentMs: 500, problem: 'its certificate is not trusted' });
      assert.equal(abandon(node, REQUEST)?.code, 'OMNIKV_NOT_ABANDONED');
    },
  },
  {
    id: 284,
    title: 'the command abandons a node that answers it, because no survivor reaches that node',
    takenFrom: 'M22: a partition between two live halves is no loss',
    edits: [{ file: PLAN, find: 'if (alive !== undefined) {', replace: 'if (alive === 0) {' }],
    unseenBySimulator: 'the simulator does not run the command',
    async kill(load) {
      const { planAbandonment } = await load<typeof Plan>(PLAN);
      assert.equal(planAbandonment(answersOf({ 1: {}, 3: {}, 4: {} }), [1, 2]).kind, 'rejected');
    },
  },
];
