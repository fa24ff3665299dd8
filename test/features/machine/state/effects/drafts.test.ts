/** What `apply` sees of a plain state, and what it can do to it. */

import { inspect, isDeepStrictEqual, types } from 'node:util';
import { deserialize, serialize } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';

import { encodeData } from '../../../../../src/features/machine/state/data-codec.ts';
import { readOnlyView } from '../../../../../src/features/machine/state/read-only-view.ts';
import { Nodes, scripted } from './nodes.ts';
import { dump, Temporal } from './random-commands.ts';

const LARGE = 100;

function shop(size = LARGE) {
  const rows = Array.from({ length: size }, (_, id) => ({ id, stock: 1 }));
  return {
    rows,
    byId: new Map(rows.map((row) => [row.id, row])),
    dates: new Map(rows.map(({ id }) => [id, new Date(id)])),
    ids: new Set(rows.map(({ id }) => id)),
    opened: new Date(5),
    bytes: Buffer.from('abcdef'),
    extra: undefined as unknown,
  };
}
type Shop = ReturnType<typeof shop>;

/** Copies as lodash and rfdc do, by `util.types` and by constructors. */
function cloneByHand(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Buffer.isBuffer(value)) return value;
  if (value.constructor === Date) return new Date(value as Date);
  if (types.isMap(value)) return new Map([...value].map(([key, item]) => [key, cloneByHand(item)]));
  if (types.isSet(value)) return new Set(value);
  if (Array.isArray(value)) return value.map(cloneByHand);
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, cloneByHand(item)]));
}

/** Reports a failure in its result, so that omnikv does not see the error. */
function takeStock(state: Shop, copy: (row: object) => unknown): string {
  try {
    state.rows[0]!.stock -= 1;
    copy(state.rows[0]!);
    state.rows[1]!.stock += 1;
    return 'moved';
  } catch {
    return 'failed';
  }
}

describe.each([3, LARGE])('with collections of %i entries', (size) => {
  it.each<[string, (state: Shop) => unknown]>([
    ['Map.prototype.get', (state) => Map.prototype.get.call(state.byId, 1).stock++],
    ['Map.prototype.set of a new key', (state) => Map.prototype.set.call(state.byId, -1, {}).size],
    ['Map.prototype.set of an old key', (state) => Map.prototype.set.call(state.byId, 1, {}).size],
    ['Set.prototype.delete', (state) => Set.prototype.delete.call(state.ids, 1)],
    ['a date from Map.prototype.get', (state) => Map.prototype.get.call(state.dates, 1).setTime(9)],
    ['dates from an iteration', (state) => state.dates.forEach((date) => date.setTime(7))],
    ['util.types', (state) => [types.isMap(state.byId), types.isDate(state.opened)]],
    ['isDeepStrictEqual', (state) => isDeepStrictEqual(state, shop(size))],
    ['a clone by hand', (state) => dump(cloneByHand(state))],
    ['structuredClone', (state) => void (state.extra = structuredClone(state.byId))],
    ['v8.serialize', (state) => void (state.extra = deserialize(serialize(state.rows)))],
    ['v8.serialize in a try block', (state) => takeStock(state, serialize)],
    [
      'structuredClone with options in a try block',
      (state) => takeStock(state, (row) => structuredClone(row, {})),
    ],
    ['JSON.stringify', (state) => JSON.stringify(state)],
    ['Object.freeze', (state) => Reflect.set(Object.freeze(state.rows[0]!), 'stock', 5)],
    ['a subarray that replaces its Buffer', (state) => (state.bytes = state.bytes.subarray(2))],
  ])('gives the outcome of real objects for %s', (_, script) => {
    const { nodes, submit } = scripted(() => shop(size));
    const real = shop(size);
    for (let round = 0; round < 2; round++) {
      expect(submit(script)).toEqual(script(real));
      expect(dump(nodes.state, false)).toBe(dump(real, false));
      expect(submit((state) => dump(state))).toBe(dump(real));
    }
  });

  it('undoes a write by Map.prototype.set if its command throws', () => {
    const { submit } = scripted(() => shop(size));
    const fail = (state: Shop) => {
      Map.prototype.set.call(state.byId, 1, 'lost');
      throw new Error('no');
    };
    expect(() => submit(fail)).toThrow('no');
    expect(submit((state) => state.byId.get(1))).toEqual({ id: 1, stock: 1 });
  });
});

it('makes a write by Map.prototype.set visible with the first reply of its batch', () => {
  const { nodes, batch } = scripted(shop);
  const effects = batch(
    (state) => void Map.prototype.set.call(state.byId, 1, 'new'),
    (state) => state.rows[2]!.stock++,
  );
  expect(effects[1]!.patch).toBe('');
  expect([nodes.state.byId.get(1), nodes.state.rows[2]!.stock]).toEqual(['new', 2]);
});

