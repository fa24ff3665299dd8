/** Histories with transactions, TTLs and log indices. */

import { describe, expect, it } from 'vitest';

import {
  checkHistory,
  formatHistoryEntry,
  formatHistoryEvent,
  HISTORY_HEADER,
  HistoryRecorder,
  parseHistory,
  recordCall,
  type HistoryEntry,
  type HistoryOperation,
  type HistoryResult,
  type HistoryStatement,
} from '../../../src/lab/checker/index.ts';
import { KvStateMachine } from '../../../src/core/store/kv/index.ts';
import type { GuardTest } from '../../../src/core/store/kv/old-logs/guard.ts';
import type {
  Condition,
  KeyOperation,
  Statement,
} from '../../../src/core/store/kv/operations/index.ts';
import { Prng } from '../../../src/lab/simulator/base/prng.ts';
import type {
  ClientOperation,
  ClientResponse,
} from '../../../src/lab/simulator/clients/operation-mix.ts';
import { readRoot } from '../../style/sources.ts';
import { sweep } from '../../support/sweep.ts';
import { text, u64 } from './histories.ts';

function parsed(lines: string): readonly HistoryEntry[] {
  const history = parseHistory(lines);
  if (!history.ok) throw new Error(history.error.reason);
  return history.entries;
}

/** A call that takes 10 µs, or has an unknown outcome if it has no result. */
function call(
  time: number,
  operation: HistoryOperation,
  result?: HistoryResult,
  at?: number,
): HistoryEntry {
  return { client: 0, call: time, return: result && time + 10, operation, result, at };
}

const STORED = { kind: 'stored' } as const;
const put = (key: string, value: number, ttlMs?: number): HistoryStatement => {
  return { kind: 'put', key, value: u64(value), ttlMs };
};
const found = (value?: number, version?: number) =>
  ({ kind: 'value', value: value === undefined ? undefined : u64(value), version }) as const;
const get = (time: number, at: number, value?: number, version?: number): HistoryEntry =>
  call(time, { kind: 'get', key: 'a' }, found(value, version), at);
const both = (value: number): HistoryOperation => {
  return { kind: 'transaction', statements: [put('a', value), put('b', value)], onError: 'abort' };
};
const getBoth = (time: number, at: number, ...results: ReturnType<typeof found>[]): HistoryEntry =>
  call(time, { kind: 'getMany', keys: ['a', 'b'] }, { kind: 'results', results }, at);
const committed = (time: number, value: number, at: number): HistoryEntry =>
  call(time, both(value), { kind: 'results', results: [STORED, STORED] }, at);
const remove = (time: number): HistoryEntry =>
  call(time, { kind: 'delete', key: 'a', ifPresent: true }, { kind: 'deleted', wasPresent: true });
const touch = (time: number, ttlMs: number): HistoryEntry =>
  call(time, { kind: 'touch', key: 'a', ttlMs }, { kind: 'touched', wasPresent: true });

