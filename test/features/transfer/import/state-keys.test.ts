import { expect, it } from 'vitest';

import { memorySource } from '../../../../src/features/backup/snapshots/state-source.ts';
import { StateKeys } from '../../../../src/features/transfer/import/state-keys.ts';
import { RedisWorld } from '../../redis/replica/redis-world.ts';

it('a host whose clock is behind the backup imports a TTL, and no early deadline', async () => {
  const world = new RedisWorld({ wallMs: () => 1_800_000_000_000 });
  world.write('SET session 1 EX 60');
  world.ticks(5);
  const state = memorySource(world.leader.stateMachine, { clusterId: '', loggedBytes: 0 });
  const items = [];
  for await (const run of new StateKeys(state, 1).read()) items.push(...run);
  expect(items).toMatchObject([{ key: 'session', ttlMs: expect.closeTo(60_000, -3) as number }]);
});
