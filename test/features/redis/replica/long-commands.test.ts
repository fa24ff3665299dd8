/** Long Redis commands: their budget, their effect on elections, and the order of their users. */

import { describe, expect, it } from 'vitest';

import { DEFAULT_REDIS_WORK_LIMIT, REDIS_CEILING_MS } from '../../../../src/core/base/limits.ts';
import { HIDDEN } from '../../../../src/features/redis/engine/batch/hidden-commands.ts';
import { unitOf } from '../engine/local-redis.ts';
import { increment } from '../../../support/replica-world.ts';
import { costly, CostlyWorld, type Cost } from './costly-world.ts';
import { batchOf, repliesOf } from './redis-world.ts';

const LIMIT = DEFAULT_REDIS_WORK_LIMIT;
const LONG: Cost = { work: LIMIT / 10, ms: 100 };
const BACKLOG: Cost = { work: 2 * LIMIT, ms: 12_000, makesProgress: true };
const ENDLESS: Cost = { work: 100 * LIMIT, ms: 1_000_000 };

const replyOf = (world: CostlyWorld, cost: Cost) => repliesOf(world.write(costly('done', cost)))[0];
const leadersOf = (world: CostlyWorld) =>
  world.nodes.map(({ omniPaxos }) => omniPaxos.getCurrentLeader()?.ballot);

describe('the budget of a command (G13)', () => {
  it('grows with its progress, and little of its work is done twice', () => {
    const world = new CostlyWorld();
    expect(replyOf(world, BACKLOG)).toContain('done');
    expect(world.usedWork).toBeLessThan(BACKLOG.work + LIMIT / 3);
    expect(world.notices).toEqual([5_000, 0, REDIS_CEILING_MS + 5_000, 0]);
  });

  it('covers a built-in command that changes nothing, after a longer notice (G43)', () => {
    const world = new CostlyWorld();
    expect(replyOf(world, { work: 3 * LIMIT, isBuiltIn: true })).toContain('done');
    expect(Math.max(...world.notices)).toBeGreaterThan(REDIS_CEILING_MS);
  });

  it('does not grow for a loop that changes nothing, which costs its user no later progress', () => {
    const world = new CostlyWorld();
    expect(replyOf(world, { ...ENDLESS, ms: 100_000 })).toMatch(
      /changes little or nothing.*work_limit/,
    );
    expect(world.usedWork).toBeLessThan(1.1 * LIMIT);
    expect(replyOf(world, BACKLOG)).toContain('done');
  });

  it('ends at the ceiling, which is then lower for that user alone, and for one minute', () => {
    const world = new CostlyWorld();
    const user = world.addUser('shop');
    expect(replyOf(world, { ...ENDLESS, makesProgress: true, user })).toContain('within 28 s');
    expect(repliesOf(world.read(['EXISTS progress']))).toEqual([':0']);
    expect(replyOf(world, { ...BACKLOG, ms: 0 })).toContain('done');
    world.scheduler.advance(50_000);
    expect(replyOf(world, { ...BACKLOG, ms: 0, user })).toContain('for a minute');
    world.scheduler.advance(10_000);
    expect(replyOf(world, { ...BACKLOG, ms: 0, user })).toContain('done');
  });

  it('is a hard limit if work_limit is below the default', () => {
    const world = new CostlyWorld({ workLimit: LIMIT / 10 });
    expect(replyOf(world, BACKLOG)).toContain('work_limit');
  });

  it('has less memory on a small heap, and its error says so', () => {
    const world = new CostlyWorld();
    const script = unitOf([['EVAL', "return #string.rep('x', 4e6)", '0']]);
    expect(repliesOf(world.write(script))).toEqual([':4000000']);
    world.leader.memoryBudget = { heapBytes: 2e6, totalBytes: Infinity };
    expect(repliesOf(world.write(script))[0]).toMatch(/heap.*max-old-space-size/);
  });
});

