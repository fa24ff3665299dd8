/**
 * Incidents of elections that never ended, and of reads that missed an acknowledged write.
 */

import assert from 'node:assert/strict';

import type * as ClusterModule from '../../support/cluster.ts';
import type { Load, Mutant } from '../mutant.ts';
import { loadSteps } from './load-steps.ts';

const PARTICIPANT = 'src/core/log/omnipaxos/roles/participant.ts';
const READS = 'src/core/log/omnipaxos/roles/reads.ts';

/** A leader that adopted two entries which no quorum has accepted under it yet. */
async function assertReadWaitsForReadiness(load: Load): Promise<void> {
  const { StepNode, ballot } = await loadSteps(load);
  const node = new StepNode();
  const suffix = { firstIdx: 0, entries: ['a', 'b'] };
  const n = node.lead(new Map([[1, { acceptedRound: ballot(1, 1), acceptedIdx: 2, suffix }]]));
  node.input(() => node.omniPaxos.requestRead(7));
  assert.equal(node.sentOf('readRequest').length, 0);
  node.receive(1, { kind: 'readConfirmation', ballot: n, readRound: 1 });
  assert.deepEqual(node.omniPaxos.takeReadyReads(), []);
  node.receive(1, { kind: 'accepted', ballot: n, acceptedIdx: 2 });
  assert.equal(node.sentOf('readRequest').length, 2);
}

