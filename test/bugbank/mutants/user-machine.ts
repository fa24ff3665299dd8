/** Bugs in how a user's state machine is run and admitted. */

import assert from 'node:assert/strict';

import type * as Rule from '../../../src/core/runtime/embedded/admission-rule.js';
import type * as Check from '../../../src/core/tools/simulator/invariants/machine-check.js';
import type { Mutant } from '../mutant.js';

export const USER_MACHINE_MUTANTS: readonly Mutant[] = [
  {
    id: 91,
    title: 'a command that throws keeps the changes that it had already made',
    takenFrom: 'rule F2',
    edits: [
      {
        file: 'src/core/logic/machine/machine-state.ts',
        find: "if (outcome.kind === 'threw') this.rollBack();\n    else ",
        replace: '',
      },
    ],
    unseenBySimulator: 'the hunt runs only the store; with a machine, invariant 31 notices it',
    async kill(load) {
      const { MachineCheck } = await load<typeof Check>(
        'src/core/tools/simulator/invariants/machine-check.ts',
      );
      const machine = {
        name: 'half/1',
        initial: () => ({ count: 0 }),
        apply(state: { count: number }) {
          state.count += 1;
          throw new Error('half done');
        },
      };
      const replica = new MachineCheck(machine).newStateMachine('node 1');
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
        file: 'src/core/runtime/embedded/admission-rule.ts',
        find: 'if (founders[pid] === dirId)',
        replace: 'if (pid in founders)',
      },
    ],
    unseenBySimulator: 'the simulator never starts a node on an empty disk under an old id',
    async kill(load) {
      const { decideAdmission } = await load<typeof Rule>(
        'src/core/runtime/embedded/admission-rule.ts',
      );
      const own = { machineName: 'bank/1', dirId: 'new', pids: [1, 2] };
      const peer = { ...own, dirId: 'b', founders: { 1: 'old', 2: 'b' } };
      assert.throws(() => decideAdmission(1, own, new Map([[2, peer]])), /has lost its data/);
    },
  },
];
