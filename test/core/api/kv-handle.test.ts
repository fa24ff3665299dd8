/**
 * The client for programs: plain values in and out, and errors that say what the program can do.
 */

import { describe, expect, it } from 'vitest';

import { ConditionFailedError, UnknownOutcomeError } from '../../../src/client.ts';
import type { Kv } from '../../../src/client.ts';
import { KvHandle } from '../../../src/core/client/kv/kv-handle.ts';
import { FakeCluster, inTurn } from '../client/fake-cluster.ts';

function opened(): { readonly cluster: FakeCluster; readonly kv: Kv } {
  const cluster = new FakeCluster();
  return { cluster, kv: new KvHandle(cluster.connect()) };
}

async function errorOf(cluster: FakeCluster, call: Promise<unknown>): Promise<unknown> {
  return await cluster.time.until(
    call.then(
      () => 'no error',
      (error: unknown) => error,
    ),
  );
}

describe('values', () => {
  it.each([
    ['a text', 'hello'],
    ['a string that looks like a number', '5'],
    ['no text', ''],
    ['a number', 5n],
    ['the largest number', 2n ** 64n - 1n],
    ['bytes', new Uint8Array([0, 255])],
  ])('come back as they were put: %s', async (_name, value) => {
    const { cluster, kv } = opened();
    const { version } = await cluster.time.until(kv.put('key', value));
    expect(await cluster.time.until(kv.get('key'))).toEqual(value);
    expect(await cluster.time.until(kv.entry('key'))).toEqual({ key: 'key', value, version });
  });

  it('are undefined for a missing key', async () => {
    const { cluster, kv } = opened();
    expect(await cluster.time.until(kv.get('key'))).toBeUndefined();
    expect(await cluster.time.until(kv.entry('key'))).toBeUndefined();
  });

  it.each<[unknown, RegExp]>([
    [1, /a number is a bigint: 1n$/],
    [0.5, /from 0n to 2n \*\* 64n - 1n/],
    [-1, /from 0n to/],
    [true, /json: true/],
    [{ a: 1 }, /json: true/],
    [undefined, /delete\(\) removes a key/],
    [null, /delete\(\) removes a key/],
    [new ArrayBuffer(1), /bytes are a Uint8Array/],
    [new Uint16Array(1), /bytes are a Uint8Array/],
    [-1n, /not between 0 and/],
    [2n ** 64n, /not between 0 and/],
  ])('are rejected before anything is sent if they are invalid: %s', async (value, advice) => {
    const { cluster, kv } = opened();
    const error = await errorOf(cluster, kv.put('a', value as string));
    expect(error).toMatchObject({ code: 'OMNIKV_INVALID_VALUE' });
    expect(error).toHaveProperty('message', expect.stringMatching(advice));
    const compared = await errorOf(cluster, kv.compareAndSet('a', value as string, 'b'));
    expect(compared).toHaveProperty('message', expect.stringMatching(advice));
    expect(cluster.received).toEqual([]);
  });
});

describe('writes', () => {
  it('increment, compare-and-set and delete work', async () => {
    const { cluster, kv } = opened();
    expect(await cluster.time.until(kv.increment('n'))).toBe(1n);
    expect(await cluster.time.until(kv.increment('n', 41n))).toBe(42n);
    await cluster.time.until(kv.compareAndSet('n', 42n, 'done'));
    expect(await cluster.time.until(kv.get('n'))).toBe('done');
    expect(await cluster.time.until(kv.delete(['n', 'other']))).toBe(1);
    expect(await cluster.time.until(kv.delete('n'))).toBe(0);
    expect(await cluster.time.until(kv.delete([]))).toBe(0);
  });

  it('respect their condition, and report the actual state as plain values', async () => {
    const { cluster, kv } = opened();
    const { version } = await cluster.time.until(kv.put('a', 'first', { ifAbsent: true }));
    const failed = { actual: { value: 'first', version } };
    for (const call of [
      kv.put('a', 'x', { ifAbsent: true }),
      kv.put('a', 'x', { ifVersion: version + 1 }),
      kv.compareAndSet('a', 'second', 'x'),
    ]) {
      const error = await errorOf(cluster, call);
      expect(error).toBeInstanceOf(ConditionFailedError);
      expect(error).toMatchObject(failed);
    }
    await cluster.time.until(kv.put('a', 'second', { ifVersion: version }));
    expect(await cluster.time.until(kv.get('a'))).toBe('second');
  });

  it('reject malformed or misspelled options instead of ignoring the condition', async () => {
    const { cluster, kv } = opened();
    const slips = [
      { ifVersion: undefined },
      { ifVersion: '3' },
      { ifversion: 3 },
      { ifAbsent: 1 },
      { ifAbsent: true, ifVersion: 3 },
      { ttl: 1_000 },
      5_000,
      null,
    ];
    for (const options of slips) {
      const error = await errorOf(cluster, kv.put('a', 'x', options as object));
      expect(error, JSON.stringify(options)).toMatchObject({ code: 'OMNIKV_USAGE' });
    }
    expect(cluster.received).toEqual([]);
  });
});

