import { join } from 'node:path';
import { expect, it } from 'vitest';
import { readRoot, ROOT } from '../../style/sources.ts';
import { INTERNAL_LIMITS, USER_LIMITS, type Table } from './limit-tables.ts';

const GENERATED = /(?<=<!-- limits:(\S+) -->\n)[^]*?(?=<!-- end -->)/g;

function markdownOf([heading = [], ...rows]: Table): string {
  const line = (cells: readonly string[]) => `| ${cells.join(' | ')} |\n`;
  return [line(heading), `${'|---'.repeat(heading.length)}|\n`, ...rows.map(line)].join('');
}

it.each([
  ['docs/reference/limits.md', USER_LIMITS],
  ['src/core/base/limits/README.md', INTERNAL_LIMITS],
])('%s has the limits of the code', async (page, tables) => {
  const text = readRoot(page);
  expect([...text.matchAll(GENERATED)].map(([, name]) => name)).toEqual(Object.keys(tables));
  const generated = text.replaceAll(GENERATED, (_, name: string) => markdownOf(tables[name]!));
  await expect(generated).toMatchFileSnapshot(join(ROOT, page));
});
