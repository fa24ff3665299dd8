/**
 * What the benchmarks make of the times of acknowledgements.
 */

import { expect, it } from 'vitest';

import { Writes } from '../../bench/sizing/writes.js';

const writes = new Writes(
  [10, 11, 60, 62, 65].map((atMs) => ({ count: 5, firstMs: atMs, lastMs: atMs + 0.5 })),
);

it('a silence counts whole, also if a span holds only a part of it', () => {
  expect(writes.silenceMs({ fromMs: 10, toMs: 12 })).toBe(48.5);
  expect(writes.silenceMs({ fromMs: 20, toMs: 30 })).toBe(48.5);
  expect(writes.silenceMs({ fromMs: 59, toMs: 65 })).toBe(48.5);
  expect(writes.silenceMs({ fromMs: 60, toMs: 65 })).toBe(2.5);
  expect(writes.silenceMs({ fromMs: 60, toMs: 200 })).toBe(134.5);
});

it('a rate is that of all spans together', () => {
  expect(writes.perSecond({ fromMs: 0, toMs: 20 }, { fromMs: 65, toMs: 75 })).toBe(500);
});
