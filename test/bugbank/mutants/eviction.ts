/** Mutants of eviction (G36, G37, G73). */

import assert from 'node:assert/strict';

import type * as SnapshotsModule from '../../../src/core/node/replica/snapshot/snapshots.ts';
import type * as CacheWorldModule from '../../features/redis/replica/cache-world.ts';
import type { Load, Mutant } from '../mutant.ts';

const PAGE = 'x'.repeat(900);

/** Returns a full store with two pages in database 1, which have a TTL. */
async function fullCacheOf(load: Load) {
  const { CacheWorld } = await load<typeof CacheWorldModule>(
    'test/features/redis/replica/cache-world.ts',
  );
  const world = new CacheWorld({}, 1);
  world.setPolicy('volatile-random', 1, 2_500);
  world.run(1, `SET a ${PAGE} EX 100`, `SET b ${PAGE} EX 100`);
  return world;
}

export const EVICTION_MUTANTS: readonly Mutant[] = [
  {
    id: 137,
    title: 'a volatile policy evicts a key that has lost its TTL in the same round',
    takenFrom: 'rule G36',
    edits: [
      {
        file: 'src/features/redis/engine/eviction/victims.ts',
        find: 'if (expiry === NO_EXPIRY && isVolatile(policies.get(db)!)) return undefined;',
        replace: '',
      },
    ],
    features: ['caches'],
    async kill(load) {
      const world = await fullCacheOf(load);
      const replies = world.run(1, 'PERSIST a', 'PERSIST b', `SET c ${PAGE}`);
      assert.match(replies[2]!, /OOM/);
      assert.deepEqual(world.run(1, 'EXISTS a b'), [':2']);
    },
  },
  {
    id: 138,
    title: 'a write evicts what it finds, although that is not enough',
    takenFrom: 'rule G37',
    edits: [
      {
        file: 'src/features/redis/engine/eviction/round-evictor.ts',
        find: 'if (victim === undefined) return false;',
        replace: 'if (victim === undefined) break;',
      },
    ],
    unseenBySimulator: 'it cannot tell the growth beyond the quota from a use of the reserve',
    async kill(load) {
      const world = await fullCacheOf(load);
      world.run(1, `APPEND a ${PAGE}${PAGE}`);
      assert.deepEqual(world.run(1, 'EXISTS b'), [':1']);
    },
  },
  {
    id: 245,
    title: 'a cache rejects a write while a snapshot holds its memory',
    takenFrom: 'rule G73',
    edits: [
      {
        file: 'src/features/redis/engine/execution/space-check.ts',
        find: "if (freeSpace.awaitsSnapshot === true) throw new Postponed('needsMemory');",
        replace: '',
      },
    ],
    unseenBySimulator: 'its snapshots keep too little to strain a node',
    async kill(load) {
      const { Snapshots } = await load<typeof SnapshotsModule>(
        'src/core/node/replica/snapshot/snapshots.ts',
      );
      const world = await fullCacheOf(load);
      const session = world.newSession();
      world.limitMemory({ heapBytes: Infinity, totalBytes: 1e9, spareBytes: 0 });
      const real = Object.getOwnPropertyDescriptor(Snapshots.prototype, 'keptBytes')!;
      Object.defineProperty(Snapshots.prototype, 'keptBytes', { ...real, get: () => 1e8 });
      try {
        const id = world.send(world.leader, session, 1, `SET c ${PAGE}`);
        assert.equal(world.outcomeOf(id), 'OMNIKV_OVERLOADED');
      } finally {
        Object.defineProperty(Snapshots.prototype, 'keptBytes', real);
      }
    },
  },
];
