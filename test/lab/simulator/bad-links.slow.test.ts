/**
 * Whole clusters, with clients at every node, over links that are temporarily faulty in one way.
 * They must always be safe, live if a quorum-connected node exists (E4), and healthy afterwards.
 */

import { describe, expect, test } from 'vitest';

import { checkHistory } from '../../../src/lab/checker/index.ts';
import { requireConvergence } from '../../../src/lab/simulator/liveness.ts';
import { FAIR } from '../../../src/lab/simulator/network/path.ts';
import type { CutLink } from '../../../src/lab/simulator/network/partitions.ts';
import { Prng } from '../../../src/lab/simulator/base/prng.ts';
import { World } from '../../../src/lab/simulator/world.ts';
import { sweep } from '../../support/sweep.ts';
import { calmPlan, decidedOf, leaderOf } from './calm-cluster.ts';

/** To run more seeds: `OMNIKV_SEEDS=200`. */
const SEEDS = Number(process.env.OMNIKV_SEEDS ?? sweep({ part: 1, whole: 4 }));
const TIMEOUT = { timeout: 120_000 * SEEDS };
const BAD_MS = sweep({ part: 2_000, whole: 4_000 });
/**
 * A cluster counts as stalled after this long without progress: five election timeouts, plus one.
 */
const STOPPED_MS = 6 * 300;

interface Bad {
  readonly world: World;
  readonly leader: number;
  readonly others: readonly number[];
  readonly prng: Prng;
}

const both = (a: number, b: number): readonly CutLink[] => [
  [a, b],
  [b, a],
];

/** The longest time in which nothing new was decided. */
function longestPauseMs(world: World, forMs: number): number {
  let [longest, sinceMs, decided] = [0, 0, decidedOf(world)];
  for (let atMs = 10; atMs <= forMs; atMs += 10) {
    world.run(world.queue.nowUs + 10_000);
    if (decidedOf(world) > decided) [sinceMs, decided] = [atMs, decidedOf(world)];
    longest = Math.max(longest, atMs - sinceMs);
  }
  return longest;
}

function overSeeds(name: string, makeBad: (bad: Bad) => void, judge: (pauseMs: number) => void) {
  for (let i = 0; i < SEEDS; i++) {
    const prng = new Prng(`${name}/${i}`);
    const plan = calmPlan(prng.split('plan'), 5);
    const world = new World({ plan, prng, onExit: () => undefined });
    for (const pid of world.pids) world.start(pid);
    for (const client of world.clients.values()) client.start();
    world.run(5_000_000, () => leaderOf(world) !== undefined && decidedOf(world) > 5);
    const leader = leaderOf(world)!;
    const others = world.pids.filter((pid) => pid !== leader);
    makeBad({ world, leader, others, prng: prng.split('bad') });
    judge(longestPauseMs(world, BAD_MS));
    for (const from of world.pids) {
      for (const to of world.pids) {
        if (from !== to) world.setWeather([[from, to]], FAIR);
      }
    }
    if (world.violation === undefined) requireConvergence(world);
    if (world.violation === undefined) {
      const verdict = checkHistory(world.history.entries(), { maxSteps: 5_000_000 });
      world.invariants.atEnd({ verdict });
    }
    expect(world.violation, prng.seed).toBeUndefined();
  }
}

const livesOn = (pauseMs: number): void => {
  expect(pauseMs).toBeLessThan(STOPPED_MS);
};

describe('with faulty links the cluster stays safe and makes progress', () => {
  test('one way: the leader receives nothing', TIMEOUT, () => {
    overSeeds(
      'one-way',
      ({ world, leader, others }) => {
        const cuts = others.map((pid): CutLink => [pid, leader]);
        world.partition('one-way', cuts);
      },
      livesOn,
    );
  });

  test('flapping: the links of the leader, cut and healed every 50 to 500 ms', TIMEOUT, () => {
    overSeeds(
      'flapping',
      ({ world, leader, others, prng }) => {
        for (const other of others) {
          let atMs = 0;
          while (atMs < BAD_MS) {
            const cuts = both(leader, other);
            world.queue.after(atMs * 1_000, () => world.partition('flapping', cuts));
            atMs += 50 * 10 ** prng.fraction();
            world.queue.after(atMs * 1_000, () => world.heal(cuts));
            atMs += 50 * 10 ** prng.fraction();
          }
        }
      },
      livesOn,
    );
  });

  test("lossy: 30 % of the traffic on the leader's links is lost", TIMEOUT, () => {
    overSeeds(
      'lossy',
      ({ world, leader, others }) => {
        const links = others.flatMap((pid) => both(leader, pid));
        world.setWeather(links, { lossProbability: 0.3, extraLatencyUs: 0 });
      },
      livesOn,
    );
  });

  test('slow: half a second more on every link of one follower', TIMEOUT, () => {
    overSeeds(
      'slow',
      ({ world, others, prng }) => {
        const slow = prng.pick(others);
        const links = world.pids.filter((pid) => pid !== slow).flatMap((pid) => both(slow, pid));
        world.setWeather(links, { lossProbability: 0, extraLatencyUs: 500_000 });
      },
      livesOn,
    );
  });
});

test(
  'partitions of two, two and one decide nothing, and agree on everything after healing',
  TIMEOUT,
  () => {
    overSeeds(
      'minorities',
      ({ world, prng }) => {
        const [a, b, c, d, e] = prng.shuffle(world.pids);
        const groups = [[a, b], [c, d], [e]];
        const isTogether = (x: number, y: number): boolean =>
          groups.some((group) => group.includes(x) && group.includes(y));
        const pairs = world.pids.flatMap((x) => world.pids.map((y) => [x, y] as const));
        world.partition(
          'minorities',
          pairs.filter(([x, y]) => x !== y && !isTogether(x, y)),
        );
      },
      (pauseMs) => {
        expect(pauseMs).toBeGreaterThan(BAD_MS - 500);
      },
    );
  },
);
