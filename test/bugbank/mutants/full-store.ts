/** Mutants of absolute expiry times (V16) and of the reserve (G25, G26). */

import assert from 'node:assert/strict';

import type * as LocalRedisModule from '../../features/redis/engine/local-redis.ts';
import type * as RedisWorldModule from '../../features/redis/replica/redis-world.ts';
import type { Load, Mutant } from '../mutant.ts';

const RESERVE = 'src/features/redis/engine/space/reserve.ts';
const NO_WORKERS = 'no simulated client records the elements that it pops';

/** Returns a function that runs a command in a store whose reserve has 1 MiB. */
async function fullStoreOf(load: Load, elements: readonly string[]) {
  const { RedisWorld, repliesOf } = await load<typeof RedisWorldModule>(
    'test/features/redis/replica/redis-world.ts',
  );
  const world = new RedisWorld({}, 1);
  for (const element of elements) world.write(`RPUSH jobs ${element}`);
  world.fillMemory();
  return (line: string) => repliesOf(world.write(line))[0]!;
}

export const FULL_STORE_MUTANTS: readonly Mutant[] = [
  {
    id: 126,
    title: 'a key keeps its absolute time although it gets a new TTL',
    takenFrom: 'rule V16',
    edits: [
      {
        file: 'src/core/store/kv/store.ts',
        find: 'if (unixMs > 0 || this.#rows.unixTimeCount > 0)',
        replace: 'if (unixMs > 0)',
      },
    ],
    unseenBySimulator: 'simulated clients read no absolute times',
    async kill(load) {
      const { LocalRedis } = await load<typeof LocalRedisModule>(
        'test/features/redis/engine/local-redis.ts',
      );
      const redis = new LocalRedis();
      redis.run('SET', 'a', '1', 'PXAT', String(redis.wallMs + 9_000));
      redis.run('PEXPIRE', 'a', '50');
      assert.equal(redis.run('PEXPIRETIME', 'a'), `:${redis.wallMs + 50}\r\n`);
    },
  },
  {
    id: 127,
    title: 'a producer uses the space that a pop has opened for its record',
    takenFrom: 'rule G25',
    edits: [{ file: RESERVE, find: 'if (footprint.lengthensQueue) return false;', replace: '' }],
    unseenBySimulator: NO_WORKERS,
    async kill(load) {
      const run = await fullStoreOf(load, ['a', 'b']);
      run('LPOP jobs');
      assert.match(run('RPUSH jobs c'), /^MISCONF/);
    },
  },
  {
    id: 128,
    title: 'an element is handed out although the reserve cannot cover its record',
    takenFrom: 'rule G25',
    edits: [
      {
        file: RESERVE,
        find: 'if (!this.#mayHandOut(claim, footprint, take)) return false;',
        replace: '',
      },
    ],
    unseenBySimulator: NO_WORKERS,
    async kill(load) {
      const element = 'x'.repeat(400_000);
      const run = await fullStoreOf(load, [element, element, element, element]);
      const popped = [1, 2, 3, 4].filter(() => run('LPOP jobs').startsWith('$'));
      for (const at of popped) assert.equal(run(`HSET unacked ${at} ${element}${element}`), ':1');
    },
  },
  {
    id: 129,
    title: 'each round opens a new reserve beyond the current size of the state',
    takenFrom: 'rule G26',
    edits: [
      {
        file: 'src/features/redis/replica/space-limits.ts',
        find: 'else if (limitBytes !== this.#limitBytes) {',
        replace: 'else {',
      },
    ],
    unseenBySimulator: NO_WORKERS,
    async kill(load) {
      const id = '0123456789abcdef01234567';
      const element = `${id}-${'x'.repeat(200_000)}`;
      const run = await fullStoreOf(load, new Array<string>(8).fill(element));
      let count = 0;
      while (run('LPOP jobs').includes(id)) run(`HSET done ${count++} ${element}${element}`);
      assert.ok(count < 8);
    },
  },
];
