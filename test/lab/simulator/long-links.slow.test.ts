/** Whole clusters whose nodes are up to 300 ms apart, with clients at every node (E9). */

import { describe, expect, it } from 'vitest';

import { MAX_NODES } from '../../../src/lab/simulator/base/plan.ts';
import { Prng } from '../../../src/lab/simulator/base/prng.ts';
import { requireNewMember } from '../../../src/lab/simulator/liveness.ts';
import type { CutLink } from '../../../src/lab/simulator/network/partitions.ts';
import { World } from '../../../src/lab/simulator/world.ts';
import { sweep } from '../../support/sweep.ts';
import { calmPlan } from './calm-cluster.ts';

const SEEDS = Array.from({ length: sweep({ part: 1, whole: 40 }) }, (_, seed) => seed);

interface Layout {
  readonly roundTripMs: number;
  /** With two sites, the nodes with odd ids are close to each other, and so are the others. */
  readonly siteCount: number;
  readonly nodeCount?: number;
}

class Sites {
  readonly world: World;

  constructor({ roundTripMs, siteCount, nodeCount = 3 }: Layout, seed: number) {
    const prng = new Prng(`long links/${seed}`);
    const calm = calmPlan(prng.split('plan'), nodeCount);
    const network = { ...calm.network, distanceUs: 500 * roundTripMs, siteCount };
    const leaderPriorities = Array.from({ length: MAX_NODES }, () => 0);
    const plan = { ...calm, network, cluster: { ...calm.cluster, leaderPriorities } };
    const world = new World({
      plan: { ...plan, clients: { ...plan.clients, count: 0 } },
      prng,
      onExit: () => undefined,
    });
    this.world = world;
    for (const pid of world.pids) world.start(pid);
    const writer = world.addClient(1, {
      weights: { put: 1 },
      keyCount: 5,
      largeShare: 0,
      largeSizeBytes: 0,
      oneShotShare: 0,
      repeatShare: 0,
      thinkUs: 150_000,
      deadlineMs: 10_000,
      callerCount: 2,
      maxSessions: 4,
      closeEveryMs: Infinity,
      isConfined: false,
    });
    writer.start();
    this.msUntil(() => this.leader !== undefined);
    this.run(3_000);
  }

  get leader(): number | undefined {
    return this.#alive.find((pid) => this.world.node(pid).consensus.status().isServing);
  }

  /** The highest ballot number, which grows with every attempt to lead. */
  get ballotNumber(): number {
    return Math.max(...this.#alive.map((pid) => this.world.node(pid).consensus.getPromise().n));
  }

  get #alive(): readonly number[] {
    return this.world.pids.filter((pid) => this.world.stateOf(pid) === 'running');
  }

  linksOf(pids: readonly number[]): readonly CutLink[] {
    const all = this.world.pids.flatMap((from) => this.world.pids.map((to) => [from, to] as const));
    return all.filter(([from, to]) => from !== to && (pids.includes(from) || pids.includes(to)));
  }

  run(forMs: number): void {
    this.world.run(this.world.queue.nowUs + 1_000 * forMs);
    expect(this.world.violation).toBeUndefined();
  }

  msUntil(isReached: () => boolean): number {
    const fromUs = this.world.queue.nowUs;
    expect(this.world.run(fromUs + 20_000_000, isReached)).toBe(true);
    return (this.world.queue.nowUs - fromUs) / 1_000;
  }

  /** Checks that for this long no node tries to lead, and the leader keeps its quorum. */
  expectSteady(forMs: number): void {
    const { ballotNumber, leader } = this;
    const { decided } = this.world.invariants;
    const before = decided.length;
    for (let ms = 0; ms < forMs; ms += 100) {
      this.run(100);
      expect([this.ballotNumber, this.leader]).toEqual([ballotNumber, leader]);
    }
    expect(decided.length - before).toBeGreaterThan(forMs / 500);
  }
}

const LAYOUTS: readonly Layout[] = [
  { roundTripMs: 300, siteCount: MAX_NODES },
  { roundTripMs: 280, siteCount: MAX_NODES, nodeCount: 5 },
  { roundTripMs: 300, siteCount: 2 },
];

