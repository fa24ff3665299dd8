/**
 * Lines and objects as operations: the same verbs, flags and typed values as the commands.
 */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { formatOperation, VERB_NAMES, type KeyOperation } from '../../../src/cli/verbs/index.ts';
import { isOperation } from '../../../src/features/transfer/cli/import-lines.ts';
import { parseOperationLine } from '../../../src/features/transfer/cli/export-lines.ts';
import type { Operation, Value } from '../../../src/core/client/index.ts';
import { MAX_U64 } from '../../../src/core/client/index.ts';
import { sweep } from '../../support/sweep.ts';

function operationOf(line: string): KeyOperation {
  const parsed = parseOperationLine(line);
  if (parsed?.kind !== 'operation') throw new Error(`${line}: ${JSON.stringify(parsed)}`);
  return parsed.operation;
}

function changeOf(line: string): Operation {
  const operation = operationOf(line);
  if (operation.kind !== 'change') throw new Error(`${line} changes nothing`);
  return operation.operation;
}

function badOf(line: string): { readonly column: number; readonly message: string; next: string } {
  const parsed = parseOperationLine(line);
  if (parsed?.kind !== 'bad') throw new Error(`${line} is no bad line`);
  const { message, suggestions } = parsed.error;
  expect(parsed.error.exit).toBe(64);
  expect(suggestions.length, line).toBeGreaterThan(0);
  return { column: parsed.column, message, next: suggestions.join('\n') };
}

const u64 = (value: bigint): Value => ({ kind: 'u64', value });
const text = (value: string): Value => ({ kind: 'text', value });
const put = (key: string, value: Value) => ({ kind: 'put', key, value, condition: undefined });

