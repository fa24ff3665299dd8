/** Rewrites the generated blocks of docs/reference/benchmarks.md. Two HTML comments enclose each block. */

import type { Row } from '../harness/rows.js';
import type { Section } from './sections.js';

const END_MARKER = '<!-- end -->';
/** The block that names the commit and the machine for the whole page. */
const SETUP_BLOCK = 'setup';
const BLOCK = /<!-- bench:table (\S+) -->\n([^]*?)\n<!-- end -->/g;
const SETUP_LINE = /\n*^Measured at commit (.*)\.$/m;
const COLUMNS = ['omnikv', 'Compared with', 'Ratio'];

export function renderSection(
  { title, columns = COLUMNS, repeatedLoads }: Omit<Section, 'name' | 'measure'>,
  rows: readonly Row[],
): string {
  const header = ['', ...columns];
  const body = rows.map(({ cells }) => (repeatedLoads?.test(cells[0]!) ? ratioOnly(cells) : cells));
  const lines = [header, ...body].map((row) => `| ${row.join(' | ')} |`);
  lines.splice(1, 0, `${'|---'.repeat(header.length)}|`);
  return `### ${title}\n\n${lines.join('\n')}`;
}

/** The other side's cell has the form "name: figure". */
function ratioOnly([what = '', , other = '', ratio = '']: readonly string[]): readonly string[] {
  return [what, '', other.slice(0, other.lastIndexOf(': ')), ratio];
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
