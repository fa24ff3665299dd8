/** Watches and lock waiters, as one node serves them. */

import { describe, expect, it } from 'vitest';

import { decodeChanges, type KeyChange } from '../../../../src/core/store/kv/model/change.ts';
import type { Operation } from '../../../../src/core/store/kv/operations/index.ts';
import { MAX_LONG_POLLS } from '../../../../src/core/base/limits.ts';
import { put, ReplicaWorld, type ReplicaNode } from '../../../support/replica-world.ts';

const SMALL = { changeBytes: 16_384, valueBytes: 16_384 };
const ACQUIRE: Operation = {
  kind: 'acquire',
  name: 'job',
  limit: 1,
  ttlMs: 60_000,
  label: '',
  waits: true,
};

function decoded(bytes: Uint8Array): readonly KeyChange[] {
  const changes = decodeChanges(bytes);
  if (!changes.ok) throw new Error(changes.error.reason);
  return changes.value;
}

function started() {
  const world = new ReplicaWorld(3, undefined, { historySizes: SMALL, versionOf: () => Infinity });
  const leader = world.elect();
  world.ticks(2);
  const write = (operation: Operation) => {
    leader.write(operation);
    world.settle();
    return leader.stateMachine.appliedIdx - 1;
  };
  const watch = (node: ReplicaNode, key: string, since = leader.stateMachine.appliedIdx) => {
    const id = node.ask({ kind: 'watch', selector: { key, isPrefix: true }, since, waitMs: 5_000 });
    world.settle();
    return () => {
      const reply = node.replies.get(id);
      return reply?.kind === 'changes' ? { ...reply, changes: decoded(reply.changes) } : reply;
    };
  };
  return { world, leader, follower: world.followers(leader)[0]!, write, watch };
}

describe('a watch', () => {
  it('waits on any node until a selected key changes, and gets a transaction in one piece', () => {
    const { world, follower, write, watch } = started();
    const reply = watch(follower, 'app/');
    write(put('other', 1n));
    world.ticks(2);
    expect(reply()).toBeUndefined();
    const statements = ['app/a', 'x', 'app/b'].map(
      (key) => ({ kind: 'increment', key, by: 1n }) as const,
    );
    const index = write({ kind: 'transaction', checks: [], statements, onError: 'abort' });
    world.ticks(2);
    expect(reply()).toMatchObject({
      changes: [
        { key: 'app/a', index },
        { key: 'app/b', index },
      ],
      next: index + 1,
    });
  });

  it('reports an expiry as such', () => {
    const { world, leader, write, watch } = started();
    write({
      kind: 'put',
      key: 'k',
      value: { kind: 'u64', value: 1n },
      condition: undefined,
      ttlMs: 20,
    });
    const reply = watch(leader, 'k');
    world.ticks(4);
    expect(reply()).toMatchObject({ changes: [{ kind: 'delete', key: 'k', isExpired: true }] });
  });

  it('repeats nothing on a node that is behind its cursor', () => {
    const { leader, write, watch } = started();
    const reply = watch(leader, 'k', leader.stateMachine.appliedIdx + 1);
    write(put('k', 1n));
    expect(reply()).toBeUndefined();
    const index = write(put('k', 2n));
    expect(reply()).toMatchObject({ changes: [{ index }] });
  });

  it('gets a newer cursor after its wait, and before the history would pass it', () => {
    const { world, leader, write, watch } = started();
    const timed = watch(leader, 'quiet');
    const next = write(put('k', 1n)) + 1;
    world.ticks(530);
    expect(timed()).toEqual({ kind: 'changes', changes: [], next });
    const pushed = watch(leader, 'quiet');
    for (let i = 0; i < 500; i++) write(put('k', 1n));
    expect(pushed()).toMatchObject({ changes: [] });
  });

  it('gets a newer cursor from a node that stops', () => {
    const { leader, write, watch } = started();
    const reply = watch(leader, 'quiet');
    const next = write(put('k', 1n)) + 1;
    leader.replica.refuseNew();
    expect(reply()).toEqual({ kind: 'changes', changes: [], next });
  });

  it('is told when the history is gone, and skips nothing', () => {
    const { leader, write, watch } = started();
    for (let i = 0; i < 1_500; i++) write(put('k', 1n));
    expect(watch(leader, 'k', 0)()).toMatchObject({ code: 'OMNIKV_HISTORY_GONE' });
  });

  it.each(['leader', 'follower'] as const)('is redirected by a %s that is cut off', (role) => {
    const { world, watch, ...nodes } = started();
    const reply = watch(nodes[role], 'k');
    world.isolate(nodes[role].pid);
    world.ticks(200);
    expect(reply()).toMatchObject({ code: 'OMNIKV_NOT_LEADER' });
  });

  it('is rejected at once beyond the limit of a node', () => {
    const { leader, watch } = started();
    for (let i = 0; i < MAX_LONG_POLLS; i++)
      leader.ask({ kind: 'ticket', ticket: 1_000, waitMs: 5_000 });
    expect(watch(leader, 'k')()).toMatchObject({ code: 'OMNIKV_OVERLOADED' });
  });
});

describe('a release', () => {
  it('answers exactly one of many waiters', () => {
    const { world, leader, write } = started();
    for (let i = 0; i < 100; i++) write(ACQUIRE);
    const [holder, ...waiters] = leader.stateMachine.store
      .listTickets('job', 100)
      .map(({ id }) => id);
    const ids = waiters.map((ticket) => leader.ask({ kind: 'ticket', ticket, waitMs: 5_000 }));
    world.settle();
    const fence = write({ kind: 'release', tickets: [holder!] });
    expect(ids.filter((id) => leader.replies.has(id))).toEqual([ids[0]]);
    expect(leader.replies.get(ids[0]!)).toEqual({ kind: 'ticket', state: { kind: 'held', fence } });
  });
});
