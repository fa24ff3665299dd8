/** What replicas do with their clients while disks are slow or stalled (E13). */

import { describe, expect, it } from 'vitest';

import type { Operation } from '../../../../src/core/store/kv/operations/index.ts';
import type { ReplicaNode } from '../../../support/replica-world.ts';
import { batchOf, RedisWorld } from '../../../features/redis/replica/redis-world.ts';

const WRITE: Operation = { kind: 'delete', keys: ['a'], condition: undefined };
const INCR: Operation = { kind: 'redis', batch: batchOf(['INCR n']) };

function watch(world: RedisWorld, node: ReplicaNode): number[] {
  const since = node.stateMachine.appliedIdx;
  const selector = { key: 'quiet', isPrefix: false };
  return [node.ask({ kind: 'watch', selector, since, waitMs: 9_000 }), world.poll(node, since)];
}

/** Stalls the leader's disk, and runs until another node has taken over. */
function depose(world: RedisWorld) {
  const old = world.leader;
  old.disk.isFast = false;
  old.write(WRITE);
  world.until(() => world.serving() !== old);
  return { old, next: world.elect() };
}

describe('a deposed leader with a stalled disk', () => {
  it('sends new writes, reads and Redis batches to the new leader at once', () => {
    const world = new RedisWorld();
    const session = world.newSession();
    const { old, next } = depose(world);
    const ids = [old.write(WRITE), old.get('a'), old.request(session, 1, INCR)];
    world.settle();
    for (const id of ids) {
      expect(old.replies.get(id)).toMatchObject({ code: 'OMNIKV_NOT_LEADER', leader: next.pid });
    }
  });

  it('answers every request that it holds within 60 ms', () => {
    const world = new RedisWorld();
    const session = world.newSession();
    const old = world.leader;
    const ids = watch(world, old);
    // These requests arrive just before the Prepare, so they can no longer be decided.
    world.onPosted = ({ to, body }) => {
      if (body.kind !== 'prepare' || to !== old.pid || ids.length > 2) return;
      ids.push(old.write(WRITE), old.get('a'), old.request(session, 1, INCR));
    };
    depose(world);
    world.ticks(6);
    expect(ids).toHaveLength(5);
    expect(ids.filter((id) => !old.replies.has(id))).toEqual([]);
  });

  it('reports a write that it had proposed as unknown, and never as rejected', () => {
    const world = new RedisWorld();
    const { leader } = world;
    const followers = world.followers(leader);
    // The leader proposes a write before it learns of the election.
    world.onPosted = ({ from, body }) => {
      if (body.kind === 'prepare') world.silence(from, leader.pid);
    };
    leader.disk.isFast = false;
    leader.write(WRITE);
    world.until(() => followers.some(({ omniPaxos }) => omniPaxos.status().isServing));
    const id = leader.write(WRITE);
    world.settle();
    world.onPosted = () => undefined;
    for (const { pid } of followers) {
      world.unsilence(pid, leader.pid);
      world.node(pid).replica.linkUp(leader.pid);
    }
    world.ticks(6);
    expect(leader.replies.get(id)?.kind).toBe('unknown');
    expect(leader.replica.pendingCount).toBe(0);
  });
});

it('a follower with a stalled disk rejects its watches once it falls behind', () => {
  const world = new RedisWorld();
  const follower = world.followers(world.leader)[0]!;
  const [id] = watch(world, follower);
  follower.disk.isFast = false;
  world.leader.write(WRITE);
  world.ticks(100);
  expect(follower.replies.has(id!)).toBe(false);
  // This is more than the leader sends without an acknowledgement.
  for (let i = 0; i < 4; i++) world.write(`SET big ${'x'.repeat(60_000)}`);
  world.ticks(40);
  expect(follower.replies.get(id!)).toMatchObject({ code: 'OMNIKV_NOT_LEADER' });
});

describe('followers that a flush has frozen for 1 s (E14)', () => {
  function frozenWorld(): { world: RedisWorld; leader: ReplicaNode; hasSuccessor: () => boolean } {
    const world = new RedisWorld();
    world.ticks(60);
    const { leader } = world;
    const followers = world.followers(leader);
    for (const { disk } of followers) {
      disk.isImmediate = true;
      disk.onFlush = () => {
        disk.onFlush = () => undefined;
        world.scheduler.advance(1_000);
      };
    }
    leader.write(WRITE);
    world.settle();
    const hasSuccessor = () => followers.some(({ replica }) => replica.status().role === 'leader');
    return { world, leader, hasSuccessor };
  }

  it('wait for a silent leader, but for at most four times as long', () => {
    const { world, leader, hasSuccessor } = frozenWorld();
    leader.isDown = true;
    world.ticks(250);
    expect(hasSuccessor()).toBe(false);
    world.until(hasSuccessor, 300);
  });

  it('do not wait for a leader whose connections have closed', () => {
    const { world, leader, hasSuccessor } = frozenWorld();
    world.crash(leader.pid);
    world.ticks(10);
    expect(hasSuccessor()).toBe(true);
  });

  it('stop waiting once the leader has been heard again', () => {
    const { world, leader, hasSuccessor } = frozenWorld();
    world.ticks(100);
    leader.isDown = true;
    world.ticks(130);
    expect(hasSuccessor()).toBe(true);
  });
});

describe('a leader among disks that take 3 s per flush', () => {
  /** Runs one flush on every disk, while a native client keeps writing. */
  function flush(world: RedisWorld): void {
    for (let i = 0; i < 10; i++) {
      world.leader.write(WRITE);
      world.ticks(30);
    }
    for (const { disk } of world.nodes) disk.completeFlush();
    world.settle();
  }

  function slowWorld(): { world: RedisWorld; session: number } {
    const world = new RedisWorld();
    const session = world.newSession();
    for (const { disk } of world.nodes) disk.isFast = false;
    flush(world);
    return { world, session };
  }

  it('executes a Redis batch in one attempt of 2 s, and keeps the watches of all nodes', () => {
    const { world, session } = slowWorld();
    const { leader } = world;
    const watches = world.nodes.map((node) => ({ node, id: watch(world, node)[0]! }));
    const id = leader.request(session, 1, INCR, 2_000);
    flush(world);
    flush(world);
    for (const { node, id } of watches) expect(node.replies.get(id)).toBeUndefined();
    flush(world);
    expect(leader.replies.get(id)?.kind).toBe('executed');
  });

  it('ends an ordinary write at its deadline', () => {
    const { world, session } = slowWorld();
    const id = world.leader.request(session, 1, WRITE, 500);
    world.ticks(60);
    expect(world.leader.replies.get(id)?.kind).toBe('unknown');
  });

  it('ends a Redis batch at its deadline once the disks have stalled', () => {
    const { world, session } = slowWorld();
    world.leader.write(WRITE);
    world.ticks(610);
    const id = world.leader.request(session, 1, INCR, 500);
    world.ticks(60);
    expect(world.leader.replies.get(id)).toMatchObject({ code: 'OMNIKV_TIMEOUT' });
  });
});
