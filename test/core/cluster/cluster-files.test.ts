/** The directories and files of a cluster survive a power cut once they are created. */

import { expect, it } from 'vitest';

import {
  ensureDirectory,
  writeFileAtomically,
} from '../../../src/core/cluster/directory/cluster-files.ts';
import { crashStates, worstCase } from '../../support/crash-states.ts';
import { MemoryFileSystem } from '../../support/memory-file-system.ts';

it('a new directory and its parents survive a power cut', () => {
  const fileSystem = new MemoryFileSystem();
  ensureDirectory(fileSystem, '/home/cluster/data');
  expect(worstCase(fileSystem).status('/home/cluster/data')?.kind).toBe('directory');
});

it('a file has its old or its new content after a power cut at any point', () => {
  const fileSystem = new MemoryFileSystem();
  const bytes = (text: string): Uint8Array => new TextEncoder().encode(text.repeat(300));
  writeFileAtomically(fileSystem, '/file', bytes('old'));
  const from = fileSystem.changes.length;
  writeFileAtomically(fileSystem, '/file', bytes('new'));
  const plan = { seed: 'files', pairs: 10, mixtures: 10, from };
  for (const state of crashStates(fileSystem, plan)) {
    const found = new TextDecoder().decode(state.fileSystem.readFile('/file')).slice(0, 3);
    expect(['old', 'new'], state.label).toContain(found);
  }
  expect(new TextDecoder().decode(worstCase(fileSystem).readFile('/file')).slice(0, 3)).toBe('new');
});
