/** How many snapshot chunks are requested from one source at once (E10). */

import { expect, it } from 'vitest';

import { CHUNKS_PER_SOURCE, MAX_CHUNKS_UNDER_WAY } from '../../../../src/core/base/limits.ts';
import { FetchWindows } from '../../../../src/core/node/replica/snapshot/fetch-windows.ts';

it.each([
  ['a local link', 1, 1, CHUNKS_PER_SOURCE],
  ['a long link', 300, 1, MAX_CHUNKS_UNDER_WAY],
  ['a long and narrow link', 300, 200, CHUNKS_PER_SOURCE],
])('the window suits %s', (_, roundTripMs, chunkMs, expected) => {
  const windows = new FetchWindows();
  windows.answered(2, roundTripMs);
  for (let i = 0; i < 100; i++) {
    windows.answered(2, Math.max(roundTripMs + chunkMs, windows.sizeOf(2) * chunkMs));
  }
  expect([windows.sizeOf(2), windows.sizeOf(3)]).toEqual([expected, CHUNKS_PER_SOURCE]);
});
