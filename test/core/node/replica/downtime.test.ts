/** Time in which no leader serves counts for TTLs and locks: once, and never early. */

import { describe, expect, it } from 'vitest';

import { HIDDEN } from '../../../../src/features/redis/engine/batch/hidden-commands.ts';
import { decodeResults } from '../../../../src/features/redis/engine/batch/results.ts';
import { RENEWAL_GRACE_MS } from '../../../../src/core/base/limits.ts';
import { ReplicaWorld } from '../../../support/replica-world.ts';
import { DAY_MS, DowntimeWorld, expiring } from './downtime-world.ts';
import { batchOf, repliesOf } from '../../../features/redis/replica/redis-world.ts';

const HOUR_MS = 3_600_000;
/** The margin of a new leader, and the delay of a notice. */
const LATE_MS = 500;

/** A cluster with a key that lives for a week, whose remaining time shows what was counted. */
function started(options?: ConstructorParameters<typeof DowntimeWorld>[0]) {
  const cluster = new DowntimeWorld(options);
  const fromMs = cluster.nowMs;
  cluster.put('week', 7 * DAY_MS);
  /** By how much the key will outlive its TTL. */
  const lateMs = (): number =>
    (cluster.leftMs('week') ?? -Infinity) + cluster.nowMs - fromMs - 7 * DAY_MS;
  const expectOnTime = (uncountedMs = 0): void => {
    const ms = lateMs() - uncountedMs;
    expect(ms).toBeGreaterThanOrEqual(0);
    expect(ms).toBeLessThanOrEqual(LATE_MS);
  };
  return { cluster, world: cluster.world, lateMs, expectOnTime };
}

function redisGet(cluster: DowntimeWorld, key: string): string {
  const body = cluster.ask({ kind: 'redisRead', batch: batchOf([`GET ${key}`]) });
  if (body.kind !== 'redisPart') throw new Error(body.kind);
  return repliesOf(decodeResults(body.bytes))[0]!;
}

