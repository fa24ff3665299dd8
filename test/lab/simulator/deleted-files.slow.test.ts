import { expect, test } from 'vitest';
import { sweep } from '../../support/sweep.ts';
import { survivesDeletions } from './deleted-files.ts';

const SEEDS = Array.from({ length: sweep({ part: 10, whole: 200 }) }, (_, i) => i + 1);

test.each(SEEDS)('D50: files that are deleted on all nodes cost no write (seed %i)', (seed) => {
  expect(() => survivesDeletions(seed)).not.toThrow();
});

test.each(SEEDS)('D50: equal or older copies on all nodes cost no write (seed %i)', (seed) => {
  expect(() => survivesDeletions(seed, { isReplacing: true })).not.toThrow();
});
