/** Machines with `save`, and states that another release has written. */

import { describe, expect, it } from 'vitest';

import { Nodes } from './nodes.ts';
import { drawsOf } from './random-commands.ts';

type Fields = Record<string, unknown>;

/** A machine whose commands are increments, and whose `save` is given. */
function saving(save: (state: Fields) => unknown, revision = 0) {
  return {
    revision,
    initial: (): Fields => ({ count: 0 }),
    apply: (state: Fields) => ++(state.count as number),
    save,
    restore: (saved: Fields) => saved,
  };
}

function snapshotOf(state: object): string {
  return new Nodes({ initial: () => state, apply: () => 0 }).follower.encode();
}

it('gives all nodes the random initial state of the first leader', () => {
  const machine = { initial: () => ({ id: crypto.randomUUID() }), apply: () => 0 };
  const nodes = new Nodes(machine);
  expect(nodes.restarted().current).toEqual(nodes.state);
});

it('reads a new field as its initial value, and stores it with the next command', () => {
  const nodes = new Nodes(
    { initial: () => ({ count: 0, fees: [1] }), apply: (state) => state.fees.push(2) },
    snapshotOf({ count: 5 }),
  );
  expect(nodes.state).toEqual({ count: 5, fees: [1] });
  nodes.submit();
  const older = new Nodes(
    { initial: () => ({ count: 0 }), apply: () => 0 },
    nodes.follower.encode(),
  );
  expect(older.state).toEqual({ count: 5, fees: [1, 2] });
});

describe('a release whose save', () => {
  const stored = {
    count: 1,
    unset: undefined,
    rows: [
      { id: 1, fee: 2 },
      { id: 2, fee: 2 },
      { id: 3, fee: 2, until: 5 },
    ],
    holds: { ann: 5, bob: 50 },
  };
  const rowsOf = (state: Fields) => (state.rows ?? []) as Fields[];
  const withoutFees = (state: Fields) => ({
    ...state,
    rows: rowsOf(state).map(({ id, until }) => ({ id, until })),
  });

  it.each<[string, (state: Fields) => unknown]>([
    ['adds the time', (state) => ({ ...state, savedAt: Math.random() })],
    ['omits undefined fields', (state) => JSON.parse(JSON.stringify(state))],
    ['reorders rows', (state) => ({ ...state, rows: rowsOf(state).toReversed() })],
    [
      'omits expired rows',
      (state) => ({ ...state, rows: rowsOf(state).filter((row) => !row.until) }),
    ],
    [
      'omits expired keys of a table',
      (state) => {
        const holds = Object.entries(state.holds ?? {}).filter(([, until]) => until > 10);
        return { ...state, holds: Object.fromEntries(holds) };
      },
    ],
  ])('%s may write the state', (_, save) => {
    expect(new Nodes(saving(save), snapshotOf(stored)).submit()).toBe(2);
  });

  it.each<[(state: Fields) => unknown, string]>([
    [({ count, rows }) => ({ count, rows }), 'state.holds'],
    [withoutFees, 'state.rows[...].fee'],
  ])('drops a stored property rejects commands until its revision is raised: %$', (save, path) => {
    const nodes = new Nodes(saving(save), snapshotOf(stored));
    expect(nodes.leader.unfitness).toContain(`would remove ${path}.`);
    expect(() => nodes.submit()).toThrow('raise the revision');
    expect(new Nodes(saving(save, 1), snapshotOf(stored)).submit()).toBe(2);
  });
});

it('fails commands and queries while restore throws, and still applies patches', () => {
  const good = new Nodes(saving((state) => state));
  const restore = (saved: Fields) => (saved.count === 0 ? saved : JSON.parse('{'));
  good.submit();
  const bad = new Nodes({ ...saving((state) => state), restore }, good.follower.encode());
  expect(() => bad.submit()).toThrow('threw in restore()');
  expect(() => bad.state).toThrow('threw in restore()');
  bad.follower.apply(good.run(0)[0]!.patch);
  expect(bad.follower.encode()).toBe(good.follower.encode());
});

it('rejects only the command after which save throws, or returns what is not data', () => {
  const nodes = new Nodes({
    initial: () => ({ items: [] as unknown[] }),
    apply: (state, item: string) => state.items.push(item === 'url' ? new URL('file:///') : item),
    save: (state) => (state.items.includes('bad') ? JSON.parse('{') : state),
    restore: (saved) => saved,
  });
  // The first commands of a kind are compared one by one, so the batch must outlast them.
  for (let count = 0; count < 3; count++) nodes.run(...Array.from({ length: 100 }, () => 'x'));
  const replies = nodes.run('a', 'url', 'b', 'bad', 'c').map(({ reply }) => reply);
  expect(replies).toEqual([
    { kind: 'applied', result: '301' },
    {
      kind: 'threw',
      message: expect.stringContaining('save(state).items[301] is an instance of URL'),
    },
    { kind: 'applied', result: '302' },
    { kind: 'threw', message: expect.stringContaining('the state cannot be saved') },
    { kind: 'applied', result: '303' },
  ]);
});

it('rejects a command that depends on what save omits', () => {
  const nodes = new Nodes({
    initial: () => ({ names: new Map<string, number>(), nextId: 0 }),
    apply(state, { name }: { name: string }) {
      if (state.names.has(name)) throw new Error('exists');
      state.names.set(name, ++state.nextId);
    },
    save: ({ names }) => names,
    restore: (names) => ({ names, nextId: 0 }),
  });
  nodes.submit({ name: 'ann' });
  expect(() => nodes.submit({ name: 'bob' })).toThrow('a part that a restart would lose');
});

it('accepts a lottery, whose rare wins look like such a command', () => {
  const draw = drawsOf(1);
  const nodes = new Nodes({ ...saving((state) => state), apply: () => draw(10) === 0 });
  for (let count = 0; count < 300; count++) expect(nodes.submit()).toBeTypeOf('boolean');
});
