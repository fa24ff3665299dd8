/** Native requests and watches in a key space that also holds Redis collections. */

import { describe, expect, it } from 'vitest';

import { decodeChanges } from '../../../../src/core/store/kv/model/change.ts';
import { encodeCommand } from '../../../../src/core/store/kv/operations/command-codec.ts';
import type { Command } from '../../../../src/core/store/kv/operations/command.ts';
import type {
  Check,
  Operation,
  Statement,
} from '../../../../src/core/store/kv/operations/index.ts';
import type { Effect } from '../../../../src/core/store/kv/redis/model/effect.ts';
import {
  add,
  chunksOf,
  encodeEffects,
  expire,
  loadChunks,
  set,
} from '../../../core/store/kv/redis/redis-state.ts';
import { increment, put, ReplicaWorld } from '../../../support/replica-world.ts';

const ONE = { kind: 'u64', value: 1n } as const;
const DELETE: Statement = { kind: 'delete', keys: ['café'] };
const PUT: Statement = { kind: 'put', key: 'café', value: ONE, condition: undefined };
const REJECTED = {
  kind: 'refused',
  code: 'OMNIKV_INVALID_KEY',
  message: expect.stringContaining('key "café" holds a Redis set') as string,
};
const executed = (reply: object) => ({ kind: 'executed', reply: { kind: 'executed', reply } });
const EXPIRED = { kind: 'executed', reply: { kind: 'sessionExpired' } };

function transaction(statements: Statement[], checks: Check[] = []): Operation {
  return { kind: 'transaction', checks, statements, onError: 'continue' };
}

/** A cluster in which the key `café` holds a set. */
function started() {
  const world = new ReplicaWorld(3, undefined, { versionOf: () => Infinity });
  const leader = world.elect();
  world.ticks(2);
  const replyTo = (id: number) => {
    world.until(() => leader.replies.has(id));
    return leader.replies.get(id);
  };
  const register = (seed: number): number => {
    replyTo(leader.register(seed));
    return leader.stateMachine.appliedIdx - 1;
  };
  const append = (command: Command): void => leader.omniPaxos.appendAll([encodeCommand(command)]);
  const sessionId = register(200);
  let sequence = 0;
  const run = (effects: readonly Effect[]): number => {
    const index = leader.omniPaxos.getAcceptedIdx();
    const results = new Uint8Array(0);
    append({
      kind: 'effects',
      index,
      sessionId,
      sequence: ++sequence,
      effects: encodeEffects(effects),
      results,
    });
    // A read makes the replica take a turn.
    replyTo(leader.get('any'));
    world.until(() => leader.stateMachine.appliedIdx > index);
    return index;
  };
  run([add('caf\xc3\xa9', 'member')]);
  const write = (operation: Operation) => replyTo(leader.write(operation));
  return { world, leader, store: leader.stateMachine.store, replyTo, register, append, run, write };
}

describe('a key that holds a collection', () => {
  it('cannot be read, and a scan skips it', () => {
    const { leader, replyTo } = started();
    const consistency = 'local';
    expect(replyTo(leader.get('café'))).toMatchObject(REJECTED);
    const keys = ['other', 'café'];
    expect(
      replyTo(leader.ask({ kind: 'getMany', keys, consistency, omitsValues: true })),
    ).toMatchObject(REJECTED);
    const range = {
      prefix: '',
      from: undefined,
      to: undefined,
      limit: 9,
      isReverse: false,
      isKeysOnly: false,
    };
    expect(replyTo(leader.ask({ kind: 'scan', range, consistency }))).toMatchObject({ items: [] });
  });

  it('rejects every operation but a plain delete, which then changes nothing', () => {
    const { store, write } = started();
    const other: Statement = { ...PUT, key: 'other' };
    const operations: Operation[] = [
      PUT,
      increment('café'),
      { kind: 'compareAndSet', key: 'café', expected: ONE, replacement: ONE },
      { kind: 'touch', key: 'café', ttlMs: 5, condition: undefined },
      { ...DELETE, condition: { kind: 'present' } },
      transaction([other, { kind: 'read', key: 'café' }]),
      transaction([other, PUT, DELETE]),
      transaction([other, { kind: 'copy', from: 'café', key: 'other' }]),
      transaction([other], [{ kind: 'key', key: 'café', condition: { kind: 'absent' } }]),
    ];
    for (const operation of operations) expect(write(operation)).toMatchObject(REJECTED);
    expect([store.keyCount, store.redis.keyCount, store.redis.expiringCount]).toEqual([0, 1, 0]);
  });

  it('is removed by a delete, which counts it once', () => {
    const { store, write } = started();
    write(put('other', 1n));
    const reply = write({ kind: 'delete', keys: ['café', 'other', 'café', 'missing'] });
    expect(reply).toEqual(executed({ kind: 'deleted', count: 2 }));
    expect(store.usedBytes).toBe(0);
  });

  it('can be replaced by a transaction that deletes it first, even in a full store', () => {
    const { store, write } = started();
    write({ kind: 'setQuota', quotaBytes: store.usedBytes });
    expect(write(put('other', 1n))).toEqual(executed({ kind: 'quotaExceeded' }));
    expect(write(transaction([DELETE, PUT]))).toMatchObject(executed({ kind: 'committed' }));
    expect([store.get('café')?.value, store.redis.keyCount]).toEqual([ONE, 0]);
  });

  it('survives a transaction that deletes it and then aborts', () => {
    const { store, write } = started();
    const statements: Statement[] = [DELETE, { kind: 'decrement', key: 'other', by: 1n }];
    const reply = write({ kind: 'transaction', checks: [], statements, onError: 'abort' });
    expect(reply).toMatchObject(executed({ kind: 'aborted' }));
    expect(store.redis.keyCount).toBe(1);
  });

  it('V9: reads as missing as soon as its deadline has passed', () => {
    const { world, leader, replyTo, run, store } = started();
    run([expire('caf\xc3\xa9', 30)]);
    world.until(() => store.nextDeadlineMs !== Infinity);
    world.scheduler.advance(40);
    expect(replyTo(leader.get('café'))).toMatchObject({ kind: 'value', found: undefined });
  });
});

