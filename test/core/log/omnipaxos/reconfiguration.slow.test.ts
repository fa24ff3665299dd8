/**
 * Clusters that grow, shrink and replace lost nodes while they keep deciding entries.
 *
 * Time is virtual. Links take 0.05 to 1 ms, and disks 0.1 to 0.5 ms.
 */

import { describe, expect, test, vi } from 'vitest';
import { ChangingCluster, textStopSigns } from '../../../support/changing-cluster.ts';
import type { ClusterNode } from '../../../support/cluster-node.ts';
import { sweep } from '../../../support/sweep.ts';

function settledCluster(seed: string, nodes: number): ChangingCluster {
  const cluster = new ChangingCluster({ seed, nodes });
  cluster.flushUs = { min: 100, max: 500 };
  cluster.network.behaviour = { ...cluster.network.behaviour, latencyUs: { min: 50, max: 1_000 } };
  cluster.runUntil('a leader serves', () => cluster.leader !== undefined);
  for (let i = 0; i < 20; i++) cluster.append(cluster.leader!);
  cluster.runFor(1_000);
  return cluster;
}

function hasEntered(cluster: ChangingCluster, configurationId: number): boolean {
  const { members } = cluster.configuration;
  return members.every((pid) => {
    const node = cluster.nodes.get(pid)!;
    return node.omniPaxos.getConfiguration()?.configurationId === configurationId;
  });
}

/** Repeats the request until the new members have learned enough, then waits until all have entered. */
function change(cluster: ChangingCluster, members: readonly number[]): void {
  const next = cluster.configuration.configurationId + 1;
  const isProposed = () => {
    const { leader } = cluster;
    if (leader === undefined) return false;
    return cluster.reconfigure(leader, members) === undefined;
  };
  cluster.runUntil(`{${members.join()}} is proposed`, isProposed);
  cluster.runUntil('all members have entered', () => hasEntered(cluster, next));
  cluster.runUntil('a leader serves', () => cluster.leader !== undefined);
}

/** The longest time without a newly decided entry, while entries are proposed every 0.2 ms. */
function longestPauseMs(cluster: ChangingCluster, during: () => void, forMs: number): number {
  const { decided } = cluster.invariants;
  let longestMs = 0;
  let lastMs = cluster.nowMs;
  let lastLength = decided.length;
  during();
  const endMs = cluster.nowMs + forMs;
  while (cluster.nowMs < endMs) {
    const { leader } = cluster;
    if (leader !== undefined) cluster.append(leader);
    cluster.runFor(0.2);
    if (decided.length > lastLength) {
      lastLength = decided.length;
      lastMs = cluster.nowMs;
    }
    longestMs = Math.max(longestMs, cluster.nowMs - lastMs);
  }
  return longestMs;
}

function follower(cluster: ChangingCluster): ClusterNode {
  return cluster.living.find((node) => node !== cluster.leader)!;
}

