/** Mutants of what a failed assertion stops. */

import type * as Replica from '../../features/redis/replica/assertion-scenarios.ts';
import type * as Gateway from '../../features/redis/gateway/assertion-scenarios.ts';
import type * as Archive from '../../features/backup/archive/assertion-scenarios.ts';
import type { Load, Mutant } from '../mutant.ts';

const NONE_FAILS = 'no assertion fails in a run without a second bug';

const replicaOf = (load: Load) =>
  load<typeof Replica>('test/features/redis/replica/assertion-scenarios.ts');
const gatewayOf = (load: Load) =>
  load<typeof Gateway>('test/features/redis/gateway/assertion-scenarios.ts');
const archiveOf = (load: Load) =>
  load<typeof Archive>('test/features/backup/archive/assertion-scenarios.ts');

export const ASSERTION_MUTANTS: readonly Mutant[] = [
  {
    id: 250,
    title: 'a failed assertion in a Redis command stops the leader',
    takenFrom: 'rule G76',
    edits: [
      {
        file: 'src/features/redis/engine/execution/batch-executor.ts',
        find: 'this.#options.onBug(error);',
        replace: 'throw error;',
      },
    ],
    unseenBySimulator: NONE_FAILS,
    kill: async (load) => (await replicaOf(load)).DISCARDS['a command'](),
  },
  {
    id: 251,
    title: "a script's pcall catches a failed assertion, and the effects before it stay",
    takenFrom: 'rule G76',
    edits: [
      {
        file: 'src/features/redis/lua/runtime/calls.ts',
        find: 'if (!(error instanceof LuaError)) throw error;',
        replace: "if (!(error instanceof LuaError)) return new LuaError('failed', undefined);",
      },
    ],
    unseenBySimulator: NONE_FAILS,
    kill: async (load) => (await replicaOf(load)).DISCARDS['a script with pcall'](),
  },
  {
    id: 252,
    title: "one connection's failed assertion costs the others of its batch their replies",
    takenFrom: 'rule G76',
    edits: [
      {
        file: 'src/features/redis/gateway/pipeline/pipeline.ts',
        find: 'this.#advance(() => this.#reply(answer, isAlone));',
        replace: 'this.#reply(answer, isAlone); this.run();',
      },
    ],
    unseenBySimulator: NONE_FAILS,
    kill: async (load) => (await gatewayOf(load)).closesOneConnection('INCR b'),
  },
  {
    id: 253,
    title: 'the archiver retries after a failed assertion, as it does after an outage',
    takenFrom: 'rule Y15',
    edits: [
      {
        file: 'src/features/backup/archive/write/archiver.ts',
        find: 'this.#context.catalog.checkWritable();',
        replace: '',
      },
    ],
    unseenBySimulator: NONE_FAILS,
    kill: async (load) => (await archiveOf(load)).stopsWithoutRetry(),
  },
  {
    id: 254,
    title: 'the archiver goes on pruning after an assertion has failed in another loop',
    takenFrom: 'rule Y15',
    edits: [
      {
        file: 'src/features/backup/archive/read/catalog.ts',
        find: 'this.checkWritable();\n    this.#forget(name);',
        replace: 'this.#forget(name);',
      },
    ],
    unseenBySimulator: NONE_FAILS,
    kill: async (load) => (await archiveOf(load)).stopsItsOtherLoops(),
  },
];