describe('an outage of all nodes', () => {
  it.each([
    { nodeCount: 1, reboots: false },
    { nodeCount: 1, reboots: true },
    { nodeCount: 3, reboots: false },
    { nodeCount: 5, reboots: true },
  ])('counts for keys and locks: %o', ({ nodeCount, reboots }) => {
    const { cluster, expectOnTime } = started({ nodeCount });
    cluster.put('token', 8_000);
    const ticket = cluster.acquire('lock', 10_000);
    cluster.outage(20_000, { reboots });
    expect(cluster.leftMs('token')).toBeUndefined();
    expect(cluster.isHeld(ticket)).toBe(false);
    expectOnTime();
  });

  it('is added before the first write, even if that arrives before the leader is elected', () => {
    const { cluster, world } = started();
    cluster.put('token', 8_000);
    cluster.outage(20_000);
    const ids = world.nodes.map((node) => {
      return node.write({ ...expiring('token', 1_000), condition: { kind: 'absent' } });
    });
    const { pid } = world.elect();
    world.until(() => world.node(pid).replies.has(ids[pid - 1]!));
    expect(world.node(pid).replies.get(ids[pid - 1]!)).toMatchObject({
      reply: { reply: { kind: 'stored' } },
    });
  });

  it('is added before the first write if the leader that found it dies at once', () => {
    const { cluster, world } = started();
    cluster.put('token', 8_000);
    cluster.outage(20_000);
    const first = world.nodes.find((node) => node.pid === cluster.pids.at(-1))!;
    const others = world.followers(first);
    // Its readings arrive, but not the entry with the time of the outage.
    const { post } = ReplicaWorld.prototype;
    world.post = (message) => {
      if (message.body.kind !== 'acceptDecide') post.call(world, message);
    };
    world.until(() => others.every(({ pid }) => cluster.host(pid).anchor!.reading.logMs > 10_000));
    expect(world.serving()).toBe(first);
    world.crash(first.pid);
    world.post = post;
    const write = { ...expiring('token', 1_000), condition: { kind: 'absent' } } as const;
    const ids = new Map(others.map((node) => [node, node.write(write)]));
    const next = world.elect();
    world.until(() => next.replies.has(ids.get(next)!));
    expect(next.replies.get(ids.get(next)!)).toMatchObject({
      reply: { reply: { kind: 'stored' } },
    });
  });

  it('is added before the first Redis read', () => {
    const { cluster } = started();
    cluster.put('token', 8_000);
    cluster.outage(20_000);
    expect(redisGet(cluster, 'token')).toBe('$-1');
  });

  it('ends thousands of keys before the first scan', () => {
    const { cluster } = started();
    for (let batch = 0; batch < 3; batch++) {
      const statements = Array.from({ length: 1_000 }, (_, i) => expiring(`k${batch}:${i}`, 6_000));
      cluster.write({ kind: 'transaction', checks: [], statements, onError: 'abort' });
    }
    cluster.outage(20_000);
    cluster.leftMs('week');
    expect(cluster.world.elect().stateMachine.store.keyCount).toBe(1);
  });

  it('counts once, however often it repeats and wherever the recovery crashes', () => {
    const { cluster, world, lateMs } = started();
    let crashCount = 0;
    for (let messageCount = 1; messageCount < 40; messageCount += 2) {
      cluster.outage(HOUR_MS, { reboots: true });
      // All messages after the first few are lost, as if the nodes had crashed there.
      const lastCount = world.posted.length + messageCount;
      const pairs = cluster.pids.flatMap((a) => cluster.pids.map((b) => [a, b] as const));
      world.onPosted = () => {
        if (world.posted.length >= lastCount) for (const [a, b] of pairs) world.silence(a, b);
      };
      world.until(() => world.posted.length >= lastCount);
      world.onPosted = () => undefined;
      cluster.outage(HOUR_MS, {
        meanwhile: () => pairs.forEach(([a, b]) => world.unsilence(a, b)),
      });
      crashCount += 2;
      expect(lateMs()).toBeGreaterThanOrEqual(0);
      expect(lateMs()).toBeLessThanOrEqual(crashCount * LATE_MS);
    }
  });

  it('counts if the last clock entry has reached only the old leader', () => {
    const { cluster, world, expectOnTime } = started();
    const leader = world.elect();
    for (const { pid } of world.followers(leader)) world.silence(leader.pid, pid);
    leader.write(expiring('undecided', 1_000));
    world.settle();
    const [other] = world.followers(leader);
    cluster.outage(HOUR_MS, {
      pids: [leader.pid, other!.pid],
      meanwhile: () => world.unsilence(leader.pid, other!.pid),
    });
    expectOnTime();
  });

  it('counts after a snapshot has replaced the last clock entry', () => {
    const { cluster, world, expectOnTime } = started({
      distances: { pointBytes: 1_000, keptBytes: 100 },
    });
    const clockIdx = world.elect().stateMachine.appliedIdx;
    for (let i = 0; i < 60; i++) {
      cluster.write({ kind: 'increment', key: 'n', by: 1n });
      world.tick();
    }
    cluster.run(2_000);
    expect(world.elect().stateMachine.lastClockEntry.endIdx).toBe(clockIdx);
    for (const node of world.nodes) expect(node.disk.state().snapshotIdx).toBeGreaterThan(clockIdx);
    cluster.outage(HOUR_MS, { reboots: true });
    expectOnTime();
  });

  it('counts after the members have changed', () => {
    const { cluster, world, expectOnTime } = started();
    const leader = world.elect();
    cluster.run(4_000);
    const members = [leader.pid, world.followers(leader)[0]!.pid].sort();
    leader.replica.reconfigure({ ends: 1, members, flexibleQuorum: undefined });
    world.until(() => leader.replica.configuration?.configurationId === 2);
    cluster.outage(HOUR_MS, { pids: members, reboots: true });
    expectOnTime();
  });

  it('counts if one node has missed the last leader, and another starts late', () => {
    const { cluster, world, lateMs } = started();
    const { pid: stale } = world.elect();
    world.crash(stale);
    cluster.put('token', 8_000);
    const [first, late] = cluster.pids.filter((pid) => pid !== stale);
    cluster.outage(HOUR_MS, { pids: [stale, first!] });
    cluster.run(2_000);
    world.restart(late!);
    expect(cluster.leftMs('token')).toBeUndefined();
    expect(lateMs()).toBeLessThanOrEqual(2 * LATE_MS);
  });

  it('does not count by a reading that a later leader has superseded', () => {
    const { cluster, world } = started();
    for (const pid of cluster.pids) cluster.host(pid).keepsWrites = false;
    // The old readings are ahead of the log from now on.
    cluster.loseTime(4_000);
    const fromMs = cluster.nowMs;
    cluster.put('token', 60_000);
    world.ticks(1);
    cluster.outage(10_000);
    expect(cluster.leftMs('token')! + cluster.nowMs - fromMs).toBeGreaterThanOrEqual(60_000);
  });
});

