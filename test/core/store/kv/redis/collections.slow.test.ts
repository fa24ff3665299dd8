/** Each collection against a plain model, while it grows beyond its flat form and shrinks again. */

import { describe, expect, it } from 'vitest';

import type { Page } from '../../../../../src/core/store/kv/redis/collections/collection.ts';
import { DeferredSortedSet } from '../../../../../src/features/redis/engine/execution/deferred-sorted-set.ts';
import type {
  CollectionOf,
  CollectionType,
  Edit,
} from '../../../../../src/core/store/kv/redis/model/effect.ts';
import {
  applyEdit,
  createCollection,
  patched,
} from '../../../../../src/core/store/kv/redis/model/values.ts';
import { Prng } from '../../../../../src/lab/simulator/base/prng.ts';
import { sweep } from '../../../../support/sweep.ts';

const SEEDS = Array.from({ length: sweep({ part: 1, whole: 30 }) }, (_, seed) => seed);

interface Model<Type extends CollectionType> {
  /** Returns a random edit, which it has applied to itself. */
  edit(prng: Prng, grows: boolean): Edit;
  check(collection: CollectionOf<Type>, prng: Prng): void;
}

function built<Type extends CollectionType>(type: Type, edits: Iterable<Edit>): CollectionOf<Type> {
  const collection = createCollection(type);
  for (const edit of edits) applyEdit(collection, edit);
  return collection;
}

function scanned<Item>(collection: { page(cursor: number, count: number): Page<Item> }): Item[] {
  const items: Item[] = [];
  let cursor = 0;
  do {
    const page = collection.page(cursor, 10);
    items.push(...page.items);
    ({ cursor } = page);
  } while (cursor !== 0);
  return items;
}

function expectSame(actual: Iterable<unknown>, expected: Iterable<unknown>): void {
  expect(JSON.stringify([...actual])).toBe(JSON.stringify([...expected]));
}

const anyName = (prng: Prng): string => `${['', '-', '\xe9'][prng.int(0, 2)]}${prng.int(1, 400)}`;
const ranksOf = (size: number): number[] => Array.from({ length: size }, (_, rank) => rank);

/** A removal usually names an element that exists. */
function nameFor(prng: Prng, grows: boolean, names: Iterable<string>): string {
  if (grows || prng.chance(0.1)) return anyName(prng);
  const [first = ''] = names;
  return first;
}

function hashModel(): Model<'hash'> {
  const model = new Map<string, string>();
  return {
    edit(prng, grows) {
      const [field, value] = [nameFor(prng, grows, model.keys()), anyName(prng)];
      if (grows) model.set(field, value);
      else model.delete(field);
      return grows ? { kind: 'hashPut', field, value } : { kind: 'hashRemove', field };
    },
    check(hash, prng) {
      expectSame([...hash.entries()].sort(), [...model].sort());
      expectSame(scanned(hash).sort(), [...model].sort());
      expectSame(
        ranksOf(hash.size).map((rank) => hash.at(rank)),
        hash.entries(),
      );
      const fields = [...model.keys(), anyName(prng)];
      expectSame(
        fields.map((field) => hash.get(field)),
        fields.map((field) => model.get(field)),
      );
    },
  };
}

function setModel(): Model<'set'> {
  const model = new Set<string>();
  return {
    edit(prng, grows) {
      const member = nameFor(prng, grows, model);
      if (grows) model.add(member);
      else model.delete(member);
      return { kind: grows ? 'setAdd' : 'setRemove', member };
    },
    check(set, prng) {
      expectSame([...set.members()].sort(), [...model].sort());
      expectSame(scanned(set).sort(), [...model].sort());
      expectSame(
        ranksOf(set.size)
          .map((rank) => set.at(rank))
          .sort(),
        [...model].sort(),
      );
      const members = [...model, anyName(prng)];
      expectSame(
        members.map((each) => set.has(each)),
        members.map((each) => model.has(each)),
      );
    },
  };
}

function listModel(): Model<'list'> {
  const model: string[] = [];
  return {
    edit(prng, grows) {
      const [at, value, count] = [prng.int(0, model.length + 1), anyName(prng), prng.int(0, 3)];
      if (prng.chance(0.1)) {
        if (at < model.length) model[at] = value;
        return { kind: 'listReplace', at, value };
      }
      if (!grows) model.splice(at, count);
      else if (at <= model.length) model.splice(at, 0, value);
      return grows ? { kind: 'listInsert', at, value } : { kind: 'listRemove', at, count };
    },
    check(list) {
      expectSame(
        ranksOf(list.size).map((position) => list.at(position)),
        model,
      );
      expectSame(list.range(3, 90, true), model.slice(3, 90).reverse());
    },
  };
}

