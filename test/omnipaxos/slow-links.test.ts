/**
 * A node whose links carry little, as over a bad line: what takes long is not lost, and must not be sent again.
 */

import { expect, test } from 'vitest';
import { Cluster, ELECTION_TIMEOUT_MS } from '../support/cluster.js';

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
  '$kilobytesPerSecond KB/s: ten megabytes take their time and no more, $when (L8, R10)',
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

test('X11: over a quick link the chunks of a transfer grow: small ones would never reach the end of a busy log', () => {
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
