/** Incidents of logs that were truncated, shifted, counted or decided wrongly. */

import assert from 'node:assert/strict';

import type * as Ballots from '../../../src/core/log/omnipaxos/model/ballot.ts';
import type { Mutant } from '../mutant.ts';
import { loadSteps } from './load-steps.ts';

const FOLLOWER = 'src/core/log/omnipaxos/roles/follower.ts';
const LEADER = 'src/core/log/omnipaxos/roles/leader.ts';
const PARTICIPANT = 'src/core/log/omnipaxos/roles/participant.ts';
const REPLICATED_LOG = 'src/core/log/omnipaxos/log/replicated-log.ts';

function promisedLog(acceptedRound: Ballots.Ballot, entries: readonly string[]) {
  return { acceptedRound, acceptedIdx: entries.length, suffix: { firstIdx: 0, entries } };
}

export const REPLICATION_MUTANTS: readonly Mutant[] = [
  {
    id: 22,
    title: 'an AcceptDecide that begins beyond the log is appended, and the gap is not requested',
    takenFrom: 'omnipaxos, reconnect tests',
    edits: [
      {
        file: FOLLOWER,
        find: `    if (message.firstIdx > log.acceptedIdx) {
      this.#decide(message.decidedIdx);
      this.#askAboutGap();
      return;
    }
    const knownCount = log.acceptedIdx - message.firstIdx;`,
        replace: `    const knownCount = log.acceptedIdx - message.firstIdx;`,
      },
    ],
    scenarios: ['large-entries'],
    async kill(load) {
      const { StepNode, ballot, acceptDecide } = await loadSteps(load);
      const n = ballot(1, 1);
      const node = new StepNode().follow(n, ['a']);
      node.receive(1, acceptDecide(n, 2, ['c']));
      assert.deepEqual(node.log, ['a']);
    },
  },
  {
    id: 23,
    title: 'an AcceptDecide with an older first index shortens the log',
    takenFrom: 'found in a minimal model: progress stopped for ever',
    edits: [
      {
        file: FOLLOWER,
        find: `    const knownCount = log.acceptedIdx - message.firstIdx;`,
        replace: `    if (message.firstIdx < log.acceptedIdx && message.firstIdx >= log.decidedIdx) {
      const { firstIdx: cutIdx, entries: again, decidedIdx } = message;
      log.acceptRound(message.ballot, { cutIdx, entries: again, decidedIdx });
      this.#sendAccepted();
      return;
    }
    const knownCount = log.acceptedIdx - message.firstIdx;`,
      },
    ],
    async kill(load) {
      const { StepNode, ballot, acceptDecide } = await loadSteps(load);
      const n = ballot(1, 1);
      const node = new StepNode().follow(n, ['a', 'b', 'c']);
      node.receive(1, acceptDecide(n, 0, ['a']));
      assert.deepEqual(node.log, ['a', 'b', 'c']);
    },
  },
  {
    id: 30,
    title: 'a follower decides beyond its own accepted length',
    takenFrom: 'omnipaxos, follower.rs clamps it',
    edits: [
      {
        file: FOLLOWER,
        find: `log.decide(Math.min(decidedIdx, log.acceptedIdx));`,
        replace: `log.decide(decidedIdx);`,
      },
    ],
    scenarios: ['five-servers'],
    async kill(load) {
      const { StepNode, ballot } = await loadSteps(load);
      const n = ballot(1, 1);
      const node = new StepNode().follow(n, ['a']);
      node.receive(1, { kind: 'decide', ballot: n, decidedIdx: 5 });
      assert.equal(node.decidedIdx, 1);
    },
  },
  {
    id: 36,
    title: "a heartbeat's decided length is used under another accepted round",
    takenFrom: 'H5',
    edits: [
      {
        file: FOLLOWER,
        find: `if (order !== 0 || !log.isSynced) return;`,
        replace: `if (order !== 0) return;`,
      },
    ],
    scenarios: ['heartbeats'],
    async kill(load) {
      const { StepNode, ballot, prepare } = await loadSteps(load);
      const n = ballot(2, 3);
      const node = new StepNode().follow(ballot(1, 1), ['a', 'b']);
      node.receive(3, prepare(n));
      const progress = { ballot: n, acceptedIdx: 2, decidedIdx: 2 };
      node.receive(3, { kind: 'heartbeatRequest', heartbeatRound: 1, decidedIdx: 2, progress });
      assert.equal(node.decidedIdx, 0);
    },
  },
  {
    id: 37,
    title: 'installing decided entries drops the accepted suffix after them',
    takenFrom: 'X3: it may have been counted for a quorum',
    edits: [
      {
        file: REPLICATED_LOG,
        find: `      operations.push({ kind: 'appendOnPrefix', fromIdx, entries });
    }`,
        replace: `      operations.push({ kind: 'appendOnPrefix', fromIdx, entries });
    } else if (endIdx < this.#acceptedIdx) {
      this.#appendOnPrefix(endIdx, this.measure([]));
      operations.push({ kind: 'appendOnPrefix', fromIdx: endIdx, entries: [] });
    }`,
      },
    ],
    scenarios: ['transfers'],
    async kill(load) {
      const { StepNode, ballot, decidedEntries } = await loadSteps(load);
      const n = ballot(1, 1);
      const node = new StepNode().follow(n, ['a', 'b', 'c']);
      node.receive(3, decidedEntries(n, 0, ['a']));
      assert.deepEqual(node.log, ['a', 'b', 'c']);
    },
  },
  {
    id: 38,
    title: 'a stale leader installs decided entries and keeps leading',
    takenFrom: 'X2',
    edits: [
      {
        file: PARTICIPANT,
        find: `  #giveUpLead(): void {
    if (this.#leadership === undefined) return;`,
        replace: `  #giveUpLead(): void {
    if (this.#leadership !== null) return;`,
      },
    ],
    scenarios: ['transfers'],
    async kill(load) {
      const { StepNode, ballot, decidedEntries } = await loadSteps(load);
      const node = new StepNode();
      node.lead();
      node.append('mine');
      node.receive(3, decidedEntries(ballot(9, 3), 0, ['theirs']));
      assert.equal(node.omniPaxos.status().role, 'follower');
    },
  },
  {
    id: 43,
    title: 'a leader that loses its quorum clears its undecided entries',
    takenFrom: 'H11: it may be chosen, now or later',
    edits: [
      {
        file: PARTICIPANT,
        find: `    if (!hasQuorum) this.#reads.failAll('OMNIKV_NO_QUORUM');`,
        replace: `    if (!hasQuorum) {
      this.#reads.failAll('OMNIKV_NO_QUORUM');
      const { log } = this.#context;
      const { decidedIdx } = log;
      log.acceptRound(leadership.ballot, { cutIdx: decidedIdx, entries: [], decidedIdx });
    }`,
      },
    ],
    async kill(load) {
      const { StepNode, ELECTION_TICKS } = await loadSteps(load);
      const node = new StepNode();
      node.leadAndBeReady();
      node.append('a');
      node.tick(3 * ELECTION_TICKS);
      assert.ok(node.events.some(({ kind }) => kind === 'quorumLost'));
      assert.deepEqual(node.log, ['a']);
      assert.equal(node.omniPaxos.status().role, 'leader');
    },
  },
  {
    id: 45,
    title: "a deposed leader's heartbeat still shows its log under the ballot of the election",
    takenFrom: 'H5',
    unseenBySimulator:
      'not found in 200 seeds: it needs a heartbeat of a deposed leader, and a node that still follows it',
    edits: [
      {
        file: PARTICIPANT,
        find: `sendHeartbeatRequests(this.#context, this.#leadership?.progress);`,
        replace: `const { election, log } = this.#context;
    const { acceptedIdx, decidedIdx } = log;
    const { ballot } = election;
    sendHeartbeatRequests(this.#context, ballot.n > 0 ? { ballot, acceptedIdx, decidedIdx } : undefined);`,
      },
    ],
    scenarios: ['small-read-quorum'],
    async kill(load) {
      const { StepNode, ELECTION_TICKS, ballot, prepare, acceptSync } = await loadSteps(load);
      const node = new StepNode();
      node.lead();
      node.append('mine');
      const n = ballot(9, 3);
      node.receive(3, prepare(n)).receive(3, acceptSync(n, 0, ['theirs', 'too'], 2));
      node.allSent();
      node.tick(ELECTION_TICKS + 1);
      const requests = node.sentOf('heartbeatRequest');
      assert.ok(requests.length > 0);
      for (const { progress } of requests) assert.equal(progress, undefined);
    },
  },
  {
    id: 46,
    title: 'an AcceptDecide is accepted on the accepted round alone, without checking the promise',
    takenFrom: 'L5',
    edits: [
      {
        file: FOLLOWER,
        find: `    if (!this.#isPromised(from, ballot, decidedIdx)) return false;
    if (this.#context.log.isSynced) return true;`,
        replace: `    if (ballotsEqual(ballot, this.#context.log.acceptedRound)) return true;
    if (!this.#isPromised(from, ballot, decidedIdx)) return false;`,
      },
      {
        file: REPLICATED_LOG,
        find: `assert(this.isSynced, 'entries are appended only in the promised and accepted round');`,
        replace: ``,
      },
    ],
    scenarios: ['two-leaders', 'three-leaders'],
    async kill(load) {
      const { StepNode, ballot, prepare, acceptDecide } = await loadSteps(load);
      const old = ballot(1, 1);
      const node = new StepNode().follow(old, ['a']);
      node.receive(3, prepare(ballot(2, 3)));
      node.receive(1, acceptDecide(old, 1, ['b']));
      assert.deepEqual(node.log, ['a']);
    },
  },
  {
    id: 48,
    title: "decided transfer carries the source's bare promise",
    takenFrom: 'X1: the ballot of a dead candidate deposes a healthy leader',
    unseenBySimulator: 'it mostly costs only an extra election, and no invariant counts elections',
    edits: [
      {
        file: 'src/core/log/omnipaxos/roles/decided-transfer.ts',
        find: `const { decidedIdx, decidedRound } = log;
  const maxBytes`,
        replace: `const { decidedIdx, promise: decidedRound } = log;
  const maxBytes`,
      },
    ],
    scenarios: ['forgotten-change'],
    async kill(load) {
      const { StepNode, ballot, prepare } = await loadSteps(load);
      const n = ballot(1, 1);
      const node = new StepNode().follow(n, ['a'], 1);
      node.receive(3, prepare(ballot(9, 3)));
      node.receive(3, { kind: 'decidedRequest', fromIdx: 0 });
      const [sent] = node.sentOf('decidedEntries');
      assert.deepEqual(sent?.decidedRound, n);
    },
  },
  {
    id: 49,
    title: 'ballots are ordered without the configuration id',
    takenFrom: 'E1',
    unseenBySimulator:
      'no seed is known: a ballot of the old configuration must race one of the next',
    edits: [
      {
        file: 'src/core/log/omnipaxos/model/ballot.ts',
        find: `a.configurationId - b.configurationId || a.n - b.n`,
        replace: `a.n - b.n`,
      },
    ],
    scenarios: ['change'],
    async kill(load) {
      const { compareBallots } = await load<typeof Ballots>(
        'src/core/log/omnipaxos/model/ballot.ts',
      );
      const older = { configurationId: 1, n: 7, priority: 0, pid: 1 };
      const newer = { configurationId: 2, n: 1, priority: 0, pid: 1 };
      assert.ok(compareBallots(newer, older) > 0);
    },
  },
  {
    id: 940,
    title: 'a refusal counts as a promise',
    takenFrom: 'P1: only promises form a prepare quorum',
    edits: [
      {
        file: LEADER,
        find: `const promiseCount = this.#promises.size +`,
        replace: `const promiseCount = this.#promises.size + this.#lost.size +`,
      },
      {
        file: LEADER,
        find: `this.#lost.add(from);`,
        replace: `this.#lost.add(from);
    this.tryFinishPrepare();`,
      },
    ],
    unseenBySimulator: 'no seed is known in which a lagging candidate is refused before its quorum',
    scenarios: ['rejected-candidate'],
    async kill(load) {
      const { StepNode, ballot, promise } = await loadSteps(load);
      const node = new StepNode().follow(ballot(1, 1));
      const n = node.takeOver();
      node.receive(1, { kind: 'notAccepted', promise: ballot(n.n + 1, 1) });
      node.receive(3, promise(n, promisedLog(ballot(1, 1), ['a'])));
      assert.deepEqual(node.log, ['a']);
    },
  },
  {
    id: 941,
    title: 'a candidate adopts the last promise that is ahead of its own log, not the best one',
    takenFrom: 'Sequence Paxos: a leader adopts the most up-to-date log of its quorum',
    edits: [
      {
        file: 'src/core/log/omnipaxos/log/log-sync.ts',
        find: `compareLogs(promise, best ?? own)`,
        replace: `compareLogs(promise, own)`,
      },
    ],
    unseenBySimulator: 'no seed is known; it takes two promises that differ in a decided entry',
    scenarios: ['unequal-promises'],
    async kill(load) {
      const { StepNode, ballot, promise } = await loadSteps(load);
      const node = new StepNode({ peers: [1, 3, 4, 5] }).follow(ballot(1, 1));
      const n = node.takeOver();
      node.receive(3, promise(n, promisedLog(ballot(1, 1), ['a', 'b'])));
      node.receive(4, promise(n, promisedLog(ballot(1, 1), ['a'])));
      assert.deepEqual(node.log, ['a', 'b']);
    },
  },
];
