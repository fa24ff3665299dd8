/** Mistakes in the founding and the rescue of a cluster of the log library (Z17, Z19, Z26, Z27). */

import assert from 'node:assert/strict';

import type * as Rescue from '../../../src/core/log/library/rescue.ts';
import type { MessageBody } from '../../../src/core/log/omnipaxos/model/messages.ts';
import type * as Networks from '../../core/log/library/network.ts';
import type { StepNode } from '../../support/step-node.ts';
import type { Load, Mutant } from '../mutant.ts';
import { loadSteps } from './load-steps.ts';

const FOUNDING = 'src/core/log/omnipaxos/roles/founding.ts';
const RESCUE = 'src/core/log/library/rescue.ts';
const NETWORK = 'test/core/log/library/network.ts';
const LIBRARY = { protocol: { library: {} } };
const unseenBySimulator =
  'the simulator runs nodes, which have neither this founding nor this option';
const NO_LOSS = 'no server of the search loses its storage';

function receiveFounded(node: StepNode, from: number, body: MessageBody<string>): void {
  const message = { configurationId: 1, from, to: node.pid, body, isFounded: true };
  node.input(() => node.omniPaxos.handleIncoming(message));
}

const isReady = (node: StepNode) => node.omniPaxos.getCurrentLeader()?.isReady;

/** Server 2 leads a new cluster, in which these peers have accepted its round. */
async function founder(load: Load, accepting: readonly number[]) {
  const { StepNode, promise } = await loadSteps(load);
  const node = new StepNode(LIBRARY);
  const n = node.lead();
  node.flushes = 'whenTold';
  for (const pid of accepting) node.receive(pid, { kind: 'accepted', ballot: n, acceptedIdx: 0 });
  const confirm = () => receiveFounded(node, 1, promise(n, { acceptedRound: n }));
  return { node, n, confirm, promise };
}

/** Two servers with one entry, and the option that lets server 1 go on alone. */
async function pairWithRescue(load: Load) {
  const { Network } = await load<typeof Networks>(NETWORK);
  const network = Network.of([1, 2]).write(1, 'a');
  const log = `${network.storages.get(1)!.logId!.slice(0, 8)}.c1`;
  return { network, rescue: { log, survivors: [1] } };
}

