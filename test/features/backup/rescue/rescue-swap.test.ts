/** A power cut at any point of a rescue's swap leaves the old node whole, or the new one to come. */

import { dirname, join, relative } from 'node:path';
import { expect, it } from 'vitest';

import { ClusterLayout } from '../../../../src/core/config/cluster-layout.ts';
import type { FileSystem } from '../../../../src/core/base/platform/ports/index.ts';
import {
  ensureDirectory,
  writeFileAtomically,
} from '../../../../src/core/cluster/directory/cluster-files.ts';
import {
  commitSwap,
  completeSwap,
  isSwapCommitted,
} from '../../../../src/features/backup/rescue/rescue-swap.ts';
import { crashStates, worstCase } from '../../../support/crash-states.ts';
import { MemoryFileSystem } from '../../../support/memory-file-system.ts';

const SHARED = ['config/cluster.toml', 'tls/ca.pem', 'tls/ca.key'];
const NEW = [...SHARED, 'config/node1.toml', 'data/node1/log'];

function placeIn(fileSystem: FileSystem) {
  return { fileSystem, layout: new ClusterLayout({ directory: '/kv', fileSystem }) };
}

/** The content of each file by its path, without the rescue's own directory and temporary files. */
function filesIn(fileSystem: FileSystem, directory = '/kv'): Record<string, string> {
  const entries = fileSystem.list(directory).flatMap((name) => {
    const path = join(directory, name);
    if (name === 'rescue' || name.endsWith('.tmp')) return [];
    if (fileSystem.status(path)!.kind === 'directory')
      return Object.entries(filesIn(fileSystem, path));
    return [[relative('/kv', path), Buffer.from(fileSystem.readFile(path)).toString()]];
  });
  return Object.fromEntries(entries) as Record<string, string>;
}

function withContent(age: string, paths: readonly string[], placeOf = (path: string) => path) {
  return Object.fromEntries(paths.map((path) => [placeOf(path), `${age} ${path}`]));
}

// Node 1 has the same names as its successor.
it.each([1, 3])('node %i is either untouched or wholly replaced, and never deleted', (pid) => {
  const settings = [...SHARED, 'tls/phase.json', `config/node${pid}.toml`];
  const old = [...settings, `data/node${pid}/log`];
  const before = { ...withContent('old', old), 'config/redis.toml': 'kept' };
  const after = {
    ...withContent('new', NEW),
    ...withContent('old', old, (path) =>
      path.replace(/^data/, 'data.old').replace(/^(?:config|tls)/, 'data.old/config'),
    ),
    'config/redis.toml': 'kept',
  };
  const prepared = new MemoryFileSystem();
  const staged = withContent('new', NEW, (path) => `data/rescue/new/${path}`);
  for (const [path, text] of Object.entries({ ...before, ...staged })) {
    ensureDirectory(prepared, dirname(join('/kv', path)));
    writeFileAtomically(prepared, join('/kv', path), Buffer.from(text));
  }
  const disk = worstCase(prepared);
  const files = settings.map((path) => join('/kv', path));
  commitSwap(placeIn(disk), { aside: '/kv/data.old', data: [`node${pid}`], files });
  const committedLength = disk.changes.length;
  expect(completeSwap(placeIn(disk))).toBe('/kv/data.old');

  const counts = { untouched: 0, completed: 0 };
  const plan = { seed: 'swap', pairs: 10, mixtures: 5 };
  for (const { label, length, fileSystem } of crashStates(disk, plan)) {
    if (!isSwapCommitted(placeIn(fileSystem))) {
      expect(filesIn(fileSystem), label).toEqual(length < committedLength ? before : after);
      counts.untouched += Number(length < committedLength);
      continue;
    }
    completeSwap(placeIn(fileSystem));
    counts.completed += 1;
    expect(filesIn(worstCase(fileSystem)), label).toEqual(after);
    // The repetition may be cut too.
    for (const second of crashStates(fileSystem, { ...plan, pairs: 0, mixtures: 0, step: 7 })) {
      if (isSwapCommitted(placeIn(second.fileSystem))) completeSwap(placeIn(second.fileSystem));
      expect(filesIn(second.fileSystem), `${label}, then ${second.label}`).toEqual(after);
    }
  }
  expect(Math.min(counts.untouched, counts.completed)).toBeGreaterThan(10);
});
