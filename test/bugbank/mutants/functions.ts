/** Mutants of Redis functions. */

import type * as Scenarios from '../../features/redis/engine/function-scenarios.ts';
import type * as Variables from '../../features/redis/replica/variable-scenarios.ts';
import type { Load, Mutant } from '../mutant.ts';

const scenario =
  (name: 'runsPrivateCodeOnlyForItsOwner' | 'keepsNothingOfADiscardedCall') => async (load: Load) =>
    (await load<typeof Scenarios>('test/features/redis/engine/function-scenarios.ts'))[name]();

const withVariables = (run: (scenarios: typeof Variables) => void) => async (load: Load) =>
  run(await load<typeof Variables>('test/features/redis/replica/variable-scenarios.ts'));

const KEPT_STATE = 'src/features/redis/engine/scripting/kept-state.ts';
const TURNS = 'src/features/redis/engine/scripting/turns.ts';

export const FUNCTION_MUTANTS: readonly Mutant[] = [
  {
    id: 217,
    title: 'a user with --no-flush changes the shared libraries',
    takenFrom: 'rule G62',
    edits: [
      {
        file: 'src/features/redis/engine/model/rights.ts',
        find: 'db !== undefined || isFlushDenied === true',
        replace: 'db !== undefined',
      },
    ],
    kill: scenario('runsPrivateCodeOnlyForItsOwner'),
    unseenBySimulator: 'no restricted user loads a library in it',
  },
  {
    id: 218,
    title: "a call sees what a discarded one left in a library's variables",
    takenFrom: 'rule G63',
    edits: [
      {
        file: 'src/features/redis/engine/execution/batch-executor.ts',
        find: 'this.#kept.rewind(keptMark);',
        replace: '',
      },
    ],
    kill: scenario('keepsNothingOfADiscardedCall'),
    features: ['gateway-functions'],
  },
  {
    id: 1751,
    title: "a call that is started again resets a library's variables",
    takenFrom: 'rule G63',
    edits: [
      {
        file: KEPT_STATE,
        find: 'for (const step of changes) this.#undo.push(step);',
        replace: 'this.#undo.push(() => this.#reset(library, user));',
      },
    ],
    kill: withVariables((scenarios) => scenarios.countsARestartedCallOnce()),
    features: ['gateway-functions'],
  },
  {
    id: 1752,
    title: 'a read sees what an unapplied call has left in the variables',
    takenFrom: 'rule G63',
    edits: [{ file: TURNS, find: 'turn.changedIdx > idx', replace: 'false' }],
    kill: withVariables((scenarios) => scenarios.showsNoUndecidedCall()),
    features: ['gateway-functions'],
  },
  {
    id: 1753,
    title: 'a read caches a key that an unapplied call has written',
    takenFrom: 'rule G63',
    edits: [{ file: TURNS, find: 'hasChanged && turn.usedIdx > idx', replace: 'false' }],
    kill: withVariables((scenarios) => scenarios.cachesNoOldValue()),
    features: ['gateway-functions'],
  },
  {
    id: 1754,
    title: 'a read sees the variables of a call whose first parts are applied',
    takenFrom: 'rule G63',
    edits: [
      {
        file: 'src/features/redis/replica/batch-runner.ts',
        find: 'if (!stateMachine.hasParts) this.#visibleIdx',
        replace: 'this.#visibleIdx',
      },
    ],
    kill: withVariables((scenarios) => scenarios.hidesACallUntilItsLastPart()),
    features: ['gateway-functions', 'parts'],
  },
  {
    id: 1755,
    title: 'variables that were reset forget the unapplied call that used them',
    takenFrom: 'rule G63',
    edits: [
      {
        file: TURNS,
        find: '{ usedIdx: this.#usedIdx, changedIdx: this.#usedIdx }',
        replace: '{ usedIdx: 0, changedIdx: 0 }',
      },
    ],
    kill: withVariables((scenarios) => scenarios.cachesNoOldValueAfterAReset()),
    unseenBySimulator: 'its libraries stay below the limit on variables',
  },
  {
    id: 1756,
    title: 'later calls overtake a read that waits for the variables',
    takenFrom: 'rule G63',
    edits: [{ file: TURNS, find: 'this.#reserved.add(turn);', replace: '' }],
    kill: withVariables((scenarios) => scenarios.letsAReadGoBeforeLaterWrites()),
    unseenBySimulator: 'its writers pause, so a starved read is only late',
  },
];