export const ELECTION_AND_READ_MUTANTS: readonly Mutant[] = [
  {
    id: 17,
    title: 'a leader that was paused serves a read without confirming that it still leads',
    takenFrom: 'etcd #20418',
    edits: [
      {
        file: READS,
        find: `return this.#members.isAcceptQuorum(count);`,
        replace: `return count > 0;`,
      },
    ],
    scenarios: ['reads'],
    async kill(load) {
      const { StepNode } = await loadSteps(load);
      const node = new StepNode();
      const n = node.leadAndBeReady();
      node.input(() => node.omniPaxos.requestRead(7));
      assert.deepEqual(node.omniPaxos.takeReadyReads(), []);
      node.receive(1, { kind: 'readConfirmation', ballot: n, readRound: 1 });
      assert.equal(node.omniPaxos.takeReadyReads().length, 1);
    },
  },
  {
    id: 21,
    title: 'a heartbeat passes on the largest ballot its sender has seen',
    takenFrom: 'omnipaxos issue #1',
    edits: [
      {
        file: 'src/core/log/omnipaxos/roles/heartbeats.ts',
        find: `ballot: election.ballot,`,
        replace: `ballot: election.followed.n > election.ballot.n ? election.followed : election.ballot,`,
      },
    ],
    async kill(load) {
      const { Cluster } = await load<typeof ClusterModule>('test/support/cluster.ts');
      const cluster = new Cluster({ seed: 'gossip', nodes: 3 });
      const leader = cluster.waitForLeader();
      // Until all three follow it, and are happy.
      cluster.runFor(1_000);
      cluster.crash(leader.pid);
      cluster.waitForLeader({ except: leader.pid, withinMs: 5_000 });
    },
  },
  {
    id: 31,
    title: 'a new leader answers a read before its inherited suffix is decided',
    takenFrom: 'Q4; etcd-io/raft guards it',
    edits: [
      {
        file: 'src/core/log/omnipaxos/roles/leader.ts',
        find: `return this.#isReady;`,
        replace: `return this.#phase === 'accept';`,
      },
    ],
    kill: assertReadWaitsForReadiness,
  },
  {
    id: 32,
    title: "a new leader's Prepare phase counts the wrong flexible quorum",
    // A read that a prepare quorum confirms is correct, because that quorum intersects every accept
    // quorum.
    takenFrom: 'omnipaxos, util.rs quorums',
    edits: [
      {
        file: 'src/core/log/omnipaxos/roles/leader.ts',
        find: `if (!members.isPrepareQuorum(promiseCount)) return;`,
        replace: `if (!members.isAcceptQuorum(promiseCount)) return;`,
      },
    ],
    scenarios: ['small-write-quorum'],
    async kill(load) {
      const { StepNode, promise } = await loadSteps(load);
      const flexibleQuorum = { readQuorumSize: 4, writeQuorumSize: 2 };
      const node = new StepNode({ peers: [1, 3, 4, 5], protocol: { flexibleQuorum } });
      const n = node.takeOver();
      for (const pid of [1, 3]) node.receive(pid, promise(n));
      assert.equal(node.omniPaxos.status().phase, 'prepare');
      node.receive(4, promise(n));
      assert.equal(node.omniPaxos.status().phase, 'accept');
    },
  },
  {
    id: 41,
    title: 'a heartbeat counts as a confirmation of a read',
    takenFrom: 'Q2',
    unseenBySimulator:
      'not found in 190 seeds: it needs a read at a deposed leader, and a client stays with the node that served it',
    edits: [
      {
        file: PARTICIPANT,
        find: `    this.#context.election.handleReply(from, reply);`,
        replace: `    this.#context.election.handleReply(from, reply);
    if (this.#leadership !== undefined && ballotsEqual(reply.followed, this.#leadership.ballot)) {
      this.#reads.heard(from);
    }`,
      },
      {
        file: 'src/core/log/omnipaxos/roles/leader-reads.ts',
        find: `  resend(): void {`,
        replace: `  heard(from: Pid): void {
    this.#rounds.confirm(from, this.#rounds.openRound ?? 0);
  }

  resend(): void {`,
      },
    ],
    scenarios: ['heartbeat-reads'],
    async kill(load) {
      const { StepNode, ELECTION_TICKS } = await loadSteps(load);
      const node = new StepNode();
      const n = node.leadAndBeReady();
      node.input(() => node.omniPaxos.requestRead(7));
      node.tickFollowed(ELECTION_TICKS + 2, n);
      assert.deepEqual(node.omniPaxos.takeReadyReads(), []);
    },
  },
  {
    id: 47,
    title: 'a read notes the decided length before the leader is ready',
    takenFrom: 'Q4',
    unseenBySimulator:
      'a second guard hides it: the replica asks the protocol only once it is ready',
    edits: [
      {
        file: PARTICIPANT,
        find: `if (leadership.isReady) this.#reads.startRound();`,
        replace: `this.#reads.startRound();`,
      },
    ],
    scenarios: ['reads'],
    kill: assertReadWaitsForReadiness,
  },
  {
    id: 204,
    title: 'a read keeps waiting for a fastest peer that has fallen silent',
    takenFrom: 'rule Q7',
    edits: [
      {
        file: 'src/core/log/omnipaxos/roles/leader-reads.ts',
        find: 'if (this.hasUnaskedPeers) this.resend();',
        replace: '',
      },
    ],
    features: ['gateways'],
    async kill(load) {
      const { StepNode } = await loadSteps(load);
      const node = new StepNode();
      const ballot = node.leadAndBeReady();
      node.input(() => node.omniPaxos.requestRead(7));
      node.receive(3, { kind: 'readConfirmation', ballot, readRound: 1 });
      node.input(() => node.omniPaxos.requestRead(8));
      assert.equal(node.tick(1).sentOf('readRequest', 1).at(-1)?.readRound, 2);
    },
  },
  {
    id: 398,
    title: 'a requested election skips the Prepare phase',
    takenFrom: 'rule E20',
    unseenBySimulator: 'only users of the library request an election',
    edits: [
      {
        file: PARTICIPANT,
        find: 'election.isSuperseded) this.lead({ isFirst: false });',
        replace:
          'election.isSuperseded) { this.lead({ isFirst: false }); this.#leadership.adoptOwnLog(); }',
      },
    ],
    scenarios: ['requested-rivals'],
    async kill(load) {
      const { StepNode } = await loadSteps(load);
      const node = new StepNode();
      node.input(() => node.omniPaxos.tryBecomeLeader());
      assert.equal(node.omniPaxos.status().phase, 'prepare');
    },
  },
  {
    id: 399,
    title: 'a server with a priority reuses the ballot number of its leader',
    takenFrom: 'rule E20',
    unseenBySimulator: 'only users of the library change a priority',
    edits: [
      {
        file: 'src/core/log/omnipaxos/roles/leader-election.ts',
        find: 'this.#largestSeenN) + 1);',
        replace: 'this.#largestSeenN) + (this.priority > this.#ballot.priority ? 0 : 1));',
      },
    ],
    scenarios: ['requested-elections'],
    async kill(load) {
      const { StepNode } = await loadSteps(load);
      const node = new StepNode();
      const { n } = node.leadAndBeReady();
      node.omniPaxos.resign();
      node.omniPaxos.setPriority(1);
      node.input(() => node.omniPaxos.tryBecomeLeader());
      assert.equal(node.omniPaxos.getPromise().n, n + 1);
    },
  },
];