describe('an error', () => {
  it('gives advice for a program, not for the command line', async () => {
    const { cluster, kv } = opened();
    await cluster.time.until(kv.put('text', 'x'));
    cluster.node(1).script = inTurn({ kind: 'serve' }, { kind: 'serve' }, { kind: 'serve' });
    const errors = [
      await errorOf(cluster, kv.increment('text')),
      await errorOf(cluster, kv.put('text', 1n, { ifAbsent: true })),
      await errorOf(cluster, kv.put('', 1n)),
      await errorOf(cluster, kv.put('a', 'x'.repeat(2 ** 20 + 1))),
      await errorOf(cluster, kv.get(5 as unknown as string)),
      await errorOf(cluster, kv.increment('n', 1 as unknown as bigint)),
    ];
    cluster.node(1).script = () => ({ kind: 'executeAndBeSilent' });
    const unknown = await errorOf(cluster, kv.put('a', 'x', { deadlineMs: 100 }));
    expect(unknown).toBeInstanceOf(UnknownOutcomeError);
    errors.push(unknown, await errorOf(cluster, kv.get('a', { deadlineMs: 100 })));
    for (const pid of cluster.nodes.keys()) cluster.kill(pid);
    errors.push(await errorOf(cluster, kv.get('a')));
    await kv.close();
    errors.push(await errorOf(cluster, kv.get('a')));
    expect(errors.map((error) => (error as { readonly code: string }).code)).toEqual([
      'OMNIKV_NOT_A_NUMBER',
      'OMNIKV_CONDITION_FAILED',
      'OMNIKV_INVALID_KEY',
      'OMNIKV_VALUE_TOO_LARGE',
      'OMNIKV_INVALID_KEY',
      'OMNIKV_INVALID_VALUE',
      'OMNIKV_UNKNOWN_OUTCOME',
      'OMNIKV_TIMEOUT',
      'OMNIKV_UNREACHABLE',
      'OMNIKV_SHUTTING_DOWN',
    ]);
    for (const error of errors) {
      const { message, suggestions } = error as Error & { readonly suggestions: string[] };
      expect([message, ...suggestions].join('\n')).not.toMatch(/--|omnikv (get|put|start|recover)/);
    }
    expect((unknown as UnknownOutcomeError).suggestions).toEqual([
      expect.stringMatching(/may still take effect later.*only if it has a condition/),
    ]);
  });

  it('has the caller in its stack trace', async () => {
    const { cluster, kv } = opened();
    async function settleInvoice(): Promise<void> {
      await kv.increment('invoice');
    }
    await cluster.time.until(kv.put('invoice', 'text'));
    const error = await errorOf(cluster, settleInvoice());
    expect(error).toHaveProperty('stack', expect.stringContaining('settleInvoice'));
  });
});

describe('a scan', () => {
  it('iterates over entries in key order, within a range, and in reverse up to a limit', async () => {
    const { cluster, kv } = opened();
    for (const key of ['b', 'a', 'c', 'd']) await cluster.time.until(kv.put(key, key));
    const keysOf = async (options?: Parameters<Kv['scan']>[0]) => {
      const keys: string[] = [];
      for await (const { key, value } of kv.scan(options)) {
        expect(value).toBe(key);
        keys.push(key);
      }
      return keys.join('');
    };
    expect(await cluster.time.until(keysOf())).toBe('abcd');
    expect(await cluster.time.until(keysOf({ from: 'b', to: 'd' }))).toBe('bc');
    expect(await cluster.time.until(keysOf({ isReverse: true, limit: 2 }))).toBe('dc');
  });
});