describe('hosts that stop one after another and return in the same order', () => {
  const MAX_LATE_MS = 5_400 + LATE_MS;

  it.each([
    { nodeCount: 3, reboots: false },
    { nodeCount: 3, reboots: true },
    { nodeCount: 5, reboots: true },
  ])('count the outage for keys and locks: %o', ({ nodeCount, reboots }) => {
    const { cluster, lateMs } = started({ nodeCount });
    const pids = cluster.stopLeaders();
    cluster.put('token', 12_000);
    const ticket = cluster.acquire('lock', 12_000);
    cluster.outage(20_000, { reboots, pids });
    expect(cluster.leftMs('token')).toBeUndefined();
    expect(cluster.isHeld(ticket)).toBe(false);
    expect(lateMs()).toBeGreaterThanOrEqual(0);
    expect(lateMs()).toBeLessThanOrEqual(MAX_LATE_MS + LATE_MS);
  });

  const ERRORS_MS = [-DAY_MS, -7_000, 0, 2_000, 7_000, 20_000, DAY_MS];
  const CASES = [0, 1, 4].flatMap((lossCount) => [0, 1].map((wrong) => ({ lossCount, wrong })));

  it.each(CASES)('keep both bounds of V14 with one wrong clock: %o', ({ lossCount, wrong }) => {
    for (const errorMs of ERRORS_MS) {
      const { cluster, lateMs } = started();
      const pids = cluster.stopLeaders();
      for (let i = 0; i < lossCount; i++) cluster.loseTime(3_000);
      // The clock entry that starts this TTL ends the validity of the first node's reading.
      cluster.put('new', DAY_MS);
      const lostMs = lateMs();
      expect(lostMs).toBeGreaterThanOrEqual(lossCount * 3_000);
      const meanwhile = () => void (cluster.host(pids[wrong]!).wallOffsetMs += errorMs);
      cluster.outage(HOUR_MS, { reboots: true, pids, meanwhile });
      const addedMs = lateMs() - lostMs;
      const earlyMs = wrong === 0 ? 0 : Math.min(errorMs, lostMs - 5_000, 2 * lostMs - errorMs);
      expect(-addedMs).toBeLessThanOrEqual(Math.max(0, earlyMs));
      expect(addedMs).toBeLessThanOrEqual(MAX_LATE_MS + 2 * Math.abs(errorMs));
    }
  });

  it('end no key early by a fast clock if the election found no TTL after a long time', () => {
    const cluster = new DowntimeWorld();
    cluster.run(60_000);
    const pids = cluster.stopLeaders();
    cluster.put('token', 30_000);
    const meanwhile = () => void (cluster.host(pids[1]!).wallOffsetMs += 40_000);
    cluster.outage(10_000, { reboots: true, pids, meanwhile });
    expect(cluster.leftMs('token')).toBeDefined();
  });
});

describe('a wrong wall clock', () => {
  it.each([1, 2, 3])('of node %i expires nothing early after a reboot', (pid) => {
    const { cluster, expectOnTime } = started();
    const meanwhile = () => void (cluster.host(pid).wallOffsetMs += 30 * DAY_MS);
    cluster.outage(HOUR_MS, { reboots: true, meanwhile });
    expectOnTime();
  });

  it('expires nothing if the only other node that starts knows nothing', () => {
    const { cluster, lateMs } = started();
    cluster.outage(HOUR_MS, {
      reboots: true,
      pids: [1, 2],
      meanwhile: () => {
        cluster.host(1).wallOffsetMs += 30 * DAY_MS;
        cluster.host(2).anchor = undefined;
      },
    });
    expect(lateMs()).toBeGreaterThanOrEqual(HOUR_MS);
  });

  it('has no effect without a reboot, even on a single node', () => {
    const { cluster, expectOnTime } = started({ nodeCount: 1 });
    cluster.outage(HOUR_MS, { meanwhile: () => void (cluster.host(1).wallOffsetMs += DAY_MS) });
    expectOnTime();
  });

  it('has no effect if it is set while the node runs', () => {
    const { cluster, expectOnTime } = started({ nodeCount: 1 });
    cluster.host(1).wallOffsetMs += 30 * DAY_MS;
    cluster.run(1_000);
    expectOnTime();
    cluster.outage(HOUR_MS, { reboots: true });
    expectOnTime();
  });
});

