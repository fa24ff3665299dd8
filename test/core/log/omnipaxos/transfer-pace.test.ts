/**
 * How large the chunks of a decided transfer are (X11).
 */

import { expect, it } from 'vitest';

import { MAX_TRANSFER_BYTES, MIN_TRANSFER_BYTES } from '../../../../src/core/base/limits.ts';
import { TransferPace } from '../../../../src/core/log/omnipaxos/roles/transfer-pace.ts';

/** With an election timeout of 40 ticks. */
function afterLargest(ticks: number, isFull = true): TransferPace {
  const pace = new TransferPace(40);
  pace.sent(2, { endIdx: 100, maxBytes: MAX_TRANSFER_BYTES, isFull });
  for (let i = 0; i < ticks; i++) pace.tick();
  return pace;
}

it.each([
  [0, MAX_TRANSFER_BYTES],
  [10, MAX_TRANSFER_BYTES],
  [20, MAX_TRANSFER_BYTES / 2],
  [1_000, MIN_TRANSFER_BYTES],
])(
  'a chunk that took %i ticks is followed by one small enough not to delay a heartbeat',
  (ticks, bytes) => {
    expect(afterLargest(ticks).maxBytes(2, 100)).toBe(bytes);
  },
);

it('chunks start small for a new server, after a loss, and after a chunk that was not full', () => {
  expect(afterLargest(0).maxBytes(3, 100)).toBe(MIN_TRANSFER_BYTES);
  expect(afterLargest(0).maxBytes(2, 50)).toBe(MIN_TRANSFER_BYTES);
  expect(afterLargest(0, false).maxBytes(2, 100)).toBe(MIN_TRANSFER_BYTES);
});

/** The limit after 20 full chunks over a link with this round trip and capacity. */
function settled(roundTripTicks: number, bytesPerTick: number): number {
  const pace = new TransferPace(40);
  for (let idx = 0; idx < 20; idx++) {
    const maxBytes = pace.maxBytes(2, idx);
    pace.sent(2, { endIdx: idx + 1, maxBytes, isFull: true });
    for (let i = 0; i < roundTripTicks + maxBytes / bytesPerTick; i++) pace.tick();
  }
  return pace.maxBytes(2, 20);
}

it('chunks grow to the maximum on a long link, but only by the target time on a narrow one (E10)', () => {
  expect(settled(30, 1_000_000)).toBe(MAX_TRANSFER_BYTES);
  expect(settled(30, 10_000)).toBeLessThan(MIN_TRANSFER_BYTES + 12 * 10_000);
});
