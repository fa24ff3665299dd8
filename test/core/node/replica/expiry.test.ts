/** Log time on replicas in virtual time: late, never early. */

import { describe, expect, it } from 'vitest';

import type { Operation } from '../../../../src/core/store/kv/operations/index.ts';
import { ReplicaWorld, type ReplicaNode } from '../../../support/replica-world.ts';

const expiring = (key: string, ttlMs: number) =>
  ({ kind: 'put', key, value: { kind: 'u64', value: 1n }, condition: undefined, ttlMs }) as const;

function started() {
  const world = new ReplicaWorld(3);
  const leader = world.elect();
  const write = (operation: Operation, node: ReplicaNode = world.elect()) => {
    const id = node.write(operation);
    world.until(() => node.replies.has(id));
    return node.replies.get(id);
  };
  write({ kind: 'setQuota', quotaBytes: undefined });
  const exists = (key: string) => world.elect().stateMachine.store.get(key) !== undefined;
  /** How long the key lives from now on. */
  const lifeMs = (key: string) => {
    const fromMs = world.scheduler.nowMs();
    world.until(() => !exists(key), 10_000);
    return world.scheduler.nowMs() - fromMs;
  };
  return { world, leader, write, exists, lifeMs };
}

describe('a key with a TTL', () => {
  it('expires within a tick after its TTL, also after a quiet minute', () => {
    const { world, write, lifeMs } = started();
    write(expiring('other', 1_000_000));
    world.ticks(6_000);
    write(expiring('k', 500));
    expect(lifeMs('k')).toBe(510);
  });

  it('is gone for a read or a write that arrives between its deadline and the next tick', () => {
    const { world, leader, write } = started();
    write(expiring('read', 3));
    write(expiring('written', 7));
    world.scheduler.advance(4);
    const read = leader.get('read');
    world.settle();
    expect(leader.replies.get(read)).toMatchObject({ kind: 'value', found: undefined });
    world.scheduler.advance(4);
    const reply = write({ ...expiring('written', 100), condition: { kind: 'absent' } });
    expect(reply).toMatchObject({ reply: { reply: { kind: 'stored' } } });
  });

  it('shows its remaining time by the clock of the leader, not by the last clock entry', () => {
    const { world, leader, write } = started();
    write(expiring('k', 60_000));
    world.ticks(100);
    const id = leader.ask({
      kind: 'getMany',
      keys: ['k', 'none'],
      consistency: 'linearizable',
      omitsValues: false,
    });
    world.settle();
    expect(leader.replies.get(id)).toMatchObject({ found: [{ ttlMs: 59_000 }, undefined] });
  });

  it('does not age while all processes are paused', () => {
    const { world, write, lifeMs } = started();
    write(expiring('k', 1_000));
    world.scheduler.advance(60_000);
    expect(lifeMs('k')).toBeGreaterThanOrEqual(900);
  });

  it('does not age while no node leads', () => {
    const { world, write, lifeMs } = started();
    write(expiring('k', 3_000));
    for (const { pid } of world.nodes) world.isolate(pid);
    world.ticks(1_000);
    world.mend();
    world.elect();
    expect(lifeMs('k')).toBeGreaterThanOrEqual(2_000);
  });

  it('does not age while the leader has no space for renewals', () => {
    const { world, leader, write, exists } = started();
    write(expiring('k', 200));
    leader.diskRoom = 'none';
    world.ticks(100);
    expect(exists('k')).toBe(true);
  });

  it('can be renewed from the disk reserve', () => {
    const { leader, write } = started();
    write(expiring('k', 200));
    leader.diskRoom = 'forDeletes';
    const reply = write({ kind: 'touch', key: 'k', ttlMs: 500, condition: undefined });
    expect(reply).toMatchObject({ reply: { reply: { kind: 'touched', exists: true } } });
  });

  it('still expires if the leader changes again and again', () => {
    const { world, write, exists } = started();
    write(expiring('k', 2_000));
    for (let round = 0; round < 12 && exists('k'); round++) {
      const { pid } = world.elect();
      world.ticks(60);
      world.crash(pid);
      world.elect();
      world.restart(pid);
    }
    expect(exists('k')).toBe(false);
  });

  it('is not cut short by time that an earlier leadership never recorded', () => {
    const { world, leader, write, lifeMs } = started();
    const handOver = (to: ReplicaNode) => {
      world.elect().replica.handOver({ to: to.pid, timeoutMs: 1_000 }, () => undefined);
      world.until(() => world.serving() === to);
    };
    write(expiring('other', 1_000_000));
    world.ticks(900);
    handOver(world.followers(leader)[0]!);
    write(expiring('k', 2_000));
    handOver(leader);
    expect(lifeMs('k')).toBeGreaterThanOrEqual(1_900);
  });

  it('expires with thousands of others without waiting for a tick between entries', () => {
    const { world, leader, write } = started();
    for (let batch = 0; batch < 5; batch++) {
      const statements = Array.from({ length: 1_000 }, (_, i) => expiring(`k${batch}:${i}`, 50));
      write({ kind: 'transaction', checks: [], statements, onError: 'abort' });
    }
    world.ticks(6);
    expect(leader.stateMachine.store.keyCount).toBe(0);
  });

  it('leaves an idle cluster that writes nothing once it is gone', () => {
    const { world, leader, write, lifeMs } = started();
    write(expiring('k', 100));
    lifeMs('k');
    const { appliedIdx } = leader.stateMachine;
    world.ticks(2_000);
    expect(leader.stateMachine.appliedIdx).toBe(appliedIdx);
  });
});
