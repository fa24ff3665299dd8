/** Rewrites the generated blocks of docs/reference/benchmarks.md. Two HTML comments enclose each block. */

import type { Row } from '../harness/rows.ts';
import type { Section } from './sections.ts';

const END_MARKER = '<!-- end -->';
/** The block that names the commit and the machine for the whole page. */
const SETUP_BLOCK = 'setup';
const BLOCK = /<!-- bench:table (\S+) -->\n([^]*?)\n<!-- end -->/g;
const SETUP_LINE = /\n*^Measured at commit (.*)\.$/m;

type Cells = Row['cells'];

export function renderSection(
  { title, columns, repeatedLoads }: Omit<Section, 'name' | 'measure'>,
  rows: readonly Row[],
): string {
  const cells = rows.map((row) => row.cells);
  const [header = [], ...body] =
    columns === undefined ? comparisonTable(cells, repeatedLoads) : [['', ...columns], ...cells];
  const lines = [header, ...body].map((row) => `| ${row.join(' | ')} |`);
  lines.splice(1, 0, `${'|---'.repeat(header.length)}|`);
  return `### ${title}\n\n${lines.join('\n')}`;
}

/**
 * Returns the header and the rows of a comparison, without empty cells at the end of a row. If the
 * other side is the same system in all rows, only the header names it.
 */
function comparisonTable(rows: readonly Cells[], repeatedLoads: RegExp | undefined): Cells[] {
  const body = rows
    .map((cells) => (repeatedLoads?.test(cells[0]!) ? ratioOnly(cells) : cells))
    .map((cells) => cells.slice(0, cells.findLastIndex((cell) => cell !== '') + 1));
  const others = body.flatMap(([, , other]) => other ?? []);
  const name = /^(.+?): /.exec(others[0] ?? '')?.[1];
  const isShared = name !== undefined && others.every((other) => other.startsWith(name));
  const header = ['', 'omnikv', isShared ? name : 'Compared with', 'Ratio'];
  const withoutName = (cells: Cells): Cells =>
    cells.map((cell, at) => (at === 2 ? cell.replace(`${name}: `, '') : cell));
  return [
    header.slice(0, Math.max(...body.map((cells) => cells.length))),
    ...(isShared ? body.map(withoutName) : body),
  ];
}

/** Puts the ratio in place of omnikv's figure. The other side's cell has the form "name: figure". */
function ratioOnly([what = '', , other = '', ratio = '']: Cells): Cells {
  return [what, ratio, other.slice(0, other.lastIndexOf(': '))];
}

/** Returns the page with new content in the named block. Throws if the page has no such block. */
function withBlock(page: string, name: string, content: string): string {
  const marker = `<!-- bench:table ${name} -->`;
  const from = page.indexOf(marker);
  const to = page.indexOf(END_MARKER, from);
  if (from < 0 || to < 0) throw new Error(`the page has no block from ${marker} to ${END_MARKER}`);
  return `${page.slice(0, from)}${marker}\n${content}\n${page.slice(to)}`;
}

/**
 * Returns the page with new results in one section. `setup` names their commit and machine. The page
 * states the setup of most sections once, and only a section with another setup states its own.
 */
export function withResults(page: string, name: string, table: string, setup: string): string {
  const blocks = [...withBlock(page, name, `${table}\n\n${lineOf(setup)}`).matchAll(BLOCK)].map(
    ([, block = '', text = '']) => ({ block, text, own: SETUP_LINE.exec(text)?.[1] }),
  );
  const stated = blocks.find(({ block }) => block === SETUP_BLOCK)?.own ?? setup;
  const sections = blocks.filter(({ block }) => block !== SETUP_BLOCK);
  const setups = sections.map(({ own }) => own ?? stated);
  const countOf = (one: string): number => setups.filter((each) => each === one).length;
  const common = setups.reduce((most, each) => (countOf(each) > countOf(most) ? each : most));

  let result = withBlock(page, SETUP_BLOCK, lineOf(common));
  for (const { block, text, own = stated } of sections) {
    const note = own === common ? '' : `\n\n${lineOf(own)}`;
    result = withBlock(result, block, text.replace(SETUP_LINE, '') + note);
  }
  return result;
}

function lineOf(setup: string): string {
  return `Measured at commit ${setup}.`;
}
