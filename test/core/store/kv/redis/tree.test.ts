import { expect, it } from 'vitest';

import { Tree } from '../../../../../src/core/store/kv/redis/stream/tree.ts';
import { Prng } from '../../../../../src/lab/simulator/base/prng.ts';
import { sweep } from '../../../../support/sweep.ts';

const SEEDS = Array.from({ length: sweep({ part: 2, whole: 40 }) }, (_, seed) => seed);
const weigh = (item: number): number => item % 7;

function expectEqual(tree: Tree<number>, model: readonly number[]): void {
  expect([...tree.range()].join()).toBe(model.join());
  expect(tree.size).toBe(model.length);
  expect(tree.weight).toBe(model.reduce((sum, item) => sum + weigh(item), 0));
}

it.each(SEEDS)('a tree behaves like an array, and its forks never change it (seed %i)', (seed) => {
  const prng = new Prng(seed);
  const model: number[] = [];
  const earlier: (readonly [Tree<number>, number[]])[] = [];
  let tree = new Tree(weigh);
  for (let round = 0; round < 40; round++) {
    // Twelve rounds of growth give the tree three levels.
    const isGrowing = round % 20 < 12;
    for (let step = 0; step < (isGrowing ? 700 : 30); step++) {
      const item = prng.int(0, 1_000_000);
      const rank = [0, model.length, prng.int(0, model.length)][prng.int(0, 2)]!;
      if (prng.chance(0.1)) {
        tree.replace(rank, item);
        if (rank < model.length) model[rank] = item;
      } else if (isGrowing) {
        tree.insert(rank, item);
        model.splice(rank, 0, item);
      } else {
        const count = prng.int(0, prng.chance(0.03) ? 4_000 : 70);
        tree.remove(rank, count);
        model.splice(rank, count);
      }
    }
    expectEqual(tree, model);
    const from = prng.int(0, model.length);
    const to = from + prng.int(0, 200);
    expect([...tree.range(from, to, true)]).toEqual(model.slice(from, to).reverse());
    expect(tree.at(from)).toBe(model[from]);
    earlier.push([tree, [...model]]);
    tree = tree.fork();
  }
  for (const [original, content] of earlier) expectEqual(original, content);
});

it.each(SEEDS)('bisection finds every item of a sorted tree (seed %i)', (seed) => {
  const prng = new Prng(seed);
  const tree = new Tree(weigh);
  const model: number[] = [];
  for (let step = 0; step < 8_000; step++) {
    const item = prng.int(0, 100_000);
    const isBefore = (other: number): boolean => other < item;
    const rank = tree.countBefore(isBefore);
    const isRight =
      (model[rank - 1] ?? -1) < item &&
      (model[rank] ?? Infinity) >= item &&
      tree.firstFrom(isBefore) === model[rank];
    if (!isRight) expect.fail(`${item} is not at rank ${rank}`);
    if (prng.chance(step < 6_500 ? 0.98 : 0.2)) {
      tree.insert(rank, item);
      model.splice(rank, 0, item);
    } else {
      tree.remove(rank, 5);
      model.splice(rank, 5);
    }
  }
  expectEqual(tree, model);
});

it('removing a range visits only the items at its two ends', () => {
  let weighedCount = 0;
  const tree = new Tree<number>(() => (weighedCount += 1) && 1);
  for (let item = 0; item < 50_000; item++) tree.insert(item, item);
  weighedCount = 0;
  tree.remove(10, 49_980);
  expect(weighedCount).toBeLessThan(300);
  expect([tree.size, tree.weight, tree.at(9), tree.at(10)]).toEqual([20, 20, 9, 49_990]);
});
