/** Nodes that start together may create the same parent of their data directories. */

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';

import { nodeFileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { makeMissingDirectories } from '../../../../src/core/log/storage/directory/data-directory.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

it('accepts and syncs a directory that another process has just created', () => {
  const root = testDirectory();
  const syncDirectory = vi.fn();
  const makeDirectory = (path: string) => {
    mkdirSync(path);
    nodeFileSystem.makeDirectory(path);
  };
  makeMissingDirectories({ ...nodeFileSystem, makeDirectory, syncDirectory }, join(root, 'a', 'b'));
  expect(syncDirectory).toHaveBeenCalledWith(root);
  expect(syncDirectory).toHaveBeenLastCalledWith(join(root, 'a'));
});
