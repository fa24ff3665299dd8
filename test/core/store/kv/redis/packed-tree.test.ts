import { expect, it } from 'vitest';

import { ItemBatch } from '../../../../../src/core/store/kv/redis/collections/item-batch.ts';
import {
  isSmall,
  itemOf,
  LeafFormat,
  type Item,
} from '../../../../../src/core/store/kv/redis/collections/leaf.ts';
import { PackedTree } from '../../../../../src/core/store/kv/redis/collections/packed-tree.ts';
import { Prng } from '../../../../../src/lab/simulator/base/prng.ts';
import { sweep } from '../../../../support/sweep.ts';

const SEEDS = Array.from({ length: sweep({ part: 2, whole: 30 }) }, (_, seed) => seed);
const FIELDS = new LeafFormat({ hasValue: true, hasScore: true, hasHash: true });
const SCORED = new LeafFormat({ hasScore: true, maxPackedBytes: 96 });
/** The lengths at which the encoding or the kind of node changes. */
const LENGTHS = [0, 12, 13, 96, 127, 128, 1_000, 1_024, 1_025, 5_000, 13_000];

const textOf = ({ name, value, score, hash }: Item) =>
  `${name} ${value.length} ${value.at(-1)} ${Object.is(score, -0) ? '-0' : score} ${hash}`;

function expectEqual(tree: PackedTree, model: readonly Item[]): void {
  expect([...tree.range(textOf)].join()).toBe(model.map(textOf).join());
  const contentBytes = model.reduce((sum, { name, value }) => sum + name.length + value.length, 0);
  expect([tree.size, tree.contentBytes]).toEqual([model.length, contentBytes]);
  expect(tree.small !== undefined).toBe(isSmall(model.length, contentBytes));
}

it.each(SEEDS)('a tree behaves like an array, and its forks never change it (seed %i)', (seed) => {
  const prng = new Prng(seed);
  const model: Item[] = [];
  const earlier: (readonly [PackedTree, Item[]])[] = [];
  let tree = new PackedTree(FIELDS);
  for (let round = 0; round < 30; round++) {
    // Eight rounds of growth give the tree three levels, and the others leave it small or empty.
    const isGrowing = round % 15 < 8;
    for (let step = 0; step < (isGrowing ? 10 * 2 ** (round % 15) : 40); step++) {
      const value = String.fromCharCode(prng.int(0, 255)).repeat(
        prng.chance(0.05) ? prng.pick(LENGTHS) : 3,
      );
      const score = prng.pick([-0, Infinity, prng.next()]);
      const item = itemOf(`${round}:${step}`, value, score, prng.int(0, 2 ** 30 - 1));
      const rank = prng.pick([0, model.length, prng.int(0, model.length)]);
      if (prng.chance(0.1)) {
        tree.replace(rank, item);
        if (rank < model.length) model[rank] = item;
      } else if (isGrowing) {
        tree.insert(rank, item);
        model.splice(rank, 0, item);
      } else {
        const count = prng.int(0, prng.chance(0.03) ? 1_500 : 12);
        tree.remove(rank, count);
        model.splice(rank, count);
      }
    }
    const appended = model
      .slice(0, isGrowing ? prng.pick([0, 3, 200]) : 0)
      .map((item) => ({ ...item, name: `${item.name}+${round}` }));
    tree.append(appended);
    model.push(...appended);
    expectEqual(tree, model);
    const from = prng.int(0, model.length);
    const to = from + prng.int(0, 200);
    expect([...tree.range(textOf, from, to, true)]).toEqual(
      model.slice(from, to).reverse().map(textOf),
    );
    expect(tree.at(from)).toEqual(model[from]);
    expect(tree.indexOf(model[from]?.name ?? 'missing')).toBe(from < model.length ? from : -1);
    earlier.push([tree, [...model]]);
    tree = round % 7 === 6 ? PackedTree.of(FIELDS, model) : tree.fork();
  }
  for (const [original, content] of earlier) expectEqual(original, content);
});

