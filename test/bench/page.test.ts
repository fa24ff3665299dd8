/** The benchmark page names the commit once, and still attributes every section correctly. */

import { expect, it } from 'vitest';

import { withResults } from '../../bench/table/page.js';
import { SECTIONS } from '../../bench/table/sections.js';
import { readRoot } from '../style/sources.js';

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

it('a section without a block is an error', () => {
  expect(() => measure(old, ['unknown'], 'new')).toThrow('the page has no block');
});
