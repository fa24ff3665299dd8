/**
 * Rule numbers in the code, and file names in the contributor documents, refer to things that
 * exist.
 */

import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { OLDEST_SUPPORTED_RELEASE } from '../../src/core/base/releases.ts';
import { readRoot, ROOT, sourceFiles } from './sources.ts';

/** A rule is a list item: `- **P4 One batch for a new round.** text`. */
const RULE = /^- \*\*([A-Z]\d+) /gm;
const CITATION = /(?<![\w\\-])([A-Z][1-9]\d{0,2})(?![\w-])/g;
/** A row of the table of numbers: the letter, its subject, the highest number and the retired ones. */
const NUMBERS = /^\| ([A-Z]) \|[^|]+\| (\d+) \|([\d, ]+)\|$/gm;
/** This file cites no rule, but has integer types of BITFIELD that look like citations. */
const BITFIELD_TYPES = 'test/features/redis/engine/differential/generators/strings.ts';
const FILE_NAME = /`([a-z\d/.-]+\.(?:ts|js))`/g;

function matches(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, found = '']) => found);
}

const INDEX = 'src/core/RULES.md';
const PAGES = sourceFiles(['src'], ['RULES.md']).filter(({ path }) => path !== INDEX);
const DEFINED = PAGES.flatMap(({ text }) => matches(text, RULE));

it('every number up to the highest of its letter is either retired or defined once', () => {
  const rows = [...readRoot(INDEX).matchAll(NUMBERS)];
  const inUse = rows.flatMap(([, letter = '', highest = '', retired = '']) =>
    Array.from({ length: Number(highest) }, (_, index) => String(index + 1))
      .filter((number) => !retired.trim().split(', ').includes(number))
      .map((number) => `${letter}${number}`),
  );
  // Only the letter P begins at 0.
  expect([...DEFINED].sort()).toEqual(['P0', ...inUse].sort());
});

it('the rules define every number that they or the code cite', () => {
  const rules = new Set(DEFINED);
  const letters = new Set([...rules].map((id) => id[0]));
  const undefinedRules = [
    ...sourceFiles(['src', 'test', 'scripts', 'templates']),
    ...PAGES,
  ].flatMap(({ path, text }) =>
    matches(text, CITATION)
      .filter((id) => letters.has(id[0]) && !rules.has(id))
      .map((id) => `${path}: ${id}`),
  );
  expect(undefinedRules.filter((found) => !found.startsWith(BITFIELD_TYPES))).toEqual([]);
});

it.each([
  'ARCHITECTURE.md',
  'CONTRIBUTING.md',
  'src/EXTENDING.md',
  'src/README.md',
  'src/lab/README.md',
  ...readdirSync(join(ROOT, 'src/features'))
    .filter((name) => !name.endsWith('.ts'))
    .map((name) => `src/features/${name}/README.md`),
  'scripts/release/README.md',
  'test/README.md',
])('%s names only files that exist', (document) => {
  const paths = sourceFiles(['src', 'test', 'bin', 'scripts', 'bench']).map(
    ({ path }) => `/${path}`,
  );
  const missing = matches(readRoot(document), FILE_NAME).filter(
    (name) => !existsSync(join(ROOT, name)) && !paths.some((path) => path.endsWith(`/${name}`)),
  );
  expect(missing).toEqual([]);
});

it('the fixtures that the readers of old data name exist', () => {
  const named = sourceFiles(['src']).flatMap(({ text }) => matches(text, /`(test\/[\w/.-]+)`/g));
  expect(named).toContain('test/fixtures/statements-3.txt');
  expect(named.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
});

it('the manual promises compatibility with the oldest supported release', () => {
  const promise = `Programs that follow the manual of ${OLDEST_SUPPORTED_RELEASE} keep working`;
  expect(readRoot('docs/operate/upgrade.md')).toContain(promise);
});