describe('a busy notice (G27)', () => {
  function failoverMs(world: CostlyWorld): number {
    const { leader, scheduler } = world;
    const fromMs = scheduler.nowMs();
    const isReplaced = () => world.followers(leader).some((it) => it.omniPaxos.status().isServing);
    while (!isReplaced() && scheduler.nowMs() - fromMs < 5_000) world.freeze(leader, 1);
    return scheduler.nowMs() - fromMs;
  }

  it.each<[string, Cost]>([
    ['a script on a slow machine', { work: 0.9 * LIMIT, ms: 9_000 }],
    ['a built-in command', { work: LIMIT / 2, ms: 6_000, isBuiltIn: true, stepWork: LIMIT / 2 }],
  ])('covers each attempt of %s that is slower than its charges assume', (_, cost) => {
    const world = new CostlyWorld();
    expect(replyOf(world, cost)).toContain('done');
    expect(world.overrunMs).toBe(0);
  });

  it('does not delay a failover once its command has ended', () => {
    const world = new CostlyWorld();
    for (let count = 0; count < 20; count++) world.write(costly('script', LONG));
    // The silence can begin at any point of a heartbeat round, which lasts 300 ms.
    expect(failoverMs(world)).toBeLessThanOrEqual(failoverMs(new CostlyWorld()) + 300);
  });

  it('keeps the leader and the watches of its followers through a silence of 25 s', () => {
    const world = new CostlyWorld();
    const { leader } = world;
    world.ticks(60);
    const [before, follower] = [leadersOf(world), world.followers(leader)[0]!];
    const id = world.start(costly('drain', BACKLOG));
    world.until(() => world.notices.some((forMs) => forMs > 25_000));
    const poll = world.poll(follower, follower.stateMachine.appliedIdx);
    world.freeze(leader, 2_500);
    expect(world.answer(follower, poll).kind).toBe('changes');
    expect(repliesOf(world.results(leader, id))[0]).toContain('drain');
    world.ticks(90);
    expect(leadersOf(world)).toEqual(before);
  });

  it('keeps the leader from missing its quorum in the round of its own command', () => {
    const world = new CostlyWorld();
    const { leader } = world;
    const pids = world.followers(leader).map(({ pid }) => pid);
    world.ticks(60);
    const isHeartbeat = ({ from, body }: (typeof world.posted)[number]) =>
      from === leader.pid && body.kind === 'heartbeatRequest';
    const session = world.newSession();
    // The replies to the heartbeats of one round are as late as if the command had held them up.
    for (const pid of pids) world.silence(pid, leader.pid);
    const count = world.posted.filter(isHeartbeat).length;
    world.until(() => world.posted.filter(isHeartbeat).length > count);
    for (const pid of pids) world.unsilence(pid, leader.pid);
    world.results(leader, world.send(leader, session, 1, costly('script', LONG)));
    for (let tick = 0; tick < 60; tick++) {
      world.tick();
      expect(leader.omniPaxos.refusal(0)).toBeUndefined();
    }
  });

  it('lets a leader with a stalled disk hand over under a steady stream of commands', () => {
    const world = new CostlyWorld();
    const { leader, scheduler } = world;
    const sessions = Array.from({ length: 100 }, () => world.newSession());
    leader.disk.isFast = false;
    const fromMs = scheduler.nowMs();
    const script = costly('script', { work: LONG.work });
    for (const session of sessions) world.send(leader, session, 1, script);
    world.until(() => world.followers(leader).some((it) => it.omniPaxos.status().isServing));
    expect(world.finished.length).toBeGreaterThan(10);
    expect(scheduler.nowMs() - fromMs).toBeLessThan(1_600);
  });
});

describe('the order of users (G28)', () => {
  /** Starts eight long commands of a new user at once. */
  function flood(world: CostlyWorld, cost: Cost): void {
    const { leader } = world;
    const unit = costly('flood', { ...cost, user: world.addUser('greedy') });
    for (const session of Array.from({ length: 8 }, () => world.newSession())) {
      if (cost.isRead === true) leader.ask({ kind: 'redisRead', batch: batchOf([unit]) });
      else world.send(leader, session, 1, unit);
    }
    world.until(() => world.finished.length === 1);
  }

  it.each([false, true])('puts short requests before the next long one (read: %s)', (isRead) => {
    const world = new CostlyWorld();
    const { leader } = world;
    const [first, second] = [world.newSession(), world.newSession()];
    flood(world, { ...LONG, isRead });
    const ids = [
      leader.write(increment('n')),
      leader.get('n'),
      world.send(leader, first, 1, 'SET a 1'),
      world.send(leader, second, 1, `${HIDDEN.announceGateway.name} group address 1000`),
      leader.ask({ kind: 'redisRead', batch: batchOf(['GET a']) }),
    ];
    const kinds = ids.map((id) => world.answer(leader, id).kind);
    expect(kinds).toEqual(['executed', 'value', 'executed', 'executed', 'redisPart']);
    expect(world.finished).toHaveLength(1);
  });

  it.each([
    [false, false],
    [false, true],
    [true, false],
    [true, true],
  ])('gives the next long turn to the user with less work (reads: %s, %s)', (floods, isRead) => {
    const world = new CostlyWorld();
    const session = world.newSession();
    flood(world, { ...LONG, isRead: floods });
    const unit = costly('modest', { ...LONG, isRead });
    if (isRead) world.leader.ask({ kind: 'redisRead', batch: batchOf([unit]) });
    else world.send(world.leader, session, 1, unit);
    world.until(() => world.finished.length === 9);
    expect(world.finished.indexOf('modest')).toBe(1);
  });

  it('does not count long commands towards the deadline of a request that waits', () => {
    const world = new CostlyWorld();
    const { leader } = world;
    const sessions = [world.newSession(), world.newSession()];
    const batch = batchOf([costly('slow', { work: LONG.work, ms: 4_000 })]);
    const ids = sessions.map((id) => leader.request(id, 1, { kind: 'redis', batch }, 4_000));
    for (const id of ids) expect(repliesOf(world.results(leader, id))[0]).toContain('slow');
  });
});

