/** Bugs in how a user's state machine is run and admitted. */

import assert from 'node:assert/strict';

import type * as Rule from '../../../src/features/machine/embedded/admission-rule.ts';
import type * as Confirm from '../../../src/features/machine/embedded/confirm-cluster.ts';
import type * as Contact from '../../../src/features/machine/embedded/node-contact.ts';
import type * as Check from '../../lab/simulator/command-check.ts';
import type { Mutant } from '../mutant.ts';

export const USER_MACHINE_MUTANTS: readonly Mutant[] = [
  {
    id: 91,
    title: 'a command that throws keeps the changes that it had already made',
    takenFrom: 'rule F2',
    edits: [
      {
        file: 'src/features/machine/state/machine-state.ts',
        find: "if (outcome.kind === 'threw') this.rollBack();\n    else ",
        replace: '',
      },
    ],
    unseenBySimulator: 'the hunt runs only the store; with a machine, invariant 31 notices it',
    async kill(load) {
      const { CommandCheck } = await load<typeof Check>('test/lab/simulator/command-check.ts');
      const machine = {
        name: 'half/1',
        initial: () => ({ count: 0 }),
        apply(state: { count: number }) {
          state.count += 1;
          throw new Error('half done');
        },
      };
      const replica = new CommandCheck(machine).newStateMachine('node 1');
      replica.apply(0, {
        kind: 'configure',
        sessionLimit: 1,
        oneShotLimit: 1,
        machineName: 'half/1',
      });
      const operation = { kind: 'apply', command: '0' } as const;
      const reply = replica.apply(1, {
        kind: 'oneShot',
        nonce: new Uint8Array(16),
        floorIdx: 0,
        operation,
      });
      assert.deepEqual(reply, { kind: 'executed', reply: { kind: 'threw', message: 'half done' } });
    },
  },
  {
    id: 92,
    title: 'a node with a wiped directory votes again under its old id',
    takenFrom: 'rules F3 and P10',
    edits: [
      {
        file: 'src/features/machine/embedded/admission-rule.ts',
        find: 'if (founders[pid] === dirId)',
        replace: 'if (pid in founders)',
      },
    ],
    unseenBySimulator: 'the simulator never starts a node on an empty disk under an old id',
    async kill(load) {
      const { decideAdmission } = await load<typeof Rule>(
        'src/features/machine/embedded/admission-rule.ts',
      );
      const own = { machineName: 'bank/1', dirId: 'new', pids: [1, 2] };
      const peer = { ...own, dirId: 'b', founders: { 1: 'old', 2: 'b' } };
      assert.throws(() => decideAdmission(1, own, new Map([[2, peer]])), /has lost its data/);
    },
  },
  {
    id: 1670,
    title: "two nodes on another shard's directories confirm each other beside a healthy node",
    takenFrom: 'rule F12',
    edits: [
      {
        file: 'src/features/machine/embedded/confirm-cluster.ts',
        find: 'suspects.every(({ isStarting }) => isStarting)',
        replace: 'true',
      },
    ],
    unseenBySimulator: 'the simulator has one cluster',
    async kill(load) {
      const { examinePeers } = await load<typeof Confirm>(
        'src/features/machine/embedded/confirm-cluster.ts',
      );
      const stray = { dirId: 'b', pids: [1, 2, 3], founders: { 1: 'a', 2: 'b', 3: 'c' } };
      const healthy = { ...stray, founders: { 1: 'x', 2: 'y', 3: 'z' } };
      const answers = new Map([
        [1, healthy],
        [3, stray],
      ]);
      const settings = { directory: 'b/2', machineName: 'bank/1' };
      assert.throws(() => examinePeers(settings, stray, answers, 2), /another cluster/);
    },
  },
  {
    id: 1671,
    title: 'nodes with different backups found one cluster',
    takenFrom: 'rule F13',
    edits: [
      {
        file: 'src/features/machine/embedded/admission-rule.ts',
        find: 'answer.sourceId !== own.sourceId',
        replace: 'false',
      },
    ],
    unseenBySimulator: "the simulator does not restore a user's machine",
    async kill(load) {
      const { decideAdmission } = await load<typeof Rule>(
        'src/features/machine/embedded/admission-rule.ts',
      );
      const own = { machineName: 'bank/1', dirId: 'a', pids: [1, 2], sourceId: 'monday' };
      const peer = { ...own, dirId: 'b', sourceId: 'tuesday' };
      assert.equal(decideAdmission(1, own, new Map([[2, peer]])).kind, 'wait');
    },
  },
  {
    id: 1672,
    title: 'a restored cluster has the handshake id of the old one',
    takenFrom: 'rule F13',
    edits: [
      {
        file: 'src/features/machine/embedded/node-contact.ts',
        find: 'if (origin === undefined) return settings;',
        replace: 'if (true) return settings;',
      },
    ],
    unseenBySimulator: 'the simulator has no handshakes',
    async kill(load) {
      const { handshakeOf } = await load<typeof Contact>(
        'src/features/machine/embedded/node-contact.ts',
      );
      const old = { clusterId: '0'.repeat(32), credentials: undefined };
      const origin = { sourceId: 'monday', atMs: 1, countsDowntime: true };
      const { clusterId } = handshakeOf(old, { founders: { 1: 'a', 2: 'b' }, peers: [2], origin });
      // Nodes of all releases must derive this same id.
      assert.equal(clusterId, '0aabc25d8e3dcebc63d122b53f554cf2');
    },
  },
];
