/**
 * R10: large values over links of finite bandwidth. Traffic that outlasts a heartbeat would depose one
 * leader after another, each of which inherits more of it.
 */

import { expect, test } from 'vitest';

import type { ClientPlan } from '../../../src/lab/simulator/clients/client-plan.ts';
import { Prng } from '../../../src/lab/simulator/base/prng.ts';
import { World } from '../../../src/lab/simulator/world.ts';
import { sweep } from '../../support/sweep.ts';
import { calmPlan, decidedOf, leaderOf } from './calm-cluster.ts';

const CALLERS = 16;
/** Puts values of a megabyte one after the other, with a long timeout. */
const WRITER: ClientPlan = {
  weights: { put: 1 },
  keyCount: 5,
  largeShare: 1,
  largeSizeBytes: 1_000_000,
  oneShotShare: 0,
  repeatShare: 0,
  thinkUs: 100,
  deadlineMs: 5_000,
  callerCount: 1,
  maxSessions: 1,
  closeEveryMs: Infinity,
  isConfined: false,
};

/** A cluster of three that has been under full load for a second. */
function loadedWorld(name: string, megabytesPerSecond: number): World {
  const prng = new Prng(`large values/${name}`);
  const plan = calmPlan(prng.split('plan'), 3);
  const tables = { sessionLimit: 1_024, oneShotLimit: 1_024 };
  const files = { segmentBytes: 8 << 20, tailCacheBytes: 16 << 20 };
  const world = new World({
    plan: {
      ...plan,
      cluster: { ...plan.cluster, ...tables, ...files },
      network: { ...plan.network, bytesPerSecond: megabytesPerSecond * 1_000_000 },
      clients: { ...plan.clients, count: 0 },
    },
    prng,
    onExit: () => undefined,
  });
  for (const pid of world.pids) world.start(pid);
  world.run(5_000_000, () => leaderOf(world) !== undefined);
  for (let id = 1; id <= CALLERS; id++) world.addClient(id, WRITER).start();
  runFor(world, 1_000);
  return world;
}

const runFor = (world: World, ms: number): boolean => world.run(world.queue.nowUs + ms * 1_000);

/** The number of ballots started, each of which is an attempt to lead. */
const ballotsOf = (world: World): number =>
  Math.max(...world.pids.map((pid) => world.node(pid).consensus.getPromise().n));

interface Disturbance {
  readonly name: string;
  readonly ballots: number;
  readonly disturb: (world: World, leader: number) => void;
}

const disturbances: readonly Disturbance[] = [
  { name: 'nothing happens', ballots: 0, disturb: () => undefined },
  {
    name: 'the leader dies and comes back',
    ballots: 1,
    disturb: (world, leader) => {
      world.kill(leader);
      runFor(world, 300);
      world.start(leader);
    },
  },
  {
    name: 'the leader hands over',
    ballots: 1,
    disturb: (world, leader) => world.handOver(leader, 0),
  },
  {
    name: 'a follower is away for a second',
    ballots: 0,
    disturb: (world, leader) => {
      const follower = world.pids.find((pid) => pid !== leader)!;
      world.stop(follower);
      runFor(world, 1_000);
      world.resume(follower);
    },
  },
];

const chosen = disturbances.slice(0, sweep({ part: 1, whole: Infinity }));

test.each(chosen)('the leader stays over narrow links when $name', (row) => {
  const world = loadedWorld(row.name, 8);
  const [ballots, decided] = [ballotsOf(world), decidedOf(world)];
  row.disturb(world, leaderOf(world)!);
  runFor(world, 2_000);
  expect(world.violation).toBeUndefined();
  expect(ballotsOf(world) - ballots).toBe(row.ballots);
  // The links carry eight values per second.
  expect(decidedOf(world) - decided).toBeGreaterThanOrEqual(10);
  expect(world.history.outcomes().failed).toBe(0);
});