describe('K11: a write that was rejected for the type of its key', () => {
  it('never takes effect, even if the log holds it again after the key was deleted', () => {
    const { leader, store, replyTo, register, append, write } = started();
    const sessionId = register(1);
    expect(replyTo(leader.request(sessionId, 1, PUT))).toMatchObject(REJECTED);
    write(DELETE);
    append({ kind: 'request', sessionId, sequence: 1, operation: PUT });
    // The client reuses the sequence number, and must not get the reply of the rejected write.
    expect(replyTo(leader.request(sessionId, 1, put('other', 1n)))).toEqual(EXPIRED);
    expect(store.keyCount).toBe(0);
  });

  it('does not pass its rejection on to the next write, at a node that applies it late', () => {
    const { leader, replyTo, register, append } = started();
    const sessionId = register(1);
    append({ kind: 'request', sessionId, sequence: 1, operation: PUT });
    expect(replyTo(leader.request(sessionId, 1, DELETE))).toEqual(EXPIRED);
  });

  it('is a definite failure through a relay too', () => {
    const { world, leader, register } = started();
    const command = {
      kind: 'request',
      sessionId: register(1),
      sequence: 1,
      operation: PUT,
    } as const;
    world.ticks(70);
    const follower = world.followers(leader)[0]!;
    const id = follower.ask({ kind: 'execute', command }, 5_000, { isRelayable: true });
    world.settle();
    expect(follower.replies.get(id)).toMatchObject(REJECTED);
  });

  it('is rejected again under its idempotency key, also after a snapshot', () => {
    const { leader, store, replyTo, append, write } = started();
    const command = {
      kind: 'oneShot',
      nonce: new Uint8Array(16).fill(7),
      floorIdx: 0,
      operation: PUT,
    } as const;
    expect(replyTo(leader.oneShot(7, PUT))).toMatchObject(REJECTED);
    write(DELETE);
    append(command);
    write(DELETE);
    expect(replyTo(leader.oneShot(7, PUT))).toMatchObject(REJECTED);
    expect(store.get('café')).toBeUndefined();
    expect(loadChunks(chunksOf(leader.stateMachine.freeze())).findReply(command)).toEqual({
      kind: 'executed',
      reply: { kind: 'wrongType', key: 'café', type: 'set' },
    });
  });
});

it('W2: a Redis entry that does not fit a response ends only the watches that cover too much of it', () => {
  const { leader, replyTo, run } = started();
  const since = run([set('a/0', 'small')]);
  const largeIdx = run([1, 2, 3].map((at) => set(`a/${at}`, 'x'.repeat(700_000))));
  const watch = (key: string, from: number) => {
    const selector = { key, isPrefix: true };
    const reply = replyTo(leader.ask({ kind: 'watch', selector, since: from, waitMs: 0 }));
    if (reply?.kind !== 'changes') return reply;
    const changes = decodeChanges(reply.changes);
    return { keys: changes.ok && changes.value.map((change) => change.key), next: reply.next };
  };
  expect(watch('a/', since)).toEqual({ keys: ['a/0'], next: largeIdx });
  expect(watch('a/', largeIdx)).toMatchObject({ code: 'OMNIKV_HISTORY_GONE' });
  expect(watch('a/2', since)).toMatchObject({ keys: ['a/2'] });
});
