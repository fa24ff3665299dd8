/** A reader who divides two printed figures gets the ratio that is printed beside them. */

import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { format, formatRatio } from '../../bench/harness/comparison.ts';
import { compareOutcomes } from '../../bench/sick/outcome.ts';
import { readRoot } from '../style/sources.ts';

const BENCHMARKS = 'docs/reference/benchmarks.md';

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

function rowsIn(path: string): readonly (readonly string[])[] {
  const lines = readRoot(path).split('\n');
  return lines.filter((line) => line.startsWith('|')).map((row) => row.slice(0, -2).split(' | '));
}

/** Returns the cells of omnikv, the other system and the ratio, for each row that has a ratio. */
function comparisonsIn(path: string): readonly (readonly string[])[] {
  const rows = rowsIn(path).filter((cells) => /×(?: \w+)?$/.test(cells.at(-1)!));
  return rows.map((cells) => cells.slice(-3));
}

it('a ratio is the quotient of the figures as they are printed', async () => {
  const figure = fc.double({ min: 0.1, max: 1e7, noNaN: true });
  await fc.assert(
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

it('every ratio of the benchmark page fits its figures', () => {
  const comparisons = comparisonsIn(BENCHMARKS);
  expect(comparisons).not.toEqual([]);
  for (const cells of comparisons) expectQuotient(cells);
});

it('every factor of the README fits its figures, and names the right direction', () => {
  const comparisons = comparisonsIn('README.md');
  expect(comparisons).not.toEqual([]);
  for (const [own = '', other = '', result = ''] of comparisons) {
    const [factor, direction] = result.split(/(?<=×) /);
    const isHigher = figureOf(own) > figureOf(other);
    expectQuotient(isHigher ? [own, other, factor!] : [other, own, factor!]);
    const speed = isHigher === own.endsWith('/s') ? 'faster' : 'slower';
    const size = isHigher ? 'larger' : 'smaller';
    expect(direction, `${own}, ${other}`).toBe(own.endsWith('MB') ? size : speed);
  }
});

it('the README repeats only comparisons of the benchmark page', () => {
  const measured = rowsIn(BENCHMARKS).map((cells) => cells.slice(1).map(figureOf));
  for (const cells of comparisonsIn('README.md')) {
    const [own, other] = cells.map(figureOf);
    const isMeasured = measured.some(([first, ...rest]) => first === own && rest.includes(other!));
    expect(isMeasured, cells.join(', ')).toBe(true);
  }
});
