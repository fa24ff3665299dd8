/** The statements and the listing by rows that the Redis gateway uses, in the state machine. */

import { describe, expect, it } from 'vitest';

import { hexOf } from '../../../../src/core/base/bytes.ts';
import { ByteWriter } from '../../../../src/core/base/codec/byte-writer.ts';
import { KvStateMachine } from '../../../../src/core/store/kv/kv-state-machine.ts';
import { MAX_TTL_MS } from '../../../../src/core/store/kv/model/format-constants.ts';
import type { Value } from '../../../../src/core/store/kv/model/value.ts';
import {
  decodeCommand,
  encodeCommand,
} from '../../../../src/core/store/kv/operations/command-codec.ts';
import type { Command } from '../../../../src/core/store/kv/operations/command.ts';
import type { GuardTest } from '../../../../src/core/store/kv/old-logs/guard.ts';
import {
  checkOperation,
  levelOf,
  reachOf,
  type Statement,
  type Transaction,
} from '../../../../src/core/store/kv/operations/index.ts';
import { writeCommandReply } from '../../../../src/core/store/kv/operations/reply-codec.ts';
import { MAX_ROWS_PER_PAGE, MAX_VALUE_BYTES } from '../../../../src/core/base/limits.ts';
import { readRoot } from '../../../style/sources.ts';
import { nonceOf } from './arbitraries.ts';

const u64 = (value: bigint): Value => ({ kind: 'u64', value });
const text = (value: string): Value => ({ kind: 'text', value });
const bytes = (value: string): Value => ({ kind: 'bytes', value: new TextEncoder().encode(value) });
const put = (key: string, value: Value, ttlMs?: number): Statement => ({
  kind: 'put',
  key,
  value,
  condition: undefined,
  ttlMs,
});
const guard = (key: string, test: GuardTest, skips = 0): Statement => ({
  kind: 'guard',
  key,
  test,
  isNegated: false,
  skips,
});
const add = (key: string, by: bigint, skips = 0): Statement => ({ kind: 'add', key, by, skips });
const transaction = (...statements: Statement[]): Transaction => ({
  kind: 'transaction',
  checks: [],
  statements,
  onError: 'continue',
});
const PRESENT = { kind: 'present' } as const;

class Machine extends KvStateMachine {
  constructor() {
    super();
    this.next({ kind: 'configure', sessionLimit: 8, oneShotLimit: 8 });
    this.next({ kind: 'level', level: 3 });
  }

  next(command: Command) {
    const decoded = decodeCommand(encodeCommand(command));
    if (!decoded.ok) throw new Error(decoded.error.reason);
    return this.apply(this.appliedIdx, decoded.value);
  }

  /** Returns the statements' replies, or the reply of a transaction that did not commit. */
  run(...statements: Statement[]) {
    const floorIdx = this.appliedIdx;
    const answer = this.next({
      kind: 'oneShot',
      nonce: nonceOf(floorIdx),
      floorIdx,
      operation: transaction(...statements),
    });
    if (answer.kind !== 'executed') throw new Error(answer.kind);
    return answer.reply.kind === 'committed' ? answer.reply.replies : [answer.reply];
  }

  clock(logMs: number): void {
    this.next({ kind: 'clock', logMs, wallMs: 0 });
  }
}

describe('a guard', () => {
  it('sees earlier statements, and skips only its own', () => {
    const replies = new Machine().run(
      guard('a', PRESENT, 1),
      put('b', u64(1n)),
      put('a', u64(1n)),
      guard('a', PRESENT, 1),
      put('c', u64(1n)),
      guard('b', PRESENT, 9),
      put('d', u64(1n)),
    );
    expect(replies.map(({ kind }) => kind)).toEqual([
      'guarded',
      'skipped',
      'stored',
      'guarded',
      'stored',
      'guarded',
      'skipped',
    ]);
  });

  it.each([
    [u64(5n), text('5'), true],
    [bytes('5'), u64(5n), true],
    [text('é'), bytes('é'), true],
    [u64(5n), text('05'), false],
  ])('compares %o with %o by their bytes', (stored, value, isMet) => {
    expect(
      new Machine().run(put('k', stored), guard('k', { kind: 'sameBytes', value }))[1],
    ).toMatchObject({ isMet });
  });

  it('measures the time left at the last clock entry', () => {
    const machine = new Machine();
    machine.run(put('k', u64(1n), 100));
    machine.clock(1_000);
    machine.clock(1_030);
    expect(machine.run(...[69, 70].map((ms) => guard('k', { kind: 'expiresWithin', ms })))).toEqual(
      [false, true].map((isMet) => ({ kind: 'guarded', isMet, exists: true, ttlMs: 70 })),
    );
  });
});

