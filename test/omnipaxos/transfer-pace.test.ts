/**
 * How large the chunks of a decided transfer are (X11).
 */

import { expect, it } from 'vitest';

import { MAX_TRANSFER_BYTES, MIN_TRANSFER_BYTES } from '../../src/core/limits.js';
import { TransferPace } from '../../src/core/omnipaxos/roles/transfer-pace.js';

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
])('a chunk that took %i ticks is followed by one that holds up no heartbeat', (ticks, bytes) => {
  expect(afterLargest(ticks).maxBytes(2, 100)).toBe(bytes);
});

it('they begin small for another server, after a loss, and after one that was not full', () => {
  expect(afterLargest(0).maxBytes(3, 100)).toBe(MIN_TRANSFER_BYTES);
  expect(afterLargest(0).maxBytes(2, 50)).toBe(MIN_TRANSFER_BYTES);
  expect(afterLargest(0, false).maxBytes(2, 100)).toBe(MIN_TRANSFER_BYTES);
});
