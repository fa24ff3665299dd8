import { expect, it } from 'vitest';

import { PagePool } from '../../../../src/core/base/platform/memory/page-pool.ts';

/** Counts the collections while the heap has each of these sizes for three seconds. */
function countCollections(sizesMiB: readonly number[], isShort: boolean): number {
  let [at, count] = [0, 0];
  const sizeBytes = (): number => sizesMiB[at]! * 2 ** 20;
  const pool = new PagePool({
    nowMs: () => 3_000 * at,
    heap: () => ({ totalBytes: sizeBytes(), usedBytes: sizeBytes() }),
    emptyPool: () => void count++,
  });
  for (; at < sizesMiB.length; at++) pool.trim(isShort);
  return count;
}

it.each([true, false])(
  'an emptied heap returns its pages once (short of memory: %s)',
  (isShort) => {
    expect(countCollections([300, 20, 20, 20, 20, 20], isShort)).toBe(1);
  },
);

it('a heap that soon needs its pages again keeps them', () => {
  expect(countCollections([300, 20, 300, 20, 300, 20], true)).toBe(0);
});

it.each([[[3_000, 1_000, 1_000]], [[100, 20, 20]]])(
  'a long pause or a small gain is accepted only if memory is short: %j',
  (sizes) => {
    expect([countCollections(sizes, false), countCollections(sizes, true)]).toEqual([0, 1]);
  },
);
