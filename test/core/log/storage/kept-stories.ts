/** The kept log of several archives. The bug bank shares these stories. */

import assert from 'node:assert/strict';

import { KeptRun, numbers } from '../../../support/kept-run.ts';

async function keptFor(indices: [number, number], keptLogBytes: number): Promise<string[]> {
  const run = await KeptRun.open({ keptLogBytes });
  run.log.keptLog.segments.keepFrom(...indices);
  await run.decide(0, 20);
  await run.compact(19);
  await run.idle();
  assert.ok(run.log.keptLog.segments.sizeBytes <= keptLogBytes);
  return await run.readAll();
}

export const KEPT_STORIES = {
  async 'serve the archive that is furthest behind (Y40)'() {
    assert.deepEqual(await keptFor([18, 1], 2 ** 20), numbers(0, 19));
  },

  async 'serve the next archive if the bound is too small for both (Y40)'() {
    assert.deepEqual(await keptFor([0, 12], 10_000), numbers(11, 19));
  },

  async 'continue a dead archive while the next one needs nothing (Y40)'() {
    assert.deepEqual(await keptFor([0, 20], 10_000), [...numbers(0, 5), '17', '18']);
  },
};
