/** Mutants of how a gateway puts back what it has popped for a client that has left (G102). */

import type * as Scenarios from '../../features/redis/gateway/abandoned-pop-scenarios.ts';
import type { Load, Mutant } from '../mutant.ts';

const PIPELINE = 'src/features/redis/gateway/pipeline';
const takenFrom = 'rule G102';

const scenariosOf = (load: Load) =>
  load<typeof Scenarios>('test/features/redis/gateway/abandoned-pop-scenarios.ts');

export const ABANDONED_POP_MUTANTS: readonly Mutant[] = [
  {
    id: 1790,
    title: 'a gateway discards the job of a worker that has left',
    takenFrom,
    edits: [
      {
        file: `${PIPELINE}/abandoned-pops.ts`,
        find: 'if (inverse === undefined) return;',
        replace: 'return;',
      },
    ],
    features: ['gateways'],
    kill: async (load) => (await scenariosOf(load)).returnsForAWokenWorker(),
  },
  {
    id: 1791,
    title: 'a gateway puts a job back twice',
    takenFrom,
    edits: [
      {
        file: `${PIPELINE}/abandoned-pops.ts`,
        find: 'for (const push of pushes)',
        replace: 'for (const push of [...pushes, ...pushes])',
      },
    ],
    features: ['gateways'],
    kill: async (load) => (await scenariosOf(load)).returnsInOrder(),
  },
  {
    id: 1792,
    title: 'a gateway both delivers a job and puts it back',
    takenFrom,
    edits: [
      {
        file: `${PIPELINE}/pipeline.ts`,
        find: 'result, sinceIdx);\n    this.#abort();',
        replace:
          "result, sinceIdx);\n    if (result.kind === 'reply') this.#connection.reply(result.reply);\n    this.#abort();",
      },
    ],
    features: ['gateways'],
    kill: async (load) => (await scenariosOf(load)).returnsInOrder(),
  },
  {
    id: 1793,
    title: 'a gateway stops before it has put a job back',
    takenFrom,
    edits: [{ file: `${PIPELINE}/engine.ts`, find: ', this.abandonedPops.drain()', replace: '' }],
    unseenBySimulator: 'a simulated worker seldom leaves an open pop just as its gateway stops',
    kill: async (load) => (await scenariosOf(load)).stopsAfterThePush(),
  },
  {
    id: 1794,
    title: 'a gateway repeats a push whose outcome is unknown',
    takenFrom,
    edits: [
      {
        file: `${PIPELINE}/abandoned-pops.ts`,
        find: 'this.#end(push, error.message);',
        replace: 'this.#submit(push);',
      },
    ],
    unseenBySimulator: 'a seed seldom evicts the session of a push that has taken effect',
    kill: async (load) => (await scenariosOf(load)).repeatsNoPushInDoubt(),
  },
  {
    id: 1795,
    title: 'a list that a pop had emptied returns without its deadline',
    takenFrom,
    edits: [
      {
        file: 'src/features/redis/engine/commands/common/blocking.ts',
        find: 'context.notePop(key);',
        replace: '',
      },
    ],
    unseenBySimulator: 'the simulated queues have no TTL',
    kill: async (load) => (await scenariosOf(load)).keepsTheDeadline(),
  },
];
