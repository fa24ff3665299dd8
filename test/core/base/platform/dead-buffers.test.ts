import { expect, it, onTestFinished } from 'vitest';

import {
  DeadBuffers,
  noteTraffic,
} from '../../../../src/core/base/platform/memory/dead-buffers.ts';

const MiB = 2 ** 20;

/** Passes 100 MiB on. `grow` says what each MiB does to the memory of the buffers. */
function pass(grow: (bytes: number) => number, keptShare: number, isStopped = false) {
  const seen = { bytes: 0, peakBytes: 0, collectionCount: 0 };
  const buffers = new DeadBuffers({
    bufferBytes: () => seen.bytes,
    collectYoungSoon() {
      seen.collectionCount++;
      seen.bytes *= keptShare;
    },
  });
  buffers.start();
  onTestFinished(() => buffers.stop());
  if (isStopped) buffers.stop();
  for (let count = 0; count < 100; count++) {
    seen.bytes = grow(seen.bytes);
    seen.peakBytes = Math.max(seen.peakBytes, seen.bytes);
    noteTraffic(MiB);
  }
  return seen;
}

it('dead buffers stay within the spare memory of malloc', () => {
  expect(pass((bytes) => bytes + 2 * MiB, 0).peakBytes).toBeLessThan(16 * MiB);
});

it('buffers that stay alive cause one collection for each 8 MiB', () => {
  expect(pass((bytes) => bytes + MiB, 1).collectionCount).toBe(12);
});

it('no collection is added if V8 frees the buffers itself, or after the stop', () => {
  expect(pass((bytes) => (bytes + MiB) % (6 * MiB), 0).collectionCount).toBe(0);
  expect(pass((bytes) => bytes + MiB, 0, true).collectionCount).toBe(0);
});
