/** Bugs in membership changes, each of which can destroy or stall a cluster. */

import assert from 'node:assert/strict';

import type { Configuration } from '../../../src/core/base/membership.ts';
import type { StopSign, StopSigns } from '../../../src/core/log/omnipaxos/model/stop-sign.ts';
import type { Load, Mutant } from '../mutant.ts';
import { loadSteps } from './load-steps.ts';

const CONFIGURATIONS = 'src/core/log/omnipaxos/configurations.ts';
const REPLICATED_LOG = 'src/core/log/omnipaxos/log/replicated-log.ts';

const NEXT: Configuration = {
  ...{ configurationId: 2, members: [2, 3], readQuorumSize: 2, writeQuorumSize: 2 },
  ...{ sinceIdx: 2, lastPid: 3 },
};

const stopSigns: StopSigns<string> = {
  of: (entry) => (entry.startsWith('{') ? (JSON.parse(entry) as StopSign) : undefined),
  entryOf: (stopSign) => JSON.stringify(stopSign),
};
const STOP = stopSigns.entryOf({ ends: 1, next: NEXT });

/** Node 2 of 1, 2 and 3, whose entries may be stop signs. */
async function newNode(load: Load) {
  const steps = await loadSteps(load);
  return { ...steps, node: new steps.StepNode({ protocol: { stopSigns } }) };
}

