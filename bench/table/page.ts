/** Rewrites the generated blocks of docs/reference/benchmarks.md. Two HTML comments enclose each block. */

import { readFile, writeFile } from 'node:fs/promises';

import type { Row } from '../harness/rows.js';
import type { Section } from './sections.js';

const END_MARKER = '<!-- end -->';

/** `setup` names the commit and the machine, which can differ between sections. */
export function renderSection({ title }: Section, rows: readonly Row[], setup: string): string {
  const header = ['', 'omnikv', 'Compared with', 'Ratio'];
  const lines = [header, ...rows.map(({ cells }) => cells)].map((row) => `| ${row.join(' | ')} |`);
  lines.splice(1, 0, '|---|---|---|---|');
  return `### ${title}\n\n${lines.join('\n')}\n\nMeasured at commit ${setup}.`;
}

/** Returns the page with new content in the named block. Throws if the page has no such block. */
export function withBlock(page: string, name: string, content: string): string {
  const marker = `<!-- bench:table ${name} -->`;
  const from = page.indexOf(marker);
  const to = page.indexOf(END_MARKER, from);
  if (from < 0 || to < 0) throw new Error(`the page has no block from ${marker} to ${END_MARKER}`);
  return `${page.slice(0, from)}${marker}\n${content}\n${page.slice(to)}`;
}

export async function writeBlock(path: string, name: string, content: string): Promise<void> {
  await writeFile(path, withBlock(await readFile(path, 'utf8'), name, content));
}
