/** How the data of a user's machine is encoded, and shown to queries. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { runQuery } from '../../../../src/features/machine/embedded/calls.ts';
import {
  decodeData,
  encodeData,
  type Purpose,
} from '../../../../src/features/machine/state/data-codec.ts';
import { NotData } from '../../../../src/core/base/codec/tagged-json.ts';

const copyOf = <T>(value: T): T => decodeData(encodeData(value)) as T;

function problemOf(value: unknown, purpose?: Purpose): string {
  try {
    return encodeData(value, purpose);
  } catch (error) {
    if (error instanceof NotData) return error.describe('value');
    throw error;
  }
}

describe('the codec', () => {
  it('returns an equal value, which encodes to the same text', async () => {
    const key = fc.oneof(fc.constantFrom('$', 'v', '__proto__', '{"$":', '0'), fc.string());
    const anything = fc.anything({
      key,
      withBigInt: true,
      withDate: true,
      withMap: true,
      withSet: true,
      withNullPrototype: true,
    });
    await fc.assert(
      fc.property(anything, (value) => {
        expect(copyOf(value)).toEqual(value);
        expect(encodeData(copyOf(value))).toBe(encodeData(value));
      }),
      { numRuns: 300 },
    );
  });

  it('keeps the text of every kind of value, because logs store it', () => {
    const shared = { $: -0 };
    const value = [
      undefined,
      NaN,
      5n,
      new Date(7),
      Uint8Array.of(1),
      Buffer.of(2),
      new Set(['\ud800']),
      new Map([[shared, shared]]),
      Object.create(null),
      { a: null },
    ];
    const text =
      '[{"$":"undefined"},{"$":"number","v":"NaN"},{"$":"bigint","v":"5"},{"$":"Date","v":7},' +
      '{"$":"Uint8Array","v":"AQ=="},{"$":"Buffer","v":"Ag=="},{"$":"Set","v":["\\ud800"]},' +
      '{"$":"Map","v":[{"$":"Object","v":["$",{"$":"number","v":"-0"}]},{"$":"ref","v":6}]},' +
      '{"$":"Dictionary","v":[]},{"a":null}]';
    expect(encodeData(value)).toBe(text);
    expect(decodeData(text)).toStrictEqual(value);
  });

  it('keeps shared objects shared, and cycles closed', () => {
    const user = { friends: [] as unknown[] };
    user.friends.push(user);
    const copy = copyOf({ byId: new Map([[1, user]]), list: [new Date(0), user] as const });
    expect(copy.list[1]).toBe(copy.byId.get(1));
    expect(copy.list[1].friends[0]).toBe(copy.list[1]);
  });

  it('names the path of a value that is not plain data', () => {
    class Account {
      cents = 0;
    }
    class Cache extends Map {}
    expect(problemOf({ users: [{ 'on change': () => 1 }] })).toBe(
      'value.users[0]["on change"] is a function',
    );
    expect(problemOf(new Map([['ann', new Account()]]))).toBe(
      'value.ann is an instance of Account',
    );
    expect(problemOf([new Cache()])).toBe('value[0] is an instance of Cache');
    expect(problemOf({ slots: new Array(2 ** 30) })).toBe('value.slots is an array with holes');
    let deep = {};
    for (let i = 0; i < 100_000; i++) deep = { deep };
    expect(problemOf(deep)).toMatch(/\.\.\. is nested more than 500 levels deep$/);
  });
});

describe('a state', () => {
  it('keeps its holes and its frozen objects, in a text that snapshots store', () => {
    const seats: unknown[] = [];
    seats[1] = undefined;
    seats[4e9] = seats;
    seats.length = 4e9 + 2;
    const state = [
      seats,
      Object.freeze([1]),
      Object.seal({ a: 1 }),
      Object.preventExtensions({ b: 1 }),
    ];
    const text =
      '[{"$":"Sparse","v":[4000000002,1,{"$":"undefined"},4000000000,{"$":"ref","v":1}]},' +
      '{"$":"frozen","v":[1]},{"$":"sealed","v":{"a":1}},{"$":"fixed","v":{"b":1}}]';
    expect(encodeData(state, 'state')).toBe(text);
    expect(encodeData(decodeData(text), 'state')).toBe(text);
    expect(Object.keys(runQuery((all) => all[0] as unknown[], state))).toEqual(['1', '4000000000']);
  });

  const define = (target: object, key: string, property: PropertyDescriptor) =>
    Object.defineProperty(target, key, { enumerable: true, configurable: true, ...property });
  const bytes = Uint8Array.of(1, 2, 3);

  it.each<[object, string]>([
    [Object.assign([1], { total: 1 }), '.total is an extra property of an array'],
    [Object.assign(new Array(3), { '-1': 1 }), '["-1"] is an extra property of an array'],
    [/a/.exec('a')!, '.index is an extra property of an array'],
    [Object.assign(new Map(), { a: 1 }), '.a is an extra property of a Map'],
    [Object.assign(new Date(0), { zone: 1 }), '.zone is an extra property of a Date'],
    [Object.assign(Buffer.of(1), { type: 1 }), '.type is an extra property of a Buffer'],
    [define({}, 'sum', { get: () => 1 }), '.sum is a getter or a setter'],
    [define([0], '0', { get: () => 1 }), '[0] is a getter or a setter'],
    [define({}, 'a', { value: 1, enumerable: false }), '.a is a property that is not enumerable'],
    [define({}, 'a', { value: 1 }), '.a is a read-only property'],
    [{ [Symbol('id')]: 1 }, '[Symbol(id)] is a property whose key is a symbol'],
    [new Proxy({}, {}), ' is a Proxy'],
    [
      [bytes, bytes.subarray(1)],
      ' is an object with two byte arrays that share memory; copy one of them',
    ],
  ])('is rejected if a snapshot would change it: %#', (value, problem) => {
    expect(problemOf(value, 'state')).toBe(`value${problem}`);
    expect(problemOf(value, 'initial')).toBe(`value${problem}`);
  });

  it('has stricter rules than a result, whose rules decide how an old log is replayed', () => {
    expect(encodeData([/a/.exec('a'), define({}, 'a', { get: () => 1 })])).toBe('[["a"],{"a":1}]');
    expect(problemOf([Buffer.from('a'), Buffer.from('b')], 'state')).toMatch(/^\[/);
  });
});

describe('a query', () => {
  const newState = () => {
    const ann = { scores: [3, 1, 2] };
    return {
      users: new Map([['ann', ann]]),
      active: new Set([ann]),
      list: [ann],
      at: new Date(5),
      bytes: Uint8Array.of(1),
    };
  };
  type State = ReturnType<typeof newState>;

  it.each<(state: State) => unknown>([
    (state) => state.list[0]!.scores.sort((a, b) => a - b),
    (state) => state.users.delete('ann'),
    (state) => state.users.get('ann')!.scores.pop(),
    (state) => [...state.users][0]![1].scores.push(1),
    (state) => state.active.forEach((user) => (user.scores = [])),
    (state) => Object.values(state).forEach((value) => Object.assign(value, { seen: true })),
  ])('cannot change the state: %s', (query) => {
    const state = newState();
    expect(() => runQuery(query, state)).toThrow('a read must not change the state');
    expect(state).toEqual(newState());
  });

  it('sees the identities and the values that apply sees', () => {
    const query = ({ users, active, list, at, bytes }: State) => {
      const ann = users.get('ann')!;
      return [
        active.has(ann),
        list.includes(ann),
        users.size,
        [...users.keys()],
        ann.scores.toSorted((a, b) => a - b),
        new Map(users),
        at.getTime(),
        bytes[0],
        JSON.stringify(list),
      ];
    };
    expect(runQuery(query, newState())).toEqual(query(newState()));
  });

  it('says how to get a copy if the query calls structuredClone', () => {
    expect(() => runQuery((all) => structuredClone(all.users), newState())).toThrow(
      expect.objectContaining({
        code: 'OMNIKV_USAGE',
        suggestions: [expect.stringContaining('Return the value')],
      }),
    );
  });

  it('returns a copy, and must be synchronous', () => {
    const state = newState();
    const copy = runQuery((all) => all, state);
    expect(copy).toEqual(state);
    copy.users.get('ann')!.scores.length = 0;
    expect(state).toEqual(newState());
    expect(() => runQuery(() => Promise.reject(new Error('late')), state)).toThrow(
      'must be synchronous',
    );
  });
});
