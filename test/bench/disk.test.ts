/** Preallocated space counts as allocated, but not as used. */

import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';

import { diskUseOf } from '../../bench/load/disk.ts';
import { testDirectory } from '../support/temporary-directory.ts';

let directory: string;

beforeEach(() => {
  directory = testDirectory();
});

it('counts a file as used up to its last byte that is not zero', async () => {
  const bytes = Buffer.alloc(3 * 1024 * 1024);
  bytes[1_234] = 1;
  await writeFile(join(directory, 'segment'), bytes);
  await writeFile(join(directory, 'spare'), Buffer.alloc(1024 * 1024));
  const use = await diskUseOf(directory);
  expect(use.usedBytes).toBe(1_235);
  expect(use.allocatedBytes).toBeGreaterThanOrEqual(4 * 1024 * 1024);
});

it('adds up directories recursively, and counts an empty file as zero', async () => {
  await mkdir(join(directory, 'log'));
  await writeFile(join(directory, 'log', 'a'), 'abc');
  await writeFile(join(directory, 'b'), 'de');
  await writeFile(join(directory, 'empty'), '');
  expect((await diskUseOf(directory)).usedBytes).toBe(5);
  expect((await diskUseOf(join(directory, 'b'))).usedBytes).toBe(2);
});

it('counts a missing path as zero', async () => {
  const use = await diskUseOf(join(directory, 'gone'));
  expect(use).toEqual({ usedBytes: 0, allocatedBytes: 0 });
});
