/** Mutants of several prefixes for one credential or user (N57, N58). */

import type * as Scenarios from '../../features/redis/gateway/prefix-scenarios.ts';
import type { Load, Mutant } from '../mutant.ts';

const NOT_SIMULATED = 'simulated clients have no credentials';
const PREFIXES = 'src/core/store/kv/model/prefixes.ts';

function scenariosOf(load: Load) {
  return load<typeof Scenarios>('test/features/redis/gateway/prefix-scenarios.ts');
}

export const PREFIX_MUTANTS: readonly Mutant[] = [
  {
    id: 312,
    title: 'a gateway passes on only the events of the first prefix of a user',
    takenFrom: 'rule N57',
    edits: [
      {
        file: 'src/features/redis/engine/commands/pubsub.ts',
        find: 'joinPrefixes(context.rights.prefixes)',
        replace: 'context.rights.prefixes[0]!',
      },
    ],
    unseenBySimulator: NOT_SIMULATED,
    kill: async (load) => await (await scenariosOf(load)).getsEachEventOfItsPrefixesOnce(),
  },
  {
    id: 313,
    title: "a user keeps a prefix that is wider than its gateway's",
    takenFrom: 'rule G19',
    edits: [
      {
        file: PREFIXES,
        find: 'b.filter((longer) => longer.startsWith(prefix))',
        replace: 'b.some((longer) => longer.startsWith(prefix)) ? [prefix] : []',
      },
    ],
    unseenBySimulator: NOT_SIMULATED,
    kill: async (load) => (await scenariosOf(load)).hasOnlyWhatItsGatewayHasToo(),
  },
  {
    id: 314,
    title: 'several prefixes enter the log while a node of 0.5.0 may still have to read them',
    takenFrom: 'rule N58',
    edits: [
      {
        file: 'src/core/store/kv/operations/access.ts',
        find: 'hasSeveralPrefixes(change.user)',
        replace: 'false',
      },
    ],
    unseenBySimulator: NOT_SIMULATED,
    kill: async (load) => (await scenariosOf(load)).needsLevel7(),
  },
];
