/** Redis commands that span several entries, large values, and the limits on both. */

import { expect, it } from 'vitest';

import { MAX_REDIS_VALUE_BYTES } from '../../../../src/core/store/kv/model/format-constants.ts';
import { MAX_FLUSHED_NATIVE_KEYS, MAX_VALUE_BYTES } from '../../../../src/core/base/limits.ts';
import { unitOf } from '../engine/local-redis.ts';
import { chunksOf, loadChunks } from '../../../core/store/kv/redis/redis-state.ts';
import * as scenarios from './large-command-scenarios.ts';
import { RedisWorld, repliesOf } from './redis-world.ts';
import { isString } from '../../../../src/core/store/kv/redis/model/values.ts';

const MiB = 2 ** 20;
const command = (...args: string[]) => unitOf([args]);

it(
  'G20: the parts of a command follow each other, and a native write waits for their commit',
  scenarios.keepsPartsTogether,
);

it.each([1, 2, 5, 9, 10, 11])(
  'G20: a command takes effect exactly once if the leader dies after %i of its entries',
  scenarios.takesEffectOnceAfterCrash,
);

it(
  'G20: a commit changes nothing if another entry has followed its parts',
  scenarios.ignoresInterruptedParts,
);

it('G21: no read or watch sees an entry that is partly applied', scenarios.hidesHalfAppliedEntry);

it(
  'G22: a snapshot that falls due between parts begins after their commit, on all nodes',
  scenarios.snapshotsAfterCommit,
);

it('a string that outgrows a native value keeps its TTL, and only Redis clients read it', () => {
  const world = new RedisWorld({}, 1);
  const { leader } = world;
  world.write(command('SET', 'a', 'x'.repeat(MAX_VALUE_BYTES), 'EX', '100'));
  world.write('APPEND a y');
  expect(repliesOf(world.read(['GETRANGE a -2 -1', 'TTL a', 'DBSIZE']))).toEqual([
    '$2\r\nxy',
    ':100',
    ':1',
  ]);
  expect(world.answer(leader, leader.get('a'))).toMatchObject({
    message: expect.stringContaining('string of more than 1048576 bytes'),
  });
  world.write('SET a small');
  expect(world.answer(leader, leader.get('a'))).toMatchObject({
    found: { value: { value: 'small' } },
  });
  expect(leader.stateMachine.store.redis.keyCount).toBe(0);
});

it('a snapshot holds large values of every type in small chunks', () => {
  const world = new RedisWorld({}, 1);
  const value = '\xff\0'.repeat(1.6 * MiB);
  for (const args of [
    ['SET', 's'],
    ['RPUSH', 'l', 'a'],
    ['HSET', 'h', 'f'],
    ['XADD', 'x', '*', 'f'],
  ]) {
    expect(repliesOf(world.write(command(...args, value)))[0]).not.toMatch(/ERR/);
  }
  const { stateMachine } = world.leader;
  const chunks = chunksOf(stateMachine.freeze());
  expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(MiB + 100);
  const { store } = loadChunks(chunks);
  for (const key of ['s', 'l', 'h', 'x']) {
    const [loaded, own] = [store, stateMachine.store].map(({ redis }) => {
      const content = redis.database(0).get(key)!.value;
      return isString(content) ? content.slice() : [...content.rebuild()];
    });
    expect(loaded).toEqual(own);
  }
});

function addNativeKeys(world: RedisWorld): void {
  const pairs = Array.from({ length: MAX_FLUSHED_NATIVE_KEYS + 1 }, (_, at) => [`k${at}`, '1']);
  world.write(command('MSET', ...pairs.flat()));
}

it('a flush of many native keys is one atomic effect, also in a transaction', () => {
  const world = new RedisWorld({}, 1);
  addNativeKeys(world);
  const lines = ['SET gone 1', 'FLUSHALL', 'APPEND k5 new', 'EXISTS k6', 'DBSIZE'];
  const exec = unitOf(lines.map((line) => line.split(' ')));
  expect(repliesOf(world.write(exec))).toEqual(['+OK\r\n+OK\r\n:3\r\n:0\r\n:1']);
  expect(repliesOf(world.read(['KEYS *', 'GET k5']))).toEqual(['*1\r\n$2\r\nk5', '$3\r\nnew']);
});

it('a long range is removed exactly, although it is applied in steps', () => {
  const world = new RedisWorld({ redisSliceEffects: 100 }, 1);
  const items = Array.from({ length: 1_000 }, (_, at) => String(at));
  world.write(
    command('RPUSH', 'l', ...items),
    command('ZADD', 'z', ...items.flatMap((item) => [item, item])),
  );
  world.write('LTRIM l 998 -1', 'ZREMRANGEBYRANK z 1 998');
  expect(repliesOf(world.read(['LRANGE l 0 -1', 'ZRANGE z 0 -1']))).toEqual([
    '*2\r\n$3\r\n998\r\n$3\r\n999',
    '*2\r\n$1\r\n0\r\n$3\r\n999',
  ]);
});

it('a command that the value limit, the memory or the disk does not allow names the cause', () => {
  const spare = { sizeBytes: Infinity, forDeletesBytes: Infinity };
  const world = new RedisWorld({ spareDisk: () => spare }, 1);
  const errorOf = (...args: string[]) => repliesOf(world.write(command(...args)))[0];
  expect(errorOf('SETRANGE', 'a', String(MAX_REDIS_VALUE_BYTES), 'x')).toMatch(
    /at most 67108864 bytes/,
  );
  const large = ['SET', 'a', 'x'.repeat(6.5 * MiB)];
  spare.sizeBytes = 10 * MiB;
  expect(errorOf(...large)).toMatch(/^MISCONF the disk of the leader/);
  world.leader.memoryBudget = { heapBytes: Infinity, totalBytes: 20 * MiB };
  expect(errorOf(...large)).toMatch(/give the nodes more memory/);
  expect(repliesOf(world.read(['DBSIZE']))).toEqual([':0']);
});
