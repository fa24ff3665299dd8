/** Expiry, conditions, transactions and updates, as a program uses them. */

import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { ConditionFailedError, type Kv } from '../../../src/client.ts';
import { opened } from './virtual-cluster.ts';

describe('expiry', () => {
  it('removes a key after its TTL, which touch restarts or removes', async () => {
    const { cluster, kv, until } = opened();
    const space = kv.space<number>('s:', { json: true });
    for (const key of ['a', 'b', 'c']) await until(space.put(key, 1, { ttlMs: 1_000 }));
    await cluster.pass(600);
    expect(await until(space.ttl('a'))).toBeLessThanOrEqual(410);
    expect(await until(space.touch('b', 1_000))).toBe(true);
    expect(await until(space.touch('c', null))).toBe(true);
    await cluster.pass(600);
    expect(await until(Promise.all(['a', 'b', 'c'].map((key) => space.ttl(key))))).toEqual([
      undefined,
      expect.any(Number),
      null,
    ]);
    expect(await until(space.touch('a', 1_000))).toBe(false);
  });

  it("survives an update and a put with 'keep', but not a plain put", async () => {
    const { kv, until } = opened();
    await until(kv.put('a', 1n, { ttlMs: 9_000 }));
    await until(kv.update(['a'], () => [['a', 2n]]));
    await until(kv.put('a', 3n, { ttlMs: 'keep' }));
    expect(await until(kv.ttl('a'))).toBeGreaterThan(8_000);
    await until(kv.put('a', 4n));
    expect(await until(kv.ttl('a'))).toBeNull();
  });
});

describe('single operations', () => {
  it('delete only the given version', async () => {
    const { kv, until } = opened();
    const { version } = await until(kv.put('a', 'x'));
    await expect(until(kv.delete('a', { ifVersion: version - 1 }))).rejects.toMatchObject({
      actual: { value: 'x', version },
    });
    expect(await until(kv.delete('a', { ifVersion: version }))).toBe(1);
  });

  it('decrement down to zero and no further', async () => {
    const { kv, until } = opened();
    await until(kv.put('a', 3n));
    expect(await until(kv.decrement('a'))).toBe(2n);
    await expect(until(kv.decrement('a', 3n))).rejects.toMatchObject({ code: 'OMNIKV_UNDERFLOW' });
  });

  it('read the keys of a space that they were given, with versions', async () => {
    const { kv, until } = opened();
    const { version } = await until(kv.put('s:a', 'x'));
    const keys = ['b', 'a'];
    const read = kv.space('s:').getMany(keys);
    keys.pop();
    expect([...(await until(read))]).toEqual([
      ['b', undefined],
      ['a', { key: 'a', value: 'x', version }],
    ]);
  });
});

describe('a transaction', () => {
  it('applies all statements under one version, with the bytes that it was given', async () => {
    const { kv, until } = opened();
    const old = await until(kv.put('n', 5n));
    const bytes = Uint8Array.of(1);
    const transaction = kv
      .transaction()
      .ifVersion('n', old.version)
      .ifValue('n', 5n)
      .ifAbsent('b')
      .put('b', bytes)
      .decrement('n', 2n)
      .increment('m')
      .touch('m', 500)
      .delete('none');
    bytes[0] = 9;
    const { version, results } = await until(transaction.commit());
    expect(results).toEqual([undefined, 3n, 1n, true, false]);
    expect([...(await until(kv.getMany(['b', 'n']))).values()]).toEqual([
      { key: 'b', value: Uint8Array.of(1), version },
      { key: 'n', value: 3n, version },
    ]);
  });

  it('names the check or statement that failed, and changes nothing', async () => {
    const { kv, until } = opened();
    await until(kv.put('n', 5n));
    const check = until(kv.transaction().ifAbsent('a').ifValue('n', 6n).put('a', 1n).commit());
    await expect(check).rejects.toBeInstanceOf(ConditionFailedError);
    await expect(check).rejects.toMatchObject({
      message: expect.stringContaining('check 2 of the transaction (ifValue)'),
      step: { kind: 'check', index: 1, key: 'n' },
      actual: { value: 5n },
    });
    await expect(
      until(kv.transaction().put('a', 1n).decrement('n', 6n).commit()),
    ).rejects.toMatchObject({
      code: 'OMNIKV_UNDERFLOW',
      step: { kind: 'statement', index: 1, key: 'n' },
    });
    expect(await until(kv.get('a'))).toBeUndefined();
  });
});

