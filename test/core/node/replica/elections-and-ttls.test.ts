/** The time of an election counts for keys, and ends no lock whose holder is alive (V12, V15). */

import { describe, expect, it } from 'vitest';

import { RENEWAL_GRACE_MS } from '../../../../src/core/base/limits.ts';
import { DAY_MS, DowntimeWorld, expiring } from './downtime-world.ts';

const GAP_MS = 3_000;
/** A message takes up to one tick in this world. */
const NOTICE_DELAY_MS = 10;
/** A tenth of the time between two notices. */
const MAX_DRIFT_MS = 50;

function started(nodeCount = 3) {
  const cluster = new DowntimeWorld({ nodeCount });
  const fromMs = cluster.nowMs;
  cluster.put('day', DAY_MS);
  cluster.run(700);
  const lateMs = (): number => cluster.leftMs('day')! + cluster.nowMs - fromMs - DAY_MS;
  return { cluster, world: cluster.world, lateMs };
}

const ELECTIONS: Record<string, (cluster: DowntimeWorld) => void> = {
  crashes({ world }) {
    const { pid } = world.elect();
    world.crash(pid);
    world.elect();
    world.restart(pid);
  },
  'frozen leaders'(cluster) {
    const resume = cluster.freeze(cluster.world.elect().pid);
    cluster.run(GAP_MS);
    resume();
  },
  'lost quorums'(cluster) {
    const { world } = cluster;
    const stopped = cluster.outageAround(world.followers(world.elect())[0]!.pid, GAP_MS);
    for (const pid of stopped) world.restart(pid);
  },
  'hand-overs'({ world }) {
    const leader = world.elect();
    const to = world.followers(leader)[0]!.pid;
    leader.replica.handOver({ to, timeoutMs: 1_000 }, () => undefined);
  },
  'crashes with a clock entry that only one follower has'({ world }) {
    const leader = world.elect();
    const others = world.followers(leader).slice(1);
    for (const { pid } of others) world.silence(leader.pid, pid);
    leader.write(expiring('other', DAY_MS));
    world.settle();
    world.crash(leader.pid);
    world.elect();
    for (const { pid } of others) world.unsilence(leader.pid, pid);
    world.restart(leader.pid);
  },
};

describe('a key', () => {
  describe.each([3, 5])('in a cluster of %i nodes', (nodeCount) => {
    it.each(Object.keys(ELECTIONS))('keeps its deadline through twenty %s', (kind) => {
      const { cluster, lateMs } = started(nodeCount);
      const lossMs = NOTICE_DELAY_MS + (kind.includes('clock entry') ? MAX_DRIFT_MS : 0);
      for (let count = 1; count <= 20; count++) {
        ELECTIONS[kind]!(cluster);
        cluster.run(1_300);
        expect(lateMs()).toBeGreaterThanOrEqual(0);
        expect(lateMs()).toBeLessThanOrEqual(count * lossMs);
      }
    });
  });

  it.each([1, 3])('is late by only the margin when all %i nodes restart at once', (nodeCount) => {
    const { cluster, lateMs } = started(nodeCount);
    for (let count = 1; count <= 5; count++) {
      cluster.outage(GAP_MS);
      expect(lateMs()).toBeGreaterThanOrEqual(0);
      expect(lateMs()).toBeLessThanOrEqual(count * (400 + NOTICE_DELAY_MS));
      cluster.run(700);
    }
  });

  it("does not end early because the next leader's clock has gained on the last one's", () => {
    expect(new DowntimeWorld().lifeAfterSlowLeader(60_000)).toBeGreaterThanOrEqual(60_000);
  });

  it('that ends during an election is gone for the first read', () => {
    const { cluster, world } = started();
    cluster.put('token', 1_000);
    world.crash(world.elect().pid);
    world.scheduler.advance(GAP_MS);
    expect(cluster.leftMs('token')).toBeUndefined();
  });

  it('that ends during an election is gone for a write that waited for the leader', () => {
    const { cluster, world } = started();
    cluster.put('token', 1_000);
    world.crash(world.elect().pid);
    world.scheduler.advance(GAP_MS);
    const write = { ...expiring('token', 1_000), condition: { kind: 'absent' } } as const;
    const running = world.nodes.filter(({ isDown }) => !isDown);
    const ids = new Map(running.map((node) => [node, node.write(write)]));
    const next = world.elect();
    world.until(() => next.replies.has(ids.get(next)!));
    expect(next.replies.get(ids.get(next)!)).toMatchObject({
      reply: { reply: { kind: 'stored' } },
    });
  });

  it('is not returned by a leader that is replaced while the read waits for its removal', () => {
    const { cluster, world } = started();
    cluster.put('token', 1_000);
    const leader = world.elect();
    for (const { disk } of world.nodes) disk.isFast = false;
    cluster.run(1_010);
    const id = leader.ask({ kind: 'get', key: 'token', consistency: 'linearizable' });
    world.tick();
    leader.omniPaxos.resign();
    world.until(() => leader.replies.has(id));
    expect(leader.replies.get(id)).toMatchObject({ code: 'OMNIKV_NOT_LEADER' });
  });
});

