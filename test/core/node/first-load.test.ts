import { expect, it, vi } from 'vitest';

import { FirstLoad } from '../../../src/core/node/server/first-load.ts';

it.each([
  ['one write a second', (ms: number) => Math.floor(ms / 1_000), 0],
  ['20 writes a second', (ms: number) => Math.floor(ms / 50), 1],
  ['the replay of a log', () => 1_000, 1],
])('a node compiles eagerly from its first real load on: %s', (_load, workAt, count) => {
  const onBusy = vi.fn<() => void>();
  const load = new FirstLoad(onBusy);
  for (let ms = 0; ms < 60_000; ms += 10) load.check(ms, workAt(ms));
  expect(onBusy).toHaveBeenCalledTimes(count);
});
