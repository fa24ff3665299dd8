/** The benchmark page names the commit once, and still attributes every section correctly. */

import { expect, it } from 'vitest';

import { renderSection, withResults } from '../../bench/table/page.ts';
import { rowOf } from '../../bench/harness/rows.ts';
import { SECTIONS } from '../../bench/table/sections.ts';
import { readRoot } from '../style/sources.ts';

const names = SECTIONS.map(({ name }) => name);
const measure = (page: string, sections: readonly string[], setup: string): string =>
  sections.reduce((text, name) => withResults(text, name, `table of ${name}`, setup), page);
const setupsIn = (page: string) => page.match(/(?<=^Measured at commit )\w+/gm);

const old = measure(readRoot('docs/reference/benchmarks.md'), names, 'old');

it('a complete run names its commit once', () => {
  expect(setupsIn(measure(old, names, 'new'))).toEqual(['new']);
});

it('a section that is measured alone names its own commit', () => {
  const page = measure(old, ['redis'], 'new');
  expect(setupsIn(page)).toEqual(['old', 'new']);
  expect(page).toContain('table of redis\n\nMeasured at commit new.\n<!-- end -->');
});

it('a section that fails in a complete run keeps its old commit', () => {
  const others = names.filter((name) => name !== 'redis');
  const page = measure(old, others, 'new');
  expect(setupsIn(page)).toEqual(['new', 'old']);
  expect(page).toContain('table of redis\n\nMeasured at commit old.\n<!-- end -->');
});

it('a row that measures a baseline again gives only its ratio', () => {
  const figures = {
    unit: '/s',
    against: 'plain',
    own: 900,
    other: 1_000,
    goal: undefined,
  } as const;
  const rows = [
    rowOf({ ...figures, what: 'Puts with a TTL' }),
    rowOf({ ...figures, what: 'Puts with scrapes', isWithinNoise: true }),
    rowOf({ ...figures, what: 'Gets' }),
  ];
  expect(renderSection({ title: 'T', repeatedLoads: /^Puts/ }, rows).split('\n').slice(4)).toEqual([
    '| Puts with a TTL | 0.9 × | plain |',
    '| Puts with scrapes | 0.9 × (within the noise) | plain |',
    '| Gets | 900/s | plain: 1,000/s | 0.9 × |',
  ]);
});

it('a table names the other system once, and has no empty column', () => {
  const rows = [{ cells: ['Failover', '25 ms', 'etcd: 1,210 ms; tuned: 135 ms', ''] }];
  expect(renderSection({ title: 'T' }, rows).split('\n').slice(2)).toEqual([
    '|  | omnikv | etcd |',
    '|---|---|---|',
    '| Failover | 25 ms | 1,210 ms; tuned: 135 ms |',
  ]);
});

it('each pattern for repeated loads matches a row of its section', () => {
  const page = readRoot('docs/reference/benchmarks.md');
  for (const { name, repeatedLoads } of SECTIONS) {
    if (repeatedLoads === undefined) continue;
    const block = page.split(`<!-- bench:table ${name} -->`)[1]!.split('<!-- end -->')[0]!;
    expect(block.match(/(?<=^\| )[^|]+(?= \|)/gm), name).toContainEqual(
      expect.stringMatching(repeatedLoads),
    );
  }
});

it('a section can have columns of its own', () => {
  const block = renderSection({ title: 'T', columns: ['A', 'B'] }, [{ cells: ['x', '1', '2'] }]);
  expect(block).toBe('### T\n\n|  | A | B |\n|---|---|---|\n| x | 1 | 2 |');
});

it('a section without a block is an error', () => {
  expect(() => measure(old, ['unknown'], 'new')).toThrow('the page has no block');
});
