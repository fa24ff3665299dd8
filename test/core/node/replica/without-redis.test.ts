import { describe, expect, it } from 'vitest';

import { RENEWAL_GRACE_MS } from '../../../../src/core/base/limits.ts';
import { MAX_EXPIRED_PER_ENTRY } from '../../../../src/core/store/kv/model/format-constants.ts';
import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import { MachineApplication } from '../../../../src/features/machine/state/application/machine-application.ts';
import { bank } from '../../../features/machine/state/machines.ts';
import { batchOf } from '../../../features/redis/replica/redis-world.ts';
import { put, ReplicaWorld, type ReplicaNode } from '../../../support/replica-world.ts';
import { DowntimeWorld, expiring, scanOf } from './downtime-world.ts';

/** Sends one request for each of the port's queues, and returns the responses. */
function askRedis(world: ReplicaWorld) {
  const leader = world.elect();
  const batch = batchOf(['GET a']);
  const ids = [
    leader.request(1, 1, { kind: 'redis', batch }),
    leader.ask({ kind: 'redisRead', batch }),
    leader.ask({
      kind: 'redisEvents',
      since: 0,
      waitMs: 5_000,
      wantsKeys: true,
      wantsMessages: true,
    }),
  ];
  return ids.map((id) => answer(world, leader, id));
}

function answer(world: ReplicaWorld, node: ReplicaNode, id: number) {
  world.until(() => node.replies.has(id));
  return node.replies.get(id)!;
}

describe('a replica without the Redis port', () => {
  it('rejects Redis requests, and goes on', () => {
    const cluster = new DowntimeWorld({ hasRedis: false });
    for (const body of askRedis(cluster.world)) {
      expect(body).toMatchObject({ kind: 'refused', code: 'OMNIKV_USAGE' });
      expect(body).toHaveProperty('message', expect.stringContaining('without Redis'));
    }
    cluster.put('token', 1_000);
    expect(cluster.leftMs('token')).toBeGreaterThan(900);
  });

  it("names the reason if it runs a user's machine", () => {
    const world = new ReplicaWorld(1, undefined, {}, () => ({
      stateMachine: new KvStateMachine(undefined, new MachineApplication(bank)),
    }));
    for (const body of askRedis(world))
      expect(body).toMatchObject({ kind: 'refused', code: 'OMNIKV_WRONG_MACHINE' });
  });

  it('applies the Redis commands that another leader has executed', () => {
    const world = new ReplicaWorld(
      3,
      undefined,
      { partBytes: 64 },
      (pid) => (pid === 2 ? { redis: undefined } : {}),
      [9],
    );
    const leader = world.elect();
    const registered = answer(world, leader, leader.register(1));
    if (registered.kind !== 'executed' || registered.reply.kind !== 'registered')
      throw new Error(registered.kind);
    const { sessionId } = registered.reply;
    ['SET a 1', 'FLUSHDB', `RPUSH jobs ${'x'.repeat(500)}`, 'SET b 2'].forEach((line, at) => {
      const batch = batchOf([line]);
      answer(world, leader, leader.request(sessionId, at + 1, { kind: 'redis', batch }));
    });
    world.ticks(10);
    const { stateMachine } = world.node(2);
    expect(stateMachine.store.redis.keyCount).toBe(1);
    expect(stateMachine.store.keyCount).toBe(1);
    expect(stateMachine.digest()).toEqual(leader.stateMachine.digest());
  });

  it('answers a watch', () => {
    const { world } = new DowntimeWorld({ hasRedis: false });
    const leader = world.elect();
    const selector = { key: 'a', isPrefix: false };
    const id = leader.ask({
      kind: 'watch',
      selector,
      since: leader.replica.appliedIdx,
      waitMs: 5_000,
    });
    const fromMs = world.scheduler.nowMs();
    leader.write(put('a', 1n));
    expect(answer(world, leader, id)).toMatchObject({ kind: 'changes' });
    expect(world.scheduler.nowMs()).toBe(fromMs);
  });

  it('shows no key of a backlog that needs several clock entries', () => {
    const cluster = new DowntimeWorld({ hasRedis: false });
    const leader = cluster.world.elect();
    for (let i = 0; i < 6 * MAX_EXPIRED_PER_ENTRY; i++) leader.write(expiring(`k${i}`, 1_000));
    cluster.run(100);
    cluster.world.scheduler.advance(2_000);
    expect(cluster.ask(scanOf('k'))).toMatchObject({ kind: 'items', items: [] });
  });

  it('holds a read of an overdue key until the grace of a lock has ended', () => {
    const cluster = new DowntimeWorld({ hasRedis: false });
    const ticket = cluster.acquire('job', 10_000);
    cluster.put('token', 10_000);
    cluster.world.scheduler.advance(30_000);
    const fromMs = cluster.nowMs;
    expect(cluster.leftMs('token')).toBeUndefined();
    expect(cluster.nowMs - fromMs).toBeGreaterThan(RENEWAL_GRACE_MS - 20);
    expect(cluster.nowMs - fromMs).toBeLessThanOrEqual(RENEWAL_GRACE_MS + 20);
    expect(cluster.isHeld(ticket)).toBe(false);
  });
});
