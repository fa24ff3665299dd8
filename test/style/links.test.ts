/** Links between Markdown pages, and the pages that other files name, lead somewhere. */

import { existsSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { readRoot, ROOT, sourceFiles } from './sources.ts';

const FOLDERS = ['bench', 'bin', 'deploy', 'docs', 'examples', 'scripts', 'src', 'templates'];
const PAGES = [
  ...readdirSync(ROOT).filter((name) => name.endsWith('.md')),
  ...sourceFiles([...FOLDERS, 'test'], ['.md']).map(({ path }) => path),
];
/** The target of an inline link or image, or of a link definition. */
const LINK = /(?<=\]\()[^)\s]+|(?<=^\[[^\]]+\]: )\S+/gm;
const PAGE_NAME = /(?<![\w/])docs\/[\w/-]+\.md(?:#[\w-]+)?/g;

function withoutCodeBlocks(page: string): string {
  return readRoot(page).replaceAll(/^ *```[^]*?^ *```$/gm, '');
}

/** The anchors that GitHub gives to the headings of a page. A repeated heading gets a number. */
function anchorsOf(page: string): string[] {
  const slugs = (withoutCodeBlocks(page).match(/(?<=^#+ ).*/gm) ?? []).map((heading) =>
    heading
      .toLowerCase()
      .replaceAll(/\]\([^)]*\)|[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );
  return slugs.map((slug, index) => {
    const earlier = slugs.slice(0, index).filter((each) => each === slug).length;
    return earlier === 0 ? slug : `${slug}-${earlier}`;
  });
}

function isDead(link: string, page: string): boolean {
  const [file = '', anchor] = link.split('#');
  const target = file === '' ? page : join(dirname(page), decodeURI(file));
  if (!existsSync(join(ROOT, target))) return true;
  return anchor !== undefined && target.endsWith('.md') && !anchorsOf(target).includes(anchor);
}

function relativeLinksOf(page: string): string[] {
  const prose = withoutCodeBlocks(page).replaceAll(/`[^`\n]*`/g, '');
  return (prose.match(LINK) ?? []).filter((link) => !/^[a-z]+:/.test(link));
}

it.each(PAGES)('%s has no dead link or anchor', (page) => {
  expect(relativeLinksOf(page).filter((link) => isDead(link, page))).toEqual([]);
});

it('the README lists every page of the manual', () => {
  const listed = relativeLinksOf('README.md');
  const pages = PAGES.filter((page) => page.startsWith('docs/'));
  expect(pages.filter((page) => !listed.includes(page))).toEqual([]);
});

it('messages, help texts, comments and deployment files name only pages that exist', () => {
  const endings = [
    '.ts',
    '.tsx',
    '.js',
    '.mjs',
    '.py',
    '.toml',
    '.yaml',
    '.cfg',
    '.service',
    '.sh',
  ];
  const dead = sourceFiles(FOLDERS, endings).flatMap(({ path, text }) =>
    (text.match(PAGE_NAME) ?? [])
      .filter((name) => isDead(name, 'README.md'))
      .map((name) => `${path}: ${name}`),
  );
  expect(dead).toEqual([]);
});