describe('a lost quorum', () => {
  it.each(['leader', 'follower'])('counts if only the %s survives', (role) => {
    const { cluster, world, expectOnTime } = started();
    cluster.put('token', 4_000);
    const ticket = cluster.acquire('lock', 4_000);
    const leader = world.elect();
    const survivor = role === 'leader' ? leader : world.followers(leader)[0]!;
    const others = cluster.pids.filter((pid) => pid !== survivor.pid);
    for (const pid of others) world.crash(pid);
    cluster.run(8_000);
    cluster.host(others[0]!).anchor = undefined;
    world.restart(others[0]!);
    expect(cluster.leftMs('token')).toBeUndefined();
    expect(cluster.isHeld(ticket)).toBe(false);
    expectOnTime();
  });
});

describe('a frozen node', () => {
  /** The node becomes a follower. Node 3 wins the next election, and node 1 loses it. */
  function following(pid: number) {
    const state = started();
    const { cluster, world } = state;
    cluster.run(600);
    world.elect().replica.handOver({ to: 2, timeoutMs: 1_000 }, () => undefined);
    cluster.run(600);
    expect(world.elect().pid).toBe(2);
    const resume = cluster.freeze(pid);
    return { ...state, resume };
  }

  it.each([
    { pid: 1, restartCount: 2, runMs: 1_000 },
    { pid: 3, restartCount: 2, runMs: 1_000 },
    { pid: 3, restartCount: 1, runMs: 7_000 },
  ])('hides no outage with the notices that waited for it: %o', ({ pid, restartCount, runMs }) => {
    const { cluster, world, resume, expectOnTime } = following(pid);
    cluster.run(runMs);
    const others = cluster.outageAround(pid, HOUR_MS);
    resume();
    for (const other of others.slice(0, restartCount)) world.restart(other);
    expectOnTime();
  });

  it('stores no such notice, so the outage also counts after its own restart', () => {
    const { cluster, resume, expectOnTime } = following(3);
    cluster.run(1_000);
    cluster.outageAround(3, HOUR_MS);
    resume();
    cluster.outage(1_000, { pids: [1, 3] });
    expectOnTime();
  });

  it.each([1, 3])('hides no outage if the host of node %i was suspended', (pid) => {
    const { cluster, world, resume, expectOnTime } = following(pid);
    cluster.run(1_000);
    const others = cluster.outageAround(pid, HOUR_MS);
    cluster.host(pid).aheadMs -= HOUR_MS;
    resume();
    for (const other of others) world.restart(other);
    expectOnTime();
  });

  it('hides no outage if it led, and wakes up in the belief that it still does', () => {
    const { cluster, world, expectOnTime } = started();
    const old = world.elect();
    const resume = cluster.freeze(old.pid);
    cluster.run(1_500);
    for (const node of world.followers(old)) node.write(expiring('token', 8_000));
    cluster.run(100);
    for (const other of cluster.outageAround(old.pid, HOUR_MS)) world.restart(other);
    resume();
    expectOnTime();
  });

  it('counts the time for which the reports of an outage waited for it', () => {
    const { cluster, world, expectOnTime } = started();
    cluster.outage(HOUR_MS);
    let resume: (() => void) | undefined;
    world.postRelay = (from, to, message) => {
      if (message.kind === 'clockReport' && to === 3) resume ??= cluster.freeze(to);
      ReplicaWorld.prototype.postRelay.call(world, from, to, message);
    };
    world.until(() => resume !== undefined);
    world.scheduler.advance(HOUR_MS);
    resume!();
    expectOnTime();
  });

  it('ends no key early if it leads on, although all its clocks stood still', () => {
    const { cluster, world } = started();
    const { pid } = world.elect();
    world.scheduler.advance(HOUR_MS);
    // A hypervisor that pauses a virtual machine can hide that time from it.
    cluster.host(pid).aheadMs -= HOUR_MS;
    cluster.host(pid).wallOffsetMs -= HOUR_MS;
    cluster.host(pid).bootedAtMs += HOUR_MS;
    cluster.put('token', 60_000);
    cluster.run(600);
    world.crash(pid);
    world.scheduler.advance(10_000);
    expect(cluster.leftMs('token')).toBeGreaterThan(48_000);
  });
});

