import { expect, it } from 'vitest';

import { REDIS_MARKS } from '../../src/core/simulator/base/marks.js';
import { Prng } from '../../src/core/simulator/base/prng.js';
import { requireConvergence, requireExpiry } from '../../src/core/simulator/liveness.js';
import { World } from '../../src/core/simulator/world.js';
import { calmPlan, leaderOf } from './calm-cluster.js';

const REDIS = {
  startMs: 0,
  userCount: 3,
  thinkUs: 25_000,
  maxTtlMs: 30,
  nativeShare: 0.3,
  hasQuota: true,
  greedyShare: 0.1,
};

it('Redis batches agree with the model across a failover, a snapshot and a change of the members', () => {
  const prng = new Prng('Redis');
  const calm = calmPlan(prng, 3);
  const plan = {
    ...calm,
    redis: REDIS,
    cluster: { ...calm.cluster, snapshots: { pointBytes: 4_096, keptBytes: 512 } },
    clients: { ...calm.clients, count: 0 },
  };
  const world = new World({ plan, prng, onExit: () => undefined });
  const runFor = (ms: number) => world.run(world.queue.nowUs + ms * 1_000);
  for (const pid of world.pids) world.start(pid);
  for (const id of [1, 2, 3]) world.addRedisClient(id, REDIS).start();
  runFor(700);
  const first = leaderOf(world)!;
  world.powerCut(first);
  runFor(700);
  world.start(first);
  world.start(world.join());
  runFor(300);
  world.reconfigure(leaderOf(world)!, {
    ends: 1,
    members: [1, 2, 3, 4],
    flexibleQuorum: undefined,
  });
  runFor(300);
  requireConvergence(world);
  requireExpiry(world, plan);
  expect(world.violation).toBeUndefined();
  world.invariants.atEnd();
  const met = world.marks.counts();
  // The clients' retries resolve every outcome here. The seeds of seeds.test.ts leave some unknown.
  const ofRedis = REDIS_MARKS.filter((mark) => mark !== 'outcome of a Redis batch unknown');
  const wanted = [...ofRedis, 'snapshot installed', 'configuration entered'] as const;
  expect(wanted.filter((mark) => met[mark] === undefined)).toEqual([]);
});
