import { describe, expect, it } from 'vitest';
import { MAX_UNDECIDED_BYTES } from '../../../../src/core/base/limits.ts';
import { OmniPaxos } from '../../../../src/core/log/omnipaxos/omnipaxos.ts';
import { MemoryStorage } from '../../../../src/core/log/storage/index.ts';
import type { ClusterNode } from '../../../support/cluster-node.ts';
import { Cluster, ELECTION_TIMEOUT_MS, type ClusterOptions } from '../../../support/cluster.ts';

function startCluster(options: Partial<ClusterOptions> = {}) {
  const cluster = new Cluster({ seed: 'append now', nodes: 3, ...options });
  const leader = cluster.waitForLeader();
  cluster.runFor(2 * ELECTION_TIMEOUT_MS);
  return { cluster, leader };
}

function appendNow(node: ClusterNode, ...entries: string[]): boolean {
  let isAppended = false;
  node.input(() => {
    isAppended = node.omniPaxos.appendNow(entries);
  });
  return isAppended;
}

describe('appendNow', () => {
  it('appends during the call, after proposals that wait for a full batch', () => {
    const { cluster, leader } = startCluster({ configure: () => ({ batchSize: 10 }) });
    cluster.append(leader.pid, 'a', 'b');
    expect(leader.omniPaxos.getAcceptedIdx()).toBe(0);
    expect(appendNow(leader, 'clock')).toBe(true);
    expect(leader.omniPaxos.getAcceptedIdx()).toBe(3);
    cluster.runFor(100);
    expect(cluster.decided).toEqual(['a', 'b', 'clock']);
  });

  it('is not forwarded by a follower', () => {
    const { cluster, leader } = startCluster();
    for (const node of cluster.followersOf(leader)) expect(appendNow(node, 'clock')).toBe(false);
    cluster.decide(leader.pid, ['a']);
    cluster.runFor(100);
    expect(cluster.decided).toEqual(['a']);
  });

  it('is not buffered before a leader is in the Accept phase', () => {
    const cluster = new Cluster({ seed: 'no leader', nodes: 3 });
    const isPreparing = ({ isRunning, omniPaxos }: ClusterNode) =>
      isRunning && omniPaxos.status().role === 'leader' && omniPaxos.status().phase === 'prepare';
    cluster.runFor(ELECTION_TIMEOUT_MS);
    cluster.runUntil('a leader prepares', () => cluster.nodes.some(isPreparing));
    for (const node of cluster.nodes) expect(appendNow(node, 'clock')).toBe(false);
    cluster.decide(cluster.waitForLeader().pid, ['a']);
    cluster.runFor(100);
    expect(cluster.decided).toEqual(['a']);
  });

  it('fails without a quorum, and an entry that was lost with its leader never reaches the next one', () => {
    const { cluster, leader } = startCluster();
    cluster.isolate(leader.pid);
    expect(appendNow(leader, 'lost')).toBe(true);
    cluster.runFor(3 * ELECTION_TIMEOUT_MS);
    expect(appendNow(leader, 'rejected')).toBe(false);
    cluster.decide(cluster.waitForLeader({ except: leader.pid }).pid, ['a']);
    cluster.healAll();
    cluster.waitForConvergence();
    cluster.runFor(3 * ELECTION_TIMEOUT_MS);
    expect(cluster.decided).toEqual(['a']);
  });

  it('fails after a stop sign', () => {
    const { cluster, leader } = startCluster();
    cluster.decide(leader.pid, ['a']);
    leader.omniPaxos.reconfigure({ members: [1, 2, 3] });
    expect(leader.omniPaxos.appendNow(['clock'])).toBe(false);
    expect(leader.omniPaxos.getAcceptedIdx()).toBe(2);
  });

  it('fails when too much would be undecided, and leaves waiting proposals alone', () => {
    const entryBytes = MAX_UNDECIDED_BYTES / 2;
    const { cluster, leader } = startCluster({ entryBytes, configure: () => ({ batchSize: 10 }) });
    cluster.append(leader.pid, 'a');
    expect(appendNow(leader, 'b', 'c')).toBe(false);
    expect(leader.omniPaxos.getAcceptedIdx()).toBe(0);
    cluster.runFor(100);
    expect(cluster.decided).toEqual(['a']);
  });

  it('fails on a learner', () => {
    const options = { configurationId: 1, pid: 4, peers: [1, 2, 3], isJoining: true };
    expect(new OmniPaxos(options, new MemoryStorage<string>()).appendNow(['clock'])).toBe(false);
  });
});
