/** Mutants of long strings (G42), of the budget of built-in commands (G43) and of replay work (D44). */

import assert from 'node:assert/strict';

import { RECOVERY_LEVEL } from '../../../src/core/store/kv/model/format-constants.ts';
import type * as RedisStateModule from '../../core/store/kv/redis/redis-state.ts';
import type * as LocalRedisModule from '../../features/redis/engine/local-redis.ts';
import type { Mutant } from '../mutant.ts';

const LOCAL_REDIS = 'test/features/redis/engine/local-redis.ts';
const NO_LONG_STRINGS = 'no simulated client patches a long string';

export const COST_MUTANTS: readonly Mutant[] = [
  {
    id: 155,
    title: 'a patch changes the pages that a copy of the string shares',
    takenFrom: 'rule G42',
    edits: [
      {
        file: 'src/core/store/kv/model/paged-string.ts',
        find: 'const copy = branch.slice();',
        replace: 'const copy = branch === EMPTY ? branch.slice() : branch;',
      },
    ],
    unseenBySimulator: NO_LONG_STRINGS,
    async kill(load) {
      const redis = new (await load<typeof LocalRedisModule>(LOCAL_REDIS)).LocalRedis();
      redis.run('SETBIT', 'a', '900000', '1');
      redis.run('COPY', 'a', 'b');
      redis.run('SETBIT', 'a', '0', '1');
      assert.equal(redis.run('GETBIT', 'b', '0'), ':0\r\n');
    },
  },
  {
    id: 156,
    title: 'every command of an endless loop extends its budget',
    takenFrom: 'rule G43',
    edits: [
      {
        file: 'src/features/redis/engine/execution/budget.ts',
        find: 'Math.max(this.#costliestWork, work)',
        replace: 'this.#costliestWork + work',
      },
    ],
    unseenBySimulator: 'the simulator lowers work_limit, which makes it a hard limit',
    async kill(load) {
      const redis = new (await load<typeof LocalRedisModule>(LOCAL_REDIS)).LocalRedis();
      redis.run('SETBIT', 'a', '900000', '1');
      const ceiling = { kind: 'fixed', maxWork: 1e6, timeMs: 1, elapsedMs: () => 0 } as const;
      redis.limits = { ...redis.limits, maxWork: 1e5, ceiling };
      assert.match(
        redis.run('EVAL', "while true do redis.call('BITCOUNT', 'a') end", '0'),
        /changes little/,
      );
    },
  },
  {
    id: 157,
    title: 'a node forgets the replay work when it loads a snapshot',
    takenFrom: 'rule D44',
    edits: [
      { file: 'src/core/store/kv/kv-state-machine.ts', find: 'part.replayWork ?? 0', replace: '0' },
    ],
    unseenBySimulator: 'simulated clients hardly write entries that cost more than their size',
    async kill(load) {
      const { chunksOf, loadChunks, RedisState } = await load<typeof RedisStateModule>(
        'test/core/store/kv/redis/redis-state.ts',
      );
      const state = new RedisState();
      state.apply({ kind: 'level', level: RECOVERY_LEVEL });
      state.run([{ kind: 'patch', db: 0, key: 'k', offset: 17_000, bytes: 'a' }]);
      assert.equal(
        loadChunks(chunksOf(state.machine.freeze())).replayWork,
        state.machine.replayWork,
      );
    },
  },
];
