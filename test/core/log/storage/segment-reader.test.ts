/** The log reads ahead only when that saves work. */

import { beforeEach, expect, it, vi } from 'vitest';

import type { PersistentStorage } from '../../../../src/core/log/storage/index.ts';
import { entry, StorageBench, texts } from '../../../support/storage-bench.ts';

const COUNT = 4_000;
const ENTRY_BYTES = 500;

let log: PersistentStorage<Uint8Array>;
let readLengths: number[];

beforeEach(async () => {
  const bench = new StorageBench({ logOptions: { segmentBytes: 4 << 20 }, tailCacheBytes: 0 });
  const open = bench.fileSystem.open.bind(bench.fileSystem);
  vi.spyOn(bench.fileSystem, 'open').mockImplementation((path, mode) => {
    const handle = open(path, mode);
    return { ...handle, read: (at, length) => (readLengths.push(length), handle.read(at, length)) };
  });
  readLengths = [];
  log = await bench.create();
  const entries = Array.from({ length: COUNT }, (_, idx) => entry(idx, ENTRY_BYTES));
  for (const [fromIdx, each] of entries.entries())
    log.submit([{ kind: 'appendOnPrefix', fromIdx, entries: [each] }]);
  await log.flush();
  readLengths = [];
});

function expectEntry(idx: number): void {
  expect(texts(log.entries(idx, idx + 1))).toEqual(texts([entry(idx, ENTRY_BYTES)]));
}

it('a scattered read fetches little more than its entry', () => {
  for (let step = 0; step < 100; step++) expectEntry((step * 1_543) % COUNT);
  expect(readLengths.length).toBeGreaterThan(90);
  expect(Math.max(...readLengths)).toBeLessThan(2 * ENTRY_BYTES);
});

it('reads in order share few system calls', () => {
  for (let idx = 0; idx < COUNT; idx++) expectEntry(idx);
  expect(readLengths.length).toBeLessThan(20);
});
