/** How pointer gestures on the drawing are interpreted. */

import { expect, it } from 'vitest';

import { linkAt, linksCrossed, nodeAt } from '../../../../src/lab/page/draw/cut-line.ts';

const A = { x: 0, y: 0 };
const B = { x: 100, y: 0 };
const C = { x: 50, y: 80 };
const LINKS = [
  { a: 1, b: 2, ends: [A, B] },
  { a: 1, b: 3, ends: [A, C] },
  { a: 2, b: 3, ends: [B, C] },
] as const;

it.each([
  ['around node 3', { x: 0, y: 50 }, { x: 100, y: 50 }, ['1-3', '2-3']],
  ['through one link', { x: 50, y: -10 }, { x: 50, y: 10 }, ['1-2']],
  ['that ends before a link', { x: 50, y: -20 }, { x: 50, y: -5 }, []],
  ['outside', { x: -10, y: 0 }, { x: -10, y: 80 }, []],
])('a line %s', (_, from, to, crossed) => {
  expect(linksCrossed(from, to, LINKS).map(({ a, b }) => `${a}-${b}`)).toEqual(crossed);
});

it('a touch hits the nearest link within 17 pixels, and prefers a node to a link', () => {
  expect(linkAt({ x: 50, y: -16 }, LINKS)).toBe(LINKS[0]);
  expect(linkAt({ x: 50, y: -18 }, LINKS)).toBeUndefined();
  expect(linkAt({ x: 22, y: 30 }, LINKS)).toBe(LINKS[1]);
  const nodes = [{ pid: 1, at: A }];
  expect(nodeAt({ x: 20, y: 20 }, nodes, 34)?.pid).toBe(1);
  expect(nodeAt({ x: 30, y: 30 }, nodes, 34)).toBeUndefined();
});