describe('large answers (G29)', () => {
  const VALUE = 'x'.repeat(600_000);

  /** The node has memory for one open answer. */
  function setUp() {
    const world = new CostlyWorld({}, 1);
    const { leader } = world;
    world.write(`RPUSH pages ${VALUE} ${VALUE}`);
    world.write(`SET page ${VALUE}`);
    const heapBytes = leader.stateMachine.memoryUse.heapBytes + 1_000_000;
    const tighten = () => (leader.memoryBudget = { heapBytes, totalBytes: Infinity });
    const ask = (line: string, deadlineMs?: number) =>
      leader.ask({ kind: 'redisRead', batch: batchOf([line]) }, deadlineMs);
    const partOf = (id: number) => {
      const body = world.answer(leader, id);
      if (body.kind !== 'redisPart') throw new Error(JSON.stringify(body));
      return body;
    };
    /** Fetches the rest of an answer, and returns the size of the whole. */
    const finish = (id: number, partMs = 0): number => {
      const { bytes, nextId } = partOf(id);
      if (nextId === 0) return bytes.length;
      world.scheduler.advance(partMs);
      world.ticks(5);
      return bytes.length + finish(leader.ask({ kind: 'redisMore', id: nextId }), partMs);
    };
    return { world, leader, tighten, ask, partOf, finish };
  }

  it('wait for memory instead of displacing each other, and small reads pass them', () => {
    const { world, leader, tighten, ask, partOf, finish } = setUp();
    tighten();
    const [first, second] = [ask('LRANGE pages 0 -1'), ask('LRANGE pages 0 -1')];
    expect(partOf(ask('LLEN pages')).nextId).toBe(0);
    world.ticks(20);
    expect(leader.replies.has(second)).toBe(false);
    for (const id of [first, second]) expect(finish(id)).toBeGreaterThan(2 * VALUE.length);
  });

  it('have their sender ask again if its deadline is too near', () => {
    const { tighten, ask, partOf } = setUp();
    tighten();
    partOf(ask('LRANGE pages 0 -1'));
    expect(partOf(ask('GET page', 500)).busyMs).toBeGreaterThan(0);
  });

  it('stay open while their gateway fetches an older one, and no longer', () => {
    const { leader, world, ask, partOf, finish } = setUp();
    const [abandoned, first, second] = [ask('GET page'), ask('GET page'), ask('GET page')];
    for (const id of [first, second]) expect(finish(id, 4_000)).toBeGreaterThan(VALUE.length);
    const more = leader.ask({ kind: 'redisMore', id: partOf(abandoned).nextId });
    expect(world.answer(leader, more)).toMatchObject({ code: 'OMNIKV_HISTORY_GONE' });
  });

  it('have the same bytes as small ones', () => {
    const { world } = setUp();
    const bulk = `$${VALUE.length}\r\n${VALUE}`;
    expect(repliesOf(world.read(['GET page']))).toEqual([bulk]);
    expect(repliesOf(world.read(['MGET page none page']))).toEqual([
      `*3\r\n${bulk}\r\n$-1\r\n${bulk}`,
    ]);
    world.write(`HSET hash field ${VALUE}`);
    expect(repliesOf(world.read([unitOf([['HGETALL', 'hash']], { protocol: 3 })]))).toEqual([
      `%1\r\n$5\r\nfield\r\n${bulk}`,
    ]);
  });
});