describe("a follower whose leader's notices seem late (V17)", () => {
  it.each([
    { lost: 'clockQuery', lossMs: 600 },
    { lost: 'clockReport', lossMs: 600 },
    { lost: 'clockQuery', lossMs: 3_000 },
  ])('can confirm an outage two notices after its link has healed: %o', ({ lost, lossMs }) => {
    const { cluster, world } = started({ nodeCount: 2 });
    cluster.run(600);
    const { postRelay } = ReplicaWorld.prototype;
    let hasAnnounced = false;
    world.postRelay = (from, to, message) => {
      hasAnnounced ||= message.kind === 'clockNotice';
      if (!hasAnnounced || message.kind !== lost) postRelay.call(world, from, to, message);
    };
    // The next leader's notices seem late.
    cluster.uncountedOutage(3_000);
    cluster.put('token', 60_000);
    cluster.run(lossMs);
    world.postRelay = postRelay;
    cluster.run(1_100);
    cluster.outage(HOUR_MS);
    expect(cluster.leftMs('token')).toBeUndefined();
  });

  /** Node 1 has sent two queries to its leader, and their reports are still on their way. */
  function awaitingReports() {
    const { cluster, world } = started({ nodeCount: 2 });
    cluster.run(600);
    const { postRelay } = ReplicaWorld.prototype;
    const reports: (() => void)[] = [];
    world.postRelay = (from, to, message) => {
      const post = (): void => postRelay.call(world, from, to, message);
      if (message.kind === 'clockReport' && to === 1 && message.reading?.isLive) reports.push(post);
      else post();
    };
    cluster.uncountedOutage(3_000);
    cluster.put('token', 60_000);
    world.until(() => reports.length === 2);
    world.postRelay = postRelay;
    return { cluster, world, reports };
  }

  it.each(['frozen', 'suspended'])('hides no outage if it is %s between two reports', (how) => {
    const { cluster, world, reports } = awaitingReports();
    reports[0]!();
    world.settle();
    const resume = cluster.freeze(1);
    // A notice that has waited causes a new query, and the second report arrives just after that.
    const { message } = world.relayed.findLast((sent) => sent.message.kind === 'clockNotice')!;
    world.postRelay(2, 1, message);
    reports[1]!();
    world.settle();
    cluster.outageAround(1, HOUR_MS);
    if (how === 'suspended') cluster.host(1).aheadMs -= HOUR_MS;
    resume();
    world.restart(2);
    expect(cluster.leftMs('token')).toBeUndefined();
  });

  it('sends one query for all the notices that waited for it', () => {
    const { cluster, world } = started();
    cluster.run(600);
    const { pid } = world.followers(world.elect())[0]!;
    const resume = cluster.freeze(pid);
    cluster.run(10_000);
    world.relayed.length = 0;
    resume();
    expect(world.relayed.filter(({ message }) => message.kind === 'clockQuery')).toHaveLength(1);
  });
});

