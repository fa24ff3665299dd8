/** Leadership and elections while some or all disks are slow (E11, E12). */

import { describe, expect, test } from 'vitest';

import { Cluster, ELECTION_TIMEOUT_MS } from '../../../support/cluster.ts';
import type { Range } from '../../../support/network.ts';

const SEEDS = [1, 2];
const SIZES = [3, 5];

function ms(min: number, max = min): Range {
  return { min: min * 1_000, max: max * 1_000 };
}

/** Runs `check` on clusters of each size and seed that have a leader and fast disks. */
function withLeader(check: (cluster: Cluster, leader: number, others: number[]) => void): void {
  for (const nodes of SIZES) {
    for (const seed of SEEDS) {
      const cluster = new Cluster({ seed, nodes, hints: seed % 2 === 0 });
      cluster.waitForLeader();
      cluster.runFor(1_000 + 70 * seed);
      const { pid } = cluster.waitForLeader();
      cluster.leaderChanges.length = 0;
      const others = cluster.pids.filter((other) => other !== pid);
      check(cluster, pid, others);
    }
  }
}

/** Appends every 100 ms, and returns the longest time without a decision. */
function writeFor(cluster: Cluster, durationMs: number): number {
  const startMs = cluster.nowMs;
  const startIdx = cluster.decidedAtMs.length;
  while (cluster.nowMs < startMs + durationMs) {
    const leader = cluster.leader();
    if (leader !== undefined) cluster.tryAppend(leader.pid, `at ${cluster.nowMs}`);
    cluster.runFor(100);
  }
  const times = [startMs, ...cluster.decidedAtMs.slice(startIdx), cluster.nowMs];
  return Math.max(...times.slice(1).map((atMs, i) => atMs - times[i]!));
}

describe('the leader stays, and decides at the speed of the disks', () => {
  test.each([
    [700, 700],
    [1_500, 1_500],
    [3_000, 3_000],
    [300, 3_000],
  ])('when every flush takes %i to %i ms', (minMs, maxMs) => {
    withLeader((cluster) => {
      cluster.flushUs = ms(minMs, maxMs);
      expect(writeFor(cluster, 8 * maxMs)).toBeLessThan(2 * maxMs);
      expect(cluster.leaderChanges).toEqual([]);
    });
  });

  test('when its disk is the slowest, but not by far', () => {
    withLeader((cluster, leader) => {
      cluster.flushUs = ms(1_000);
      cluster.flushUsOf.set(leader, ms(3_000));
      expect(writeFor(cluster, 12_000)).toBeLessThan(2_000);
      expect(cluster.leaderChanges).toEqual([]);
    });
  });

  test('when only a minority has fast disks', () => {
    withLeader((cluster, _leader, others) => {
      cluster.flushUs = ms(1_500);
      for (const pid of others.slice(others.length / 2)) cluster.flushUsOf.set(pid, ms(1));
      expect(writeFor(cluster, 10_000)).toBeLessThan(3_000);
      expect(cluster.leaderChanges).toEqual([]);
    });
  });

  test.each(['is down', 'has a stalled disk'])('when disks are slow and a follower %s', (fault) => {
    withLeader((cluster, _leader, [follower]) => {
      cluster.flushUs = ms(1_500);
      if (fault === 'is down') cluster.crash(follower!);
      else cluster.stalledDisks.add(follower!);
      expect(writeFor(cluster, 10_000)).toBeLessThan(3_000);
      expect(cluster.leaderChanges).toEqual([]);
    });
  });
});

describe('the leader is replaced', () => {
  test('within 2 s if only its disk is slow', () => {
    withLeader((cluster, leader) => {
      cluster.flushUsOf.set(leader, ms(3_000));
      writeFor(cluster, 2_000);
      expect(cluster.leader()?.pid).toBeOneOf(cluster.pids.filter((pid) => pid !== leader));
    });
  });

  test.each([400, 1_500, 3_000])('if its disk stalls and the others take %i ms', (flushMs) => {
    withLeader((cluster, leader, others) => {
      cluster.flushUs = ms(flushMs);
      writeFor(cluster, 2 * flushMs);
      cluster.stalledDisks.add(leader);
      writeFor(cluster, 13 * flushMs + 5 * ELECTION_TIMEOUT_MS);
      expect(cluster.leader()?.pid).toBeOneOf(others);
      cluster.leaderChanges.length = 0;
      expect(writeFor(cluster, 4 * flushMs)).toBeLessThan(2 * flushMs);
      expect(cluster.leaderChanges).toEqual([]);
    });
  });

  test('if its disk stalls and it reaches only a bare quorum', () => {
    withLeader((cluster, leader, others) => {
      for (const pid of others.slice(others.length / 2)) cluster.cut(leader, pid);
      cluster.stalledDisks.add(leader);
      writeFor(cluster, 3_000);
      expect(cluster.leader()?.pid).toBeOneOf(others);
    });
  });

  test('as quickly as ever after a follower has returned from a long outage', () => {
    withLeader((cluster, leader, others) => {
      const away = others.slice(others.length / 2);
      for (const pid of away) cluster.crash(pid);
      writeFor(cluster, 5_000);
      for (const pid of away) cluster.restart(pid);
      cluster.waitForConvergence();
      cluster.stalledDisks.add(leader);
      writeFor(cluster, 2_500);
      expect(cluster.leader()?.pid).toBeOneOf(others);
    });
  });
});

test('disks that become slow one after another end with a leader that stays', () => {
  withLeader((cluster, leader, others) => {
    for (const pid of [leader, ...others]) {
      cluster.flushUsOf.set(pid, ms(1_500));
      writeFor(cluster, 1_100);
    }
    writeFor(cluster, 6_000);
    cluster.leaderChanges.length = 0;
    expect(writeFor(cluster, 8_000)).toBeLessThan(3_000);
    expect(cluster.leaderChanges).toEqual([]);
  });
});

describe.each([
  [290, 290],
  [400, 400],
  [1_500, 1_500],
  [3_000, 3_000],
  [1_000, 3_000],
])('with flushes of %i to %i ms, no server runs twice in an election', (minMs, maxMs) => {
  /** The candidate's promise, the others' promises and the adopted log take one flush each. */
  function expectElection(cluster: Cluster, flushCount: number): void {
    writeFor(cluster, flushCount * maxMs + 6 * ELECTION_TIMEOUT_MS);
    const leader = cluster.leader();
    expect(leader).toBeDefined();
    writeFor(cluster, 3 * maxMs);
    expect(cluster.leader()).toBe(leader);
    const candidates = cluster.leaderChanges.map(({ pid }) => pid);
    expect(candidates).toEqual([...new Set(candidates)]);
  }

  test('at a cold start', () => {
    for (const nodes of SIZES) {
      for (const seed of SEEDS) {
        expectElection(new Cluster({ seed, nodes, flushUs: ms(minMs, maxMs) }), 4);
      }
    }
  });

  test('after the leader has crashed under load', () => {
    withLeader((cluster, leader) => {
      cluster.flushUs = ms(minMs, maxMs);
      writeFor(cluster, 2 * maxMs);
      cluster.crash(leader);
      expectElection(cluster, 6);
    });
  });
});
