/** Spaces: the prefix is hidden from the caller, and JSON or schema errors name the key. */

import { describe, expect, expectTypeOf, it } from 'vitest';
import { z } from 'zod';

import type { Kv, Space, StandardSchema } from '../../../src/client.ts';
import { KvHandle } from '../../../src/core/client/kv/kv-handle.ts';
import { FakeCluster } from '../client/fake-cluster.ts';

function opened(): {
  readonly kv: Kv;
  readonly until: <T>(promise: Promise<T>) => Promise<T>;
} {
  const cluster = new FakeCluster();
  return { kv: new KvHandle(cluster.connect()), until: (promise) => cluster.time.until(promise) };
}

async function entriesOf<T>(space: Space<T>): Promise<readonly (readonly [string, T])[]> {
  const entries: (readonly [string, T])[] = [];
  for await (const { key, value } of space.scan()) entries.push([key, value]);
  return entries;
}

const invalid = (text: string): unknown =>
  expect.objectContaining({
    code: 'OMNIKV_INVALID_VALUE',
    message: expect.stringContaining(text) as string,
  });

describe('a space', () => {
  it('calls `validate` as a method, so a schema may use `this`', async () => {
    const { kv, until } = opened();
    const standard = {
      version: 1 as const,
      vendor: 'by hand',
      validate(value: unknown) {
        return { value: `${this.vendor}: ${String(value)}` };
      },
    };
    const space = kv.space('', { schema: { '~standard': standard } });
    await until(space.put('key', 'value'));
    expect(await until(space.get('key'))).toBe('by hand: value');
  });

  it('hides its prefix in every call', async () => {
    const { kv, until } = opened();
    const users = kv.space('user:');
    await until(kv.put('usher', 'not a user'));
    await until(users.put('ada', 'Ada'));
    await until(users.put('bob', 'Bob'));
    expect(await until(kv.get('user:ada'))).toBe('Ada');
    expect(await until(users.entry('ada'))).toMatchObject({ key: 'ada', value: 'Ada' });
    expect(await until(entriesOf(users))).toEqual([
      ['ada', 'Ada'],
      ['bob', 'Bob'],
    ]);
    const behindAda = users.scan({ from: 'b', prefix: 'b' });
    expect(await until(behindAda.next())).toMatchObject({ value: { key: 'bob' } });
    expect(await until(users.delete(['ada', 'usher']))).toBe(1);
    expect(await until(kv.get('usher'))).toBe('not a user');
  });

  it('throws at once if its options select no codec', () => {
    const { kv } = opened();
    for (const options of [{ json: false }, {}, { schema: {} }, null]) {
      expect(() => kv.space('a', options as { readonly json: true })).toThrow(/json: true/);
    }
  });
});

describe('JSON', () => {
  it('comes back as it was put, and is stored as text', async () => {
    const { kv, until } = opened();
    const settings = kv.space<{ readonly size: number }>('set:', { json: true });
    await until(settings.put('a', { size: 0.5 }));
    expect(await until(settings.get('a'))).toEqual({ size: 0.5 });
    expect(await until(kv.get('set:a'))).toBe('{"size":0.5}');
  });

  it('errors name the key if a value cannot be encoded or parsed', async () => {
    const { kv, until } = opened();
    const space = kv.space<unknown>('', { json: true });
    for (const value of [undefined, 1n, () => 1]) {
      await expect(until(space.put('a', value))).rejects.toEqual(invalid('"a"'));
    }
    await until(kv.put('bytes', Uint8Array.of(0x22, 0xff, 0x22)));
    await until(kv.put('text', 'no {'));
    await expect(until(space.get('bytes'))).rejects.toEqual(invalid('"bytes" holds bytes'));
    await expect(until(space.entry('text'))).rejects.toEqual(invalid('"text" holds a text'));
    await expect(until(entriesOf(space))).rejects.toEqual(invalid('"bytes"'));
  });
});