describe('a line of words', () => {
  it('puts numbers by default, and text or bytes on request', () => {
    expect(changeOf(`put a ${MAX_U64}`)).toEqual(put('a', u64(MAX_U64)));
    expect(changeOf('put a "5"')).toEqual(put('a', u64(5n)));
    expect(changeOf(`put a 'h i' --text`)).toEqual(put('a', text('h i')));
    expect(changeOf(`put --text -- a '--text'`)).toEqual(put('a', text('--text')));
    expect(changeOf(`put a '--text' --text`)).toEqual(put('a', text('--text')));
    const bytes = { kind: 'bytes', value: Buffer.from('hello') } as const;
    expect(changeOf('put a aGVsbG8= --base64')).toEqual(put('a', bytes));
  });

  it('supports conditions, reads and pasted commands', () => {
    expect(changeOf('put a 1 --if-absent')).toMatchObject({ condition: { kind: 'absent' } });
    const condition = { kind: 'version', version: 12 };
    expect(changeOf('put a 1 --if-version=12')).toMatchObject({ condition });
    expect(changeOf('omnikv put a 1 --if-version 12')).toMatchObject({ condition });
    expect(changeOf('del a b a')).toEqual({ kind: 'delete', keys: ['a', 'b', 'a'] });
    expect(changeOf('incr a')).toEqual({ kind: 'increment', key: 'a', by: 1n });
    expect(operationOf('get a --default -- ')).toMatchObject({ fallback: '--' });
    expect(operationOf('get a --consistency local --node 2')).toMatchObject({
      consistency: 'local',
      node: 2,
    });
    expect(operationOf('scan user: --limit 3 --reverse --keys')).toMatchObject({
      prefix: 'user:',
      limit: 3,
      isReverse: true,
      isKeysOnly: true,
    });
  });

  it.each([
    ['put a x\\,y', 8, 'x,y'],
    ['put a x\\-y', 8, 'x-y'],
    ['put a "D:\\temp"', 10, 'D:\temp'],
  ])('warns that %s loses a backslash, and keeps its result', (line, column, value) => {
    expect(changeOf(line)).toEqual(put('a', text(value)));
    const warning = new RegExp(`^column ${column}: a backslash .* single quotes`);
    expect(parseOperationLine(line)).toHaveProperty('warning', expect.stringMatching(warning));
  });

  it.each(['x\\ y', 'x\\\\y', '\\#1', `'D:\\data'`, '"x\\ny"', `it\\'s`])(
    'does not warn about %s',
    (word) => {
      expect(parseOperationLine(`put a ${word}`)).toEqual({
        kind: 'operation',
        operation: expect.anything() as unknown,
      });
    },
  );

  it('yields no operation if it is blank or a comment', () => {
    for (const line of ['', '  ', '# put a 5']) expect(parseOperationLine(line)).toBeUndefined();
  });

  it.each([
    ['putt a 5', 1, /no operation "putt"/, /put/],
    ['put a', 5, /put needs VALUE/, /put KEY VALUE/],
    ['put a #ff0000', 5, /needs VALUE; # began a comment/, /quotes/],
    ['put a --text #1', 7, /# began a comment/, /quotes/],
    ['get #a', 1, /needs KEY; # began a comment/, /quotes/],
    ['get a --default #1', 7, /needs a value; # began a comment/, /quotes/],
    ['put a 5 6', 9, /one word too many/, /quotes/],
    ['put a 5 EX 60 XX', 9, /one word too many/, /--ttl 60s --if-present/],
    ['get a b', 7, /one word too many/, /mget/],
    ['put a 18446744073709551616', 7, /too large/, /--text/],
    ['put a -1', 7, /no flag "-1"/, /quotes/],
    ['put a -', 7, /standard input/, /write '-' to store a dash/],
    ['put "" 5', 5, /at least 1 byte/, /1 to 1024/],
    ['put a 5 --txt', 9, /no flag "--txt"/, /--text/],
    ['put a 5 --text=false', 9, /--text takes no value/, /alone/],
    [`put a --base64='true'`, 7, /--base64 takes no value/, /alone/],
    [`put a --ifAbsent="true"`, 7, /takes no value/, /alone/],
    ['scan --reverse=true', 6, /takes no value/, /alone/],
    ['put a 5 --if-version', 9, /needs a value/, /put KEY/],
    ['put a 5 --if-version x', 22, /not a whole number/, /digits/],
    ['put a 5 --if-absent --if-version 3', 34, /exclude/, /one of them/],
    ['put a é= --base64', 7, /is not base64/, /aGVsbG8=/],
    ['get 😀 x', 7, /one word too many/, /get KEY/],
    ['get a; get b', 6, /one operation/, /on its own line/],
    ['incr a b', 8, /not a whole number/, /digits/],
    ['scan --limit 0', 14, /at least 1/, /./],
    [`put 'a`, 5, /never closed/, /close it/],
    ['put a 1 --ttl 30', 15, /not a TTL/, /write 30s/],
    ['put a 1 --ttl 3651d', 15, /1ms to 3650d/, /30s/],
    ['put a 1 --ttl 1s --keep-ttl', 18, /exclude/, /one of them/],
    ['put a 1 --if-absent --if-present', 21, /exclude/, /one of them/],
    ['del a b --if-version 3', 5, /exactly one KEY/, /transaction/],
    ['expire a', 8, /one key and one duration/, /KEY 30s/],
    ['expire a 30', 10, /not a TTL/, /write 30s/],
    ['expire 30 a', 8, /not a TTL/, /write 30s/],
    ['expire 5m 30s', 8, /both 5m and 30s/, /expire 5m --ttl 30s/],
    ['quota 512', 7, /not a size/, /512MiB/],
    ['quota 1GiB --evict allkeys-lfu --db 1', 7, /one of noeviction/, /allkeys-lru/],
    ['quota 1GiB --evict allkeys-lru', 7, /needs --db or --all-dbs/, /--db 1/],
    ['quota 1GiB --evict allkeys-lru --db 16', 7, /from 0 to 15/, /--db 1/],
    ['quota 1GiB --db 1', 7, /need --evict/, /--evict/],
    ['quota 0B', 7, /not a size/, /none/],
    [`txn ''`, 5, /no statements/, /check a 5/],
    [`txn 'incr a; check a 5'`, 5, /^statement 2: .* come first/, /move the check/],
    [`txn 'check a; incr a'`, 5, /^statement 1: check needs/, /--absent/],
    [`txn 'check a 5 --absent'`, 5, /exactly one of/, /--absent/],
    [`txn 'incr a; scan'`, 5, /^statement 2: .* "scan"/, /check, get, put/],
    [`txn 'incr a --node 2'`, 5, /no flag "--node"/, /incr KEY/],
    [`txn '${'incr a;'.repeat(1_025)}'`, 5, /more than 1024 keys/, /Split/],
    ['omnikv', 1, /missing/, /put, get/],
    ['get a --node 0', 14, /not a node/, /status/],
    ['get a --consistency x', 21, /is linearizable or local/, /local/],
  ])('%s is rejected with a position, a reason and a next step', (line, column, message, next) => {
    const bad = badOf(line);
    expect(bad.column).toBe(column);
    expect(bad.message).toMatch(message);
    expect(bad.next).toMatch(next);
  });
});

describe('an object', () => {
  it('is parsed to the same operation as its line', () => {
    expect(changeOf('{"op":"put","key":"a","value":5}')).toEqual(put('a', u64(5n)));
    const max = `{"kind":"u64","value":"${MAX_U64}","version":7}`;
    expect(changeOf(`{"op":"put","key":"a","value":${max}}`)).toEqual(put('a', u64(MAX_U64)));
    const texts = '"old":{"kind":"text","value":"x"},"new":2';
    expect(changeOf(` {"op":"cas","key":"a",${texts}}`)).toEqual({
      kind: 'compareAndSet',
      key: 'a',
      expected: text('x'),
      replacement: u64(2n),
    });
    expect(changeOf('{"op":"del","keys":["a","b"]}')).toEqual({ kind: 'delete', keys: ['a', 'b'] });
    expect(changeOf(`{"op":"incr","key":"a","by":"${MAX_U64}"}`)).toMatchObject({ by: MAX_U64 });
    expect(operationOf('{"op":"scan","prefix":"a","keys":true}')).toMatchObject({ kind: 'scan' });
  });

  it.each([
    ['{"op":"put","key":"a","value":"5"}', 23, /is not a value/, /"kind":"text"/],
    ['{"op":"put","key":"a","value":9007199254740993}', 23, /not a whole number/, /u64/],
    ['{"op":"put","key":"a","value":-0}', 23, /not a whole number/, /u64/],
    ['{"op":"put","key":"a","value":1,"ifAbsnt":true}', 33, /not a field/, /ifAbsent/],
    ['{"op":"put","key":"a"}', 1, /"value" is missing/, /./],
    ['{"op":"put","value":5}', 1, /"key" is missing/, /./],
    ['{"op":"pot","key":"a"}', 2, /names no operation/, /"op":"put"/],
    ['{"op":"put",}', 13, /not a JSON object/, /"op"/],
    ['{"op":"put"', 12, /not a JSON object/, /"op"/],
    ['{"op":"get","key":5}', 13, /is not a key/, /./],
    ['{"op":"get","key":"\\ud800"}', 13, /surrogate/, /UTF-8/],
    ['{"op":"scan","limit":0}', 14, /from 1/, /./],
  ])('%s is rejected with a position, a reason and a next step', (line, column, message, next) => {
    const bad = badOf(line);
    expect(bad.message).toMatch(message);
    expect(bad.next).toMatch(next);
    expect(bad.column).toBe(column);
  });

  it('never makes the parser throw, whatever the JSON', async () => {
    const names = 'key keys value by old new limit ifVersion ifValue ttlMs quotaBytes statements';
    const field = fc.constantFrom(...names.split(' '));
    const verb = fc.constantFrom(...VERB_NAMES, 'x');
    await fc.assert(
      fc.property(verb, fc.dictionary(field, fc.jsonValue()), (op, fields) => {
        expect(parseOperationLine(JSON.stringify({ op, ...fields }))).toBeDefined();
      }),
      { numRuns: sweep({ part: 200, whole: 1_000 }) },
    );
  });
});

describe('a round trip', () => {
  const key = fc.oneof(
    fc.string({ unit: 'binary', minLength: 1, maxLength: 20 }),
    fc.constantFrom('--node=2', '--text', '--', '-', '30s', 'never', '30', 'a;b', '--version'),
  );
  const number = fc.bigInt({ min: 0n, max: MAX_U64 });
  const value: fc.Arbitrary<Value> = fc.oneof(
    number.map(u64),
    fc.string({ unit: 'binary', maxLength: 20 }).map(text),
    fc.uint8Array({ maxLength: 20 }).map((bytes) => ({ kind: 'bytes' as const, value: bytes })),
  );
  const optional = <T>(arbitrary: fc.Arbitrary<T>) => fc.option(arbitrary, { nil: undefined });
  const ttlMs = fc.oneof(fc.integer({ min: 1 }), fc.constantFrom(1_000, 7 * 86_400_000));
  const condition = fc.oneof(
    fc.constantFrom({ kind: 'absent' as const }, { kind: 'present' as const }),
    fc.record({ kind: fc.constant('version' as const), version: fc.nat() }),
    fc.record({ kind: fc.constant('equal' as const), value }),
  );
  const write = fc.oneof(
    fc.record({
      kind: fc.constant('put' as const),
      key,
      value,
      condition: optional(condition),
      ttlMs: optional(fc.oneof(ttlMs, fc.constant('keep' as const))),
    }),
    fc.record({
      kind: fc.constant('delete' as const),
      keys: fc.array(key, { minLength: 1, maxLength: 4 }),
    }),
    fc.record({ kind: fc.constant('delete' as const), keys: key.map((one) => [one]), condition }),
    fc.record({ kind: fc.constant('decrement' as const), key, by: number }),
    fc.record({ kind: fc.constant('increment' as const), key, by: number }),
    fc.record({
      kind: fc.constant('compareAndSet' as const),
      key,
      expected: value,
      replacement: value,
    }),
  );
  const operation: fc.Arbitrary<Operation> = fc.oneof(
    write,
    fc.record({
      kind: fc.constant('touch' as const),
      key,
      ttlMs: optional(ttlMs),
      condition: optional(condition),
    }),
    fc.record({
      kind: fc.constant('setQuota' as const),
      quotaBytes: optional(fc.integer({ min: 1 })),
    }),
    fc.record({
      kind: fc.constant('transaction' as const),
      checks: fc.array(fc.record({ kind: fc.constant('key' as const), key, condition }), {
        maxLength: 3,
      }),
      statements: fc.array(
        fc.oneof(
          write,
          fc.record({ kind: fc.constant('read' as const), key }),
          fc.record({
            kind: fc.constant('touch' as const),
            key,
            ttlMs: optional(ttlMs),
            condition,
          }),
        ),
        { minLength: 1, maxLength: 3 },
      ),
      onError: fc.constant('abort' as const),
    }),
  );
  const any: fc.Arbitrary<KeyOperation> = fc.oneof(
    fc.record({
      kind: fc.constant('change' as const),
      operation,
      requestId: optional(fc.constant(`${'0a'.repeat(16)}@7`)),
      node: optional(fc.integer({ min: 1, max: 9 })),
    }),
    fc.record({
      kind: fc.constant('get' as const),
      key,
      fallback: optional(fc.string({ unit: 'binary' })),
      consistency: fc.constantFrom('linearizable' as const, 'local' as const),
      node: optional(fc.integer({ min: 1, max: 9 })),
    }),
    fc.record({
      kind: fc.constant('scan' as const),
      prefix: fc.string({ unit: 'binary' }),
      from: optional(key),
      to: optional(key),
      limit: optional(fc.integer({ min: 1 })),
      isReverse: fc.boolean(),
      isKeysOnly: fc.boolean(),
      consistency: fc.constantFrom('linearizable' as const, 'local' as const),
      node: optional(fc.integer({ min: 1, max: 9 })),
    }),
  );

  it('preserves every operation, as a line or as an object', async () => {
    await fc.assert(
      fc.property(any, (wanted) => {
        const line = formatOperation(wanted);
        expect(line).not.toContain('\n');
        expect(plain(operationOf(line))).toEqual(plain(wanted));
      }),
      { numRuns: sweep({ part: 400, whole: 2_000 }) },
    );
  });

  /** Bytes are compared as bytes, whatever array holds them. */
  function plain(operation: KeyOperation): unknown {
    return JSON.parse(
      JSON.stringify(operation, (_name, item: unknown) => {
        if (typeof item === 'bigint') return `${item}n`;
        if (item instanceof Uint8Array) return Buffer.from(item).toString('hex');
        if (typeof item === 'object' && item !== null && 'type' in item && item.type === 'Buffer') {
          return Buffer.from((item as unknown as { readonly data: number[] }).data).toString('hex');
        }
        return item;
      }),
    );
  }
});

it('import does not mistake a table row for the quota operation', () => {
  expect(['quota\t512MiB', 'decr a'].map(isOperation)).toEqual([false, true]);
});
