/** When a new node has applied enough of the log to become a member (M2). */

import { expect, it } from 'vitest';

import { ApplyWatch } from '../../../src/core/admin/members/apply-watch.ts';

it('a new node counts as behind until it has applied what was decided at the previous poll', () => {
  const watch = new ApplyWatch();
  watch.isBehind(4, { appliedIdx: 0, decidedIdx: 0, isLoading: false });
  expect(watch.isBehind(4, { appliedIdx: 100, decidedIdx: 900, isLoading: false })).toBe(true);
  expect(watch.isBehind(5, { appliedIdx: 7, decidedIdx: 7, isLoading: false })).toBe(false);
  expect(watch.isBehind(4, { appliedIdx: 899, decidedIdx: 950, isLoading: false })).toBe(true);
  expect(watch.isBehind(4, { appliedIdx: 950, decidedIdx: 1_000, isLoading: false })).toBe(false);
});

it('a new node counts as behind while it loads its snapshot, even if no log follows it', () => {
  expect(new ApplyWatch().isBehind(4, { appliedIdx: 9, decidedIdx: 9, isLoading: true })).toBe(
    true,
  );
});
