/** The verbs for expiry, transactions and the quota, typed into a shell over a state machine. */

import { beforeEach, describe, expect, it } from 'vitest';
import { ShellRun } from '../../../src/cli/operations/shell-run.ts';
import { entryToJson, entryToLine } from '../../../src/cli/views/log-entry.ts';
import { quotaProblem, storeOf } from '../../../src/core/admin/status/store-usage.ts';
import type { Client, Operation, Request } from '../../../src/core/client/index.ts';
import { OmnikvError } from '../../../src/core/base/errors.ts';
import { KvStateMachine } from '../../../src/core/store/kv/kv-state-machine.ts';
import { timeLeftMs } from '../../../src/core/store/kv/model/expiry.ts';
import { encodeCommand } from '../../../src/core/store/kv/operations/command-codec.ts';
import { ScanCheck } from '../../../src/features/transfer/cli/skipped-keys.ts';
import { nonceOf } from '../../core/store/kv/arbitraries.ts';
import { memoryOutput } from '../../support/memory-output.ts';

let state: KvStateMachine;

beforeEach(() => {
  state = new KvStateMachine();
  state.apply(0, { kind: 'configure', sessionLimit: 8, oneShotLimit: 100 });
  state.apply(1, { kind: 'level', level: 2 });
});

function respond(request: Request): unknown {
  if (request.kind === 'get') return { found: state.store.get(request.key) };
  if (request.kind === 'status') throw new OmnikvError('OMNIKV_TIMEOUT', 'no node answers');
  if (request.kind === 'getMany') {
    const withTtl = (key: string) => {
      const found = state.store.get(key);
      return found && { ...found, ttlMs: timeLeftMs(state.store.expiryOf(key), state.nowMs) };
    };
    return { found: request.keys.map(withTtl) };
  }
  const index = state.appliedIdx;
  const operation = request as Operation;
  const reply = state.apply(index, {
    kind: 'oneShot',
    nonce: nonceOf(index),
    floorIdx: index,
    operation,
  });
  return reply.kind === 'executed' ? reply.reply : reply;
}

async function type(line: string, isJson = false) {
  const memory = memoryOutput({ isJson });
  const client = {
    send: (request: Request) => Promise.resolve(request).then(respond),
    close: () => undefined,
  };
  const shell = new ShellRun({
    output: memory.output,
    deadlineMs: 1_000,
    isTyped: true,
    open: () => Promise.resolve(client as unknown as Client),
    explain: (error) => Promise.resolve(error),
    newScanCheck: (output) => new ScanCheck(output),
  });
  await shell.line(line, 1);
  const stderr = memory.stderr().replaceAll(/\s+/g, ' ');
  return { stdout: memory.stdout(), stderr, exit: shell.tally.error()?.exit ?? 0 };
}

async function jsonOf(line: string): Promise<unknown> {
  return JSON.parse((await type(line, true)).stdout);
}

describe('single keys', () => {
  it('del removes a key only if its condition holds', async () => {
    await type('put a 1');
    const failed = await type('del a --if-version 9');
    expect(failed.exit).toBe(5);
    expect(failed.stderr).toContain('"a" holds 1 at version 2, not at version 9');
    expect((await type('del a --if-value 2')).exit).toBe(5);
    expect((await type('del a --if-version 2')).stdout).toBe('1\n');
  });

  it('decr covers the whole range and stops at zero', async () => {
    const { stdout, stderr, exit } = await type(
      'put a 18446744073709551615; decr a 18446744073709551614; decr a; decr a; get a',
    );
    expect([stdout, exit]).toEqual(['1\n0\n0\n', 5]);
    expect(stderr).toContain('OMNIKV_UNDERFLOW');
  });

  it.each([
    ['expire a 1m', 60_000],
    ['expire 1m a', 60_000],
    ['expire a --ttl 7d', 604_800_000],
    ['expire never a', null],
    ['expire a never', null],
    ['{"op":"expire","key":"a","ttlMs":5}', 5],
    ['{"op":"expire","key":"a","ttlMs":null}', null],
    ['{"op":"put","key":"a","value":2,"ttlMs":5}', 5],
    ['put a 2 --keep-ttl', 30_000],
    ['put a 2', null],
  ])('%s leaves a TTL of %s ms', async (line, ttlMs) => {
    await type('put a 1 --ttl 30s');
    expect((await type(line)).exit).toBe(0);
    expect(await jsonOf('get a --meta')).toMatchObject({ ttlMs });
  });

  it('expire reports a missing key as not found', async () => {
    expect(await jsonOf('expire a 1s')).toMatchObject({
      error: { code: 'OMNIKV_KEY_NOT_FOUND', exit: 4 },
    });
  });

  it('mget prints a line for each key, in the order given', async () => {
    const { stdout } = await type('put a 1; put b null; mget b x a');
    expect(stdout).toBe('b\t"null"\nx\tnull\na\t1\n');
  });
});

