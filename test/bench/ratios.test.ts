/** A reader who divides two printed figures gets the ratio that is printed beside them. */

import fc from 'fast-check';
import { expect, it } from 'vitest';

import { format, formatRatio } from '../../bench/harness/comparison.js';
import { compareOutcomes } from '../../bench/sick/outcome.js';
import { readRoot } from '../style/sources.js';

/**
 * Returns the figure that a cell's ratio uses: the gap in a row about sick nodes, and otherwise the
 * last figure, such as 1730 for "etcd 3.7: 1,730/s".
 */
function figureOf(cell: string): number {
  const match = /gap ([\d,.]+) ms;/.exec(cell) ?? /([\d,.]+)(?:\/s| ms| MB| bytes| ×)$/.exec(cell);
  return Number(match?.[1]?.replaceAll(',', ''));
}

function expectQuotient([own, other, ratio]: readonly string[]): void {
  const quotient = figureOf(own!) / figureOf(other!);
  // A ratio has two significant digits, so it is off by at most half of the second one.
  const tolerance = 0.050_001 * 10 ** Math.floor(Math.log10(quotient));
  expect(Math.abs(figureOf(ratio!) - quotient), `${own}, ${other}: ${ratio}`).toBeLessThan(
    tolerance,
  );
}

/** Returns the cells of omnikv, the other system and the ratio, for each row that has a ratio. */
function comparisonsIn(path: string): readonly (readonly string[])[] {
  const rows = readRoot(path)
    .split('\n')
    .filter((line) => line.startsWith('|') && line.endsWith('× |'));
  return rows.map((row) => row.slice(0, -2).split(' | ').slice(-3));
}

it('a ratio is the quotient of the figures as they are printed', () => {
  const figure = fc.double({ min: 0.1, max: 1e7, noNaN: true });
  fc.assert(
    fc.property(figure, figure, (own, other) => {
      expectQuotient([format(own, '/s'), format(other, '/s'), formatRatio(own, other)]);
    }),
  );
  expect(formatRatio(1_254, 1_005)).toBe('1.2 ×');
});

it('the ratio of a row about sick nodes is that of the gaps', () => {
  const own = { gapMs: 1_540, medianMs: 3_050, isLockKept: true };
  const etcd = { gapMs: 3_510, medianMs: Infinity, isLockKept: false };
  expectQuotient(compareOutcomes('', own, etcd).cells.slice(1));
});

it.each(['README.md', 'docs/reference/benchmarks.md'])(
  'every ratio in %s fits its figures',
  (path) => {
    // A row that repeats a baseline has no figures.
    const comparisons = comparisonsIn(path).filter(([own]) => own !== '');
    expect(comparisons).not.toEqual([]);
    for (const cells of comparisons) expectQuotient(cells);
  },
);

it('the README repeats only comparisons of the benchmark page', () => {
  const figuresIn = (path: string) => comparisonsIn(path).map((cells) => cells.map(figureOf));
  expect(figuresIn('docs/reference/benchmarks.md')).toEqual(
    expect.arrayContaining(figuresIn('README.md')),
  );
});
