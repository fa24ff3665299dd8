import { expect, it } from 'vitest';

import { OmnikvError, type ErrorId } from '../../../src/core/base/errors.ts';
import { repeatHandOver } from '../../../src/core/client/hand-over.ts';

/** Each attempt lasts a second, and fails until the successor is ready. */
async function handOver(readyAtMs: number, timeoutMs: number, code: ErrorId) {
  let nowMs = 0;
  const pass = (durationMs: number) => Promise.resolve((nowMs += durationMs));
  const attempt = async () => {
    if ((await pass(1_000)) < readyAtMs) throw new OmnikvError(code, 'not yet');
    return 'moved';
  };
  const outcome = await repeatHandOver(attempt, () => timeoutMs - nowMs, pass).catch(
    (error: unknown) => (error as OmnikvError).code,
  );
  return { outcome, nowMs };
}

it('waits for a slow successor for as long as the timeout allows', async () => {
  const { outcome } = await handOver(7_000, 10_000, 'OMNIKV_NOT_HANDED_OVER');
  expect(outcome).toBe('moved');
});

it('gives the definite error before the timeout, so that the outcome is never unknown', async () => {
  const { outcome, nowMs } = await handOver(Infinity, 5_000, 'OMNIKV_NOT_HANDED_OVER');
  expect(outcome).toBe('OMNIKV_NOT_HANDED_OVER');
  expect(nowMs).toBeLessThan(5_000);
});

it('repeats no attempt that has failed for another reason', async () => {
  expect(await handOver(2_000, 5_000, 'OMNIKV_UNKNOWN_NODE')).toEqual({
    outcome: 'OMNIKV_UNKNOWN_NODE',
    nowMs: 1_000,
  });
});
