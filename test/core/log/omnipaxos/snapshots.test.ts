/**
 * Whole clusters whose logs are trimmed: a node that was offline gets a snapshot, and then the rest
 * of the log.
 *
 * Snapshots are plain lists here, and taking or copying one takes time.
 */

import { describe, expect, test } from 'vitest';
import { Cluster, ELECTION_TIMEOUT_MS } from '../../../support/cluster.ts';
import type { ClusterNode } from '../../../support/cluster-node.ts';
import { numbered } from '../../../support/scenarios.ts';

function clusterOf(seed: string, nodes = 3): { cluster: Cluster; leader: ClusterNode } {
  const cluster = new Cluster({ seed, nodes });
  return { cluster, leader: cluster.waitForLeader() };
}

/** Trims the whole log of every running node. */
function trimAll(cluster: Cluster): void {
  for (const node of cluster.nodes) cluster.snapshots.take(node);
  const isTrimmed = ({ isRunning, omniPaxos }: ClusterNode) =>
    !isRunning || omniPaxos.getCompactedIdx() === omniPaxos.getDecidedIdx();
  cluster.runUntil('all logs are trimmed', () => cluster.nodes.every(isTrimmed));
}

describe('a follower behind a trimmed log', () => {
  test('T24: entries after each snapshot are readable, and earlier ones are not', () => {
    const { cluster, leader } = clusterOf('twice');
    cluster.decide(leader.pid, numbered('entry', 100));
    cluster.waitForConvergence();
    trimAll(cluster);
    cluster.decide(leader.pid, numbered('more', 10));
    cluster.waitForConvergence();
    trimAll(cluster);
    cluster.decide(leader.pid, ['last']);
    cluster.waitForConvergence();
    for (const { omniPaxos } of cluster.nodes) {
      expect(omniPaxos.getCompactedIdx()).toBe(110);
      expect(omniPaxos.readDecidedSuffix(110)?.map(({ entry }) => entry)).toEqual(['last']);
      expect(omniPaxos.readDecidedSuffix(109)).toBeUndefined();
    }
  });

  test('T30: catches up completely in an idle cluster', () => {
    const { cluster, leader } = clusterOf('idle');
    const follower = cluster.followersOf(leader)[0]!;
    cluster.crash(follower.pid);
    cluster.decide(leader.pid, numbered('entry', 50));
    cluster.runFor(100);
    trimAll(cluster);
    cluster.restart(follower.pid);
    cluster.waitForConvergence({ withinMs: 5 * ELECTION_TIMEOUT_MS });
    expect(follower.decided).toEqual(cluster.decided);
    expect(cluster.snapshots.installedCount).toBe(1);
  });

  test('T27: replaces its own unchosen entries with the log of the others', () => {
    const { cluster, leader } = clusterOf('junk');
    cluster.decide(leader.pid, ['a', 'b', 'c']);
    cluster.waitForConvergence();
    cluster.isolate(leader.pid);
    for (const entry of numbered('junk', 7)) cluster.tryAppend(leader.pid, entry);
    const next = cluster.waitForLeader({ except: leader.pid });
    cluster.decide(next.pid, numbered('entry', 5));
    cluster.runFor(100);
    for (const node of cluster.followersOf(leader)) cluster.snapshots.take(node);
    cluster.runFor(100);
    cluster.decide(next.pid, numbered('later', 4));
    expect(leader.omniPaxos.getAcceptedIdx()).toBeGreaterThan(8);
    cluster.healAll();
    cluster.waitForConvergence({ withinMs: 5 * ELECTION_TIMEOUT_MS });
    expect(leader.decided).toEqual(cluster.decided);
    expect(cluster.decided).toHaveLength(12);
  });

  test('T31: continues after its own snapshot without fetching another', () => {
    const { cluster, leader } = clusterOf('own snapshot');
    const follower = cluster.followersOf(leader)[0]!;
    cluster.decide(leader.pid, ['a', 'b', 'c']);
    cluster.waitForConvergence();
    cluster.snapshots.take(follower);
    cluster.runFor(100);
    cluster.isolate(follower.pid);
    cluster.decide(leader.pid, ['d', 'e']);
    cluster.healAll();
    cluster.waitForConvergence({ withinMs: 5 * ELECTION_TIMEOUT_MS });
    expect(follower.decided).toEqual(['a', 'b', 'c', 'd', 'e']);
    expect(follower.omniPaxos.getCompactedIdx()).toBe(3);
    expect(cluster.snapshots.installedCount).toBe(0);
  });

  test('gets the snapshot from a neighbour if it cannot reach the leader', () => {
    const { cluster, leader } = clusterOf('neighbour');
    const [far, between] = cluster.followersOf(leader);
    cluster.isolate(far!.pid);
    cluster.decide(leader.pid, numbered('entry', 20));
    cluster.runFor(100);
    trimAllBut(cluster, far!);
    cluster.heal(far!.pid, between!.pid);
    cluster.runUntil('the far node has all', () => far!.omniPaxos.getDecidedIdx() === 20);
    expect(far!.decided).toEqual(cluster.decided);
  });
});

function trimAllBut(cluster: Cluster, far: ClusterNode): void {
  for (const node of cluster.nodes) if (node !== far) cluster.snapshots.take(node);
  cluster.runFor(100);
}

describe('trimmed logs', () => {
  test('the only server that reaches a quorum fetches the snapshot before it leads', () => {
    const { cluster, leader } = clusterOf('hub', 5);
    const hub = cluster.followersOf(leader)[0]!;
    cluster.isolate(hub.pid);
    cluster.decide(leader.pid, numbered('entry', 30));
    cluster.runFor(100);
    trimAllBut(cluster, hub);
    for (const a of cluster.pids) for (const b of cluster.pids) if (a < b) cluster.cut(a, b);
    for (const pid of cluster.pids) if (pid !== hub.pid) cluster.heal(hub.pid, pid);
    const isLeading = () => cluster.leader()?.pid === hub.pid;
    cluster.runUntil('the hub leads', isLeading, { withinMs: 20 * ELECTION_TIMEOUT_MS });
    cluster.decide(hub.pid, ['through the hub']);
    expect(hub.decided).toEqual(cluster.decided);
  });

  test('all nodes restart after their first trim, and continue', () => {
    const { cluster, leader } = clusterOf('restart');
    cluster.decide(leader.pid, numbered('entry', 20));
    cluster.waitForConvergence();
    trimAll(cluster);
    cluster.runFor(10);
    for (const pid of cluster.pids) cluster.crash(pid);
    for (const pid of cluster.pids) cluster.restart(pid);
    const next = cluster.waitForLeader();
    cluster.decide(next.pid, ['after']);
    cluster.waitForConvergence();
    expect(cluster.decided).toHaveLength(21);
  });
});
