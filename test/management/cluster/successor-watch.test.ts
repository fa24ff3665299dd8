import { expect, it } from 'vitest';

import { watchIn } from './successor-scenarios.js';

it('stays with a cluster that has a quorum, although a successor answers', async () => {
  expect((await watchIn({ hasQuorumAt: () => true })).movedAtMs).toBeUndefined();
});

it('stays through outages that are each shorter than 30 s', async () => {
  const { movedAtMs } = await watchIn({ hasQuorumAt: (nowMs) => nowMs % 30_000 === 0 });
  expect(movedAtMs).toBeUndefined();
});

it('follows 30 s after the quorum was lost', async () => {
  expect((await watchIn({ hasQuorumAt: (nowMs) => nowMs < 10_000 })).movedAtMs).toBe(40_000);
});

it('follows at once if its file already names the successor', async () => {
  expect((await watchIn({ hasQuorumAt: () => true, hasLeft: true })).movedAtMs).toBe(2_000);
});

it('says once that it cannot write its file, and keeps trying', async () => {
  const { movedAtMs, problems } = await watchIn({ hasQuorumAt: () => false, failsUntilMs: 90_000 });
  expect(problems).toEqual(['read-only']);
  expect(movedAtMs).toBeGreaterThanOrEqual(90_000);
});