function sortedSetModel(): Model<'zset'> {
  const model: { member: string; score: number }[] = [];
  return {
    edit(prng, grows) {
      if (!grows && prng.chance(0.3)) {
        const [rank, count] = [prng.int(0, model.length + 1), prng.int(0, 3)];
        model.splice(rank, count);
        return { kind: 'zsetRemoveRange', rank, count };
      }
      const member = nameFor(prng, grows, [model[0]?.member ?? '']);
      const at = model.findIndex((each) => each.member === member);
      if (at >= 0) model.splice(at, 1);
      if (!grows) return { kind: 'zsetRemove', member };
      const score = prng.chance(0.05) ? Infinity : prng.int(-20, 20) / 4;
      const rank = model.findIndex(
        (each) => each.score > score || (each.score === score && each.member > member),
      );
      model.splice(rank < 0 ? model.length : rank, 0, { member, score });
      return { kind: 'zsetPut', member, score };
    },
    check(zset) {
      expectSame(
        ranksOf(zset.size).map((rank) => zset.at(rank)),
        model,
      );
      expectSame(zset.range(3, 90, true), model.slice(3, 90).reverse());
      expectSame(
        model.map(({ member }) => zset.rankOf(member)),
        ranksOf(model.length),
      );
      expectSame(
        model.map(({ member }) => ({ member, score: zset.scoreOf(member) })),
        model,
      );
      const members = (items: typeof model) => items.map(({ member }) => member).sort();
      expectSame(members(scanned(zset)), members(model));
      expect(zset.countBefore((score) => score < 1)).toBe(
        model.filter(({ score }) => score < 1).length,
      );
      expect([zset.scoreOf('none'), zset.rankOf('none')]).toEqual([undefined, undefined]);
    },
  };
}

function describeType<Type extends CollectionType>(type: Type, create: () => Model<Type>): void {
  it.each(SEEDS)(
    `a ${type} follows its model, and so do its forks and rebuilt copies (seed %i)`,
    (seed) => {
      const prng = new Prng(`${type} ${seed}`);
      const model = create();
      let collection = createCollection(type);
      const sizes: number[] = [];
      for (let round = 0; round < 40; round++) {
        const original = collection;
        const before = [...original.rebuild()];
        const rebuilt = built(type, before);
        collection = original.fork() as CollectionOf<Type>;
        for (let step = 0; step < 150; step++) {
          const edit = model.edit(prng, prng.chance(round % 20 < 10 ? 0.9 : 0.2));
          applyEdit(collection, edit);
          applyEdit(rebuilt, edit);
        }
        model.check(collection, prng);
        expectSame(original.rebuild(), before);
        expectSame(rebuilt.rebuild(), collection.rebuild());
        expect(rebuilt.sizeBytes).toBe(collection.sizeBytes);
        sizes.push(collection.size);
      }
      expect(Math.max(...sizes)).toBeGreaterThan(512);
      expect(Math.min(...sizes.slice(10))).toBeLessThan(128);
    },
  );
}

describeType('hash', hashModel);
describeType('list', listModel);
describeType('set', setModel);
describeType('zset', sortedSetModel);

describe('a sorted set that defers its scores equals one that does not', () => {
  const put = (member: string, score: number) => ({ kind: 'zsetPut', member, score }) as const;
  const sizesOf = (set: CollectionOf<'zset'>) => [
    set.size,
    set.sizeBytes,
    set.storedBytes,
    set.small,
  ];
  const USES: Record<string, (set: CollectionOf<'zset'>) => unknown> = {
    fork: (set) => [...set.fork().rebuild()],
    rankOf: (set) => set.rankOf('7'),
    at: (set) => set.at(set.size - 1),
    countBefore: (set) => set.countBefore((score) => score < 1),
    range: (set) => [...set.range(3, 90, true)],
    page: (set) => scanned(set),
    rebuild: (set) => [...set.rebuild()],
    'a removal': (set) => set.apply({ kind: 'zsetRemove', member: '7' }),
    'a removal of most members': (set) =>
      set.apply({ kind: 'zsetRemoveRange', rank: 2, count: set.size - 9 }),
    'a removal of a long range': (set) =>
      set.apply({ kind: 'zsetRemoveRange', rank: 5, count: 40 }),
    'a removal beyond the end': (set) =>
      set.apply({ kind: 'zsetRemoveRange', rank: set.size - 9, count: 40 }),
    'a long member': (set) => set.apply(put('m'.repeat(20_000), 1)),
    'many more scores': (set) => ranksOf(2_100).forEach((rank) => set.apply(put(`${rank}`, -rank))),
  };

  it.each(Object.entries(USES))('before and after %s', (name, use) => {
    const prng = new Prng(name);
    for (const size of [128, 160, 161, 300]) {
      const edits = ranksOf(size).map((rank) => put(`${rank}`, rank));
      const original = built('zset', edits);
      const [plain, deferred] = [original.fork(), DeferredSortedSet.of(original.fork())];
      for (let step = 0; step < 120; step++) {
        const member = step % 50 === 0 ? '7' : anyName(prng);
        const edit = put(member, prng.pick([0, -0, 2.5, Infinity, -step]));
        plain.apply(edit);
        deferred.apply(edit);
        if (step === 100) expect(use(deferred)).toEqual(use(plain));
        expectSame(sizesOf(deferred), sizesOf(plain));
        expect(deferred.scoreOf(member)).toBe(plain.scoreOf(member));
      }
      expectSame(deferred.rebuild(), plain.rebuild());
      expectSame(original.rebuild(), edits);
    }
  });
});

