/** Mutants of rounds that overlap (G9, G10), and of the packed data in a snapshot (D38). */

import assert from 'node:assert/strict';

import type * as RedisStateModule from '../../core/store/kv/redis/redis-state.ts';
import type * as Scenarios from '../../features/redis/replica/overlap-scenarios.ts';
import type { Load, Mutant } from '../mutant.ts';

const OVERLAP = 'src/features/redis/replica/overlap.ts';
const features = ['redis'] as const;

const scenariosOf = (load: Load) =>
  load<typeof Scenarios>('test/features/redis/replica/overlap-scenarios.ts');

async function snapshotShowsItsMoment(load: Load): Promise<void> {
  const { add, chunksOf, loadChunks, RedisState } = await load<typeof RedisStateModule>(
    'test/core/store/kv/redis/redis-state.ts',
  );
  const sets = (name: string) => Array.from({ length: 20 }, (_, at) => add(`${name} ${at}`, 'a'));
  // A digest writes all records, so it comes from a second state.
  const [state, twin] = [new RedisState(), new RedisState()];
  for (const each of [state, twin]) each.run([add('a', 'old'), ...sets('old')]);
  const digest = twin.machine.digest();
  const change = (): void => {
    state.run([add('a', 'new'), add('b', 'new'), ...sets('new')]);
    state.writeRecords();
  };
  assert.equal(loadChunks(chunksOf(state.machine.freeze(), change)).digest(), digest);
}

export const OVERLAP_MUTANTS: readonly Mutant[] = [
  {
    id: 142,
    title: 'a round does not see the effects of the round in flight',
    takenFrom: 'rule G9',
    edits: [
      { file: OVERLAP, find: 'const effects = draft.ownEffects;', replace: 'const effects = [];' },
    ],
    features,
    kill: async (load) => (await scenariosOf(load)).seesThePreviousRound(),
  },
  {
    id: 143,
    title: 'rounds overlap although a native write is between them',
    takenFrom: 'rule G9',
    edits: [
      {
        file: OVERLAP,
        find: 'if (entry.length > MAX_TIME_ENTRY_BYTES) return undefined;',
        replace: '',
      },
      {
        file: OVERLAP,
        find: "decoded.value.kind !== 'stamp'",
        replace: "decoded.value.kind === 'effects'",
      },
    ],
    features,
    kill: async (load) => (await scenariosOf(load)).waitsForANativeWrite(),
  },
  {
    id: 144,
    title: 'a round executes a copy of a batch that is in flight',
    takenFrom: 'rule G10',
    edits: [
      {
        file: 'src/features/redis/replica/rounds.ts',
        find: ' || earlier?.sessions.has(sessionId) === true',
        replace: '',
      },
    ],
    unseenBySimulator:
      'the hunted seeds do not resend a batch while its round is the last in flight',
    kill: async (load) => (await scenariosOf(load)).executesACopyOnce(),
  },
  {
    id: 145,
    title: 'a snapshot misses a Redis key that changes before it is written',
    takenFrom: 'rule D38',
    edits: [
      {
        file: 'src/core/store/kv/redis/directory/frozen-keys.ts',
        find: 'this.#saved.add(key, live.storedAt(position));',
        replace: '',
      },
    ],
    features,
    kill: snapshotShowsItsMoment,
  },
  {
    id: 395,
    title: 'a snapshot that copies records in bulk takes keys that are newer than itself',
    takenFrom: 'rule D38',
    edits: [
      {
        file: 'src/core/store/kv/redis/directory/key-directory.ts',
        find: ' || order.generationAt(next) >= endGeneration',
        replace: '',
      },
    ],
    features,
    kill: snapshotShowsItsMoment,
  },
  {
    id: 146,
    title: 'a snapshot misses the changed Redis keys that are not records yet',
    takenFrom: 'rule D38',
    edits: [
      {
        file: 'src/core/store/kv/redis/database.ts',
        find: 'new FrozenKeys(this.#flush())',
        replace: 'new FrozenKeys(this.#keys)',
      },
    ],
    features,
    kill: snapshotShowsItsMoment,
  },
  {
    id: 202,
    title: 'a round forgets what the victims of the round in flight free',
    takenFrom: 'rule G57',
    edits: [
      {
        file: 'src/features/redis/replica/rounds.ts',
        find: 'beginRound(earlier?.evicted)',
        replace: 'beginRound(undefined)',
      },
    ],
    features: ['gateway-cache'],
    kill: async (load) => (await scenariosOf(load)).evictsAsOneRoundWould(),
  },
  {
    id: 203,
    title: 'a native write counts on space that an overlapping round has taken',
    takenFrom: 'rule G57',
    edits: [
      {
        file: 'src/features/redis/replica/eviction.ts',
        find: 'Math.min(this.#freeBytes, freeBytes)',
        replace: 'freeBytes',
      },
    ],
    features: ['gateway-cache'],
    kill: async (load) => (await scenariosOf(load)).evictsForALaterNativeWrite(),
  },
  {
    id: 219,
    title: 'a round in a cache takes the space that the round in flight has taken',
    takenFrom: 'rule G57',
    edits: [
      {
        file: 'src/features/redis/engine/execution/draft.ts',
        find: 'this.#effects = earlier.effects.slice();',
        replace:
          'this.#effects = earlier.effects.slice(); this.earlierGrowthBytes = this.#replay().growthBytes;',
      },
      {
        file: 'src/features/redis/engine/execution/space-check.ts',
        find: 'evictor?.freeBytes ?? freeSpace.sizeBytes',
        replace: 'evictor ? evictor.freeBytes + draft.earlierGrowthBytes : freeSpace.sizeBytes',
      },
    ],
    features: ['caches'],
    kill: async (load) => (await scenariosOf(load)).evictsOnceThePreviousRoundHasFilledTheCache(),
  },
];
