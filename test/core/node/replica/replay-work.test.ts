/** Small entries that are costly to replay bring the next snapshot nearer (D44). */

import { expect, it } from 'vitest';

import { LARGE_DATA_LEVEL } from '../../../../src/core/store/kv/model/format-constants.ts';
import { RedisState } from '../../store/kv/redis/redis-state.ts';
import { increment } from '../../../support/replica-world.ts';
import { RedisWorld } from '../../../features/redis/replica/redis-world.ts';

const DISTANCES = { pointBytes: 20_000, keptBytes: 10_000 };
const times = (count: number, line: (at: number) => string) =>
  Array.from({ length: count }, (_, at) => line(at));
const snapshotsOf = (world: RedisWorld) => world.nodes.map(({ disk }) => disk.state().snapshotIdx);

it.each<[string, string, (world: RedisWorld) => unknown]>([
  ['patches', 'SETRANGE k 17000 a', (world) => world.write(...times(20, () => 'APPEND k a'))],
  [
    'removals from copies',
    `ZADD k ${times(200, (at) => `1 ${at}`).join(' ')}`,
    (world) => world.write('COPY k copy REPLACE', 'ZREMRANGEBYRANK copy 1 -1'),
  ],
])(
  '%s cause snapshots at the same entries on all nodes, also after a restart',
  (_, setUp, work) => {
    const world = new RedisWorld({}, 3, DISTANCES);
    world.write(setUp);
    let lastIdx = 0;
    for (let round = 0; round < 2; round++) {
      for (let count = 0; count < 9; count++) work(world);
      world.ticks(30);
      const [idx = 0, ...others] = snapshotsOf(world);
      expect(idx).toBeGreaterThan(lastIdx);
      expect(others).toEqual([idx, idx]);
      lastIdx = idx;
      world.restart(world.followers(world.leader)[0]!.pid);
      world.ticks(30);
    }
  },
);

it('counts a native operation that only reads a large value', () => {
  const world = new RedisWorld({}, 1);
  const { leader } = world;
  world.write(`SET k ${'a'.repeat(12_800)}`);
  for (const key of ['k', 'counter']) world.answer(leader, leader.write(increment(key)));
  expect(leader.stateMachine.replayWork).toBe(100);
});

it('counts nothing below level 6, so that older nodes choose the same entries', () => {
  const state = new RedisState();
  state.apply({ kind: 'level', level: LARGE_DATA_LEVEL });
  state.run([{ kind: 'patch', db: 0, key: 'k', offset: 17_000, bytes: 'a' }]);
  expect(state.machine.replayWork).toBe(0);
});
