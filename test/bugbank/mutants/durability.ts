/** Protocol incidents in which something was sent before it was durable (P0 to P6). */

import assert from 'node:assert/strict';

import type * as MembershipModule from '../../../src/core/base/membership.ts';
import type { PromiseMessage } from '../../../src/core/log/omnipaxos/model/messages.ts';
import type { Mutant } from '../mutant.ts';
import { loadSteps } from './load-steps.ts';

const WAITS_FOR = 'src/core/log/omnipaxos/model/waits-for.ts';

export const DURABILITY_MUTANTS: readonly Mutant[] = [
  {
    id: 1,
    title: 'a Promise is sent before the promise is synced',
    takenFrom: 'openraft, io_ordering',
    edits: [
      {
        file: WAITS_FOR,
        find: `  promise: 'allWritten',`,
        replace: `  promise: 'nothing',`,
      },
    ],
    scenarios: ['follower-crash'],
    async kill(load) {
      const { StepNode, ballot, prepare } = await loadSteps(load);
      const node = new StepNode({ flushes: 'whenTold' });
      node.receive(1, prepare(ballot(1, 1)));
      assert.equal(node.sentOf('promise').length, 0);
      node.flush();
      assert.equal(node.sentOf('promise').length, 1);
    },
  },
  {
    id: 2,
    title: 'an Accepted is sent before the entries are synced',
    takenFrom: 'NATS #7564',
    edits: [
      {
        file: WAITS_FOR,
        find: `  accepted: 'allWritten',`,
        replace: `  accepted: 'nothing',`,
      },
    ],
    scenarios: ['follower-crash'],
    async kill(load) {
      const { StepNode, ballot, acceptDecide } = await loadSteps(load);
      const n = ballot(1, 1);
      const node = new StepNode({ flushes: 'whenTold' }).follow(n);
      node.receive(1, acceptDecide(n, 0, ['a']));
      assert.equal(node.sentOf('accepted').length, 0);
      node.flush();
      assert.equal(node.sentOf('accepted').length, 1);
    },
  },
  {
    id: 3,
    title: 'a leader counts its own accept before its own sync',
    takenFrom: 'etcd #14370',
    edits: [
      {
        file: 'src/core/log/omnipaxos/roles/leader.ts',
        find: `this.#context.log.append(entries, this.#context.log.decidedIdx);`,
        replace: `this.#context.log.append(entries, this.#context.log.decidedIdx);
    this.handleAccepted(this.#context.pid, this.ballot, this.#context.log.acceptedIdx);`,
      },
    ],
    scenarios: ['leader-crash', 'abandon-crash'],
    async kill(load) {
      const { StepNode } = await loadSteps(load);
      const node = new StepNode();
      const n = node.lead();
      node.flushes = 'whenTold';
      node.append('a').receive(1, { kind: 'accepted', ballot: n, acceptedIdx: 1 });
      assert.equal(node.decidedIdx, 0);
      node.flush();
      assert.equal(node.decidedIdx, 1);
    },
  },
  {
    id: 4,
    title: 'accepted round and log suffix are two records',
    takenFrom: 'P4: between them stands a log under a round it was not accepted in',
    edits: [
      {
        file: 'src/core/log/omnipaxos/log/replicated-log.ts',
        find: `    this.#submit([
      { kind: 'appendOnPrefix', fromIdx: sync.cutIdx, entries: sync.entries },
      { kind: 'setAcceptedRound', ballot: round },`,
        replace: `    this.#submit([{ kind: 'setAcceptedRound', ballot: round }]);
    this.#submit([
      { kind: 'appendOnPrefix', fromIdx: sync.cutIdx, entries: sync.entries },`,
      },
    ],
    async kill(load) {
      const { StepNode, ballot, prepare, acceptSync } = await loadSteps(load);
      const [old, n] = [ballot(1, 1), ballot(2, 3)];
      const node = new StepNode({ flushes: 'whenTold' }).follow(old, ['a', 'b']);
      node.receive(3, prepare(n)).flush();
      node.receive(3, acceptSync(n, 0, ['x', 'y', 'z']));
      const after = node.startFlush().restart({ keepCount: 1 });
      const isNew = after.omniPaxos.status().acceptedRound.n === n.n;
      assert.deepEqual(after.log, isNew ? ['x', 'y', 'z'] : ['a', 'b']);
    },
  },
  {
    id: 5,
    title: 'the decided index is persisted before the entries that it covers',
    takenFrom: 'rabbitmq/ra #562',
    unseenBySimulator:
      'the storage clamps a decided index to the stored entries (P6), so the bug has no effect',
    edits: [
      {
        file: 'src/core/log/omnipaxos/log/replicated-log.ts',
        find: `this.#submit([{ kind: 'appendOnPrefix', fromIdx, entries }, this.#decidedOperation()]);`,
        replace: `this.#submit([this.#decidedOperation()]);
    this.#submit([{ kind: 'appendOnPrefix', fromIdx, entries }]);`,
      },
    ],
    unseenBySearch: 'the disk of the search clamps the decided index too, so the bug has no effect',
    async kill(load) {
      const { StepNode, ballot, acceptDecide } = await loadSteps(load);
      const n = ballot(1, 1);
      const node = new StepNode({ flushes: 'whenTold' }).follow(n);
      node.receive(1, acceptDecide(n, 0, ['a'], 1));
      for (const batch of node.storage.batches) {
        const isLone = batch.length === 1 && batch[0]?.kind === 'setDecidedIdx';
        assert.ok(!isLone, 'a decided index without its entries');
      }
    },
  },
  {
    id: 33,
    title: 'a large AcceptSync is sent in chunks, and the first one sets the accepted round',
    takenFrom: 'P4',
    unseenBySimulator:
      'not found in 500 seeds: it needs a crash between two chunks, and a leader that then trusts the first',
    edits: [
      {
        file: 'src/core/log/omnipaxos/roles/leader.ts',
        find: `const endIdx = Math.max(firstIdx, this.#adopted.length);`,
        replace: `const endIdx = Math.min(firstIdx + 1, Math.max(firstIdx, this.#adopted.length));`,
      },
    ],
    scenarios: ['three-ballots'],
    async kill(load) {
      const { StepNode, ballot } = await loadSteps(load);
      const node = new StepNode();
      const entries = ['a', 'b', 'c'];
      const suffix = { firstIdx: 0, entries };
      const held = { acceptedRound: ballot(1, 1), acceptedIdx: 3, suffix };
      node.lead(
        new Map<number, Partial<PromiseMessage<string>>>([
          [1, held],
          [3, {}],
        ]),
      );
      const [sync] = node.sentOf('acceptSync', 3);
      assert.deepEqual(sync?.entries, entries);
    },
  },
  {
    id: 34,
    title: 'a duplicate Prepare is answered at once, before the first promise is durable',
    takenFrom: 'P0: who wrote nothing still waits for what others wrote',
    edits: [
      {
        file: 'src/core/log/omnipaxos/roles/outbox.ts',
        find: `const after = this.#positionOf(WAITS_FOR[body.kind]);`,
        replace: `const isRepeated = this.#held.some(({ message }) => message.body.kind === 'promise');
    const after = isRepeated ? 0 : this.#positionOf(WAITS_FOR[body.kind]);`,
      },
    ],
    async kill(load) {
      const { StepNode, ballot, prepare } = await loadSteps(load);
      const node = new StepNode({ flushes: 'whenTold' });
      node.receive(1, prepare(ballot(1, 1)));
      node.receive(1, prepare(ballot(1, 1)));
      assert.equal(node.sentOf('promise').length, 0);
    },
  },
  {
    id: 51,
    title: 'editing the quorum sizes of existing data forks the store',
    takenFrom: 'omnikv 0.1, as its users tried it (M12)',
    edits: [
      {
        file: 'src/core/base/membership.ts',
        find: `const keys = ['configuration_id', 'members', 'flexible_quorum'] as const;`,
        replace: `const keys = ['configuration_id', 'members'] as const;`,
      },
    ],
    async kill(load) {
      const { differenceOf, membershipOf } = await load<typeof MembershipModule>(
        'src/core/base/membership.ts',
      );
      const three = { configurationId: 1, pid: 1, peers: [2, 3] };
      const flexibleQuorum = { readQuorumSize: 3, writeQuorumSize: 1 };
      const edited = membershipOf({ ...three, flexibleQuorum });
      assert.notEqual(differenceOf(membershipOf(three), edited), undefined);
    },
  },
];
