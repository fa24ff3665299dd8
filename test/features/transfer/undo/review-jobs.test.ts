import { beforeEach, expect, it, vi } from 'vitest';

import { Interruption } from '../../../../src/cli/terminal/interruption.ts';
import { Output } from '../../../../src/cli/terminal/output.ts';
import { reviewJobs } from '../../../../src/features/transfer/cli/undo/review-jobs.ts';
import { OmnikvError } from '../../../../src/core/base/errors.ts';
import type { PastStates } from '../../../../src/features/transfer/undo/index.ts';
import { LocalRedis } from '../../redis/engine/local-redis.ts';
import { addBullMq, stateOf } from './job-states.ts';
import { clientOf } from './local-cluster.ts';

// Test files share their modules, so a mock of `canAsk` would depend on the order of the files.
beforeEach(() => {
  const before = [process.stdin.isTTY, process.stderr.isTTY] as const;
  [process.stdin.isTTY, process.stderr.isTTY] = [true, true];
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  return () => {
    [process.stdin.isTTY, process.stderr.isTTY] = before;
    write.mockRestore();
  };
});

const FLUSH = { history: 1, index: 0, timeMs: 0, databases: [0], undone: new Map() };

/** Reviews an undo in a terminal, while the queue has no newer job. `latest` is what a second check finds. */
async function review(latest: Partial<PastStates>, flags = {}) {
  const past = {
    location: 'archive',
    gapAfter: () => undefined,
    catchUp: () => Promise.resolve(),
    changesAfter: () => Promise.resolve([]),
    ...latest,
  } as PastStates;
  const output = new Output({ isJson: false });
  vi.spyOn(output, 'line').mockReturnValue();
  const warn = vi.spyOn(output, 'warn').mockReturnValue();
  const scope = { databases: [0], prefix: '' };
  const client = clientOf(new LocalRedis());
  const { keepsJobs, mayKeepJobs } = await reviewJobs(
    { past, flush: FLUSH, databases: [0], changes: [] },
    { data: { scope }, state: stateOf(addBullMq('1', 'old')) } as never,
    { client, flags, output, interruption: new Interruption() } as never,
  );
  const decided = mayKeepJobs === undefined && { isCheckedLater: true };
  return { keepsJobs, warnings: warn.mock.calls.flat(), ...decided };
}

it('keeps the jobs that may still arrive, without a question', async () => {
  expect(await review({})).toEqual({ keepsJobs: true, warnings: [] });
  expect(await review({}, { yes: true })).toEqual({ keepsJobs: true, warnings: [] });
  expect(await review({}, { 'keep-jobs': false })).toEqual({ keepsJobs: false, warnings: [] });
});

it.for<[string, Partial<PastStates>]>([
  ['behind', { catchUp: () => Promise.reject(new OmnikvError('OMNIKV_NOT_ARCHIVED', 'behind')) }],
  [
    'replaced',
    { changesAfter: () => Promise.resolve([{ ...FLUSH, index: 1, db: 0, change: 'replaced' }]) },
  ],
])(
  'only warns of a late obstacle, unless the user has asked for the jobs: %s',
  async ([word, past]) => {
    expect(await review(past)).toEqual({
      keepsJobs: false,
      warnings: [expect.stringMatching(`leave without running: .*${word}`)],
    });
    expect(await review(past, { yes: true })).toMatchObject({ isCheckedLater: true });
    await expect(review(past, { 'keep-jobs': true })).rejects.toThrow(word);
  },
);

it('does not take a bug for an obstacle', async () => {
  await expect(review({ catchUp: () => Promise.reject(new TypeError('bug')) })).rejects.toThrow(
    'bug',
  );
});
