/** The gaps and rates that the sizing benchmark derives from the times of acknowledgements. */

import { expect, it } from 'vitest';

import { Writes } from '../../bench/sizing/writes.ts';

const writes = new Writes(
  [10, 11, 60, 62, 65].map((atMs) => ({ count: 5, firstMs: atMs, lastMs: atMs + 0.5 })),
);

it('counts a gap at its full length even if the span covers only part of it', () => {
  expect(writes.silenceMs({ fromMs: 10, toMs: 12 })).toBe(48.5);
  expect(writes.silenceMs({ fromMs: 20, toMs: 30 })).toBe(48.5);
  expect(writes.silenceMs({ fromMs: 59, toMs: 65 })).toBe(48.5);
  expect(writes.silenceMs({ fromMs: 60, toMs: 65 })).toBe(2.5);
  expect(writes.silenceMs({ fromMs: 60, toMs: 200 })).toBe(134.5);
});

it('computes one rate over several spans', () => {
  expect(writes.perSecond({ fromMs: 0, toMs: 20 }, { fromMs: 65, toMs: 75 })).toBe(500);
});
