/** Mutants of the Redis commands that span several entries (G20 to G22). */

import type * as Scenarios from '../../features/redis/replica/large-command-scenarios.ts';
import type { Load, Mutant } from '../mutant.ts';

const STATE_MACHINE = 'src/core/store/kv/kv-state-machine.ts';
const ROUNDS = 'src/features/redis/replica/rounds.ts';
const features = ['redis', 'parts'] as const;

const scenariosOf = (load: Load) =>
  load<typeof Scenarios>('test/features/redis/replica/large-command-scenarios.ts');

export const LARGE_COMMAND_MUTANTS: readonly Mutant[] = [
  {
    id: 112,
    title: 'parts outlive an entry that follows them',
    takenFrom: 'rule G20',
    edits: [
      {
        file: STATE_MACHINE,
        find: "if (command.kind !== 'part' && this",
        replace: "if (command.kind === 'effects' && this",
      },
    ],
    features,
    kill: async (load) => (await scenariosOf(load)).ignoresInterruptedParts(),
  },
  {
    id: 113,
    title: 'native writes are appended between the parts of a command',
    takenFrom: 'rule G20',
    edits: [
      {
        file: ROUNDS,
        find: "'unfinished') return 'reserved';",
        replace: "'unfinished') return 'open';",
      },
    ],
    unseenBySimulator: 'the command is only abandoned and sent again, which is safe',
    kill: async (load) => (await scenariosOf(load)).keepsPartsTogether(),
  },
  {
    id: 114,
    title: 'a Redis read sees an entry that is partly applied',
    takenFrom: 'rule G21',
    edits: [
      {
        file: 'src/core/node/replica/requests/reader.ts',
        find: ' && this.#options.stateMachine.isReadable;',
        replace: ';',
      },
      {
        file: 'src/core/node/replica/replica-parts.ts',
        find: ' && this.options.stateMachine.isReadable;',
        replace: ';',
      },
    ],
    features,
    kill: async (load) => (await scenariosOf(load)).hidesHalfAppliedEntry(),
  },
  {
    id: 115,
    title: 'a snapshot begins between the parts of a command',
    takenFrom: 'rule G22',
    edits: [
      {
        file: 'src/core/node/replica/snapshot/snapshotter.ts',
        find: ' || this.#options.stateMachine.hasParts',
        replace: '',
      },
      {
        file: 'src/core/node/replica/snapshot/snapshotter.ts',
        find: 'stateMachine.hasParts || ',
        replace: '',
      },
    ],
    features,
    kill: async (load) => (await scenariosOf(load)).snapshotsAfterCommit(),
  },
  {
    id: 116,
    title: 'a new leader leaves the parts that it has adopted open',
    takenFrom: 'rule G22',
    edits: [{ file: ROUNDS, find: 'if (!stateMachine.hasParts ||', replace: 'if (true ||' }],
    unseenBySimulator: 'the next write of any simulated client discards the parts',
    kill: async (load) => (await scenariosOf(load)).takesEffectOnceAfterCrash(5),
  },
  {
    id: 117,
    title: 'the results of a large command name its first part instead of its commit',
    takenFrom: 'rules G18 and G20',
    edits: [
      {
        file: 'src/features/redis/replica/large-write.ts',
        find: 'resultsAt(index,',
        replace: 'resultsAt(this.#options.index,',
      },
    ],
    features,
    kill: async (load) => (await scenariosOf(load)).keepsPartsTogether(),
  },
];
