/** The image has the files of the package that the program reads at run time. */

import { expect, it } from 'vitest';

import { readRoot, sourceFiles } from './sources.ts';

const LAST_STAGE = readRoot('deploy/Dockerfile').split('\nFROM ').at(-1)!;

const RUNTIME_PATHS = sourceFiles(['src'])
  .flatMap(({ text }) => text.match(/(?<=packagePath\(['`])[^'`]+/g) ?? [])
  .filter((path) => path !== '.');

/** The sources of a stage's `COPY` lines, relative to the root of the package. */
function copiedBy(stage: string): string[] {
  const lines = stage.replaceAll('--from=build /build/', '').match(/^COPY .*/gm) ?? [];
  return lines.flatMap((line) => line.split(' ').slice(1, -1));
}

function missingFrom(stage: string): string[] {
  const copied = copiedBy(stage);
  return RUNTIME_PATHS.filter((path) => !copied.some((each) => `${path}/`.startsWith(`${each}/`)));
}

it('the image copies every path that the source passes to packagePath', () => {
  expect(missingFrom(LAST_STAGE)).toEqual([]);
  const control = LAST_STAGE.replace(/^COPY src.*/m, '');
  expect(missingFrom(control)).toEqual(['src/cli/glossary.md']);
});

it('the build context has every file that the image copies from it', () => {
  const allowed = readRoot('deploy/Dockerfile.dockerignore').replaceAll('*', '').split('\n');
  const copied = copiedBy(LAST_STAGE.replaceAll(/^COPY --from.*/gm, ''));
  const isAllowed = (path: string) => allowed.some((line) => `!${path}/`.startsWith(`${line}/`));
  expect(copied.filter((path) => !isAllowed(path))).toEqual([]);
});