describe('a cluster changes its members', () => {
  test('from one to three to five, and back to a single node that joined later', () => {
    const cluster = settledCluster('growing', 1);
    for (const members of [[1, 2, 3], [1, 2, 3, 4, 5], [3, 4, 5], [5]]) {
      while (cluster.nodes.size < Math.max(...members)) cluster.join();
      change(cluster, members);
      cluster.append(cluster.leader!);
    }
    cluster.runFor(500);
    expect(cluster.configuration).toMatchObject({ configurationId: 5, members: [5], lastPid: 5 });
    expect(cluster.leader?.decided).toEqual(cluster.invariants.decided);
  });

  test('a lost disk is replaced by a new node, which must not reuse the old id', () => {
    const cluster = settledCluster('replacing', 3);
    const lost = follower(cluster);
    cluster.lose(lost);
    const { pid } = cluster.join();
    const next = [...cluster.configuration.members.filter((member) => member !== lost.pid), pid];
    change(cluster, next);
    expect(cluster.reconfigure(cluster.leader!, [1, 2, 3])).toBe('OMNIKV_MEMBER_ID_USED');
    cluster.runFor(500);
    expect(cluster.nodes.get(pid)!.decided).toEqual(cluster.invariants.decided);
  });

  test.each([
    ['a follower', (cluster: ChangingCluster) => [follower(cluster).pid]],
    ['the leader', (cluster: ChangingCluster) => [cluster.leader!.pid]],
    ['a majority', (cluster: ChangingCluster) => [cluster.leader!.pid, follower(cluster).pid]],
  ])('writes pause for less than 15 ms if %s is replaced', (_who, leaving) => {
    for (let seed = 0; seed < sweep({ part: 2, whole: 10 }); seed++) {
      const cluster = settledCluster(`pause/${seed}`, 3);
      const gone = leaving(cluster);
      const joined = gone.map(() => cluster.join().pid);
      cluster.runFor(1_000);
      const staying = cluster.configuration.members.filter((pid) => !gone.includes(pid));
      const propose = () => {
        expect(cluster.reconfigure(cluster.leader!, [...staying, ...joined])).toBeUndefined();
      };
      expect(longestPauseMs(cluster, propose, 500)).toBeLessThan(15);
      expect(cluster.configuration.configurationId).toBe(2);
    }
  });

  test('M11: if the leader is removed, one server succeeds it without a contested election', () => {
    for (let seed = 0; seed < 20; seed++) {
      const cluster = settledCluster(`heir/${seed}`, 5);
      // Some servers are much slower than others to learn that they may stand for election.
      cluster.flushUs = { min: 100, max: 20_000 };
      const old = cluster.leader!;
      const { pid } = cluster.join();
      cluster.runFor(1_000);
      const staying = cluster.configuration.members.filter((member) => member !== old.pid);
      expect(cluster.reconfigure(old, [...staying, pid])).toBeUndefined();
      cluster.runFor(1_000);
      expect(cluster.leader?.pid).toBe(staying[0]);
      const ballots = cluster.ballots.filter(({ configurationId }) => configurationId === 2);
      expect(ballots.map((ballot) => ballot.pid)).toEqual([staying[0]]);
    }
  });

  test('no server is resent entries from before the change, which would delay the change', () => {
    const cluster = settledCluster('learned', 3);
    for (let i = 0; i < 3; i++) {
      const old = cluster.leader!;
      const { pid } = cluster.join();
      for (let j = 0; j < 20; j++) cluster.append(old);
      cluster.runFor(1_000);
      const send = vi.spyOn(cluster.network, 'send');
      const decidedIdx = cluster.invariants.decided.length;
      change(cluster, [
        ...cluster.configuration.members.filter((member) => member !== old.pid),
        pid,
      ]);
      const sent = send.mock.calls.flatMap(([{ body }]) =>
        body.kind === 'decidedEntries' ? [body.firstIdx] : [],
      );
      expect(Math.min(...sent)).toBeGreaterThanOrEqual(decidedIdx);
      send.mockRestore();
    }
  });

  test('after a power cut of all nodes during a change, they agree on its outcome', () => {
    for (let seed = 0; seed < 20; seed++) {
      const cluster = settledCluster(`power/${seed}`, 3);
      cluster.join();
      cluster.runFor(1_000);
      cluster.reconfigure(cluster.leader!, [2, 3, 4]);
      cluster.runFor(seed / 5);
      for (const node of cluster.living) cluster.crash(node, cluster.prng.fraction());
      for (const node of cluster.living) node.start();
      cluster.runUntil('a leader serves', () => cluster.leader !== undefined);
      const before = cluster.invariants.decided.length;
      cluster.append(cluster.leader!);
      cluster.runUntil('it decides', () => cluster.invariants.decided.length > before);
      const { configurationId } = cluster.configuration;
      cluster.runUntil('all have entered', () => hasEntered(cluster, configurationId));
    }
  });
});