export const MEMBER_MUTANTS: readonly Mutant[] = [
  {
    id: 64,
    title: 'a chunk of decided entries continues past a stop sign',
    takenFrom: 'X10: nodes missed a configuration, and stayed behind for ever',
    edits: [
      {
        file: 'src/core/log/omnipaxos/roles/decided-transfer.ts',
        find: `const entries = stopSignAt < 0 ? chunk : chunk.slice(0, stopSignAt + 1);`,
        replace: `const entries = stopSignAt < 0 ? chunk : chunk.slice(0);`,
      },
    ],
    scenarios: ['two-changes'],
    async kill(load) {
      const { node, ballot, prepare } = await newNode(load);
      node.follow(ballot(1, 1), ['a', STOP], 2);
      const n = ballot(4, 3, 2);
      node.receive(3, prepare(n, { decidedIdx: 2, acceptedIdx: 2 }), 2);
      const sync = { kind: 'acceptSync', firstIdx: 2, entries: ['b'], decidedIdx: 3 } as const;
      node.receive(3, { ...sync, ballot: n }, 2).sent();
      node.receive(1, { kind: 'decidedRequest', fromIdx: 0 });
      assert.deepEqual(node.sentOf('decidedEntries', 1)[0]?.entries, ['a', STOP]);
    },
  },
  {
    id: 65,
    title: 'a configuration begins with a stop sign that is not decided',
    takenFrom: 'A6: one node is cut off with it, and there are two clusters',
    edits: [
      {
        file: CONFIGURATIONS,
        find: `return stopSign !== undefined && decidedIdx === acceptedIdx ? stopSign : undefined;`,
        replace: `return stopSign !== undefined && decidedIdx <= acceptedIdx ? stopSign : undefined;`,
      },
    ],
    scenarios: ['rival-changes'],
    async kill(load) {
      const { node, ballot } = await newNode(load);
      node.follow(ballot(1, 1), ['a', STOP], 1);
      assert.equal(node.omniPaxos.getConfiguration()?.configurationId, 1);
    },
  },
  {
    id: 66,
    title: 'a leader keeps appending after its own stop sign',
    takenFrom: 'M9: one position got two values in 86 of 100 runs',
    edits: [
      {
        file: 'src/core/log/omnipaxos/roles/leader.ts',
        find: 'return log.stopSign === undefined;',
        replace: 'return true;',
      },
    ],
    scenarios: ['replace'],
    async kill(load) {
      const { node, ballot, promise } = await newNode(load);
      node.follow(ballot(1, 1), ['a', STOP], 1);
      node.receive(3, promise(node.takeOver()));
      node.append('too late');
      assert.deepEqual(node.log, ['a', STOP]);
    },
  },
  {
    id: 67,
    title: 'the current configuration is not stored',
    takenFrom: 'M4: after a restart a node votes in the old one, and has promised in the new one',
    edits: [
      {
        file: REPLICATED_LOG,
        find: `      { kind: 'setDecidedRound', ballot },
      { kind: 'setConfiguration', configuration },
`,
        replace: `      { kind: 'setDecidedRound', ballot },
`,
      },
    ],
    scenarios: ['change-crash'],
    async kill(load) {
      const { node, ballot } = await newNode(load);
      node.follow(ballot(1, 1), ['a', STOP], 2);
      assert.equal(node.storage.state().configuration?.configurationId, 2);
    },
  },
  {
    id: 68,
    title:
      'a server that promised a ballot of the next configuration stands for election in the old one',
    takenFrom: 'M10: a promise would fall, and the node ends after each restart again',
    unseenBySimulator:
      'not found in dozens of seeds: the newer promise must come with a snapshot that ends right before the stop sign',
    edits: [
      {
        file: 'src/core/log/omnipaxos/roles/leader-election.ts',
        find: `return promise.configurationId > this.#options.members.configurationId;`,
        replace: `return promise.configurationId > Infinity;`,
      },
    ],
    scenarios: ['snapshot-change'],
    async kill(load) {
      const { node, ballot, decidedEntries } = await newNode(load);
      node.follow(ballot(1, 1), ['a'], 1);
      node.receive(3, { ...decidedEntries(ballot(4, 3, 2), 1, ['b']), decidedIdx: 3 }, 2);
      assert.throws(() => node.takeOver(), /did not take over/);
    },
  },
  {
    id: 69,
    title: 'a snapshot does not record the members',
    takenFrom: 'canonical/raft #250, the other way round',
    edits: [
      {
        file: REPLICATED_LOG,
        find: `if (configuration === undefined || configuration.configurationId <= ownId) return [];`,
        replace: `if (configuration === undefined || ownId >= 0) return [];`,
      },
    ],
    scenarios: ['snapshot-change', 'stale-suffix'],
    async kill(load) {
      const { node, ballot } = await newNode(load);
      const snapshot = { snapshotIdx: 5, layout: 1, digest: 1, chunkCount: 1, sizeBytes: 9 };
      const round = { decidedIdx: 5, decidedRound: ballot(4, 3, 2) };
      const offer = { kind: 'snapshotOffer', snapshot, isAnswer: true, ...round } as const;
      node.disk.snapshots.set(5, ['a', STOP, 'b', 'c', 'd']);
      node.input(() => node.omniPaxos.installSnapshot(3, offer, NEXT));
      assert.equal(node.omniPaxos.getConfiguration()?.configurationId, 2);
    },
  },
  {
    id: 70,
    title: 'a leader ignores a decided length from other servers',
    takenFrom: 'X10: those who had voted for its stop sign were gone, and nobody could decide it',
    unseenBySimulator:
      'not found in dozens of seeds: even with constant membership changes, only 2 of 3,000 runs of the bare protocol hit it',
    edits: [
      {
        file: 'src/core/log/omnipaxos/roles/catch-up.ts',
        find: `log.decide(Math.min(decidedIdx, log.acceptedIdx));`,
        replace: `log.decide(Math.min(decidedIdx, log.decidedIdx));`,
      },
    ],
    scenarios: ['remove-leader'],
    async kill(load) {
      const { node } = await newNode(load);
      node.leadAndBeReady();
      node.append('a');
      const decidedRound = node.omniPaxos.getPromise();
      const news = { firstIdx: 1, entries: [], decidedIdx: 1, decidedRound };
      node.receive(3, { kind: 'decidedEntries', ...news });
      assert.equal(node.decidedIdx, 1);
    },
  },
  {
    id: 71,
    title: 'the old leader continues without promises, even if it adopted the stop sign',
    takenFrom: 'M13: two leaders of one configuration, or one before and after a restart',
    unseenBySimulator:
      'not found in 197 seeds: two leaders must both see the end of one configuration as chosen, before any other server does',
    edits: [
      {
        file: 'src/core/log/omnipaxos/roles/leader.ts',
        find: `return this.#stopSignEndIdx !== undefined && chosenIdx >= this.#stopSignEndIdx;`,
        replace: `return this.#stopSignEndIdx !== undefined || chosenIdx >= 0;`,
      },
    ],
    scenarios: ['change'],
    async kill(load) {
      const { node, ballot, promise } = await newNode(load);
      node.follow(ballot(1, 1), ['a', STOP], 1);
      const n = node.takeOver();
      node.receive(3, promise(n, { acceptedRound: ballot(1, 1), decidedIdx: 1, acceptedIdx: 2 }));
      node.receive(3, { kind: 'accepted', ballot: n, acceptedIdx: 2 });
      assert.equal(node.omniPaxos.getPromise().configurationId, 2);
      assert.notEqual(node.omniPaxos.getPromise().n, 1);
    },
  },
  {
    id: 72,
    title: 'a stop sign that was never chosen takes effect because a snapshot covers it',
    takenFrom: 'H23: the node elected itself, and acknowledged writes alone',
    unseenBySimulator:
      'ten thousand seeds passed while the source had this bug: the snapshot must end where a stale log ends',
    edits: [
      {
        file: REPLICATED_LOG,
        find: `    if (snapshotIdx >= this.#acceptedIdx) {`,
        replace: `    if (snapshotIdx > this.#acceptedIdx) {`,
      },
    ],
    scenarios: ['stale-stop-sign'],
    async kill(load) {
      const { node, ballot } = await newNode(load);
      node.follow(ballot(1, 1), ['a', STOP], 1);
      node.disk.snapshots.set(2, ['a', 'b']);
      const snapshot = { snapshotIdx: 2, layout: 1, digest: 7, chunkCount: 1, sizeBytes: 9 };
      const decided = { decidedIdx: 2, decidedRound: ballot(5, 3) };
      const offer = { kind: 'snapshotOffer', snapshot, isAnswer: true, ...decided } as const;
      node.input(() => node.omniPaxos.installSnapshot(3, offer));
      assert.equal(node.omniPaxos.getConfiguration()?.configurationId, 1);
    },
  },
  {
    id: 73,
    title: 'a leader that has just started admits a member that has learned nothing',
    takenFrom: 'M6: the quorum then waits for that one, and for ever if it dies',
    unseenBySimulator:
      'ten thousand seeds passed while the source had this bug: the simulator never requests a change that soon',
    edits: [
      {
        file: CONFIGURATIONS,
        find: `Math.max(decidedIdx, this.#participant?.adoptedIdx ?? 0)`,
        replace: `decidedIdx`,
      },
    ],
    unseenBySearch:
      'the check of the next members (M6) depends on timers, so the search runs without it',
    async kill(load) {
      const { StepNode } = await loadSteps(load);
      const protocol = { stopSigns };
      const leading = (node: InstanceType<typeof StepNode>): InstanceType<typeof StepNode> => {
        while (node.omniPaxos.getCurrentLeader()?.isReady !== true) node.tick(1);
        return node;
      };
      const first = leading(new StepNode({ peers: [], protocol })).append('a', 'b');
      const node = leading(first.restart());
      node.receive(4, { kind: 'decidedRequest', fromIdx: 0 });
      assert.throws(() => node.omniPaxos.reconfigure({ members: [2, 4] }));
    },
  },
  {
    id: 75,
    title: 'a server that is asked for entries that it lacks does not request them from the sender',
    takenFrom: 'X10: two nodes each had what the other lacked, and both waited',
    unseenBySimulator:
      'not found in 119 seeds: every other route to the missing entries must be closed too',
    edits: [
      {
        file: 'src/core/log/omnipaxos/roles/decided-transfer.ts',
        find: `if (message.fromIdx > context.log.decidedIdx) requestDecided(context, from);`,
        replace: `if (message.fromIdx > context.log.decidedIdx) return;`,
      },
    ],
    scenarios: ['replace-all'],
    async kill(load) {
      const { node, ballot } = await newNode(load);
      node.follow(ballot(1, 1), ['a', STOP], 1).sent();
      node.receive(3, { kind: 'decidedRequest', fromIdx: 2 }, 2);
      assert.equal(node.sentOf('decidedRequest', 3).length, 1);
    },
  },
  {
    id: 76,
    title: 'the first leader of a new configuration is ready before a quorum of it has the log',
    takenFrom: 'M8: the removed nodes go, and one disk is left that has everything',
    edits: [
      {
        file: 'src/core/log/omnipaxos/roles/leader.ts',
        find: `    if (this.#isReady || chosenIdx < this.#adopted.length) return;
    if (!members.isAcceptQuorum(this.#acceptedIdxs.size)) return;`,
        replace: `    const isHeld = chosenIdx >= this.#adopted.length && members.isAcceptQuorum(this.#acceptedIdxs.size);
    const isFirst = this.ballot.configurationId > 1 && this.ballot.n === 1;
    if (this.#isReady || !(isHeld || isFirst)) return;`,
      },
    ],
    async kill(load) {
      const { StepNode } = await loadSteps(load);
      const node = new StepNode({ peers: [], protocol: { stopSigns } });
      while (node.omniPaxos.getCurrentLeader()?.isReady !== true) node.tick(1);
      node.append('a').receive(4, { kind: 'decidedRequest', fromIdx: 1 });
      node.input(() => node.omniPaxos.reconfigure({ members: [2, 4] })).tick(1);
      assert.equal(node.omniPaxos.getConfiguration()?.configurationId, 2);
      assert.notEqual(node.omniPaxos.getCurrentLeader()?.isReady, true);
    },
  },
];
