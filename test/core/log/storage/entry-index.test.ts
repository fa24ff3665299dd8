import { expect, it } from 'vitest';

import { EntryIndex } from '../../../../src/core/log/storage/log/entry-index.ts';

it.each([0, 2 ** 31, 2 ** 32, 2 ** 45])(
  'finds the record of every entry after %d appends without a restart',
  (appendCount) => {
    const index = new EntryIndex(appendCount);
    const extents = Array.from({ length: 300 }, (_, i) => index.append(3 * i, 3));
    const found = Array.from({ length: 900 }, (_, idx) => index.find(idx));
    expect(found).toEqual(extents.flatMap((extent) => [extent, extent, extent]));
  },
);