describe('a transaction', () => {
  beforeEach(async () => void (await type('put a 5; put t hello')));

  it.each([
    'check a 5',
    'check a --version 2',
    'check a 2 --version',
    'check a --present',
    'check b --absent',
  ])('runs after %s', async (check) => {
    const result = await type(`txn "${check}; incr a; put b 'x;y'; get none; get b"`);
    expect(result).toMatchObject({ stdout: '6\n\nx;y\n', exit: 0 });
  });

  it.each([
    [
      'check a 5; check t x; put b 1',
      '2 (check t x --text) failed: "t" holds "hello" at version 3',
    ],
    ['check a 5 --text; put b 1', '"a" holds the number 5, not the text 5'],
    ['check a --absent; put b 1', '"a" already has a value: 5'],
    ['check a 5; put b 1; cas a 4 3', '3 (cas a 4 3) failed: "a" holds 5 at version 2'],
    ['put b 1; decr a 6', 'nothing was changed, and "a" now holds 5 at version 2'],
    ['put b 1; incr t', '"t" now holds "hello"'],
    ['put b 1; expire x 1s', '"x" has no value'],
  ])('%s fails with status 5, says why and changes nothing', async (script, message) => {
    const { stdout, stderr, exit } = await type(`transaction '${script}'`);
    expect([stdout, exit, state.store.get('b')]).toEqual(['', 5, undefined]);
    expect(stderr).toContain(message);
  });

  it('can be JSON, and has a result for each statement', async () => {
    const statements = [
      { op: 'check', key: 'a', version: 2 },
      'decr a',
      { op: 'del', keys: ['t'] },
    ];
    expect(await jsonOf(JSON.stringify({ op: 'txn', statements }))).toMatchObject({
      op: 'transaction',
      keys: ['a', 't'],
      version: 4,
      results: [
        { op: 'decr', key: 'a', value: { value: '4', version: 4 } },
        { op: 'del', count: 1 },
      ],
    });
    expect(await jsonOf(`txn 'check a 9'`)).toMatchObject({
      failed: { position: 1, statement: 'check a 9', key: 'a' },
      actual: { value: '4' },
    });
  });

  it('whose quotes were forgotten does not run its statements one by one', async () => {
    expect((await type('transaction check a 9; put b 1')).exit).toBe(64);
    expect(state.store.get('b')).toBeUndefined();
  });

  it('stores no path without its backslashes', async () => {
    expect((await type(`txn 'put path C:\\dir'`)).exit).toBe(64);
    expect(state.store.get('path')).toBeUndefined();
  });

  it('warns about a dropped backslash', async () => {
    expect((await type(`txn 'put b C:\\*'`)).stderr).toContain(
      'statement 1, column 9: a backslash',
    );
  });
});

describe('the quota', () => {
  it('rejects writes that do not fit until it is removed', async () => {
    expect((await type('put a 1; quota 100B')).stdout).toBe(
      '97 B used of a quota of 100 B (97 %)\n',
    );
    for (const line of ['put b 1', 'incr b', `txn 'put b 1'`]) {
      expect(await jsonOf(line)).toMatchObject({ error: { code: 'OMNIKV_QUOTA_EXCEEDED' } });
    }
    expect(await jsonOf('{"op":"quota","quotaBytes":null}')).toMatchObject({ quotaBytes: null });
    expect((await type('put b 1')).exit).toBe(0);
  });

  it('causes a warning from 80 % on', () => {
    const warnings = [79, 80, 100].map(
      (usedBytes) => quotaProblem({ usedBytes, quotaBytes: 100 })?.sentence,
    );
    expect(warnings).toEqual([
      undefined,
      expect.stringContaining('80 %'),
      expect.stringContaining('used up'),
    ]);
    expect(storeOf({ nodes: [] })).toBeUndefined();
  });
});

describe('omnikv entries', () => {
  const bytes = { kind: 'bytes', value: Uint8Array.of(1) } as const;
  const transaction: Operation = {
    kind: 'transaction',
    checks: [{ kind: 'held', ticket: 7 }],
    statements: [{ kind: 'delete', keys: ['a'], condition: { kind: 'equal', value: bytes } }],
    onError: 'continue',
  };
  const entryOf = (operation: Operation) => ({
    index: 0,
    bytes: encodeCommand({ kind: 'oneShot', nonce: nonceOf(1), floorIdx: 0, operation }),
  });

  it.each<[string, Operation]>([
    [
      'acquire job --ttl 10s --label me',
      { kind: 'acquire', name: 'job', limit: 1, ttlMs: 10_000, label: 'me', waits: true },
    ],
    ['renew 3 4', { kind: 'renew', tickets: [3, 4] }],
    ['release 3', { kind: 'release', tickets: [3] }],
    [
      'quota --evict volatile-ttl --db 0',
      {
        kind: 'setQuota',
        quotaBytes: undefined,
        eviction: { policy: 'volatile-ttl', db: 0, keepsQuota: true },
      },
    ],
    [
      'quota none --evict allkeys-lru --all-dbs',
      {
        kind: 'setQuota',
        quotaBytes: undefined,
        eviction: { policy: 'allkeys-lru', db: undefined, keepsQuota: false },
      },
    ],
    ['quota 512MiB', { kind: 'setQuota', quotaBytes: 2 ** 29 }],
    [
      `transaction 'guard a --not --present --else-skip 1; add a -5; copy a b; prolong b 20ms'`,
      {
        kind: 'transaction',
        checks: [],
        statements: [
          { kind: 'guard', key: 'a', test: { kind: 'present' }, isNegated: true, skips: 1 },
          { kind: 'add', key: 'a', by: -5n, skips: 0 },
          { kind: 'copy', from: 'a', key: 'b' },
          { kind: 'prolong', key: 'b', byMs: 20 },
        ],
        onError: 'abort',
      },
    ],
    [
      `transaction 'check --ticket 7; del a --base64 --if-value AQ==; # failed statements are skipped'`,
      transaction,
    ],
  ])('prints %s', (line, operation) => {
    expect(entryToLine(entryOf(operation))).toBe(`${line}  (one-shot)`);
  });

  it('writes nested values as JSON values', () => {
    const condition = { kind: 'equal', value: { kind: 'bytes', value: 'AQ==' } };
    expect(entryToJson(entryOf(transaction))).toMatchObject({
      command: { operation: { statements: [{ condition }] } },
    });
  });
});