it.each([3, 300])('a hash of %i fields stores a value that resembles the old one', (size) => {
  const put = (field: string, value: string) => ({ kind: 'hashPut', field, value }) as const;
  const hash = built(
    'hash',
    ranksOf(size).map((rank) => put(`${rank}`, 'ab')),
  );
  const [long, huge] = ['b'.repeat(200), 'b'.repeat(20_000)];
  for (const value of [
    'ab',
    'b',
    '\x01b',
    '',
    long,
    `a${long}`,
    `b${long}`,
    huge,
    huge,
    `a${huge}`,
  ]) {
    hash.apply(put('1', value));
    expect([hash.get('0'), hash.get('1'), hash.get('2')]).toEqual(['ab', value, 'ab']);
  }
});

describe('the order of a small collection is that of Redis', () => {
  it('a hash keeps the order of insertion, in which a new value does not move its field', () => {
    const fields = ranksOf(128).map((rank) => `f${(rank * 37) % 128}`);
    const edits = [...fields, 'f37'].map((field): Edit => ({ kind: 'hashPut', field, value: '' }));
    expect(
      built('hash', edits)
        .page(0, 128)
        .items.map(([field]) => field),
    ).toEqual(fields);
  });

  it('a set of up to 512 integers is in numeric order', () => {
    const numbers = ranksOf(510).map((rank) => BigInt(((rank * 77) % 510) - 255));
    numbers.push(2n ** 63n - 1n, -(2n ** 63n));
    const set = built(
      'set',
      numbers.map((number) => ({ kind: 'setAdd', member: `${number}` })),
    );
    const items = numbers.sort((a, b) => (a < b ? -1 : 1)).map(String);
    expect(set.page(0, 512)).toEqual({ items, cursor: 0 });
  });
});

it('a scan of a few large elements returns them in pages', () => {
  const names = ranksOf(30).map((rank) => `${rank}`.padEnd(10_000));
  for (const collection of [
    built(
      'hash',
      names.map((field) => ({ kind: 'hashPut', field, value: '' })),
    ),
    built(
      'set',
      names.map((member) => ({ kind: 'setAdd', member })),
    ),
    built(
      'zset',
      names.map((member) => ({ kind: 'zsetPut', member, score: 0 })),
    ),
  ]) {
    expect(collection.page(0, 10).items).toHaveLength(10);
    expect(scanned<unknown>(collection)).toHaveLength(30);
  }
});

it('a scan returns every member that stays, although the set grows and shrinks', () => {
  const set = built(
    'set',
    ranksOf(600).map((rank) => ({ kind: 'setAdd', member: `m${rank}` })),
  );
  const seen = new Set<string>();
  let [cursor, step] = [0, 0];
  do {
    const page = set.page(cursor, 20);
    for (const member of page.items) seen.add(member);
    ({ cursor } = page);
    const kind = step++ % 2 === 0 ? 'setRemove' : 'setAdd';
    for (let rank = 200; rank < 600; rank++) set.apply({ kind, member: `m${rank}` });
  } while (cursor !== 0);
  expect(ranksOf(200).filter((rank) => !seen.has(`m${rank}`))).toEqual([]);
});

it('a patch overwrites, extends or pads a string', () => {
  const patch = (old: string, offset: number, bytes: string) =>
    patched(old, { kind: 'patch', db: 0, key: 'k', offset, bytes });
  expect([patch('abcd', 1, 'X'), patch('ab', 1, 'XYZ'), patch('a', 3, 'X')]).toEqual([
    'aXcd',
    'aXYZ',
    'a\0\0X',
  ]);
});
