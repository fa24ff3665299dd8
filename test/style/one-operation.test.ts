/**
 * One operation stands in one place: how many files of src/ must be opened to add another.
 */

import { expect, it } from 'vitest';
import { sourceFiles } from './sources.js';

const MOST = 10;

it(`at most ${MOST} files know an operation, counted by compareAndSet`, () => {
  const files = sourceFiles(['src'])
    .filter(({ text }) => /compareAndSet|compare-and-set/i.test(text))
    .map(({ path }) => path);
  expect(files).toContain('src/core/kv/operations/compare-and-set.ts');
  expect(files.length, files.join('\n')).toBeLessThanOrEqual(MOST);
});