it.each(SEEDS)('bisection finds every item of a sorted tree, also among ties (seed %i)', (seed) => {
  const prng = new Prng(seed);
  const tree = new PackedTree(SCORED);
  const model: Item[] = [];
  for (let step = 0; step < 4_000; step++) {
    const name = `${prng.int(0, 2_000)}`.padEnd(prng.chance(0.05) ? 100 : 0, '\xff');
    const score = prng.pick([-Infinity, 0, 0, prng.int(-50, 50) / 4 + 0]);
    const isBefore = (other: Item) =>
      other.score < score || (other.score === score && other.name < name);
    const rank = tree.countBefore(isBefore);
    const [before, next] = [model[rank - 1], model[rank]];
    const isFound = next?.name === name && next.score === score;
    const isRight =
      (before === undefined || isBefore(before)) &&
      (next === undefined || !isBefore(next)) &&
      tree.rankOf(score, name) === (isFound ? rank : ~rank);
    if (!isRight) expect.fail(`${name} is not at rank ${rank}`);
    if (!isFound && prng.chance(step < 3_000 ? 0.98 : 0.2)) {
      tree.insert(rank, itemOf(name, '', score));
      model.splice(rank, 0, itemOf(name, '', score));
    } else {
      tree.remove(rank, 3);
      model.splice(rank, 3);
    }
  }
  expectEqual(tree, model);
});

it.each(SEEDS)(
  'a batch in any order equals its single edits, and leaves forks alone (seed %i)',
  (seed) => {
    const prng = new Prng(seed);
    const singly = new PackedTree(SCORED);
    let tree = new PackedTree(SCORED);
    for (let round = 0; round < 24; round++) {
      const [before, original] = [singly.items(), tree];
      const isRemoval = round % 8 > 4;
      const spread = prng.pick([0, 1, 1e-320, 1e305]);
      const newItem = (): Item => {
        const name = `${prng.int(0, 300)}`.padEnd(prng.chance(0.03) ? 100 : 0, '\xff');
        return itemOf(name, '', prng.pick([-Infinity, Infinity, -0, spread * prng.int(-900, 900)]));
      };
      const count = prng.pick([1, 50, 3_000]);
      const items = Array.from({ length: count }, () =>
        prng.chance(isRemoval ? 0.9 : 0.1) && before.length > 0 ? prng.pick(before) : newItem(),
      );
      const batch = new ItemBatch(SCORED, 1);
      for (const item of items) {
        batch.add(item);
        const rank = singly.rankOf(item.score, item.name);
        if (rank >= 0) singly.remove(rank);
        if (!isRemoval) singly.insert(rank < 0 ? ~rank : rank, item);
      }
      const keys = new Set(items.map(({ score, name }) => `${score} ${name}`));
      const old: string[] = [];
      tree = original.fork();
      tree[isRemoval ? 'removeAll' : 'putAll'](batch, (item) => old.push(textOf(item)));
      const after = singly.items();
      expectEqual(tree, after);
      expectEqual(original, before);
      expect(old).toEqual(
        before.filter(({ score, name }) => keys.has(`${score} ${name}`)).map(textOf),
      );
      expect(after.every(({ score, name }, rank) => tree.rankOf(score, name) === rank)).toBe(true);
      const rank = prng.int(0, after.length);
      const bytes = after.slice(0, rank).reduce((sum, { name }) => sum + name.length, 0);
      expect(tree.contentBytesBefore(rank)).toBe(bytes);
    }
  },
);

it('a few scattered items are not worth a pass over a large tree, unless they continue it', () => {
  const tree = PackedTree.of(
    SCORED,
    Array.from({ length: 20_000 }, (_, at) => itemOf('', '', at)),
  );
  expect([
    tree.isWorthMerging(100, 7),
    tree.isWorthMerging(100, 20_000),
    tree.isWorthMerging(5_000, 7),
  ]).toEqual([false, true, true]);
});

it('removing a range reads only the leaves at its two ends', () => {
  const format = new LeafFormat({});
  const tree = PackedTree.of(
    format,
    Array.from({ length: 20_000 }, (_, at) => itemOf(`${at}`)),
  );
  let stepCount = 0;
  const next = format.next.bind(format);
  format.next = (leaf, offset) => (stepCount += 1) && next(leaf, offset);
  tree.remove(100, 19_800);
  expect(stepCount).toBeLessThan(200);
  expect([tree.size, tree.at(99)!.name, tree.at(100)!.name]).toEqual([200, '99', '19900']);
});