it('shows the content of a draft in console.log', () => {
  const { submit } = scripted(shop);
  const text = submit((state) => ((state.rows[0]!.stock = 77), inspect(state, { depth: 4 })));
  expect(text).toMatch(/byId: Map\(100\) \{\s+0 => (Proxy\()?\{ id: 0, stock: 77 \}/);
});

it.each<[string, (state: Shop) => unknown]>([
  ['an update in a Map', (state) => state.byId.get(500)!.stock++],
  ['a queue', (state) => state.rows.push(state.rows.shift()!)],
  ['a filter', (state) => void (state.rows = state.rows.filter(({ id }) => id !== 500))],
  [
    'a sort',
    (state) => void ((state.rows[500]!.id = 502.5), state.rows.sort((a, b) => a.id - b.id)),
  ],
])('writes a short patch for %s', (_, script) => {
  expect(scripted(() => shop(1_000)).batch(script)[0]!.patch.length).toBeLessThan(250);
});

it('writes no patch for a command that changes nothing', () => {
  const [effect] = scripted(shop).batch((state) => void (state.byId.get(1)!.stock = 1));
  expect(effect!.patch).toBe('');
});

describe('the stored state is out of reach', () => {
  it('of the objects that apply has kept', () => {
    const { nodes, submit } = scripted(shop);
    const own = { count: 1 };
    let kept!: Shop;
    submit((state) => void ((kept = state).extra = own));
    const encoded = nodes.leader.encode();
    own.count = kept.rows[0]!.stock = 9;
    kept.opened.setTime(9);
    new Uint8Array(kept.bytes.buffer).fill(9);
    expect(nodes.leader.encode()).toBe(encoded);
    expect(submit((state) => [state.extra, state.rows[0]!.stock])).toEqual([{ count: 1 }, 1]);
  });

  it('of a draft that has left the state, which can be stored again', () => {
    const { nodes, submit } = scripted(() => ({ list: [{ inner: { n: 1 } }] }));
    let kept!: { inner: { n: number } };
    submit((state) => void (kept = state.list.pop()!));
    submit((state) => ((kept.inner.n = 2), state.list.push(kept)));
    expect(nodes.state).toEqual({ list: [{ inner: { n: 2 } }] });
  });

  it.each<[string, (view: Shop) => unknown]>([
    ['a descriptor', (view) => Object.getOwnPropertyDescriptor(view, 'rows')!.value.pop()],
    ['valueOf', (view) => (view.byId.valueOf() as Shop['byId']).clear()],
    ['a union', (view) => [...(view.extra as Set<Shop['rows']>).union(new Set<never>())][0]!.pop()],
    ['the memory of a Buffer', (view) => new Uint8Array(view.bytes.buffer).fill(9)],
    ['a frozen object', (view) => view.rows[0]!.stock++],
  ])('of a query that uses %s', (_, query) => {
    const { nodes, submit } = scripted(shop);
    submit((state) => void (state.extra = new Set([Object.freeze(state.rows)])));
    const encoded = nodes.follower.encode();
    try {
      query(readOnlyView(nodes.state));
    } catch (error) {
      expect(String(error)).toContain('a read must not change the state');
    }
    expect(nodes.follower.encode()).toBe(encoded);
  });
});

describe('a bad command fails alone', () => {
  class Duration {
    days = 1;
  }
  it.each<[(state: Shop) => unknown, string]>([
    [() => ({ on: [() => 1] }), 'state.extra.on[0] is a function'],
    [() => new URL('file:///a'), 'state.extra is an instance of URL'],
    [() => new Duration(), 'state.extra is an instance of Duration'],
    [() => /a/.exec('a'), 'state.extra.index is an extra property of an array'],
    [(state) => state.bytes.subarray(1), 'state.extra is one of two byte arrays that share memory'],
    [() => new Proxy({}, {}), 'state.extra is a Proxy'],
    [(state) => void Object.assign(state.byId, { x: 1 }), 'state.byId.x is an extra property'],
    [(state) => void Object.assign(state.opened, { x: 1 }), 'state.opened.x is an extra property'],
    [(state) => void Object.assign(state.rows, { x: 1 }), 'state.rows.x is an extra property'],
    [
      (state) => void Reflect.set(state, Symbol('s'), 1),
      'state[Symbol(s)] is a property whose key',
    ],
    [(state) => void Object.setPrototypeOf(state.rows[0], Date.prototype), 'state.rows[0] is an'],
  ])('and its message names the place: %$', (valueOf, message) => {
    const { nodes, batch, submit } = scripted(shop);
    const count = (state: Shop) => ++state.rows[1]!.stock;
    const effects = batch(
      count,
      (state) => void (count(state), (state.extra = valueOf(state))),
      count,
    );
    expect(effects.map(({ reply }) => reply)).toEqual([
      { kind: 'applied', result: '2' },
      { kind: 'threw', message: expect.stringContaining(message) },
      { kind: 'applied', result: '3' },
    ]);
    expect(submit((state) => dump(state))).toBe(dump(nodes.state));
  });

  it('and only what apply threw is passed on as a value', () => {
    const effects = scripted(shop).batch(
      () => JSON.parse('{'),
      () => Promise.reject(new Error('late')),
      () => () => 1,
    );
    expect(effects.map(({ reply }) => reply.kind)).toEqual(['threwValue', 'threw', 'threw']);
  });
});

it('stores a state of any depth, which a query can walk but not return', () => {
  interface Link {
    next?: Link;
  }
  const nodes = new Nodes({
    initial: (): Link => ({}),
    apply(state, chain: Link) {
      while (state.next) state = state.next;
      state.next = chain;
    },
  });
  const chain = JSON.parse(`${'{"next":'.repeat(499)}{}${'}'.repeat(499)}`);
  for (let count = 0; count < 24; count++) nodes.submit(chain);
  let depth = 0;
  const view = readOnlyView<Link>(nodes.restarted().copy().current);
  for (let link = view; link.next; link = link.next) depth++;
  expect(depth).toBe(12_000);
  expect(() => encodeData(view, 'copy')).toThrow('nested more than 500 levels deep');
});

it("carries Temporal's values and typed arrays through commands, states, results and queries", () => {
  const values = [
    Temporal.Instant.fromEpochNanoseconds(1n),
    Temporal.PlainDate.from('2030-05-01[u-ca=hebrew]'),
    Temporal.PlainTime.from('01:02:03.000000004'),
    Temporal.PlainDateTime.from('-000100-05-01T10:00'),
    Temporal.PlainDate.from('2030-05-20[u-ca=hebrew]').toPlainYearMonth(),
    Temporal.PlainMonthDay.from('02-29'),
    Temporal.ZonedDateTime.from('2030-10-27T02:30+01:00[Europe/Berlin]'),
    Temporal.Duration.from({ milliseconds: -1_500 }),
    new Int16Array(Int16Array.of(1, -2, 3).buffer, 2),
    BigUint64Array.of(5n),
    Float32Array.of(NaN),
    new Uint8ClampedArray(0),
  ];
  const nodes = new Nodes({
    initial: () => ({ values: [Temporal.Now.instant()] }),
    apply: (state, given: unknown[] | undefined) => (state.values = given ?? state.values),
  });
  nodes.submit(values);
  const restarted = nodes.restarted().current as { values: typeof values };
  for (const found of [nodes.submit(), restarted.values, readOnlyView(restarted).values])
    expect(dump(found)).toBe(dump(values));
  expect(restarted.values[7].milliseconds).toBe(-1_500);
  expect(() => encodeData(values[0], 'logged')).toThrow('an instance of Instant');
});

it("accepts the objects of another realm, such as Jest's", () => {
  const code = `({ list: [{}], map: new Map([[1, new Set([2])]]), at: new Date(3),
    floats: Float64Array.of(4), day: new Temporal.PlainDate(2030, 1, 1) })`;
  const { nodes, submit } = scripted(() => runInNewContext(code) as { more?: unknown });
  submit((state) => void (state.more = runInNewContext(code)));
  expect(dump(nodes.state)).toBe(dump({ ...runInNewContext(code), more: runInNewContext(code) }));
});

it('follows the size of the state between snapshots', () => {
  const { nodes, submit } = scripted(() => ({ tenant: { name: 'a', rows: [] as object[] } }));
  const expectLength = (): void => {
    const ratio = nodes.follower.encodedLength / nodes.leader.encode().length;
    expect(Math.abs(Math.log2(ratio))).toBeLessThan(1);
  };
  for (let id = 0; id < 500; id++) submit((state) => state.tenant.rows.push({ id, text: 'abc' }));
  expectLength();
  submit((state) => void (state.tenant = { name: 'b', rows: [] }));
  expectLength();
});

it('does not take a zero for a stored negative zero when an array is rearranged', () => {
  const { nodes, submit } = scripted(() => ({ list: [1, 2, 3, -0, 4] }));
  submit((state) => {
    state.list.reverse().reverse().splice(0, 4, 0);
  });
  expect(nodes.state.list).toEqual([0, 4]);
});
