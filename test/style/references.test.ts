/**
 * Rule numbers in the code, and file names in the contributor documents, refer to things that
 * exist.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { readRoot, ROOT, sourceFiles } from './sources.js';

/** A rule is a list item: `- **P4 One batch for a new round.** text`. */
const RULE = /^- \*\*([A-Z]\d+) /gm;
const CITATION = /(?<![\w\\-])([A-Z][1-9]\d?)(?![\w-])/g;
const FILE_NAME = /`([a-z\d/.-]+\.(?:ts|js))`/g;

function matches(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, found = '']) => found);
}

it('docs/internals/rules.md defines every rule that the code cites', () => {
  const rules = new Set(matches(readRoot('docs/internals/rules.md'), RULE));
  const letters = new Set([...rules].map((id) => id[0]));
  const undefinedRules = sourceFiles(['src', 'test', 'scripts', 'templates']).flatMap(
    ({ path, text }) =>
      matches(text, CITATION)
        .filter((id) => letters.has(id[0]) && !rules.has(id))
        .map((id) => `${path}: ${id}`),
  );
  expect(undefinedRules).toEqual([]);
});

it.each(['ARCHITECTURE.md', 'CONTRIBUTING.md'])('%s names only files that exist', (document) => {
  const paths = sourceFiles(['src', 'test', 'bin', 'scripts', 'bench']).map(
    ({ path }) => `/${path}`,
  );
  const missing = matches(readRoot(document), FILE_NAME).filter(
    (name) => !existsSync(join(ROOT, name)) && !paths.some((path) => path.endsWith(`/${name}`)),
  );
  expect(missing).toEqual([]);
});