describe('update', () => {
  it('rejects the look-up of a key that it has not read', async () => {
    const { kv, until } = opened();
    await until(kv.put('bob', 500n));
    const call = kv.update(['ada'], (entries) => [['bob', entries.get('bob')?.value ?? 30n]]);
    await expect(until(call)).rejects.toThrow('update has not read the key "bob"');
    expect(await until(kv.get('bob'))).toBe(500n);
  });

  const item = z.object({ n: z.number() });
  const list = z.object({ items: z.array(item) });
  const same = <T>(value: T): T => value;

  async function updated<S extends z.ZodType>(
    stored: string,
    schema: S,
    change: (value: z.output<S>) => z.input<S>,
  ): Promise<unknown> {
    const { kv, until } = opened();
    await until(kv.put('p:a', stored));
    const call = kv
      .space('p:', { schema: schema as z.ZodType })
      .update(['a'], (entries) => [['a', change(entries.get('a')!.value as z.output<S>)]]);
    const error = await until(call.then(() => undefined).catch((caught: Error) => caught));
    const after = await until(kv.get('p:a'));
    if (error !== undefined) expect(after).toBe(stored);
    return error?.message ?? after;
  }

  it('rejects a write that would drop what its decoding has lost', async () => {
    expect(await updated('{"n":1,"email":"a@b"}', item, same)).toContain('the field email');
    const reverse = ({ items }: z.output<typeof list>) => ({ items: items.reverse() });
    expect(await updated('{"items":[{"n":1},{"n":2,"tag":1}]}', list, reverse)).toContain(
      'the field items.*.tag',
    );
    expect(await updated('{"id":9007199254740993}', z.unknown(), same)).toContain(
      'the last digits of 9007199254740993',
    );
  });

  it('lets the program remove what it has seen, and works with transformations', async () => {
    const optional = z.object({ n: z.number().optional() });
    expect(await updated('{"n":1}', optional, (value) => (delete value.n, value))).toBe('{}');
    expect(await updated('{"items":[{"n":1,"tag":1}]}', list, () => ({ items: [] }))).toBe(
      '{"items":[]}',
    );
    const renamed = item.transform(({ n }) => ({ count: n }));
    expect(await updated('{"n":1}', renamed, ({ count }) => ({ n: count + 1 }))).toBe('{"n":2}');
    const map = z.record(z.string(), z.number()).transform((all) => new Map(Object.entries(all)));
    expect(await updated('{"a":1,"b":2}', map, () => ({ b: 2 }))).toBe('{"b":2}');
    const exact = '{"n":1,"id":"9007199254740993","big":1152921504606847000}';
    expect(await updated(exact, item.loose(), same)).toBe(exact);
  });

  it('loses no write when 100 callers contend for two keys', async () => {
    const { cluster, kv, until } = opened();
    const spaces = [kv, cluster.connect()].map((each) => each.space<number>('', { json: true }));
    const move = (_: unknown, n: number) =>
      spaces[n % 2]!.update(['a', 'b'], (entries) => [
        ['a', (entries.get('a')?.value ?? 0) - 1],
        ['b', (entries.get('b')?.value ?? 0) + 1],
      ]);
    await until(Promise.all(Array.from({ length: 100 }, move)));
    expect(await until(Promise.all([kv.get('a'), kv.get('b')]))).toEqual(['-100', '100']);
  });

  it('deletes, writes nothing, or passes on the error of its function', async () => {
    const { kv, until } = opened();
    await until(kv.put('a', 1n));
    expect(await until(kv.update(['a'], () => undefined))).toBeUndefined();
    const error = new RangeError('mine');
    await expect(until(kv.update(['a'], () => Promise.reject(error)))).rejects.toBe(error);
    await until(kv.update(['a'], () => new Map([['a', undefined]])));
    expect(await until(kv.get('a'))).toBeUndefined();
  });

  it('backs off, and ends with a definite error if every attempt conflicts', async () => {
    const { kv, wire, until } = opened();
    const call = kv.update(['a'], async () => [['a', (await kv.increment('a')) + 100n]]);
    await expect(until(call)).rejects.toMatchObject({ code: 'OMNIKV_TIMEOUT' });
    expect(wire.count('transaction')).toBeLessThan(80);
  });
});

it.each<[string, string, (kv: Kv) => Promise<unknown>]>([
  ['a TTL of 0', 'USAGE', (kv) => kv.put('a', 1n, { ttlMs: 0 })],
  ['a fractional TTL', 'USAGE', (kv) => kv.put('a', 1n, { ttlMs: 1.5 })],
  ['touch without a TTL', 'USAGE', (kv) => kv.touch('a', undefined as never)],
  ['an undefined version', 'USAGE', (kv) => kv.delete('a', { ifVersion: undefined })],
  ['one version for two keys', 'USAGE', (kv) => kv.delete(['a', 'b'], { ifVersion: 1 })],
  ['a number to subtract', 'INVALID_VALUE', (kv) => kv.decrement('a', 1 as never)],
  ['a string for a list of keys', 'USAGE', (kv) => kv.getMany('ab' as never)],
  ['an empty key in a list', 'INVALID_KEY', (kv) => kv.getMany(['a', ''])],
  ['too many keys', 'USAGE', (kv) => kv.getMany(Array<string>(1_025).fill('a'))],
  [
    'a check without a version',
    'USAGE',
    (kv) =>
      kv
        .transaction()
        .ifVersion('a', undefined as never)
        .commit(),
  ],
  [
    'a condition on a statement',
    'USAGE',
    (kv) =>
      kv
        .transaction()
        .put('a', 1n, { ifAbsent: true } as never)
        .commit(),
  ],
  [
    'a promise for a lock',
    'USAGE',
    (kv) =>
      kv
        .transaction()
        .ifHeld(Promise.resolve() as never)
        .commit(),
  ],
  ['a key and a prefix', 'USAGE', (kv) => kv.watch({ key: 'a', prefix: 'a' }).next()],
  ['an oversized prefix', 'INVALID_KEY', (kv) => kv.watch({ prefix: 'a'.repeat(2_000) }).ready],
  ['an empty lock name', 'INVALID_KEY', (kv) => kv.lock('')],
  ['a lock TTL too short to renew', 'USAGE', (kv) => kv.lock('a', { ttlMs: 10 })],
  ['a semaphore with no slots', 'USAGE', (kv) => kv.semaphore('a', 0)],
  ['lead without a function', 'USAGE', (kv) => kv.lead('a', undefined as never)],
])('rejects %s before anything is sent', async (_name, code, call) => {
  const { cluster, kv, wire, until } = opened();
  await expect(until(call(kv))).rejects.toMatchObject({ code: `OMNIKV_${code}` });
  expect(wire.sent).toEqual([]);
  expect(cluster.timerCount).toBe(0);
});