describe('a suspension', () => {
  it.each([1, 2, 3, 5])('of all %i hosts counts before the first read', (nodeCount) => {
    const { cluster, expectOnTime } = started({ nodeCount });
    cluster.put('session', HOUR_MS);
    const ticket = cluster.acquire('lock', 10_000);
    cluster.suspend(8 * HOUR_MS);
    expect(redisGet(cluster, 'session')).toBe('$-1');
    expect(cluster.isHeld(ticket)).toBe(false);
    expectOnTime();
  });

  it.each([
    { leads: true, followerCount: 0 },
    { leads: true, followerCount: 1 },
    { leads: false, followerCount: 1 },
    { leads: false, followerCount: 2 },
  ])('of some hosts counts once: %o', ({ leads, followerCount }) => {
    const { cluster, world, expectOnTime } = started();
    const leader = world.elect();
    const sleepers = [
      ...(leads ? [leader] : []),
      ...world.followers(leader).slice(0, followerCount),
    ];
    cluster.suspend(
      10_000,
      sleepers.map(({ pid }) => pid),
    );
    expectOnTime();
  });

  it('counts if the other nodes were down meanwhile', () => {
    const { cluster, world, expectOnTime } = started();
    const { pid } = world.elect();
    const others = cluster.outageAround(pid, HOUR_MS);
    cluster.host(pid).aheadMs -= HOUR_MS;
    for (const other of others) world.restart(other);
    expectOnTime();
  });

  it('counts each time, also if the hosts wake only for a moment', () => {
    const { cluster, lateMs } = started();
    for (const awakeMs of [0, 10, 200, 400, 600, 800, 1_500]) {
      cluster.suspend(HOUR_MS);
      cluster.run(awakeMs);
    }
    expect(lateMs()).toBeGreaterThanOrEqual(0);
    expect(lateMs()).toBeLessThanOrEqual(7 * LATE_MS);
  });

  it.each([500, 3_000, HOUR_MS])('of %i ms shortens no TTL that is set after it', (ms) => {
    const { cluster } = started();
    cluster.suspend(ms);
    const fromMs = cluster.nowMs;
    cluster.put('token', 60_000);
    cluster.outage(10_000);
    expect(cluster.leftMs('token')! + cluster.nowMs - fromMs).toBeGreaterThanOrEqual(60_000);
  });

  it.each([-DAY_MS, DAY_MS])('has its length although the wall clock is set by %i ms', (ms) => {
    const { cluster, expectOnTime } = started({ nodeCount: 1 });
    cluster.host(1).wallOffsetMs += ms;
    cluster.suspend(HOUR_MS);
    expectOnTime();
  });

  it("that only the leader's wall clock and uptime claim ends no key", () => {
    const { cluster, world, expectOnTime } = started();
    const host = cluster.host(world.elect().pid);
    host.wallOffsetMs += DAY_MS;
    host.bootedAtMs -= DAY_MS;
    expectOnTime();
  });

  it.each([
    { wallMs: DAY_MS, uptimeMs: 0 },
    { wallMs: -DAY_MS, uptimeMs: 0 },
    { wallMs: 0, uptimeMs: DAY_MS },
    { wallMs: 0, uptimeMs: -1_000 },
  ])('is not assumed if only one clock jumps: %o', ({ wallMs, uptimeMs }) => {
    const { cluster, world, expectOnTime } = started({ nodeCount: 1 });
    cluster.run(1_000);
    const ballot = world.elect().omniPaxos.getPromise();
    cluster.host(1).wallOffsetMs += wallMs;
    cluster.host(1).bootedAtMs -= uptimeMs;
    cluster.run(1_000);
    expectOnTime();
    expect(world.elect().omniPaxos.getPromise()).toEqual(ballot);
  });
});

it.each([1, 2, 3])('a fast monotonic clock on node %i ends no key early', (pid) => {
  const { cluster, world, expectOnTime } = started({ nodeCount: 4 });
  world.crash(4);
  world.scheduler.advance(HOUR_MS);
  cluster.host(pid).aheadMs += 0.04 * HOUR_MS;
  expectOnTime();
});

describe('an ordinary election', () => {
  it('costs no lock', () => {
    const { cluster, world } = started();
    const ticket = cluster.acquire('lock', 1_000);
    const leader = world.elect();
    for (const { pid } of world.followers(leader)) world.silence(leader.pid, pid);
    const fromMs = cluster.nowMs;
    world.until(() => world.followers(leader).some((node) => node.omniPaxos.status().isServing));
    world.crash(leader.pid);
    cluster.run(500);
    expect(cluster.nowMs - fromMs).toBeGreaterThan(1_000);
    expect(cluster.isHeld(ticket)).toBe(true);
  });

  it('does not wait for the clocks of other nodes', () => {
    const electionMs = (losesReports: boolean): number => {
      const { cluster, world } = started();
      world.postRelay = (from, to, message) => {
        if (losesReports && message.kind === 'clockReport') return;
        ReplicaWorld.prototype.postRelay.call(world, from, to, message);
      };
      const fromMs = cluster.nowMs;
      world.crash(world.elect().pid);
      cluster.leftMs('week');
      return cluster.nowMs - fromMs;
    };
    expect(electionMs(true)).toBe(electionMs(false));
  });

  it.each([4_500, 9_000])('counts if the last clock entry is %i ms old', (ms) => {
    const { cluster, world, expectOnTime } = started();
    cluster.run(ms);
    world.crash(world.elect().pid);
    expectOnTime();
  });

  it('is the only occasion on which a node with steady clocks stores an anchor', () => {
    const { cluster } = started();
    const counts = () => cluster.pids.map((pid) => cluster.host(pid).saveCount);
    const before = counts();
    for (let i = 0; i < 10; i++) {
      cluster.put(`k${i}`, 100);
      cluster.run(300);
    }
    expect(counts()).toEqual(before);
  });
});

