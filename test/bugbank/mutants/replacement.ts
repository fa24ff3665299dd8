/** Mutants of `import --replace` (G48 to G50). */

import { FIRST_REPLACEMENT_SEED } from '../../../src/core/tools/simulator/base/plan.js';
import type * as Scenarios from '../../runtime/replica/replacement-scenarios.js';
import type { Load, Mutant } from '../mutant.js';

const APPLIER = 'src/core/logic/kv/apply-exchange.ts';
const COMMANDS = 'src/core/logic/redis-commands/commands/replacement.ts';
const firstSeed = FIRST_REPLACEMENT_SEED;

const scenariosOf = (load: Load) =>
  load<typeof Scenarios>('test/runtime/replica/replacement-scenarios.ts');

export const REPLACEMENT_MUTANTS: readonly Mutant[] = [
  {
    id: 185,
    title: 'a command after an exchange runs on the keys that it has replaced',
    takenFrom: 'rule G49',
    edits: [
      {
        file: 'src/core/logic/redis-commands/execution/batch-executor.ts',
        find: 'if (this.#options.draft.overlay.hasExchange) return true;',
        replace: '',
      },
    ],
    firstSeed,
    kill: async (load) => (await scenariosOf(load)).endsItsRound(),
  },
  {
    id: 186,
    title: 'a round runs while an exchange is in flight',
    takenFrom: 'rule G49',
    edits: [
      {
        file: 'src/core/runtime/replica/redis/overlap.ts',
        find: 'if (draft.overlay.hasExchange) return;',
        replace: 'if (draft.overlay.hasExchange) effects.length = 0;',
      },
    ],
    unseenBySimulator: 'no known seed writes a replaced key in a round that overlaps the exchange',
    kill: async (load) => (await scenariosOf(load)).overlapsNoRound(),
  },
  {
    id: 187,
    title: 'an exchange does not keep the native keys that it replaces',
    takenFrom: 'rule G48',
    edits: [{ file: APPLIER, find: 'this.#copyOut(name)', replace: '0' }],
    firstSeed,
    kill: async (load) => (await scenariosOf(load)).keepsWhatItReplaces(),
  },
  {
    id: 188,
    title: 'a client that missed the reply to its exchange drops the replaced keys',
    takenFrom: 'rule G50',
    edits: [{ file: COMMANDS, find: ' && current.phase === phase', replace: '' }],
    firstSeed,
    kill: async (load) => (await scenariosOf(load)).keepsWhatItReplaces(),
  },
  {
    id: 189,
    title: 'a repeated exchange brings the replaced keys back',
    takenFrom: 'rule G50',
    edits: [{ file: COMMANDS, find: " && current.phase === 'staging'", replace: '' }],
    firstSeed,
    kill: async (load) => (await scenariosOf(load)).happensOnce(),
  },
  {
    id: 190,
    title: 'an exchange removes a key that its source had to skip',
    takenFrom: 'rule G48',
    edits: [{ file: APPLIER, find: 'kept.has(key)', replace: 'false' }],
    firstSeed,
    kill: async (load) => (await scenariosOf(load)).staysWithinItsSelection(),
  },
];
