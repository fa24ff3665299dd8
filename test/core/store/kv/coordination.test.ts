/** Expiry, transactions, locks and the quota in the state machine. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { ByteWriter } from '../../../../src/core/base/codec/byte-writer.ts';
import { decodeAll } from '../../../../src/core/base/codec/decoded.ts';
import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import {
  MAX_EXPIRED_PER_ENTRY,
  MAX_SESSION_REPLY_BYTES,
  MAX_TICKETS,
  MAX_TRANSACTION_KEYS,
} from '../../../../src/core/store/kv/model/format-constants.ts';
import { NO_OBSERVER } from '../../../../src/core/store/kv/state-observer.ts';
import { MAX_U64, type Value } from '../../../../src/core/store/kv/model/value.ts';
import {
  decodeCommand,
  encodeCommand,
} from '../../../../src/core/store/kv/operations/command-codec.ts';
import type { Command, OperationReply } from '../../../../src/core/store/kv/operations/command.ts';
import {
  checkOperation,
  levelOf,
  type Check,
  type Operation,
  type Statement,
} from '../../../../src/core/store/kv/operations/index.ts';
import { operationReply } from '../../../../src/core/store/kv/operations/reply-codec.ts';
import { MAX_VALUE_BYTES } from '../../../../src/core/base/limits.ts';
import { SnapshotDecoder } from '../../../../src/core/store/wire/snapshot-codec.ts';
import { chunksOf } from '../../../support/snapshot-chunks.ts';
import { aCoordinationOperation } from './coordination-arbitraries.ts';
import { sweep } from '../../../support/sweep.ts';
import { valueOfStored } from '../../../../src/core/store/kv/model/paged-string.ts';
import { EVERYTHING } from './scan-range.ts';

const u64 = (value: bigint): Value => ({ kind: 'u64', value });
const text = (value: string): Value => ({ kind: 'text', value });
const put = (key: string, value: Value, ttlMs?: number) =>
  ({ kind: 'put', key, value, condition: undefined, ttlMs }) as const;
const txn = (
  statements: Statement[],
  checks: Check[] = [],
  onError: 'abort' | 'continue' = 'abort',
) => ({ kind: 'transaction', checks, statements, onError }) as const;
const acquire = (name: string, ttlMs = 100, limit = 1, waits = true) =>
  ({ kind: 'acquire', name, limit, ttlMs, label: '', waits }) as const;
const nonceOf = (number: number) => new Uint8Array(new Float64Array([number, 0]).buffer);

class Machine extends KvStateMachine {
  static started(hashSeed?: number): Machine {
    const machine = new Machine(hashSeed);
    machine.next({ kind: 'configure', sessionLimit: 1_024, oneShotLimit: 8 });
    machine.next({ kind: 'level', level: 3 });
    return machine;
  }

  next(command: Command) {
    const decoded = decodeCommand(encodeCommand(command));
    if (!decoded.ok) throw new Error(decoded.error.reason);
    return this.apply(this.appliedIdx, decoded.value);
  }

  run(operation: Operation): OperationReply {
    const floorIdx = this.appliedIdx;
    const answer = this.next({ kind: 'oneShot', nonce: nonceOf(floorIdx), floorIdx, operation });
    if (answer.kind !== 'executed') throw new Error(answer.kind);
    return answer.reply;
  }

  clock(logMs: number): void {
    this.next({ kind: 'clock', logMs, wallMs: 1_000_000 + logMs });
  }

  ticket(operation: Operation): number {
    return (this.run(operation) as { ticket: number }).ticket;
  }

  step(step: Operation | number): OperationReply | undefined {
    if (typeof step !== 'number') return this.run(step);
    this.clock(this.nowMs + step);
    return undefined;
  }
}

describe('expiry', () => {
  it('counts a TTL from the clock entry after the write, however old the log time was', () => {
    const machine = Machine.started();
    machine.run(put('k', u64(1n), 100));
    machine.clock(3_600_000);
    machine.clock(3_600_100);
    expect(machine.store.get('k')).toBeDefined();
    machine.clock(3_600_101);
    expect(machine.store.get('k')).toBeUndefined();
  });

  it.each<[string, Operation, boolean]>([
    ['a put removes', put('k', u64(2n)), true],
    [
      'a touch without a TTL removes',
      { kind: 'touch', key: 'k', ttlMs: undefined, condition: undefined },
      true,
    ],
    [
      'a delete and an increment remove',
      txn([
        { kind: 'delete', keys: ['k'] },
        { kind: 'increment', key: 'k', by: 1n },
      ]),
      true,
    ],
    [
      'a touch with a TTL restarts',
      { kind: 'touch', key: 'k', ttlMs: 5, condition: undefined },
      true,
    ],
    ['an increment keeps', { kind: 'increment', key: 'k', by: 1n }, false],
    ['a decrement keeps', { kind: 'decrement', key: 'k', by: 1n }, false],
    [
      'a compare-and-set keeps',
      { kind: 'compareAndSet', key: 'k', expected: u64(1n), replacement: u64(2n) },
      false,
    ],
  ])('%s the deadline', (_name, operation, survives) => {
    const machine = Machine.started();
    machine.run(put('k', u64(1n), 100));
    machine.clock(0);
    machine.run(operation);
    machine.clock(1_000);
    expect(machine.store.get('k') !== undefined).toBe(survives);
  });

  it('keeps the version when only the TTL changes', () => {
    const machine = Machine.started();
    machine.run(put('k', u64(1n)));
    const before = machine.store.get('k');
    machine.run({ kind: 'touch', key: 'k', ttlMs: 5, condition: undefined });
    expect(machine.store.get('k')).toEqual(before);
  });

  it('removes a bounded number of keys with one entry, the earliest deadlines first', () => {
    const machine = Machine.started();
    const count = MAX_EXPIRED_PER_ENTRY + 2;
    for (let i = 0; i < count; i++) machine.run(put(`k${i}`, u64(1n), count - i));
    machine.clock(0);
    machine.clock(10_000);
    expect(machine.store.scan(EVERYTHING).items.map(({ key }) => key)).toEqual(['k0', 'k1']);
  });

  it('never moves log time backwards', () => {
    const machine = Machine.started();
    machine.clock(500);
    machine.clock(100);
    expect(machine.nowMs).toBe(500);
  });
});

describe('counters and conditional deletes', () => {
  it('decrements over the whole u64 range, and not below zero', () => {
    const machine = Machine.started();
    machine.run(put('n', u64(MAX_U64)));
    expect(machine.run({ kind: 'decrement', key: 'n', by: MAX_U64 })).toMatchObject({ value: 0n });
    expect(machine.run({ kind: 'decrement', key: 'n', by: 1n })).toEqual({ kind: 'underflow' });
    expect(machine.run({ kind: 'decrement', key: 'none', by: 1n })).toEqual({ kind: 'underflow' });
    expect(machine.store.keyCount).toBe(1);
  });

  it('deletes only the expected version', () => {
    const machine = Machine.started();
    machine.run(put('k', u64(1n)));
    const remove = (version: number) =>
      machine.run({ kind: 'delete', keys: ['k'], condition: { kind: 'version', version } });
    expect(remove(1)).toEqual({ kind: 'conditionFailed', actual: { value: u64(1n), version: 2 } });
    expect(remove(2)).toEqual({ kind: 'deleted', count: 1 });
  });
});

describe('a transaction', () => {
  const failing: Statement[] = [
    put('a', u64(1n)),
    { kind: 'decrement', key: 'b', by: 1n },
    put('c', u64(1n)),
  ];

  it('gives all its writes one version, and lets each statement see those before it', () => {
    const machine = Machine.started();
    const reply = machine.run(
      txn([put('a', u64(1n)), { kind: 'increment', key: 'a', by: 1n }, put('b', u64(7n))]),
    );
    expect(reply).toMatchObject({ kind: 'committed', version: 2 });
    expect([machine.store.get('a'), machine.store.get('b')]).toEqual([
      { value: u64(2n), version: 2 },
      { value: u64(7n), version: 2 },
    ]);
  });

  it('changes nothing if a check or a statement fails', () => {
    const machine = Machine.started();
    const check: Check = { kind: 'key', key: 'a', condition: { kind: 'present' } };
    expect(machine.run(txn([put('a', u64(1n))], [check]))).toMatchObject({
      kind: 'checkFailed',
      at: 0,
    });
    expect(machine.run(txn(failing))).toEqual({
      kind: 'aborted',
      at: 1,
      reply: { kind: 'underflow' },
    });
    expect(machine.store.keyCount).toBe(0);
  });

  it('skips only the failed statement if it is told to continue', () => {
    const machine = Machine.started();
    machine.run(txn(failing, [], 'continue'));
    expect(machine.store.scan(EVERYTHING).items.map(({ key }) => key)).toEqual(['a', 'c']);
  });

  it('returns one value of the largest size, but not two', () => {
    const machine = Machine.started();
    machine.run(put('big', text('x'.repeat(MAX_VALUE_BYTES))));
    const read: Statement = { kind: 'read', key: 'big' };
    expect(machine.run(txn([read])).kind).toBe('committed');
    expect(machine.run(txn([read, read]))).toMatchObject({
      at: 1,
      reply: { kind: 'replyTooLarge' },
    });
  });

  it('is rejected before it is sent if it is beyond a limit', () => {
    const puts = (count: number) => Array.from({ length: count }, (_, i) => put(`k${i}`, u64(1n)));
    const large = put('k', text('x'.repeat(MAX_VALUE_BYTES)));
    expect(checkOperation(txn(puts(MAX_TRANSACTION_KEYS)))).toBeUndefined();
    for (const statements of [puts(MAX_TRANSACTION_KEYS + 1), [large, large]]) {
      expect(checkOperation(txn(statements))?.code).toBe('OMNIKV_TRANSACTION_TOO_LARGE');
    }
  });

  it('cannot fill the memory with stored replies', () => {
    const machine = Machine.started();
    machine.run(put('big', text('x'.repeat(MAX_VALUE_BYTES))));
    for (let i = 0; i < 100; i++) {
      const sessionId = machine.appliedIdx;
      machine.next({ kind: 'register', nonce: nonceOf(i) });
      machine.next({
        kind: 'request',
        sessionId,
        sequence: 1,
        operation: txn([{ kind: 'read', key: 'big' }]),
      });
    }
    expect(machine.sessionCount).toBe(MAX_SESSION_REPLY_BYTES / MAX_VALUE_BYTES - 1);
  });
});

describe('a lock', () => {
  it('passes to the waiters in order of arrival, each with a larger fence', () => {
    const machine = Machine.started();
    const [first, second, third] = [1, 2, 3].map(() => machine.ticket(acquire('job')));
    expect(machine.run(acquire('job', 100, 1, false))).toEqual({ kind: 'busy' });
    const releasedAt = machine.appliedIdx;
    machine.run({ kind: 'release', tickets: [first!] });
    expect([first!, second!, third!].map((id) => machine.store.stateOfTicket(id))).toEqual([
      { kind: 'gone' },
      { kind: 'held', fence: releasedAt },
      { kind: 'waiting' },
    ]);
  });

  it('skips a waiter that expires together with the holder, and keeps one that renewed', () => {
    const machine = Machine.started();
    const tickets = [1, 2, 3].map(() => machine.ticket(acquire('job')));
    machine.clock(0);
    machine.run({ kind: 'renew', tickets: [tickets[2]!] });
    machine.clock(101);
    expect(tickets.map((id) => machine.store.stateOfTicket(id).kind)).toEqual([
      'gone',
      'gone',
      'held',
    ]);
  });

  it('guards a transaction only while it is held', () => {
    const machine = Machine.started();
    const [holder, waiter] = [1, 2].map(() => machine.ticket(acquire('job')));
    const guarded = (ticket: number) => machine.run(txn([], [{ kind: 'held', ticket }])).kind;
    expect([guarded(holder!), guarded(waiter!)]).toEqual(['committed', 'checkFailed']);
    machine.run({ kind: 'release', tickets: [holder!] });
    expect([guarded(holder!), guarded(waiter!)]).toEqual(['checkFailed', 'committed']);
  });

  it('has as many holders as its limit, and rejects another limit', () => {
    const machine = Machine.started();
    const kinds = [2, 2, 2, 3].map((limit) => machine.run(acquire('pool', 100, limit)).kind);
    expect(kinds).toEqual(['held', 'held', 'waiting', 'limitDiffers']);
  });

  it('is refused beyond the limit on tickets', () => {
    const machine = Machine.started();
    for (let i = 0; i < MAX_TICKETS; i++) machine.run(acquire('job'));
    expect(machine.run(acquire('other'))).toEqual({ kind: 'tooManyTickets' });
  });
});

describe('the quota', () => {
  it('rejects growth, allows everything else, and lets writes resume after a delete', () => {
    const machine = Machine.started();
    machine.run(put('a', text('1234')));
    machine.run(put('n', u64(1n)));
    expect(machine.run({ kind: 'setQuota', quotaBytes: 150 })).toEqual({
      kind: 'quotaSet',
      usedBytes: 198,
    });
    const growing = [
      put('b', u64(1n)),
      put('a', text('12345')),
      txn([put('b', u64(1n))]),
      acquire('job'),
    ];
    for (const operation of growing) expect(machine.run(operation).kind).toBe('quotaExceeded');
    expect(machine.run(put('a', text('123'))).kind).toBe('stored');
    expect(machine.run({ kind: 'increment', key: 'n', by: 1n }).kind).toBe('number');
    expect(machine.run(txn([{ kind: 'delete', keys: ['n'] }, put('b', u64(1n))])).kind).toBe(
      'committed',
    );
    machine.run({ kind: 'delete', keys: ['a', 'b'] });
    expect(machine.run(put('c', text('x'.repeat(53)))).kind).toBe('stored');
    expect(machine.store.usedBytes).toBe(150);
  });
});

describe('any log', () => {
  const steps = fc.array(fc.oneof({ weight: 4, arbitrary: aCoordinationOperation }, fc.nat(40)), {
    maxLength: 40,
    size: 'max',
  });

  it('gives a node that loads a snapshot the same future as one that replayed the log', async () => {
    await fc.assert(
      fc.property(steps, steps, (before, after) => {
        const replayed = Machine.started(1);
        before.forEach((step) => replayed.step(step));
        const digest = replayed.digest();
        // The snapshot is read only after the later entries were applied.
        const frozen = replayed.freeze();
        const replies = after.map((step) => replayed.step(step));
        const loaded = new Machine(2);
        const decoder = new SnapshotDecoder();
        for (const chunk of chunksOf(frozen).slice(0, -1)) {
          const part = decoder.decode(chunk);
          if (!part.ok || part.value.kind === 'end') throw new Error('not a part of a state');
          loaded.load(part.value);
        }
        loaded.endLoading(frozen.snapshotIdx);
        expect(loaded.digest()).toBe(digest);
        expect(after.map((step) => loaded.step(step))).toEqual(replies);
        expect(loaded.store.usedBytes).toBe(replayed.store.usedBytes);
        expect(chunksOf(loaded.freeze())).toEqual(chunksOf(replayed.freeze()));
      }),
      { numRuns: sweep({ part: 60, whole: 200 }) },
    );
  });

  it('has a small snapshot again after most keys were deleted', () => {
    const machine = Machine.started();
    const keys = Array.from({ length: 10_000 }, (_, i) => `k${(i * 7_919) % 10_000}`);
    for (const key of keys.toSorted()) machine.run(put(key, u64(1n)));
    const sizeOf = () => Buffer.concat(chunksOf(machine.freeze())).length;
    const [fullBytes, fullContentBytes] = [sizeOf(), machine.contentBytes];
    for (const key of keys.slice(10)) machine.run({ kind: 'delete', keys: [key] });
    expect(sizeOf()).toBeLessThan(fullBytes / 10);
    expect(machine.contentBytes).toBeLessThan(fullContentBytes / 10);
  });

  it('reports changes that add up to the state, and counts the usage exactly', async () => {
    await fc.assert(
      fc.property(steps, (all) => {
        const machine = Machine.started();
        const view = new Map<string, { value: Value; version: number }>();
        machine.store.observe({
          ...NO_OBSERVER,
          onPut: (version, key, value) => view.set(key, { value: valueOfStored(value), version }),
          onDelete: (_index, key) => expect(view.delete(key)).toBe(true),
        });
        all.forEach((step) => machine.step(step));
        const { items } = machine.store.scan(EVERYTHING);
        expect(new Map(items.map(({ key, ...found }) => [key, found]))).toEqual(view);
        const sizes = [
          ...items.map(
            ({ key, value }) =>
              96 +
              Buffer.byteLength(key) +
              (value.kind === 'u64' ? 0 : Buffer.byteLength(value.value)),
          ),
          ...machine.store
            .listTickets('', 100)
            .map(({ name, label }) => 256 + Buffer.byteLength(name + label)),
        ];
        expect(machine.store.usedBytes).toBe(sizes.reduce((sum, size) => sum + size, 0));
      }),
      { numRuns: sweep({ part: 60, whole: 200 }) },
    );
  });

  it('has operations and replies that survive their encoding', async () => {
    await fc.assert(
      fc.property(
        fc.array(aCoordinationOperation, { size: 'max', maxLength: 30 }),
        (operations) => {
          const machine = Machine.started();
          for (const operation of operations) {
            const command = { kind: 'request', sessionId: 1, sequence: 1, operation } as const;
            expect(decodeCommand(encodeCommand(command))).toEqual({ ok: true, value: command });
            const reply = machine.run(operation);
            const writer = new ByteWriter(new Uint8Array(8));
            operationReply.write(writer, reply);
            expect(decodeAll(writer.finish(), (reader) => operationReply.read(reader))).toEqual({
              ok: true,
              value: reply,
            });
          }
        },
      ),
    );
  });
});

describe('an encoding', () => {
  const entryOf = (operation: Operation) =>
    encodeCommand({ kind: 'request', sessionId: 1, sequence: 1, operation });

  it('stays at level 1 for a put that older nodes can express', () => {
    expect([levelOf(put('k', u64(1n))), levelOf(put('k', u64(1n), 5))]).toEqual([1, 2]);
  });

  it('is rejected if a new condition appears under the old code, or a plain put under the new one', () => {
    const plain = entryOf(put('k', u64(1n)));
    expect(decodeCommand(plain.with(-1, 3)).ok).toBe(false);
    expect(decodeCommand(Uint8Array.of(...plain.with(3, 5), 0, 0)).ok).toBe(false);
    expect(decodeCommand(Uint8Array.of(...plain.with(3, 5), 0, 9)).ok).toBe(true);
  });

  it('is rejected for a level that this version does not know', () => {
    expect(decodeCommand(encodeCommand({ kind: 'level', level: 200 })).ok).toBe(false);
  });
});
