/** Mutants of Redis functions. */

import type * as Scenarios from '../../logic/redis-commands/function-scenarios.js';
import type { Load, Mutant } from '../mutant.js';

const scenario =
  (name: 'runsPrivateCodeOnlyForItsOwner' | 'keepsNothingOfADiscardedCall') => async (load: Load) =>
    (await load<typeof Scenarios>('test/logic/redis-commands/function-scenarios.ts'))[name]();

export const FUNCTION_MUTANTS: readonly Mutant[] = [
  {
    id: 217,
    title: 'a user with --no-flush changes the shared libraries',
    takenFrom: 'rule G62',
    edits: [
      {
        file: 'src/core/logic/redis-commands/model/rights.ts',
        find: 'db !== undefined || isFlushDenied === true',
        replace: 'db !== undefined',
      },
    ],
    kill: scenario('runsPrivateCodeOnlyForItsOwner'),
    unseenBySimulator: 'its clients call no functions',
  },
  {
    id: 218,
    title: "a call sees what a discarded one left in a library's variables",
    takenFrom: 'rule G63',
    edits: [
      {
        file: 'src/core/logic/redis-commands/execution/batch-executor.ts',
        find: 'this.#kept.rewind(keptMark);',
        replace: '',
      },
    ],
    kill: scenario('keepsNothingOfADiscardedCall'),
    unseenBySimulator: 'its clients call no functions',
  },
];