describe('a stop sign that does not reach every member', () => {
  test('T28: a member with entries that were never chosen gets the log of the others, and the stop sign', () => {
    const cluster = settledCluster('junk', 3);
    const old = cluster.leader!;
    cluster.join();
    cluster.runFor(1_000);
    const others = cluster.living.filter((node) => node !== old).map(({ pid }) => pid);
    for (const other of others) {
      cluster.network.cut(old.pid, other);
      cluster.network.cut(other, old.pid);
    }
    for (let i = 0; i < 10; i++) cluster.append(old);
    cluster.runFor(1_000);
    expect(old.omniPaxos.getAcceptedIdx()).toBeGreaterThan(old.omniPaxos.getDecidedIdx());
    const isProposed = () => {
      const { leader } = cluster;
      return (
        leader !== old &&
        leader !== undefined &&
        cluster.reconfigure(leader, [1, 2, 3, 4]) === undefined
      );
    };
    cluster.runUntil('the change is proposed', isProposed);
    cluster.runFor(1_000);
    expect(cluster.configuration.configurationId).toBe(2);
    expect(old.omniPaxos.getConfiguration()?.configurationId).toBe(1);
    for (const other of others) {
      cluster.network.heal(old.pid, other);
      cluster.network.heal(other, old.pid);
    }
    cluster.runFor(3_000);
    expect(old.omniPaxos.getConfiguration()?.configurationId).toBe(2);
    expect(old.decided).toEqual(cluster.invariants.decided);
  });

  test('M8: a removed node is needed until a leader of the next configuration is ready', () => {
    const cluster = settledCluster('one to another', 1);
    const old = cluster.leader!;
    const next = cluster.join();
    cluster.runFor(1_000);
    cluster.network.cut(old.pid, next.pid);
    expect(cluster.reconfigure(old, [next.pid])).toBeUndefined();
    cluster.runFor(3_000);
    expect(old.omniPaxos.getConfiguration()?.members).toEqual([next.pid]);
    expect(cluster.leader).toBeUndefined();
    cluster.network.healAll();
    cluster.runUntil('the new node serves', () => cluster.leader === next);
    cluster.lose(old);
    cluster.append(next);
    cluster.runFor(100);
    expect(cluster.invariants.decided.at(-1)).toMatch(/^entry/);
  });

  test('T10: appears in every log as it was proposed, and the same instances continue', () => {
    const cluster = settledCluster('metadata', 5);
    const { omniPaxos } = cluster.leader!;
    cluster.leader!.input(() => omniPaxos.reconfigure({ members: [1, 2, 3], metadata: '\u00ff' }));
    cluster.runUntil('all have entered', () => hasEntered(cluster, 2));
    cluster.runUntil('a leader serves', () => cluster.leader !== undefined);
    const stopSign = textStopSigns.of(cluster.invariants.decided.at(-1)!);
    expect(stopSign).toMatchObject({ ends: 1, metadata: '\u00ff', next: { members: [1, 2, 3] } });
    cluster.append(cluster.leader!);
    cluster.runFor(100);
    expect(cluster.invariants.decided.at(-1)).toMatch(/^entry/);
  });

  test('T16: reaches a follower that missed it if that follower leads next', () => {
    const cluster = settledCluster('ignorant', 3);
    const leader = cluster.leader!;
    const ignorant = follower(cluster);
    cluster.network.cut(leader.pid, ignorant.pid);
    cluster.reconfigure(
      leader,
      cluster.configuration.members.filter((pid) => pid !== leader.pid),
    );
    cluster.runFor(0.5);
    cluster.crash(leader);
    cluster.runUntil('another leads', () => cluster.leader !== undefined);
    leader.start();
    cluster.network.healAll();
    const { configurationId } = cluster.configuration;
    cluster.runUntil('it has entered', () => hasEntered(cluster, configurationId));
  });

  test('T17: is resent once the links are back if it was undecided', () => {
    const cluster = settledCluster('again', 3);
    const leader = cluster.leader!;
    const others = cluster.living.filter((node) => node !== leader);
    for (const { pid } of others) cluster.network.cut(leader.pid, pid);
    expect(cluster.reconfigure(leader, [1, 2])).toBeUndefined();
    cluster.runFor(50);
    expect(cluster.configuration.configurationId).toBe(1);
    cluster.network.healAll();
    cluster.runUntil('it is decided', () => cluster.configuration.configurationId === 2);
    cluster.runUntil('all have entered', () => hasEntered(cluster, 2));
  });

  test('T18: reaches a member that was cut off if it was decided elsewhere', () => {
    const cluster = settledCluster('cut off', 3);
    const far = follower(cluster);
    for (const pid of cluster.nodes.keys()) cluster.network.cut(pid, far.pid);
    const { pid } = cluster.join();
    cluster.runFor(1_000);
    change(
      cluster,
      [...cluster.configuration.members, pid].filter((each) => each !== far.pid),
    );
    cluster.network.healAll();
    const isTold = () => far.omniPaxos.getConfiguration()?.configurationId === 2;
    cluster.runUntil('it knows that it was removed', isTold);
    expect(far.omniPaxos.status().role).toBe('follower');
  });
});