describe('the replay', () => {
  const expiring = call(0, put('a', 1, 100), STORED, 1);
  const first = committed(0, 1, 1);

  it.each<[string, HistoryEntry[]]>([
    ['a key that expires after its TTL', [expiring, get(95_000, 5)]],
    ['a key that expires late', [expiring, get(900_000, 5, 1, 1)]],
    ['an expiry after a shorter TTL was set', [expiring, touch(20, 1), get(1_000, 5)]],
    [
      'a transaction of unknown outcome that is seen',
      [first, call(20, both(2)), getBoth(40, 5, found(2, 3), found(2, 3))],
    ],
    [
      'a transaction of unknown outcome that is not seen',
      [first, call(20, both(2)), getBoth(40, 5, found(1, 1), found(1, 1))],
    ],
    ['a read that overlaps a delete', [first, remove(20), get(25, 2, 1, 1), get(26, 3)]],
  ])('accepts %s', (_name, entries) => {
    expect(checkHistory(entries)).toEqual({ kind: 'valid' });
  });

  it.each<[string, HistoryEntry[]]>([
    ['a key that expires early', [expiring, get(94_000, 5)]],
    ['a key that expires in spite of a renewal', [expiring, touch(50_000, 100), get(120_000, 5)]],
    [
      'a key that expires after a put removed its TTL',
      [expiring, call(20, put('a', 2), STORED, 3), get(200_000, 5)],
    ],
    ['an expired key that returns', [expiring, get(100_000, 5), get(100_020, 5, 1, 1)]],
    [
      'half of a transaction',
      [first, committed(20, 2, 3), getBoth(25, 4, found(2, 3), found(1, 1))],
    ],
    [
      'half of a transaction of unknown outcome',
      [first, call(20, both(2)), getBoth(40, 5, found(2, 3), found(1, 1))],
    ],
    [
      'a transaction that is executed twice',
      [call(0, both(2)), get(20, 3, 2, 2), get(40, 5, 2, 4)],
    ],
    [
      'a stale read, although its index fits its value',
      [first, committed(20, 2, 3), get(40, 2, 1, 1)],
    ],
    ['two writes with one index', [first, call(5, put('c', 1), STORED, 1)]],
    ['a value that no operation wrote', [first, call(20, both(2)), get(40, 5, 7, 3)]],
    ['a delete without effect', [first, remove(20), get(40, 5, 1, 1)]],
    ['two deletes of one value', [first, remove(20), remove(21)]],
    [
      'a write whose version does not match',
      [first, call(20, { kind: 'put', key: 'a', value: u64(2), ifVersion: 0 }, STORED, 3)],
    ],
  ])('rejects %s', (_name, entries) => {
    expect(checkHistory(entries).kind).toBe('invalid');
  });

  it("accepts the store's responses to overlapping calls, also after a round trip through a file", () => {
    for (let seed = 1; seed <= sweep({ part: 20, whole: 300 }); seed++) {
      const entries = parsed(recordRandomCalls(new Prng(seed), 120));
      expect(checkHistory(entries), `seed ${seed}`).toEqual({ kind: 'valid' });
    }
  });

  it('takes a few steps for each operation, however many transactions overlap', () => {
    const count = 2_000;
    const entries = Array.from({ length: count }, (_, at) => ({
      ...committed(0, at, at),
      return: 10 + at,
    }));
    expect(checkHistory(entries, { maxSteps: 5 * count })).toEqual({ kind: 'valid' });
  });
});

describe('a history file', () => {
  it.each([1, 2])('of version %i is read, accepted and written again', (version) => {
    const entries = parsed(readRoot(`test/fixtures/history-${version}.ndjson`));
    expect(checkHistory(entries)).toEqual({ kind: 'valid' });
    expect(parsed([HISTORY_HEADER, ...entries.map(formatHistoryEntry)].join('\n'))).toEqual(
      entries,
    );
  });

  it('of version 1 cannot contain what version 2 added', () => {
    const lines = readRoot('test/fixtures/history-2.ndjson').replace('"version":2', '"version":1');
    expect(parseHistory(lines)).toMatchObject({ ok: false, error: { line: 2 } });
  });
});

describe('a transaction with guards', () => {
  const guard = {
    kind: 'guard',
    key: 'a',
    ifBytes: text('1'),
    isNegated: false,
    skips: 1,
  } as const;
  const add = { kind: 'add', key: 'a', by: -3n, skips: 0 } as const;
  const guarded = (isMet: boolean) => ({ kind: 'guarded', wasPresent: true, isMet }) as const;

  it.each([
    ['accepts a guard that compares a number with its digits', 1, guarded(true), -2n, 'valid'],
    ['accepts a skipped statement', 2, guarded(false), undefined, 'valid'],
    ['rejects a guard that is met by another value', 2, guarded(true), -1n, 'invalid'],
    ['rejects a statement that ran after an unmet guard', 2, guarded(false), -1n, 'invalid'],
    ['rejects a wrong sum', 1, guarded(true), -1n, 'invalid'],
  ])('%s', (_, value, first, sum, verdict) => {
    const second =
      sum === undefined
        ? ({ kind: 'skipped' } as const)
        : ({ kind: 'number', value: sum } as const);
    const operation = {
      kind: 'transaction',
      statements: [guard, add],
      onError: 'continue',
    } as const;
    const entries = [
      call(0, put('a', value), STORED, 5),
      call(20, operation, { kind: 'results', results: [first, second] }, 6),
    ];
    expect(checkHistory(entries).kind).toBe(verdict);
  });
});

