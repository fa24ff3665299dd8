/** A call uses its arguments as they were when it was made, and its results belong to the caller. */

import { describe, expect, it } from 'vitest';

import type { Kv, OmnikvError, StandardSchema } from '../../../src/client.ts';
import { KvHandle } from '../../../src/core/client/kv/kv-handle.ts';
import { FakeCluster } from '../client/fake-cluster.ts';

function opened() {
  const cluster = new FakeCluster();
  const client = cluster.connect();
  const kv: Kv = new KvHandle(client);
  return { cluster, client, kv, until: <T>(promise: Promise<T>) => cluster.time.until(promise) };
}

const filled = (size: number, byte: number) => new Uint8Array(size).fill(byte);

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

describe('Kv', () => {
  // Small, medium and large values are copied in different ways.
  it.each([4, 1_000, 20_000])(
    'stores what a reused buffer of %i bytes held at each call',
    async (size) => {
      const { kv, until } = opened();
      const buffer = new Uint8Array(size);
      await until(Promise.all([1, 2, 3].map((n) => kv.put(`key${n}`, buffer.fill(n)))));
      for (const n of [1, 2, 3]) expect(await until(kv.get(`key${n}`))).toEqual(filled(size, n));
    },
  );

  it('compares and sets the bytes that it was given', async () => {
    const { kv, until } = opened();
    await until(kv.put('key', filled(2, 1)));
    const [expected, replacement] = [filled(2, 1), filled(2, 2)];
    const call = kv.compareAndSet('key', expected, replacement);
    expected.fill(9);
    replacement.fill(9);
    await until(call);
    expect(await until(kv.get('key'))).toEqual(filled(2, 2));
  });

  it('deletes the keys that it was given', async () => {
    const { kv, until } = opened();
    await until(kv.put('kept', 1n));
    const keys = ['absent'];
    const call = kv.delete(keys);
    keys[0] = 'kept';
    expect(await until(call)).toBe(0);
  });

  it('scans the range that it was given, even if the iteration starts later', async () => {
    const { kv, until } = opened();
    await until(Promise.all([kv.put('a', 1n), kv.put('b', 2n)]));
    const options = { prefix: 'a' };
    const entries = kv.scan(options);
    options.prefix = 'b';
    expect(await until(collect(entries))).toMatchObject([{ key: 'a' }]);
  });

  it('keeps the condition and the value of a put while an asynchronous schema runs', async () => {
    const { kv, until } = opened();
    const schema: StandardSchema = {
      '~standard': { version: 1, vendor: 'test', validate: (value) => Promise.resolve({ value }) },
    };
    const space = kv.space('', { schema });
    const [value, options] = [{ n: 1 }, { ifAbsent: true }];
    const calls = [space.put('key', value, options), space.put('key', value, options)];
    value.n = 2;
    options.ifAbsent = false;
    const outcomes = await until(Promise.allSettled(calls));
    expect(outcomes.map(({ status }) => status).toSorted()).toEqual(['fulfilled', 'rejected']);
    expect(await until(space.get('key'))).toEqual({ n: 1 });
  });

  it('gives each error its own suggestions', async () => {
    const { kv } = opened();
    const fail = () => kv.get('key', { deadlineMs: 0 }).catch((error: unknown) => error);
    const [first, second] = (await Promise.all([fail(), fail()])) as OmnikvError[];
    expect(first!.suggestions).toEqual(second!.suggestions);
    expect(first!.suggestions).not.toBe(second!.suggestions);
  });
});
