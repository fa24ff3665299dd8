/** Mutants of the expiry of hash fields. */

import type * as Scenarios from '../../features/redis/replica/field-expiry-scenarios.ts';
import type { Load, Mutant } from '../mutant.ts';

const features = ['redis'] as const;

const scenario = (name: keyof typeof Scenarios) => async (load: Load) =>
  (await load<typeof Scenarios>('test/features/redis/replica/field-expiry-scenarios.ts'))[name]();

export const FIELD_EXPIRY_MUTANTS: readonly Mutant[] = [
  {
    id: 211,
    title: 'the TTL of a field counts from the start of log time',
    takenFrom: 'rule V19',
    edits: [
      {
        file: 'src/core/store/kv/redis/database.ts',
        find: 'field, expiry: nowMs - expiry',
        replace: 'field, expiry: -expiry',
      },
    ],
    kill: scenario('keepsItsDeadlineInEveryCopy'),
    features,
  },
  {
    id: 212,
    title: 'HSET keeps the TTL of a field',
    takenFrom: 'rule V19',
    edits: [
      {
        file: 'src/core/store/kv/redis/collections/hash.ts',
        find: 'this.#expiries !== undefined || lifetime !== ENDLESS',
        replace: 'lifetime !== ENDLESS || value === undefined',
      },
    ],
    kill: scenario('keepsItsDeadlineInEveryCopy'),
    features,
  },
  {
    id: 213,
    title: 'a read returns an overdue field',
    takenFrom: 'rule V19',
    edits: [
      {
        file: 'src/features/redis/engine/execution/unit-context.ts',
        find: 'this.removeOverdue(db.index, key, expiry);',
        replace: '',
      },
    ],
    kill: scenario('isNotReadLateBehindABacklog'),
    unseenBySimulator: 'the model allows a field to exist until an entry ends it',
  },
  {
    id: 214,
    title: 'a snapshot revives the fields that have ended',
    takenFrom: 'rule G59',
    edits: [
      {
        file: 'src/core/store/kv/redis/collections/hash.ts',
        find: 'if (expiries?.endedCount)',
        replace: 'if (false)',
      },
    ],
    kill: scenario('staysEndedInASnapshot'),
    unseenBySimulator: 'the next clock entry removes the few fields of a simulated hash',
  },
  {
    id: 215,
    title: "an earlier leader's clock ends a new field",
    takenFrom: 'rule G59',
    edits: [
      {
        file: 'src/core/store/kv/redis/collections/field-expiries.ts',
        find: 'Math.max(expiry, this.#endedBeforeMs)',
        replace: 'expiry',
      },
    ],
    kill: scenario('staysEndedInASnapshot'),
    unseenBySimulator: 'the next clock entry removes the few fields of a simulated hash',
  },
  {
    id: 216,
    title: 'a field that has ended is read until its removal',
    takenFrom: 'rule G59',
    edits: [
      {
        file: 'src/core/store/kv/redis/collections/hash.ts',
        find: 'if (this.#expiries?.hasEnded(field) === true) return undefined;',
        replace: '',
      },
    ],
    kill: scenario('endsWithManyOthersAtOnce'),
    features,
  },
];