export const LOG_FOUNDING_MUTANTS: readonly Mutant[] = [
  {
    id: 1910,
    title: 'the first leader is ready before a quorum has stored the founding',
    takenFrom: 'Z26',
    edits: [
      {
        file: FOUNDING,
        find: 'members.isAcceptQuorum(witnesses.length + ownCount)',
        replace: 'ownCount > 0',
      },
    ],
    unseenBySimulator,
    scenarios: ['founding'],
    async kill(load) {
      const { node, confirm } = await founder(load, [1, 3]);
      assert.equal(isReady(node.flush()), false);
      confirm();
      assert.equal(isReady(node), true);
    },
  },
  {
    id: 1911,
    title: 'a restart forgets the founding',
    takenFrom: 'Z26',
    edits: [
      {
        file: 'src/core/log/omnipaxos/log/replicated-log.ts',
        find: `this.#submit([{ kind: 'setDecidedRound', ballot: this.#decidedRound }]);`,
        replace: '',
      },
    ],
    unseenBySimulator,
    scenarios: ['founder-crash', 'founding-crash'],
    async kill(load) {
      const { node } = await founder(load, [1, 3]);
      const restarted = node.flush().restart();
      restarted.input(() => restarted.omniPaxos.tryBecomeLeader()).flush();
      const prepare = restarted.sentMessages().find(({ body }) => body.kind === 'prepare');
      assert.equal(prepare?.isFounded, true);
    },
  },
  {
    id: 1912,
    title: 'a leader counts its own record of the founding before it is synced',
    takenFrom: 'Z26',
    edits: [{ file: FOUNDING, find: ' && log.durablePosition === log.lastPosition', replace: '' }],
    unseenBySimulator,
    scenarios: ['founder-crash', 'founding-takeover'],
    async kill(load) {
      const { node, confirm } = await founder(load, [1, 3]);
      confirm();
      assert.equal(isReady(node), false);
      assert.equal(isReady(node.flush()), true);
    },
  },
  {
    id: 1913,
    title: 'a quorum founds the cluster, so that a healthy member looks emptied',
    takenFrom: 'Z17',
    edits: [
      {
        file: FOUNDING,
        find: 'acceptCount > members.peers.length',
        replace: 'members.isAcceptQuorum(acceptCount)',
      },
    ],
    unseenBySimulator,
    scenarios: ['founding', 'founding-rivals'],
    async kill(load) {
      const { node } = await founder(load, [1]);
      const heartbeats = node.flush().sentOf('heartbeatRequest');
      assert.ok(!JSON.stringify(heartbeats).includes('progress'));
    },
  },
  {
    id: 1914,
    title: 'a server learns of the founding from a ballot below its promise',
    takenFrom: 'Z17',
    edits: [
      { file: FOUNDING, find: ' || compareBallots(ballot, this.#log.promise) < 0', replace: '' },
    ],
    unseenBySimulator,
    unseenBySearch: NO_LOSS,
    async kill(load) {
      const { StepNode, ballot, prepare } = await loadSteps(load);
      const node = new StepNode(LIBRARY).follow(ballot(2, 1));
      receiveFounded(node, 3, prepare(ballot(1, 3)));
      node.sent();
      node.receive(1, prepare(ballot(2, 1)));
      assert.equal(node.sentMessages()[0]?.isFounded, false);
    },
  },
  {
    id: 1915,
    title: 'a leader whose first entry is undecided fills an emptied follower',
    takenFrom: 'Z17',
    edits: [
      {
        file: FOUNDING,
        find: 'this.isOver && isBlank(follower)',
        replace: 'this.isOver && this.#log.acceptedIdx === 0 && isBlank(follower)',
      },
    ],
    unseenBySimulator,
    unseenBySearch: NO_LOSS,
    async kill(load) {
      const { node, n, promise, confirm } = await founder(load, [1, 3]);
      node.flush();
      confirm();
      node.append('a').flush().sent();
      assert.deepEqual(node.receive(3, promise(n)).flush().sentOf('acceptSync'), []);
    },
  },
  {
    id: 1916,
    title: 'an emptied server leads with the promises that its earlier run got',
    takenFrom: 'Z19',
    edits: [{ file: 'src/core/log/library/peer-filter.ts', find: `'promise',`, replace: '' }],
    unseenBySimulator,
    async kill(load) {
      const { Network, THREE } = await load<typeof Networks>(NETWORK);
      const network = new Network();
      const sent: Parameters<typeof network.carry>[0][] = [];
      network.carry = (message) => (sent.push(message), [message]);
      for (const pid of THREE) network.start(pid);
      network.at(1).tryBecomeLeader();
      network.run().write(1, 'paid');
      const emptied = network.startEmpty(1);
      emptied.tryBecomeLeader();
      for (const message of sent) {
        const { body } = message;
        if (body.kind === 'promise' && body.acceptedRound.n === 0) emptied.handleIncoming(message);
      }
      assert.equal(emptied.status().acceptedRound.n, 0);
    },
  },
  {
    id: 1917,
    title: 'a rescue acts on a cluster that was created again',
    takenFrom: 'Z27',
    edits: [
      {
        file: RESCUE,
        find: ' || identity !== identityOf(storage.logId)',
        replace: '',
      },
    ],
    unseenBySimulator,
    async kill(load) {
      const { Network, THREE } = await load<typeof Networks>(NETWORK);
      const { survivorsOf } = await load<typeof Rescue>(RESCUE);
      const storage = Network.of(THREE).storages.get(1)!;
      assert.equal(survivorsOf({ log: '00000000.c1', survivors: [1] }, 1, storage), undefined);
    },
  },
  {
    id: 1918,
    title: 'a rescue that is left in the code acts on a later configuration',
    takenFrom: 'openziti #3850, which removed a recovery flag from the configuration file',
    edits: [
      {
        file: RESCUE,
        find: 'survivors.configurationId !== server.getConfiguration()?.configurationId',
        replace: 'false',
      },
    ],
    unseenBySimulator,
    async kill(load) {
      const { network, rescue } = await pairWithRescue(load);
      network.running.delete(2);
      network.start(1, { members: [1, 2], rescue });
      network.run().start(3, { members: [1], isJoining: true });
      network
        .run()
        .at(1)
        .reconfigure({ members: [1, 3] });
      network.run().cut(1).run();
      assert.deepEqual(network.running.get(1)?.getConfiguration()?.members, [1, 3]);
    },
  },
  {
    id: 1919,
    title: 'a survivor removes a member that it has not listened for',
    takenFrom: 'etcd #9177, on --force-new-cluster beside running members',
    edits: [
      {
        file: RESCUE,
        find: 'const LISTENING_TIMEOUTS = 5;',
        replace: 'const LISTENING_TIMEOUTS = 0;',
      },
    ],
    unseenBySimulator,
    async kill(load) {
      const { network, rescue } = await pairWithRescue(load);
      network.cut(1).start(1, { members: [1, 2], rescue });
      assert.equal(network.run(20).cut().run().errors.get(1)?.code, 'OMNIKV_NOT_ABANDONED');
    },
  },
];
