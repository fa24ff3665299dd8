/** omnikv is not on npm, so a command that fetches it by name would install a stranger's package. */

import { expect, it } from 'vitest';

import { readRoot, sourceFiles } from './sources.ts';

/** `npm link NAME` and `npx NAME` also download a package that they do not find. */
const BY_NAME =
  /\b(?:(?:npm|pnpm|yarn|bun) (?:install|i|add|link|dlx|x)|npm exec|npx|bunx)(?: -\S+)* omnikv(?![\w./-]|@file:)/;

it('no page, example or message asks a registry for omnikv', () => {
  const files = [
    { path: 'README.md', text: readRoot('README.md') },
    ...sourceFiles(['docs', 'deploy', 'examples', 'src'], ['.md', '.ts', '.tsx', '.mjs', '.yaml']),
  ];
  expect(files.filter(({ text }) => BY_NAME.test(text)).map(({ path }) => path)).toEqual([]);
  for (const line of ['npm link omnikv', 'npm install -g omnikv@1', 'npx omnikv dev'])
    expect(line).toMatch(BY_NAME);
});
