/**
 * E4: the time budget under partial connectivity, over random phases of fixed scenarios.
 *
 * Times are in election timeouts, from the last cut to the first newly decided entry. The one-way
 * latency is at most 1 % of the timeout. Nodes get no hint of a closed connection unless the test's
 * name says so.
 */

import { describe, expect, test } from 'vitest';
import { ELECTION_TIMEOUT_MS } from '../../../support/cluster.ts';
import {
  cutAllButHub,
  distribution,
  measureRecovery,
  settledCluster,
  type Recovery,
} from '../../../support/scenarios.ts';
import { sweep } from '../../../support/sweep.ts';

/** To run more phases: `OMNIKV_SEEDS=10000`. */
const PHASES = Number(process.env.OMNIKV_SEEDS ?? sweep({ part: 10, whole: 300 }));
const TIMEOUT = { timeout: sweep({ part: 120_000, whole: 1_200_000 }) + 100 * PHASES };

function overPhases(name: string, run: (seed: string) => Recovery) {
  const recoveries = Array.from({ length: PHASES }, (_, i) => run(`${name}/${i}`));
  expect(
    recoveries.findIndex(({ leaderChangesAfterwards }) => leaderChangesAfterwards > 0),
    'the first phase with a further leader change in 20 timeouts',
  ).toBe(-1);
  return distribution(recoveries.map(({ timeouts }) => timeouts));
}

test('quorum-loss: only one hub sees a majority', TIMEOUT, () => {
  const { median, max } = overPhases('quorum-loss', (seed) => {
    const { cluster, leader } = settledCluster({ seed, nodes: 5 });
    const hub = cluster.prng.split('hub').pick(cluster.followersOf(leader)).pid;
    cutAllButHub(cluster, hub);
    const recovery = measureRecovery(cluster, () => hub);
    expect(cluster.leader()?.pid, seed).toBe(hub);
    return recovery;
  });
  expect(median).toBeLessThanOrEqual(4);
  expect(max).toBeLessThanOrEqual(5);
});

test('constrained: the only node with a quorum has an outdated log', TIMEOUT, () => {
  const { median, max } = overPhases('constrained', (seed) => {
    const { cluster, leader } = settledCluster({ seed, nodes: 5 });
    const prng = cluster.prng.split('constrained');
    const hub = prng.pick(cluster.followersOf(leader)).pid;
    cluster.isolate(hub);
    cluster.decide(leader.pid, ['missed-1', 'missed-2']);
    cluster.runFor(prng.fraction() * 0.5 * ELECTION_TIMEOUT_MS);
    for (const { pid } of cluster.followersOf(leader)) {
      if (pid !== hub) cluster.heal(hub, pid);
    }
    cluster.isolate(leader.pid);
    cutAllButHub(cluster, hub);
    expect(cluster.node(hub).decided.length, seed).toBeLessThan(cluster.decided.length);
    const recovery = measureRecovery(cluster, () => hub);
    expect(cluster.leader()?.pid, seed).toBe(hub);
    return recovery;
  });
  expect(median).toBeLessThanOrEqual(4);
  expect(max).toBeLessThanOrEqual(5);
});

test(
  "leader crash: the leader is replaced within three timeouts, plus one for the round's phase",
  TIMEOUT,
  () => {
    const { max } = overPhases('leader crash', (seed) => {
      const { cluster, leader } = settledCluster({ seed, nodes: 5 });
      const follower = cluster.prng.split('client').pick(cluster.followersOf(leader)).pid;
      cluster.crash(leader.pid);
      return measureRecovery(cluster, () => cluster.leader()?.pid ?? follower);
    });
    expect(max).toBeLessThanOrEqual(4);
  },
);

describe('patterns that must not change the leader', () => {
  test('chained: the leader loses one link; writes never stop', TIMEOUT, () => {
    for (let i = 0; i < PHASES; i++) {
      const seed = `chained/${i}`;
      const { cluster, leader } = settledCluster({ seed, nodes: 3 });
      const lost = cluster.prng.split('follower').pick(cluster.followersOf(leader));
      const changes = cluster.leaderChanges.length;
      cluster.cut(leader.pid, lost.pid);
      for (let write = 0; write < 20; write++) {
        cluster.append(leader.pid, `write-${write}`);
        cluster.runFor(30);
        expect(cluster.decided.at(-1), seed).toBe(`write-${write}`);
        cluster.runFor(ELECTION_TIMEOUT_MS - 30);
      }
      // The follower that was cut off learns from its neighbour (H18).
      cluster.runFor(4 * ELECTION_TIMEOUT_MS);
      expect(lost.decided, seed).toEqual(cluster.decided);
      expect(cluster.leaderChanges, seed).toHaveLength(changes);
    }
  });

  test('restart of a follower', TIMEOUT, () => {
    for (let i = 0; i < PHASES; i++) {
      const seed = `restart/${i}`;
      const { cluster, leader } = settledCluster({ seed, nodes: 3 });
      const prng = cluster.prng.split('restart');
      const follower = prng.pick(cluster.followersOf(leader));
      const changes = cluster.leaderChanges.length;
      cluster.crash(follower.pid);
      cluster.runFor(prng.fraction() * 3 * ELECTION_TIMEOUT_MS);
      cluster.restart(follower.pid);
      cluster.append(leader.pid, 'meanwhile');
      cluster.runFor(20 * ELECTION_TIMEOUT_MS);
      expect(follower.decided.at(-1), seed).toBe('meanwhile');
      expect(cluster.leaderChanges, seed).toHaveLength(changes);
    }
  });
});

test(
  'with the hint of a closed connection, a killed leader is replaced in tens of ms',
  TIMEOUT,
  () => {
    const { median, max } = overPhases('hint', (seed) => {
      const { cluster, leader } = settledCluster({ seed, nodes: 3, hints: true });
      const follower = cluster.prng.split('client').pick(cluster.followersOf(leader)).pid;
      cluster.crash(leader.pid);
      return measureRecovery(cluster, () => cluster.leader()?.pid ?? follower);
    });
    expect(median * ELECTION_TIMEOUT_MS).toBeLessThanOrEqual(60);
    expect(max * ELECTION_TIMEOUT_MS).toBeLessThanOrEqual(200);
  },
);