/** Calls begin, are executed and return in random order, and a tenth of the responses is lost. */
function recordRandomCalls(prng: Prng, count: number): string {
  const lines = [HISTORY_HEADER];
  let nowUs = 0;
  const recorder = new HistoryRecorder({
    nowUs: () => nowUs,
    sink: (event) => lines.push(formatHistoryEvent(event)),
  });
  const machine = new KvStateMachine();
  machine.apply(0, { kind: 'configure', sessionLimit: 8, oneShotLimit: 1_024 });
  const execute = (request: ClientOperation): ClientResponse => {
    const tick = () =>
      machine.apply(machine.appliedIdx, {
        kind: 'clock',
        logMs: Math.floor(nowUs / 1_000),
        wallMs: 0,
      });
    tick();
    const { appliedIdx } = machine;
    if (request.kind === 'get')
      return { kind: 'value', found: machine.store.get(request.key), appliedIdx };
    if (request.kind === 'getMany') {
      const values = request.keys
        .map((key) => machine.store.get(key))
        .map((each) => each && { ...each, ttlMs: undefined });
      return { kind: 'values', found: values, appliedIdx };
    }
    const nonce = Uint8Array.from({ length: 16 }, () => prng.int(0, 255));
    const reply = machine.apply(appliedIdx, {
      kind: 'oneShot',
      nonce,
      floorIdx: appliedIdx,
      operation: request,
    });
    tick();
    if (reply.kind !== 'executed') throw new Error(reply.kind);
    return reply.reply;
  };
  const pending: (() => void)[] = [];
  for (let begun = 0; begun < count || pending.length > 0; nowUs += prng.int(1, 500)) {
    if (begun < count && pending.length < 6 && prng.chance(0.5)) {
      const request = randomRequest(prng, machine);
      const recorded = recordCall(recorder, begun++, request)!;
      if (prng.chance(0.03)) continue;
      pending.push(() => {
        const response = execute(request);
        if (prng.chance(0.9)) pending.push(() => recorded.answered(response));
      });
    } else if (pending.length > 0) pending.splice(prng.int(0, pending.length - 1), 1)[0]!();
  }
  return lines.join('\n');
}

function randomRequest(prng: Prng, machine: KvStateMachine): ClientOperation {
  const anyKey = () => prng.pick(['a', 'b', 'c']);
  const anyValue = () => (prng.chance(0.2) ? text('x') : u64(prng.int(0, 3)));
  const anyTtl = () => (prng.chance(0.5) ? prng.int(1, 9) : undefined);
  const conditionOn = (key: string) =>
    prng.pick<Condition>([
      { kind: 'absent' },
      { kind: 'present' },
      { kind: 'equal', value: anyValue() },
      { kind: 'version', version: machine.store.get(key)?.version ?? 1 },
    ]);
  const write = (): KeyOperation => {
    const key = anyKey();
    const condition = prng.chance(0.4) ? conditionOn(key) : undefined;
    return prng.pick<KeyOperation>([
      {
        kind: 'put',
        key,
        value: anyValue(),
        condition,
        ttlMs: prng.chance(0.2) ? 'keep' : anyTtl(),
      },
      { kind: 'put', key, value: anyValue(), condition: undefined },
      {
        kind: 'delete',
        keys: condition === undefined && prng.chance(0.5) ? [key, anyKey()] : [key],
        condition,
      },
      { kind: 'touch', key, ttlMs: anyTtl(), condition },
      { kind: prng.pick(['increment', 'decrement'] as const), key, by: 1n },
      { kind: 'compareAndSet', key, expected: anyValue(), replacement: anyValue() },
    ]);
  };
  const redisStatement = (): Statement => {
    const key = anyKey();
    const skips = prng.int(0, 2);
    const test = prng.pick<GuardTest>([
      { kind: 'present' },
      { kind: 'sameBytes', value: prng.pick([anyValue(), text('1')]) },
      { kind: 'expiresWithin', ms: 5 },
    ]);
    return prng.pick<Statement>([
      { kind: 'guard', key, test, isNegated: prng.chance(0.5), skips },
      { kind: 'add', key, by: BigInt(prng.int(0, 4) - 2), skips },
      { kind: 'copy', from: anyKey(), key },
      { kind: 'prolong', key, byMs: prng.int(0, 3) },
    ]);
  };
  const key = anyKey();
  const consistency = 'linearizable';
  return prng.pick<ClientOperation>([
    write(),
    write(),
    { kind: 'get', key, consistency },
    { kind: 'getMany', keys: [key, anyKey()], consistency, omitsValues: false },
    {
      kind: 'transaction',
      checks: prng.chance(0.3) ? [{ kind: 'key', key, condition: conditionOn(key) }] : [],
      statements: [write(), { kind: 'read', key }, write()],
      onError: prng.pick(['abort', 'continue'] as const),
    },
    {
      kind: 'transaction',
      checks: [],
      statements: [redisStatement(), write(), redisStatement()],
      onError: prng.pick(['abort', 'continue'] as const),
    },
  ]);
}