describe.each(LAYOUTS)('$roundTripMs ms between $siteCount sites', (layout) => {
  it.each(SEEDS)('the leader stays, and so does one that is chosen by hand: seed %i', (seed) => {
    const sites = new Sites(layout, seed);
    sites.expectSteady(3_000);
    const { ballotNumber, leader = 0 } = sites;
    const to = leader === 2 ? 1 : 2;
    sites.world.handOver(leader, to);
    expect(sites.msUntil(() => sites.leader === to)).toBeLessThan(3 * layout.roundTripMs);
    sites.expectSteady(3_000);
    expect(sites.ballotNumber).toBe(ballotNumber + 1);
  });

  it.each(SEEDS)('a stopping leader hands over to one successor: seed %i', (seed) => {
    const sites = new Sites(layout, seed);
    const { world, leader = 0 } = sites;
    let successor: number | undefined;
    world.node(leader).handle((replica) => replica.leave(() => (successor = replica.leaderHint)));
    sites.msUntil(() => successor !== undefined);
    expect([0, leader]).not.toContain(successor);
    expect(world.marks.counts()['lead handed over']).toBe(1);
  });

  it.each(SEEDS)('a killed or frozen leader is replaced once: seed %i', (seed) => {
    const roundMs = 2 * layout.roundTripMs;
    for (const fault of ['kill', 'stop'] as const) {
      const sites = new Sites(layout, seed);
      sites.world[fault](sites.leader ?? 0);
      const rounds = fault === 'kill' ? 3.5 : 5.5;
      expect(sites.msUntil(() => sites.leader !== undefined)).toBeLessThan(rounds * roundMs);
      sites.run(roundMs);
      sites.expectSteady(3_000);
    }
  });

  it.each(SEEDS)('a new node becomes a member while clients write: seed %i', (seed) => {
    const { world } = new Sites(layout, seed);
    const fromUs = world.queue.nowUs;
    requireNewMember(world);
    expect(world.violation).toBeUndefined();
    expect((world.queue.nowUs - fromUs) / 1_000).toBeLessThan(20 * layout.roundTripMs);
  });
});

describe('on a local network', () => {
  const local = { roundTripMs: 0, siteCount: 1 };
  const delay = (sites: Sites, pids: readonly number[], roundTripMs: number): void => {
    const weather = { lossProbability: 0, extraLatencyUs: 500 * roundTripMs };
    sites.world.setWeather(sites.linksOf(pids), weather);
  };

  it.each(SEEDS)('links that suddenly take 320 ms cause no election: seed %i', (seed) => {
    const sites = new Sites(local, seed);
    const { ballotNumber, leader = 0, world } = sites;
    for (const pids of [world.pids, [leader]]) {
      sites.run(37 * seed);
      delay(sites, pids, 320);
      sites.run(3_000);
      sites.expectSteady(2_000);
      delay(sites, pids, 0);
      sites.expectSteady(2_000);
    }
    expect(sites.ballotNumber).toBe(ballotNumber);
  });

  it.each(SEEDS)('a leader that takes a second to answer is replaced: seed %i', (seed) => {
    const sites = new Sites(local, seed);
    const { ballotNumber, leader = 0 } = sites;
    delay(sites, [leader], 1_000);
    expect(sites.msUntil(() => sites.ballotNumber > ballotNumber)).toBeLessThan(4 * 300);
  });

  it.each(SEEDS)(
    'a slow or recently paused follower does not delay a failover: seed %i',
    (seed) => {
      const sites = new Sites({ ...local, nodeCount: 5 }, seed);
      const { world, leader = 0 } = sites;
      const [slow = 0, paused = 0] = world.pids.filter((pid) => pid !== leader);
      delay(sites, [slow], 1_000);
      world.stop(paused);
      sites.run(3_000);
      world.resume(paused);
      sites.run(20);
      world.stop(leader);
      expect(sites.msUntil(() => sites.leader !== undefined)).toBeLessThan(4 * 300);
    },
  );
});
