/** E20: elections and priorities at the application's request. The cluster checks agreement itself. */

import { describe, expect, test } from 'vitest';
import { MemoryStorage } from '../../../../src/core/log/storage/memory-storage.ts';
import { OmniPaxos } from '../../../../src/core/log/omnipaxos/omnipaxos.ts';
import type { ClusterNode } from '../../../support/cluster-node.ts';
import { Cluster, ELECTION_TIMEOUT_MS } from '../../../support/cluster.ts';
import { numbered, settledCluster } from '../../../support/scenarios.ts';
import { sweep } from '../../../support/sweep.ts';

const SEVERAL_ROUNDS_MS = 5 * ELECTION_TIMEOUT_MS;

function settled(seed: string, nodes = 3) {
  const { cluster, leader } = settledCluster({ seed, nodes });
  cluster.runFor(2 * ELECTION_TIMEOUT_MS);
  return { cluster, leader, follower: cluster.followersOf(leader)[0]! };
}

const tryToLead = (node: ClusterNode) => node.input(() => void node.omniPaxos.tryBecomeLeader());

describe('tryBecomeLeader', () => {
  test('replaces a working leader within one election timeout, and for good', () => {
    const { cluster, leader, follower } = settled('replace');
    tryToLead(follower);
    cluster.waitForLeader({ except: leader.pid, withinMs: ELECTION_TIMEOUT_MS });
    cluster.runFor(SEVERAL_ROUNDS_MS);
    expect(cluster.leader()?.pid).toBe(follower.pid);
  });

  test('starts only one ballot although it is called every millisecond', () => {
    const { cluster, follower } = settled('repeat');
    const { n } = follower.omniPaxos.getPromise();
    for (let ms = 0; ms < 1_000; ms++) {
      tryToLead(follower);
      cluster.runFor(1);
    }
    expect(follower.omniPaxos.getCurrentLeader()).toMatchObject({
      isReady: true,
      ballot: { n: n + 1, pid: follower.pid },
    });
  });

  test('on a server that is cut off stops no other, and loses nothing when it returns', () => {
    const { cluster, leader, follower } = settled('cut off');
    cluster.isolate(follower.pid);
    tryToLead(follower);
    cluster.decide(leader.pid, numbered('missed', 5));
    cluster.runFor(SEVERAL_ROUNDS_MS);
    expect(follower.omniPaxos.getCurrentLeader()?.isReady).toBe(false);
    cluster.healAll();
    cluster.waitForConvergence();
    expect(follower.omniPaxos.readDecided(0).slice(-5)).toEqual(numbered('missed', 5));
  });

  test('returns false on a server that is not a member', () => {
    const options = { configurationId: 1, pid: 4, peers: [1, 2, 3], isJoining: true };
    const server = new OmniPaxos(options, new MemoryStorage());
    expect([server.tryBecomeLeader(), server.getPromise().n]).toEqual([false, 0]);
  });

  test('with random priorities, cuts and crashes leaves equal logs and a leader', () => {
    for (let seed = 0; seed < sweep({ part: 10, whole: 300 }); seed++) {
      const { cluster } = settled(`random/${seed}`, seed % 2 === 0 ? 3 : 5);
      const { prng } = cluster;
      for (let step = 0; step < 100; step++) {
        const node = prng.pick(cluster.nodes);
        if (!node.isRunning) cluster.restart(node.pid);
        prng.pick([
          () => tryToLead(node),
          () => node.omniPaxos.setPriority(prng.pick([0, 1, 2])),
          () => void cluster.tryAppend(node.pid, `step ${step}`),
          () => (step % 3 === 0 ? cluster.isolate(node.pid) : cluster.healAll()),
          () => cluster.crash(node.pid),
        ])();
        cluster.runFor(prng.pick([0.1, 1, 5, 50]));
      }
      for (const { pid, isRunning } of cluster.nodes) if (!isRunning) cluster.restart(pid);
      cluster.healAll();
      cluster.runFor(2 * SEVERAL_ROUNDS_MS);
      cluster.decide(cluster.waitForLeader().pid, ['last']);
      cluster.waitForConvergence();
      for (const { omniPaxos } of cluster.nodes)
        expect(omniPaxos.readDecided(0)).toEqual(cluster.decided);
    }
  });
});

describe('setPriority', () => {
  test('changes neither the leader nor its ballot', () => {
    const { cluster, leader, follower } = settled('keeps');
    const before = leader.omniPaxos.getCurrentLeader();
    leader.omniPaxos.setPriority(1);
    follower.omniPaxos.setPriority(9);
    cluster.runFor(SEVERAL_ROUNDS_MS);
    expect(leader.omniPaxos.getCurrentLeader()).toEqual(before);
  });

  test.each([1, 2, 3])('lets server %i win when all try to lead at once', (pid) => {
    const cluster = new Cluster({ seed: 'tie', nodes: 3, startsByItself: false });
    for (const each of cluster.pids) cluster.restart(each);
    cluster.node(pid).omniPaxos.setPriority(7);
    cluster.nodes.forEach(tryToLead);
    cluster.runFor(SEVERAL_ROUNDS_MS);
    expect(cluster.leader()?.omniPaxos.getPromise()).toMatchObject({ pid, priority: 7 });
  });

  test.each([-1, 0.5, NaN, 2 ** 32, '1'])('rejects %j, which no ballot can store', (priority) => {
    const server = new OmniPaxos({ configurationId: 1, pid: 1, peers: [] }, new MemoryStorage());
    expect(() => server.setPriority(priority as number)).toThrow('integer from 0');
    server.tick();
    expect(server.getPromise()).toMatchObject({ n: 1, priority: 0 });
  });
});

describe('isSynchronised', () => {
  test('is true on every connected server, while isReady is true only on the leader', () => {
    const { cluster, follower } = settled('all');
    expect(cluster.nodes.map((node) => node.omniPaxos.isSynchronised)).toEqual([true, true, true]);
    expect(follower.omniPaxos.getCurrentLeader()?.isReady).toBe(false);
  });

  test('stays false after a restart until the missed entries are decided', () => {
    const { cluster, leader, follower } = settled('restart');
    cluster.crash(follower.pid);
    cluster.decide(leader.pid, numbered('missed', 50));
    cluster.runFor(ELECTION_TIMEOUT_MS);
    cluster.restart(follower.pid);
    cluster.runUntil('it is synchronised', () => follower.omniPaxos.isSynchronised);
    expect(follower.omniPaxos.readDecided(0)).toEqual(cluster.decided);
  });

  test.each(['leader', 'follower'] as const)('becomes false on a %s that is cut off', (role) => {
    const { cluster, [role]: node } = settled('alone');
    cluster.isolate(node.pid);
    cluster.runFor(SEVERAL_ROUNDS_MS);
    expect(node.omniPaxos.isSynchronised).toBe(false);
  });
});
