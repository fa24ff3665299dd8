/** D3: a log is created inside a directory that cannot be replaced, such as a mount point. */

import { expect, it } from 'vitest';
import { PersistentStorage } from '../../../../src/core/log/storage/index.ts';
import { crashStates } from '../../../support/crash-states.ts';
import type { MemoryFileSystem } from '../../../support/memory-file-system.ts';
import { entry, StorageBench, texts } from '../../../support/storage-bench.ts';
import { sweep } from '../../../support/sweep.ts';

const FOUND = '/data/lost+found';

function mounted(hasLostAndFound = true): StorageBench {
  const bench = new StorageBench();
  bench.fileSystem.makeDirectory('/data');
  if (hasLostAndFound) bench.fileSystem.makeDirectory(FOUND);
  for (const path of ['/data', '/']) bench.fileSystem.syncDirectory(path);
  return bench;
}

it.each([
  ['an empty lost+found', true, 'rename', '/data.tmp', 'EBUSY'],
  ['an unreadable lost+found', true, 'list', FOUND, 'EACCES'],
  ['no lost+found', false, 'rename', '/data.tmp', 'EBUSY'],
  ['a read-only parent', false, 'makeDirectory', '/data.tmp', 'EROFS'],
])('a mount point with %s holds a log', async (_, hasFolder, kind, path, errno) => {
  const bench = mounted(hasFolder);
  const disk = bench.fileSystem;
  const { identity } = disk.status('/data')!;
  disk.fault = (call) => (call.kind === kind && call.path === path ? errno : undefined);
  const { storage, origin } = await PersistentStorage.openOrCreate(bench.options);
  storage.submit([{ kind: 'appendOnPrefix', fromIdx: 0, entries: [entry('a')] }]);
  await storage.close();
  await expect(bench.create()).rejects.toMatchObject({ code: 'OMNIKV_STORAGE_EXISTS' });
  expect([origin, texts((await bench.open()).entries(0, 1))]).toEqual(['created', ['a']]);
  expect([disk.list('/'), disk.status('/data')!.identity]).toEqual([['data'], identity]);
  expect(bench.warnings).toEqual([]);
});

it('recovered files prevent a new log, but not the opening of an existing one', async () => {
  const bench = mounted();
  const recover = (): void => bench.fileSystem.setBytes(`${FOUND}/#12`, Uint8Array.of(1));
  recover();
  await expect(bench.create()).rejects.toThrow('recovered files');
  await expect(PersistentStorage.openOrCreate(bench.options)).rejects.toThrow('recovered files');
  bench.fileSystem.remove(`${FOUND}/#12`);
  await (await bench.create()).close();
  recover();
  await (await bench.open()).close();
});

it('a log that has lost its IDENTITY is not mistaken for an unfinished one', async () => {
  const bench = mounted();
  await (await bench.create()).close();
  for (const name of ['IDENTITY', 'LOCK']) bench.fileSystem.remove(`/data/${name}`);
  await expect(bench.create()).rejects.toMatchObject({ code: 'OMNIKV_STORAGE_EXISTS' });
});

it('power cuts in a creation and in its repetition leave a log or an unused directory', async () => {
  const origins = new Set<string>();
  const start = async (disk: MemoryFileSystem, cutCount: number): Promise<string> => {
    const from = disk.changes.length;
    const { origin } = await PersistentStorage.openOrCreate(StorageBench.after(disk).options);
    if (cutCount === 0) origins.add(origin);
    if (cutCount === 0 || origin === 'opened') return origin;
    disk.note('created');
    for (const state of crashStates(disk, { seed: 'mount', pairs: 0, mixtures: 1, from })) {
      const next = await start(state.fileSystem, cutCount - 1);
      if (state.notes.length > 0) expect(next, state.label).toBe('opened');
    }
    return origin;
  };
  await start(mounted().fileSystem, sweep({ part: 1, whole: 2 }));
  expect(origins.size).toBe(2);
});