describe('a lock whose TTL passes during an election', () => {
  function elected() {
    const { cluster, world } = started();
    const ticket = cluster.acquire('lock', 2_000);
    cluster.put('token', 1_000);
    world.crash(world.elect().pid);
    world.scheduler.advance(GAP_MS);
    world.elect();
    return { cluster, world, ticket };
  }

  it.each([0, 1_900])('survives if its renewal reaches the new leader after %i ms', (delayMs) => {
    const { cluster, ticket } = elected();
    cluster.run(delayMs);
    cluster.write({ kind: 'renew', tickets: [ticket] });
    cluster.run(1_900);
    expect(cluster.isHeld(ticket)).toBe(true);
  });

  it('survives a second election that comes before its renewal', () => {
    const { cluster, world, ticket } = elected();
    cluster.run(100);
    const leader = world.elect();
    const to = world.followers(leader).find(({ isDown }) => !isDown)!.pid;
    leader.replica.handOver({ to, timeoutMs: 1_000 }, () => undefined);
    cluster.run(1_500);
    expect(world.elect().pid).toBe(to);
    expect(cluster.isHeld(ticket)).toBe(true);
  });

  it('survives a brief restart of all nodes at the moment at which a key expires', () => {
    const { cluster, world } = started();
    const ticket = cluster.acquire('lock', 2_000);
    cluster.put('token', 100);
    // The next notice shows a time after the key's deadline, but no entry with that time is stored.
    for (const { disk } of world.nodes) disk.isFast = false;
    cluster.run(600);
    // A node stores a further reading only if its wall clock has been set.
    for (const pid of cluster.pids) cluster.host(pid).wallOffsetMs += 1_000;
    cluster.run(500);
    cluster.outage(GAP_MS, {
      meanwhile: () => world.nodes.forEach(({ disk }) => (disk.isFast = true)),
    });
    expect(cluster.leftMs('token')).toBeUndefined();
    expect(cluster.isHeld(ticket)).toBe(true);
  });

  it('ends after the grace if its holder is dead', () => {
    const { cluster, ticket } = elected();
    cluster.run(RENEWAL_GRACE_MS + 50);
    expect(cluster.isHeld(ticket)).toBe(false);
  });

  it('ends if its holder is dead, although no leader lasts as long as the grace', () => {
    const { cluster, world } = started();
    const ticket = cluster.acquire('lock', 1_000);
    for (let count = 0; count < 8; count++) {
      ELECTIONS['crashes']!(cluster);
      cluster.run(700);
    }
    world.elect();
    expect(cluster.isHeld(ticket)).toBe(false);
  });

  it('does not delay the read of an expired key', () => {
    const { cluster, ticket } = elected();
    const fromMs = cluster.nowMs;
    expect(cluster.leftMs('token')).toBeUndefined();
    expect(cluster.nowMs - fromMs).toBeLessThanOrEqual(50);
    expect(cluster.isHeld(ticket)).toBe(true);
  });
});
