/** test/long/sqlite-storage.test.ts tries many more mistakes, on a real database. */

import { existsSync } from 'node:fs';
import { expect, it } from 'vitest';

import { storageContract } from '../../../src/lab/testing/storage/storage-contract.ts';
import { MemoryStorage, OmniPaxosConfig } from '../../../src/index.ts';

const OPTIONS = {
  create: () => new MemoryStorage<string>(),
  open: false,
  makeEntry: String,
} as const;

/** Returns a storage whose ranges end `offset` entries too late. */
function shifted(offset: number): MemoryStorage<string> {
  const storage = new MemoryStorage<string>();
  const entries = storage.entries.bind(storage);
  storage.entries = (fromIdx, toIdx, maxBytes) =>
    entries(fromIdx, Math.min(toIdx + offset, storage.state().acceptedIdx), maxBytes);
  return storage;
}

it('a failure names the call and the steps before it, and leaves no directory', async () => {
  let used = '';
  const create = (directory: string) => {
    used = directory;
    return Object.assign(shifted(1), { close: () => Promise.reject(new Error('a later error')) });
  };
  const { run } = storageContract({ ...OPTIONS, create }).find(({ name }) =>
    name.includes('not the end'),
  )!;
  await expect(run()).rejects.toThrow(
    /entries\(0, 11\) is 12, but must be 11.*appendOnPrefix of 4 at 8/s,
  );
  expect(existsSync(used)).toBe(false);
});

it('a storage that adds its own fields to a stop sign fails', async () => {
  const tests = storageContract({
    create: () =>
      new MemoryStorage<{ at: Date }>({
        copyEntry: (entry) => ({ ...entry, at: new Date(entry.at) }),
      }),
    open: false,
    makeEntry: (number) => ({ at: new Date(number) }),
  });
  const failed: string[] = [];
  for (const { name, run } of tests) await run().catch(() => failed.push(name));
  expect(failed).toEqual([expect.stringContaining('a stop sign')]);
});

it.each([
  ['lacks holdToClusterName passes', {}, 0],
  ['accepts every name fails', { holdToClusterName: () => undefined }, 2],
])('a storage that %s the tests of the name', async (_, methods, failedCount) => {
  const create = () => Object.assign(new MemoryStorage<string>(), methods);
  const tests = storageContract({ ...OPTIONS, create }).filter(({ name }) =>
    name.startsWith('holdToClusterName'),
  );
  const results = await Promise.allSettled(tests.map(({ run }) => run()));
  expect(results).toHaveLength(2);
  expect(results.filter(({ status }) => status === 'rejected')).toHaveLength(failedCount);
});

it.each([
  ['create', undefined],
  ['open', undefined],
  ['crash', () => undefined],
  ['makeEntry', () => 'always the same'],
])('an unusable option %s is rejected by name', (name, value) => {
  expect(() => storageContract({ ...OPTIONS, [name]: value })).toThrow(`${name} must be`);
});

it.each([1, -1])('a server throws if a range of its storage is off by %i', (offset) => {
  const storage = shifted(offset);
  storage.submit([
    { kind: 'appendOnPrefix', fromIdx: 0, entries: ['decided', 'undecided'] },
    { kind: 'setDecidedIdx', idx: 1 },
  ]);
  const config = new OmniPaxosConfig({ configurationId: 1, pid: 1, peers: [2, 3] });
  expect(() => config.build(storage).readDecided(0)).toThrow(/the storage returned [02] entries/);
});
