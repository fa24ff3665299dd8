/** Rewording an error must not change what the program does. */

import { expect, it } from 'vitest';

import { sourceFiles } from './sources.ts';

const SEARCHES_A_MESSAGE =
  /(?:\b(?:message|reason)|reasonOf\(\w+\))\.(?:includes|startsWith|endsWith|match|search)\(['"`/]|\.(?:test|exec)\((?:\w+\.(?:message|reason|detail)\b|reasonOf\()/;

it('only base/error-texts.ts searches the message of an error', () => {
  // The simulator's checks are tests, which compare what clients are told.
  const found = sourceFiles(['src']).filter(
    ({ path, text }) => !path.includes('/simulator/') && SEARCHES_A_MESSAGE.test(text),
  );
  expect(found.map(({ path }) => path)).toEqual(['src/core/base/error-texts.ts']);
});
