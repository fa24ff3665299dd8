/** The leadership returns to the node with the highest priority, and does not flap (E16 to E19). */

import { describe, expect, it } from 'vitest';

import { PreferringWorld, SHORT_TIMING } from '../../../support/preferring-world.ts';
import { increment, put } from '../../../support/replica-world.ts';

/** A wait is measured in heartbeat replies, and begins only once the follower is happy. */
const SLACK_MS = 1_000;

function expectWait(tookMs: number, waitMs: number): void {
  expect(tookMs).toBeGreaterThanOrEqual(waitMs);
  expect(tookMs).toBeLessThanOrEqual(waitMs + SLACK_MS);
}

describe('a leader with a lower priority than a follower (E16)', () => {
  it('hands over 10 s after the follower has recovered, in a cluster without writes', () => {
    const world = new PreferringWorld([10, 0, 0]);
    world.crashAndRecover(1);
    world.run(2_000);
    expect(world.elect().replica.preferredLeader).toMatchObject({ pid: 1, state: 'waiting' });
    expectWait(2_000 + world.msUntilLeads(1), 10_000);
    expect(world.node(1).replica.preferredLeader).toBeUndefined();
  });

  it('applies every acknowledged write exactly once across the hand-over', () => {
    const world = new PreferringWorld([10, 0, 0], SHORT_TIMING);
    world.crashAndRecover(1);
    const writes = Array.from({ length: 300 }, () => {
      const node = world.elect();
      const id = node.write(increment('n'));
      world.tick();
      return { node, id };
    });
    expect(world.leaderPid).toBe(1);
    expect(writes.filter(({ node, id }) => node.replies.get(id)?.kind !== 'executed')).toEqual([]);
    expect(world.node(1).stateMachine.store.get('n')?.value).toEqual({ kind: 'u64', value: 300n });
  });

  it.each([0, 7])('never hands over if all priorities are %i', (priority) => {
    const world = new PreferringWorld([priority, priority, priority], SHORT_TIMING);
    world.crashAndRecover(world.elect().pid);
    world.run(10_000);
    expect(world.handOverCount).toBe(0);
  });

  it('moves only once if a second choice is in step too', () => {
    const world = new PreferringWorld([10, 5, 0, 0, 0]);
    world.crash(2);
    world.crashAndRecover(1);
    world.restart(2);
    world.msUntilLeads(1);
    expect(world.handOverCount).toBe(1);
  });

  it('uses the second choice if the first one keeps ignoring the request', () => {
    const world = new PreferringWorld([10, 5, 0, 0, 0], SHORT_TIMING);
    world.crash(2);
    world.crashAndRecover(1);
    world.node(1).diskRoom = 'forDeletes';
    world.restart(2);
    world.msUntilLeads(2);
    world.run(4_000);
    expect(world.node(2).replica.preferredLeader).toMatchObject({ pid: 1, state: 'declined' });
    world.node(1).diskRoom = 'enough';
    world.msUntilLeads(1, 3_000);
  });

  it('does not ask a follower whose disk keeps it behind the log', () => {
    const world = new PreferringWorld([10, 0, 0], SHORT_TIMING);
    world.crashAndRecover(1);
    world.run(700);
    world.node(1).disk.isFast = false;
    world.elect().write(put('key', 1n));
    world.run(5_000);
    expect(world.handOverCount).toBe(0);
    expect(world.elect().replica.preferredLeader).toMatchObject({ pid: 1, state: 'behind' });
  });

  it('starts the wait again after the follower was silent', () => {
    const world = new PreferringWorld([10, 0, 0]);
    world.crashAndRecover(1);
    world.run(8_000);
    const { pid } = world.elect();
    world.silence(1, pid);
    world.run(5_000);
    expect(world.handOverCount).toBe(0);
    world.unsilence(1, pid);
    expectWait(world.msUntilLeads(1), 10_000);
  });

  it('keeps leading while the follower has accepted the log, but has not applied it', () => {
    const world = new PreferringWorld([10, 0, 0], SHORT_TIMING);
    world.crashAndRecover(1);
    const leader = world.elect();
    const release = world.holdApplying(1);
    leader.write(put('key', 1n));
    world.run(5_000);
    expect(world.handOverCount).toBeGreaterThan(0);
    expect(world.serving()).toBe(leader);
    release();
    world.msUntilLeads(1, 3_000);
  });

  it('waits while a membership change is pending', () => {
    const world = new PreferringWorld([10, 0, 0, 0, 0], SHORT_TIMING);
    world.crashAndRecover(1);
    world.run(700);
    const leader = world.elect();
    for (const node of world.followers(leader)) node.disk.isFast = node.pid === 1;
    expect(
      leader.replica.reconfigure({ ends: 1, members: [1, 2, 3, 4, 5], flexibleQuorum: undefined }),
    ).toBeUndefined();
    world.run(4_000);
    expect(world.handOverCount).toBe(0);
    for (const node of world.nodes) node.disk.isFast = true;
    world.msUntilLeads(1);
    expect(world.node(1).replica.configuration?.configurationId).toBe(2);
  });

  it('keeps serving if the follower reaches no other node', () => {
    const world = new PreferringWorld([10, 0, 0, 0, 0], SHORT_TIMING);
    world.crashAndRecover(1);
    const leader = world.elect();
    const ballot = leader.omniPaxos.getPromise();
    for (const { pid } of world.followers(leader)) if (pid !== 1) world.cut(1, pid);
    world.run(20_000);
    expect(world.serving()?.omniPaxos.getPromise()).toEqual(ballot);
  });

  it('hands over once to a follower that forms a quorum with the leader alone', () => {
    const world = new PreferringWorld([10, 0, 0], SHORT_TIMING);
    world.crashAndRecover(1);
    world.cut(1, world.elect().pid === 2 ? 3 : 2);
    world.run(20_000);
    expect([world.leaderPid, world.handOverCount]).toEqual([1, 1]);
  });
});