describe('a schema', () => {
  const User = z.object({ name: z.string(), age: z.number().default(0) });

  it('checks and completes what is read, and its types are those of the space', async () => {
    const { kv, until } = opened();
    const users = kv.space('user:', { schema: User });
    await until(users.put('ada', { name: 'Ada' }));
    const ada = await until(users.entry('ada'));
    expect(ada?.value).toEqual({ name: 'Ada', age: 0 });
    expectTypeOf(users).toEqualTypeOf<
      Space<{ name: string; age?: number | undefined }, { name: string; age: number }>
    >();
  });

  it('rejects an invalid value before sending, and names the key and field', async () => {
    const { kv, until } = opened();
    const users = kv.space('user:', { schema: User });
    const noName = { name: 5 } as unknown as { name: string };
    await expect(until(users.put('ada', noName))).rejects.toEqual(invalid('"user:ada"'));
    await expect(until(users.put('ada', noName))).rejects.toEqual(invalid('name: '));
    expect(await until(kv.get('user:ada'))).toBeUndefined();
    await until(kv.put('user:ada', '{}'));
    await expect(until(users.get('ada'))).rejects.toEqual(invalid('"user:ada"'));
  });

  it('validates the value as it will be read back, so a Date is a string', async () => {
    const { kv, until } = opened();
    const dates = kv.space('', { schema: z.date() });
    await expect(until(dates.put('a', new Date(0)))).rejects.toEqual(invalid('"a"'));
    const texts = kv.space('', { schema: z.coerce.date() });
    await until(texts.put('a', new Date(0)));
    expect(await until(texts.get('a'))).toEqual(new Date(0));
  });

  it('may be asynchronous', async () => {
    const { kv, until } = opened();
    const slow: StandardSchema<number> = {
      '~standard': {
        version: 1,
        vendor: 'test',
        validate: async (value) => {
          await Promise.resolve();
          return value === 1 ? { value } : { issues: [{ message: 'not 1' }] };
        },
      },
    };
    const ones = kv.space('', { schema: slow });
    await until(ones.put('a', 1));
    expect(await until(ones.get('a'))).toBe(1);
    await expect(until(ones.put('b', 2))).rejects.toEqual(invalid('not 1'));
    expect(await until(kv.get('b'))).toBeUndefined();
  });
});

describe('a JSON space', () => {
  it.each<[string, unknown]>([
    ['the Map at "field"', new Map([['lamp', 2]])],
    ['the Set', new Set(['gift'])],
    ['a promise', Promise.resolve(1)],
    ['NaN', NaN],
    ['-Infinity', -Infinity],
    ['an invalid Date', new Date(NaN)],
    ['the Error', Object.assign(new Error('why'), { code: 1 })],
    ['the Uint8Array', Uint8Array.of(1)],
    ['the RegExp', /a/],
    ['undefined at "1"', [1, undefined]],
  ])('rejects a value from which JSON would lose %s', async (lost, field) => {
    const { kv, until } = opened();
    for (const space of [kv.space('', { json: true }), kv.space('', { schema: z.unknown() })])
      await expect(until(space.put('a', { field }))).rejects.toEqual(invalid(lost));
    expect(await until(kv.get('a'))).toBeUndefined();
  });

  it('stores dates, instances, null and the result of toJSON, and omits undefined fields', async () => {
    class Money {
      readonly [Symbol.toStringTag] = 'Money';
      cents = 5;
    }
    const { kv, until } = opened();
    const tags = Object.assign(new Set(['a']), { toJSON: () => ['a'] });
    const value = { at: new Date(0), price: new Money(), tags, no: null, gone: undefined, o: {} };
    await until(kv.space('', { json: true }).put('a', value));
    expect(await until(kv.get('a'))).toBe(
      '{"at":"1970-01-01T00:00:00.000Z","price":{"cents":5},"tags":["a"],"no":null,"o":{}}',
    );
  });
});
