/**
 * A node with low-bandwidth links: a message that takes long is not lost, and must not be resent.
 */

import { describe, expect, test } from 'vitest';
import { Cluster, ELECTION_TIMEOUT_MS } from '../../../support/cluster.ts';

const ENTRY_BYTES = 10_000;
const ENTRY_COUNT = 1_000;
const BATCH = 50;

const FAULTS = {
  'while it follows': { begin: () => undefined, end: () => undefined },
  'after a partition': {
    begin: (cluster: Cluster, pid: number) => cluster.isolate(pid),
    end: (cluster: Cluster) => cluster.healAll(),
  },
  'after a crash': {
    begin: (cluster: Cluster, pid: number) => cluster.crash(pid),
    end: (cluster: Cluster, pid: number) => cluster.restart(pid),
  },
};

const CASES = [300, 1_000, 3_000].flatMap((kilobytesPerSecond) =>
  Object.entries(FAULTS).map(([when, fault]) => ({ kilobytesPerSecond, when, ...fault })),
);

test.each(CASES)(
  '$kilobytesPerSecond KB/s: ten megabytes take no longer than the link needs, $when (L8, R10)',
  ({ kilobytesPerSecond, begin, end }) => {
    const cluster = new Cluster({ seed: 7, nodes: 3, entryBytes: ENTRY_BYTES });
    const leader = cluster.waitForLeader();
    const slow = cluster.followersOf(leader)[0]!.pid;
    let sentCount = 0;
    cluster.network.busyUs = ({ from, to, body }) => {
      if (to !== slow && from !== slow) return 0;
      const entryCount = 'entries' in body ? body.entries.length : 0;
      if (to === slow) sentCount += entryCount;
      return (entryCount * ENTRY_BYTES * 1_000) / kilobytesPerSecond;
    };
    begin(cluster, slow);
    for (let i = 0; i < ENTRY_COUNT; i += BATCH) {
      cluster.decide(
        leader.pid,
        Array.from({ length: BATCH }, (_, k) => `${i + k}`),
      );
    }
    end(cluster, slow);
    const idealMs = (ENTRY_COUNT * ENTRY_BYTES) / kilobytesPerSecond;
    cluster.waitForConvergence({ withinMs: idealMs + 3 * ELECTION_TIMEOUT_MS });
    // The leader and another member may both send what it has missed.
    expect(sentCount).toBeLessThanOrEqual(2.1 * ENTRY_COUNT);
    expect(cluster.leaderChanges).toHaveLength(1);
  },
);

test('X11: transfer chunks grow on a fast link, because small ones would never catch up with a busy log', () => {
  const cluster = new Cluster({ seed: 7, nodes: 3, entryBytes: ENTRY_BYTES });
  const leader = cluster.waitForLeader();
  const behind = cluster.followersOf(leader)[0]!.pid;
  const counts: number[] = [];
  cluster.network.busyUs = ({ to, body }) => {
    if (to === behind && body.kind === 'decidedEntries') counts.push(body.entries.length);
    return 0;
  };
  cluster.isolate(behind);
  for (let i = 0; i < ENTRY_COUNT; i += BATCH) {
    cluster.decide(
      leader.pid,
      Array.from({ length: BATCH }, (_, k) => `${i + k}`),
    );
  }
  cluster.healAll();
  cluster.isolate(leader.pid);
  cluster.waitForLeader();
  cluster.runUntil('five chunks', () => counts.length >= 5);
  expect(counts.slice(0, 5)).toEqual([26, 52, 104, 209, 209]);
});

describe('with a round trip of 300 ms', () => {
  const link = { latencyUs: { min: 150_000, max: 151_000 } };
  const entries = (count: number): string[] => Array.from({ length: count }, (_, i) => `${i}`);

  /** Appends 10 KB entries as fast as the leader takes them. Returns the megabytes per second. */
  function throughput(cluster: Cluster, forMs: number): number {
    const leader = cluster.waitForLeader();
    const before = cluster.decided.length;
    for (let ms = 0; ms < forMs; ms += 10) {
      // A former leader would forward entries without limit, and the loop below would not end.
      expect(leader.omniPaxos.status().role, `at ${cluster.nowMs} ms`).toBe('leader');
      while (leader.omniPaxos.canReplicateMore && leader.omniPaxos.refusal(1e5) === undefined) {
        cluster.append(leader.pid, ...entries(10).map((at) => `${cluster.nowMs}/${at}`));
      }
      cluster.runFor(10);
    }
    return ((cluster.decided.length - before) * ENTRY_BYTES) / (1_000 * forMs);
  }

  test('E10: the window opens as far as on a short link, also if the link grew while it was open', () => {
    const cluster = new Cluster({ seed: 7, nodes: 3, entryBytes: ENTRY_BYTES });
    throughput(cluster, 10);
    cluster.network.behaviour = { ...cluster.network.behaviour, ...link };
    throughput(cluster, 4_000);
    // One full window of 8 MiB in each round trip would be 28 MB/s.
    expect(throughput(cluster, 1_500)).toBeGreaterThan(20);
    expect(cluster.leaderChanges).toHaveLength(1);
  });

  test('E10: on a narrow link the window does not mistake its own queueing delay for latency', () => {
    const cluster = new Cluster({ seed: 7, nodes: 3, entryBytes: ENTRY_BYTES, link });
    // Each entry occupies the link for 10 ms, which is 1 MB/s.
    cluster.network.busyUs = ({ body }) => ('entries' in body ? body.entries.length * 10_000 : 0);
    throughput(cluster, 20_000);
    expect(throughput(cluster, 5_000)).toBeGreaterThan(0.9);
    expect(cluster.leader()?.omniPaxos.roundTripTicks).toBeLessThan(55);
    expect(cluster.leaderChanges.filter(({ timeMs }) => timeMs > 3_000)).toEqual([]);
  });

  test.each([
    ['without jitter', 150_000, 150_000],
    ['with jitter of up to 100 %', 75_000, 150_000],
    ['with round trips of a second', 500_000, 500_000],
  ])('E9: the first leader stays, %s', (_, min, max) => {
    const cluster = new Cluster({ seed: 7, nodes: 3, link: { latencyUs: { min, max } } });
    const leader = cluster.waitForLeader();
    const changeCount = cluster.leaderChanges.length;
    cluster.runFor(30_000);
    cluster.decide(leader.pid, entries(3));
    expect(cluster.leaderChanges).toHaveLength(changeCount);
  });
});