describe('a preferred node that loses the leadership (E17)', () => {
  function waitAfterLoss(world: PreferringWorld): number {
    world.deposeBySlowDisk(1);
    return world.msUntilLeads(1);
  }

  it('waits twice as long after each loss, up to the limit', () => {
    const world = new PreferringWorld([10, 0, 0], SHORT_TIMING);
    for (const waitMs of [2_000, 4_000, 8_000, 8_000]) expectWait(waitAfterLoss(world), waitMs);
  });

  it('also waits longer under a leader that never handed over to it', () => {
    const world = new PreferringWorld([10, 0, 0], SHORT_TIMING);
    waitAfterLoss(world);
    world.deposeBySlowDisk(1);
    const next = world.leaderPid === 2 ? 3 : 2;
    world.elect().replica.handOver({ to: next, timeoutMs: 1_000 }, () => undefined);
    world.msUntilLeads(next);
    expectWait(world.msUntilLeads(1), 4_000);
  });

  it('gets the first wait again once it has led steadily', () => {
    const world = new PreferringWorld([10, 0, 0], SHORT_TIMING);
    waitAfterLoss(world);
    waitAfterLoss(world);
    world.run(SHORT_TIMING.steadyMs + SLACK_MS);
    expectWait(waitAfterLoss(world), 1_000);
  });

  it('does not wait longer after a restart or a crash', () => {
    const world = new PreferringWorld([10, 0, 0], SHORT_TIMING);
    for (let round = 0; round < 3; round++) {
      world.stopGracefully(1);
      world.restart(1);
      expectWait(world.msUntilLeads(1), 1_000);
      world.run(1_000);
      world.crashAndRecover(1);
      expectWait(world.msUntilLeads(1), 1_000);
    }
  });
});

describe('a leader that stops (E18)', () => {
  it.each([2, 3])('hands over to node %i if that has the higher priority', (pid) => {
    const world = new PreferringWorld([10, pid === 2 ? 5 : 1, pid === 3 ? 5 : 1]);
    world.stopGracefully(1);
    expect(world.leaderPid).toBe(pid);
  });

  it('prefers a follower that is in step to one with a higher priority that is not', () => {
    const world = new PreferringWorld([10, 5, 0]);
    world.node(2).disk.isFast = false;
    world.node(1).write(put('key', 1n));
    world.run(1_000);
    world.stopGracefully(1);
    expect([world.leaderPid, world.handOverCount]).toEqual([3, 1]);
  });
});

describe('leader move (E19)', () => {
  it('wins until the chosen node loses the leadership', () => {
    const world = new PreferringWorld([10, 0, 0], SHORT_TIMING);
    world.moveLeader(2);
    world.run(10_000);
    expect(world.node(2).replica.preferredLeader).toMatchObject({ pid: 1, state: 'overridden' });
    for (const to of [3, 2]) {
      world.elect().replica.handOver({ to, timeoutMs: 1_000 }, () => undefined);
      world.msUntilLeads(to);
      world.run(400);
    }
    expectWait(world.msUntilLeads(1) + 400, 1_000);
  });

  it('still wins after a membership change', () => {
    const world = new PreferringWorld([10, 0, 0], SHORT_TIMING);
    world.moveLeader(2);
    expect(
      world.node(2).replica.reconfigure({ ends: 1, members: [1, 2, 3], flexibleQuorum: undefined }),
    ).toBeUndefined();
    world.run(10_000);
    expect(world.node(2).replica.configuration?.configurationId).toBe(2);
    expect(world.leaderPid).toBe(2);
  });
});
