import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import { expect, it } from 'vitest';

import { replaceFileAsync } from '../../../../src/core/base/platform/node/node-async-files.ts';
import { nodeFileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import { replaceFile } from '../../../../src/core/base/platform/replace-file.ts';
import { crashStates, worstCase } from '../../../support/crash-states.ts';
import { MemoryFileSystem } from '../../../support/memory-file-system.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

const [OLD, NEW] = ['old'.repeat(300), 'new'.repeat(300)];

function contentOf(fileSystem: MemoryFileSystem): string {
  return new TextDecoder().decode(fileSystem.readFile('/file'));
}

function replaced(isDurable: boolean): { afterCuts: Set<string>; afterReturn: string } {
  const fileSystem = new MemoryFileSystem();
  replaceFile(fileSystem, '/file', OLD);
  const plan = { seed: 'files', pairs: 10, mixtures: 10, from: fileSystem.changes.length };
  replaceFile(fileSystem, '/file', NEW, { isDurable });
  const states = [...crashStates(fileSystem, plan)];
  return {
    afterCuts: new Set(states.map((state) => contentOf(state.fileSystem))),
    afterReturn: contentOf(worstCase(fileSystem)),
  };
}

it('a file has its old or its new content after a power cut at any point', () => {
  expect(replaced(true)).toEqual({ afterCuts: new Set([OLD, NEW]), afterReturn: NEW });
});

it('control: without the syncs, a power cut can leave neither', () => {
  expect([...replaced(false).afterCuts].some((text) => text !== OLD && text !== NEW)).toBe(true);
});

it('the temporary file of a crashed writer is no obstacle', () => {
  const fileSystem = new MemoryFileSystem();
  replaceFile(fileSystem, '/file.tmp', OLD);
  replaceFile(fileSystem, '/file', NEW);
  expect([fileSystem.list('/'), contentOf(fileSystem)]).toEqual([['file'], NEW]);
});

it('a replacement that fails leaves no temporary file', async () => {
  const directory = testDirectory();
  const path = join(directory, 'taken');
  mkdirSync(path);
  expect(() => replaceFile(nodeFileSystem, path, NEW)).toThrow('EISDIR');
  expect(readdirSync(directory)).toEqual(['taken']);
  await expect(replaceFileAsync(path, NEW)).rejects.toThrow('EISDIR');
  expect(readdirSync(directory)).toEqual(['taken']);
});