describe('add', () => {
  it.each([
    [u64(1n), -3n, text('-2')],
    [text('-2'), 3n, u64(1n)],
    [bytes('41'), 1n, u64(42n)],
  ])('turns %o and %i into %o, and keeps the TTL', (old, by, sum) => {
    const machine = new Machine();
    machine.run(put('k', old, 100), add('k', by));
    expect(machine.store.get('k')?.value).toEqual(sum);
    expect(machine.store.expiringKeyCount).toBe(1);
  });

  it.each([
    [u64(2n ** 63n), 0n, 'notANumber'],
    [text('+1'), 1n, 'notANumber'],
    [u64(2n ** 63n - 1n), 1n, 'overflow'],
    [text('-1'), -(2n ** 63n), 'underflow'],
  ])('fails for %o and %i, and skips what depends on it', (old, by, kind) => {
    const machine = new Machine();
    expect(machine.run(put('k', old), add('k', by, 1), put('k', u64(0n))).slice(1)).toEqual([
      { kind },
      { kind: 'skipped' },
    ]);
    expect(machine.store.get('k')?.value).toEqual(old);
  });
});

describe('copy and prolong', () => {
  it('start from the remaining TTL, and never exceed the largest one', () => {
    const machine = new Machine();
    machine.run(put('a', u64(1n), 100), put('permanent', u64(1n)));
    machine.clock(1_000);
    machine.clock(1_030);
    machine.run(
      { kind: 'copy', from: 'a', key: 'b' },
      { kind: 'copy', from: 'a', key: 'c' },
      { kind: 'prolong', key: 'a', byMs: 5 },
      { kind: 'prolong', key: 'c', byMs: MAX_TTL_MS },
      { kind: 'prolong', key: 'permanent', byMs: 5 },
    );
    machine.clock(1_030);
    expect(['a', 'b', 'c', 'permanent'].map((key) => machine.store.expiryOf(key))).toEqual([
      1_105,
      1_100,
      1_030 + MAX_TTL_MS,
      0,
    ]);
  });
});

describe('a transaction with these statements', () => {
  const read: Statement = { kind: 'read', key: 'big', isRequired: true };

  it.each<[string, Statement, Statement]>([
    ['required reads', read, read],
    ['copies', { kind: 'copy', from: 'big', key: 'a' }, { kind: 'copy', from: 'a', key: 'b' }],
  ])('changes nothing if its %s are too large', (_, first, second) => {
    const machine = new Machine();
    machine.run(put('big', text('x'.repeat(MAX_VALUE_BYTES))));
    expect(machine.run(add('n', 1n), first, second)).toEqual([
      { kind: 'aborted', at: 2, reply: { kind: 'replyTooLarge' } },
    ]);
    expect(machine.store.keyCount).toBe(1);
  });

  it('needs feature level 3 only for them', () => {
    expect(
      [put('k', u64(1n)), add('k', 1n), read].map((each) => levelOf(transaction(each))),
    ).toEqual([2, 3, 3]);
  });

  it('needs the right to the source of a copy', () => {
    expect(reachOf(transaction({ kind: 'copy', from: 'theirs', key: 'mine' })).names).toEqual([
      'theirs',
      'mine',
    ]);
  });

  it.each<Statement>([
    add('k', 2n ** 63n),
    add('k', 1n, -1),
    guard('k', { kind: 'expiresWithin', ms: 0.5 }),
    { kind: 'prolong', key: 'k', byMs: MAX_TTL_MS + 1 },
    { kind: 'copy', from: '', key: 'k' },
  ])('is rejected with %o', (statement) => {
    expect(checkOperation(transaction(statement))).toBeDefined();
  });

  it('keeps its bytes and its reply (O1)', () => {
    const machine = new KvStateMachine();
    for (const line of readRoot('test/fixtures/statements-3.txt').trim().split('\n')) {
      const [entry, reply] = line.split(' ');
      const decoded = decodeCommand(Buffer.from(entry!, 'hex'));
      if (!decoded.ok) throw new Error(decoded.error.reason);
      const writer = new ByteWriter(new Uint8Array(64));
      writeCommandReply(writer, machine.apply(machine.appliedIdx, decoded.value));
      expect([hexOf(encodeCommand(decoded.value)), hexOf(writer.finish())]).toEqual([entry, reply]);
    }
  });
});

describe('a listing by rows', () => {
  it('skips a bounded number of free rows per call, and continues after them', () => {
    const machine = new Machine();
    const pages = Array.from({ length: MAX_ROWS_PER_PAGE / 1_024 }, (_, page) =>
      Array.from({ length: 1_024 }, (_, at) => `${page}/${at}`),
    );
    for (const keys of [...pages, ['last']]) machine.run(...keys.map((key) => put(key, u64(0n))));
    for (const keys of pages) machine.run({ kind: 'delete', keys });
    const first = machine.store.listRows({ fromRow: 0, limit: 10, prefix: '' });
    expect(first).toEqual({
      keys: [],
      nextRow: MAX_ROWS_PER_PAGE,
      rowCount: MAX_ROWS_PER_PAGE + 1,
      keyCount: 1,
    });
    expect(machine.store.listRows({ fromRow: first.nextRow, limit: 10, prefix: '' })).toMatchObject(
      { keys: ['last'], nextRow: 0 },
    );
  });

  it('with a prefix shows neither other keys nor their number', () => {
    const machine = new Machine();
    machine.run(put('shop/a', u64(0n)), put('bank/a', u64(0n)));
    expect(machine.store.listRows({ fromRow: 0, limit: 10, prefix: 'shop/' })).toEqual({
      keys: ['shop/a'],
      nextRow: 0,
      rowCount: 0,
      keyCount: 0,
    });
  });
});
