/** Mutants of node ids, invitations and rights. */

import assert from 'node:assert/strict';

import type * as AccessStateModule from '../../support/access-state.ts';
import type { Load, Mutant } from '../mutant.ts';

const EXECUTE = 'src/core/store/kv/execute/execute-access.ts';

async function logOf(load: Load) {
  const { AccessLog } = await load<typeof AccessStateModule>('test/support/access-state.ts');
  return new AccessLog();
}

export const ACCESS_MUTANTS: readonly Mutant[] = [
  {
    id: 89,
    title: 'a new node gets the id after the highest one that is still listed',
    takenFrom: 'rule M15',
    edits: [
      {
        file: EXECUTE,
        find: 'Math.max(state.lastPid, abovePid) + 1',
        replace: 'Math.max(state.nodes.at(-1)?.pid ?? 0, abovePid) + 1',
      },
    ],
    features: ['coordination'],
    async kill(load) {
      const log = await logOf(load);
      const { pid } = log.joinNode();
      log.change({ kind: 'remove', pid });
      assert.notEqual(log.joinNode().pid, pid);
    },
  },
  {
    id: 90,
    title: 'any key can repeat the redemption of an invitation',
    takenFrom: 'rule M16',
    edits: [
      {
        file: EXECUTE,
        find: 'redemption.keyHash === keyHash && !mayHaveVoted',
        replace: '!mayHaveVoted',
      },
    ],
    features: ['coordination'],
    async kill(load) {
      const log = await logOf(load);
      const id = log.invite({ role: 'admin', name: 'ada', prefix: '' });
      log.redeem(id, { key: 'a' });
      assert.equal(log.redeem(id, { key: 'b' }).kind, 'accessDenied');
    },
  },
];
