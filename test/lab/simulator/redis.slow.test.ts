import { expect, it } from 'vitest';

import { KvStateMachine } from '../../../src/core/store/kv/kv-state-machine.ts';
import type { Operation } from '../../../src/core/store/kv/operations/index.ts';
import { REDIS_MARKS } from '../../../src/lab/simulator/base/marks.ts';
import { Prng } from '../../../src/lab/simulator/base/prng.ts';
import { CoordinationCheck } from '../../../src/lab/simulator/invariants/coordination.ts';
import { requireConvergence, requireExpiry } from '../../../src/lab/simulator/liveness.ts';
import { World } from '../../../src/lab/simulator/world.ts';
import { calmPlan, leaderOf } from './calm-cluster.ts';

const REDIS = {
  startMs: 0,
  userCount: 3,
  thinkUs: 25_000,
  maxTtlMs: 30,
  nativeShare: 0.3,
  hasQuota: true,
  greedyShare: 0.1,
  hasCache: true,
  hasFullCaches: false,
  replacerCount: 0,
  swapsTables: false,
  hasFlushes: false,
  hasFieldTtls: false,
};

/** These need faults that the clients' retries cannot hide. feature-seeds.test.ts reaches them. */
const OF_SEEDS = new Set(['outcome of a Redis batch unknown', 'gap in the messages reported']);
const WANTED_MARKS = [
  ...REDIS_MARKS.filter((mark) => !OF_SEEDS.has(mark)),
  'snapshot installed',
  'configuration entered',
] as const;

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
  const missingMarks = () => {
    const met = world.marks.counts();
    return WANTED_MARKS.filter((mark) => met[mark] === undefined);
  };
  for (let round = 0; round < 50 && missingMarks().length > 0; round++) runFor(100);
  requireConvergence(world);
  requireExpiry(world, plan);
  expect(world.violation).toBeUndefined();
  world.invariants.atEnd();
  expect(missingMarks()).toEqual([]);
});

it.each([
  ['no change of a watched key if it removes a TTL that the key does not have', undefined, 1],
  ['a change of a watched key if it sets a TTL', 100, 2],
])('for the model, a touch is %s', (_, ttlMs, changeCount) => {
  const machine = new KvStateMachine();
  const changed: string[] = [];
  const listener = {
    onNativeChange: (key: string) => changed.push(key),
    onEffect: () => undefined,
  };
  new CoordinationCheck(machine, { nowUs: () => 0, mark: () => undefined }, listener);
  machine.apply(0, { kind: 'configure', sessionLimit: 4, oneShotLimit: 4 });
  machine.apply(1, { kind: 'level', level: 8 });
  const operations: Operation[] = [
    { kind: 'increment', key: 'k', by: 1n },
    { kind: 'touch', key: 'k', ttlMs, condition: undefined },
  ];
  operations.forEach((operation, at) => {
    const nonce = new Uint8Array(16).fill(at);
    machine.apply(2 + at, { kind: 'oneShot', nonce, floorIdx: 2, operation });
  });
  expect(changed).toHaveLength(changeCount);
});
