/**
 * A replica in a small world: writes, reads, refusals, elections.
 */

import { describe, expect, it, vi } from 'vitest';

import { IDLE_AFTER_TICKS } from '../../../../src/core/base/limits.ts';
import {
  increment,
  put,
  ReplicaWorld,
  settledWorld,
  type ReplicaNode,
} from '../../../support/replica-world.ts';

function number(node: ReplicaNode, key: string): bigint | undefined {
  const found = node.stateMachine.store.get(key);
  return found?.value.kind === 'u64' ? found.value.value : undefined;
}

describe('a replica', () => {
  it('answers a write after it was decided and applied, and every node gets it (P7, P8)', () => {
    const world = new ReplicaWorld(3);
    const leader = world.elect();
    const id = leader.oneShot(1, put('key', 5n));
    expect(leader.replies.get(id)).toBeUndefined();
    world.settle();
    expect(leader.replies.get(id)).toMatchObject({ kind: 'executed', reply: { kind: 'executed' } });
    expect(number(leader, 'key')).toBe(5n);
    world.ticks(40);
    for (const node of world.nodes) expect(number(node, 'key')).toBe(5n);
    expect(new Set(world.nodes.map((node) => node.stateMachine.digest())).size).toBe(1);
  });

  it('works as a cluster of one', () => {
    const world = new ReplicaWorld(1);
    const leader = world.elect();
    const id = leader.oneShot(1, put('key', 5n));
    const read = leader.get('key');
    world.settle();
    expect(leader.replies.get(id)?.kind).toBe('executed');
    expect(leader.replies.get(read)?.kind).toBe('value');
  });

  it('writes the limits as the first entry of the log, before any request (C3)', () => {
    const world = new ReplicaWorld(3);
    const early = world.nodes.map((node) => node.register(node.pid));
    const leader = world.elect();
    world.settle();
    expect(leader.replies.get(early[leader.pid - 1] ?? 0)).toEqual({
      kind: 'executed',
      reply: { kind: 'registered', sessionId: 2 },
    });
    expect(leader.omniPaxos.getDecidedIdx()).toBe(3);
  });

  it('makes one append and one flush of all requests of a turn', () => {
    const { world, leader } = settledWorld();
    world.posted.length = 0;
    const flushCount = leader.disk.flushCount;
    for (let seed = 1; seed <= 50; seed++) leader.oneShot(seed, increment('n'));
    world.scheduler.runDeferred();
    const kinds = world.posted.map((message) => message.body.kind);
    expect(kinds.filter((kind) => kind === 'acceptDecide')).toHaveLength(2);
    expect(leader.disk.flushCount).toBe(flushCount + 1);
    world.settle();
    expect(number(leader, 'n')).toBe(50n);
  });

  it('sends entries to the followers before its own disk has them (P5)', () => {
    const { world, leader } = settledWorld();
    leader.disk.isFast = false;
    const id = leader.oneShot(1, put('key', 5n));
    world.settle();
    // Decided by the followers alone.
    expect(leader.disk.isFlushing).toBe(true);
    expect(leader.replies.get(id)?.kind).toBe('executed');
  });

  it('as a follower with a fast disk, sends Accepted before it applies decided entries (P3, R8)', () => {
    const { world, leader } = settledWorld();
    const follower = world.nodes.find((node) => node !== leader)!;
    follower.disk.isImmediate = true;
    leader.oneShot(1, put('key', 1n));
    world.settle();
    const appliedIdx = follower.stateMachine.appliedIdx;
    // The next AcceptDecide brings an entry, and the news that the one before is decided.
    let appliedAtAccepted: number | undefined;
    world.onPosted = (message) => {
      if (message.from !== follower.pid || message.body.kind !== 'accepted') return;
      appliedAtAccepted ??= follower.stateMachine.appliedIdx;
    };
    leader.oneShot(2, put('key', 2n));
    world.settle();
    expect(appliedAtAccepted).toBe(appliedIdx);
    expect(follower.stateMachine.appliedIdx).toBeGreaterThan(appliedIdx);
  });

  it('needs one turn if the flush completes at once, and a second only if it must wait (R8)', () => {
    const { world, leader } = settledWorld();
    const follower = world.nodes.find((node) => node !== leader)!;
    for (const node of [leader, follower]) node.disk.isImmediate = true;
    leader.oneShot(1, put('key', 1n));
    const taking = vi.spyOn(follower.omniPaxos, 'takeEvents');
    world.settle();
    // `takeEvents` runs twice per turn, so AcceptDecide, its flush and its Accepted took one turn.
    expect(taking).toHaveBeenCalledTimes(2);
    const early = leader.oneShot(2, put('key', 2n));
    world.settle();
    expect(leader.replies.get(early)?.kind).toBe('executed');
  });

  it('sorts new keys only when idle, not in the idle ticks between two writes of a busy node (R8)', () => {
    const world = new ReplicaWorld(1);
    const node = world.elect();
    world.ticks(IDLE_AFTER_TICKS);
    const sorting = vi.spyOn(node.stateMachine.store, 'sortKeys');
    for (let i = 1; i <= 5; i++) {
      node.oneShot(i, put(`key-${i}`, 1n));
      world.settle();
      world.ticks(IDLE_AFTER_TICKS);
    }
    expect(sorting).not.toHaveBeenCalled();
    world.tick();
    expect(sorting).toHaveBeenCalledTimes(1);
  });

  it('does not answer before an accept quorum has the entry on disk (P3)', () => {
    const { world, leader } = settledWorld();
    for (const node of world.followers(leader)) node.disk.isFast = false;
    const id = leader.oneShot(1, put('key', 5n));
    world.ticks(3);
    expect(leader.replies.get(id)).toBeUndefined();
    world.followers(leader)[0]?.disk.completeFlush();
    world.settle();
    expect(leader.replies.get(id)?.kind).toBe('executed');
  });

  it('rejects a request as a follower, and names the leader (C6)', () => {
    const world = new ReplicaWorld(3);
    const leader = world.elect();
    world.ticks(5);
    const follower = world.followers(leader)[0]!;
    const ids = [follower.oneShot(1, put('key', 5n)), follower.get('key')];
    world.settle();
    for (const id of ids) {
      expect(follower.replies.get(id)).toMatchObject({
        kind: 'refused',
        code: 'OMNIKV_NOT_LEADER',
        leader: leader.pid,
      });
    }
  });

  it('holds requests during an election, then serves or redirects them', () => {
    const world = new ReplicaWorld(3);
    const old = world.elect();
    world.ticks(70);
    world.crash(old.pid);
    const asked = world
      .followers(old)
      .map((node) => ({ node, id: node.oneShot(9, increment('n')) }));
    world.settle();
    for (const { node, id } of asked) expect(node.replies.get(id)).toBeUndefined();
    const leader = world.elect();
    world.ticks(60);
    const answers = asked.map(({ node, id }) => ({ node, answer: node.replies.get(id) }));
    for (const { node, answer } of answers) {
      if (node === leader) expect(answer?.kind).toBe('executed');
      else expect(answer).toMatchObject({ code: 'OMNIKV_NOT_LEADER' });
    }
  });

  it('responds with OMNIKV_NO_QUORUM if too few nodes are reachable', () => {
    const world = new ReplicaWorld(3);
    const leader = world.elect();
    world.ticks(5);
    const [a] = world.followers(leader);
    world.isolate(a!.pid);
    const id = a!.oneShot(1, put('key', 5n));
    world.ticks(150);
    expect(a!.replies.get(id)).toMatchObject({ kind: 'refused', code: 'OMNIKV_NO_QUORUM' });
  });

  it('rejects a request that could not be proposed before its deadline, and never proposes it later (C6)', () => {
    const world = new ReplicaWorld(3);
    const leader = world.elect();
    world.ticks(5);
    const acceptedIdx = leader.omniPaxos.getAcceptedIdx();
    const id = leader.oneShot(1, put('key', 5n), 5);
    const read = leader.ask({ kind: 'get', key: 'key', consistency: 'linearizable' }, 5);
    // The process is paused between the request's arrival and the end of the turn.
    world.scheduler.sleep(1_000);
    world.settle();
    for (const each of [id, read]) {
      expect(leader.replies.get(each)).toMatchObject({ kind: 'refused', code: 'OMNIKV_TIMEOUT' });
    }
    expect(leader.omniPaxos.getAcceptedIdx()).toBe(acceptedIdx);
  });

  it('reports a proposed request as unknown at its deadline (C4)', () => {
    const { world, leader } = settledWorld();
    for (const node of world.nodes) node.disk.isFast = false;
    const id = leader.oneShot(1, put('key', 5n), 100);
    world.ticks(5);
    expect(leader.replies.get(id)).toBeUndefined();
    world.ticks(10);
    expect(leader.replies.get(id)?.kind).toBe('unknown');
    expect(leader.replica.pendingCount).toBe(0);
  });

  it('reports requests in progress as unknown when it stops, and rejects the rest (S1)', () => {
    const { world, leader } = settledWorld();
    for (const node of world.nodes) node.disk.isFast = false;
    const proposed = leader.oneShot(1, put('key', 5n));
    world.settle();
    const waiting = leader.oneShot(2, put('key', 6n));
    leader.replica.stop();
    expect(leader.replies.get(proposed)?.kind).toBe('unknown');
    expect(leader.replies.get(waiting)).toMatchObject({ code: 'OMNIKV_SHUTTING_DOWN' });
  });

  it('rejects writes but serves reads while the disk is nearly full (D19)', () => {
    const { world, leader } = settledWorld();
    leader.diskRoom = 'none';
    const write = leader.oneShot(1, put('key', 5n));
    const read = leader.get('key');
    world.settle();
    expect(leader.replies.get(write)).toMatchObject({ code: 'OMNIKV_DISK_FULL' });
    expect(leader.replies.get(read)?.kind).toBe('value');
  });

  it('accepts deletes and registrations on a nearly full disk, because they may free space (D19)', () => {
    const world = new ReplicaWorld(3);
    const leader = world.elect();
    const first = leader.oneShot(1, put('key', 5n));
    world.settle();
    for (const node of world.nodes) node.diskRoom = 'forDeletes';
    const write = leader.oneShot(2, put('key', 6n));
    const removal = leader.oneShot(3, { kind: 'delete', keys: ['key'] });
    world.settle();
    expect(leader.replies.get(first)?.kind).toBe('executed');
    expect(leader.replies.get(write)).toMatchObject({ code: 'OMNIKV_DISK_FULL' });
    expect(leader.replies.get(removal)?.kind).toBe('executed');
  });

  it('acts as a slow peer while its disk is nearly full, and catches up afterwards (D19)', () => {
    const world = new ReplicaWorld(3);
    const leader = world.elect();
    world.ticks(5);
    const [full] = world.followers(leader);
    full!.diskRoom = 'none';
    const id = leader.oneShot(1, put('key', 5n));
    world.ticks(5);
    expect(leader.replies.get(id)?.kind).toBe('executed');
    expect(full!.omniPaxos.getAcceptedIdx()).toBe(2);
    full!.diskRoom = 'enough';
    world.until(() => number(full!, 'key') === 5n, 200);
  });
});