describe('time that a leader loses', () => {
  function stalled(ms = 30_000) {
    const state = started();
    const { cluster, world } = state;
    cluster.put('token', 8_000);
    const ticket = cluster.acquire('lock', 10_000);
    const leader = world.elect();
    world.scheduler.advance(ms);
    return { ...state, ticket, leader };
  }

  it('is added at once if no lock is at stake', () => {
    const { cluster, world, expectOnTime } = started();
    cluster.put('token', 8_000);
    world.scheduler.advance(30_000);
    const fromMs = cluster.nowMs;
    expect(cluster.leftMs('token')).toBeUndefined();
    expect(cluster.nowMs).toBe(fromMs);
    expectOnTime();
  });

  it.each([0, 1_500])('ends no lock whose renewal arrives %i ms later', (delayMs) => {
    const { cluster, ticket, leader, expectOnTime } = stalled();
    cluster.run(delayMs);
    cluster.write({ kind: 'renew', tickets: [ticket] });
    cluster.run(10);
    expect(leader.stateMachine.store.get('token')).toBeUndefined();
    cluster.run(9_900);
    expect(cluster.isHeld(ticket)).toBe(true);
    expectOnTime();
  });

  it('ends no lock that falls due just after the stall', () => {
    const { cluster, ticket } = stalled(9_900);
    cluster.run(1_000);
    expect(cluster.isHeld(ticket)).toBe(true);
  });

  it('ends no lock if stalls follow each other', () => {
    const { cluster, world, ticket } = stalled();
    for (let i = 0; i < 5; i++) {
      world.tick();
      world.scheduler.advance(30_000);
    }
    cluster.run(1_000);
    expect(cluster.isHeld(ticket)).toBe(true);
  });

  it("ends a dead holder's lock after the grace, and no read returns an overdue key meanwhile", () => {
    const { cluster, world, ticket } = stalled();
    const fromMs = cluster.nowMs;
    expect(cluster.leftMs('token')).toBeUndefined();
    world.until(() => !cluster.isHeld(ticket));
    expect(cluster.nowMs - fromMs).toBeLessThanOrEqual(RENEWAL_GRACE_MS + 20);
  });

  it('does not cut short a TTL that is set during the grace', () => {
    const { cluster } = stalled();
    cluster.put('new', 5_000);
    cluster.run(4_990);
    expect(cluster.leftMs('new')).toBeDefined();
  });

  it('to a full disk counts, but ends no lock before renewals are accepted again', () => {
    const { cluster, world, expectOnTime } = started();
    const ticket = cluster.acquire('lock', 1_000);
    world.elect().diskRoom = 'none';
    cluster.run(4_000);
    world.elect().diskRoom = 'enough';
    cluster.run(500);
    expect(cluster.isHeld(ticket)).toBe(true);
    expectOnTime();
  });

  it("ends no record of a gateway's subscribers that is about to be renewed", () => {
    const { cluster, world } = started();
    const leader = world.elect();
    const registered = leader.register(1);
    world.settle();
    const body = leader.replies.get(registered);
    if (body?.kind !== 'executed' || body.reply.kind !== 'registered')
      throw new Error('no session');
    const { sessionId } = body.reply;
    let sequence = 0;
    const send = (line: string): string => {
      const id = leader.request(sessionId, ++sequence, { kind: 'redis', batch: batchOf([line]) });
      world.until(() => leader.replies.has(id));
      const answer = leader.replies.get(id);
      const done = answer?.kind === 'executed' && answer.reply.kind === 'executed';
      if (!done || answer.reply.reply.kind !== 'redisResults') throw new Error('no results');
      return repliesOf(decodeResults(answer.reply.reply.results))[0]!;
    };
    send(`${HIDDEN.recordSubscribers.name} g 15000 replace channel news 2`);
    world.scheduler.advance(30_000);
    cluster.run(500);
    expect(send('PUBLISH news hello')).toBe(':2');
    cluster.run(RENEWAL_GRACE_MS);
    expect(send('PUBLISH news hello')).toBe(':0');
  });
});
