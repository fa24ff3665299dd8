import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

import { Interruption } from '../../../../src/cli/terminal/interruption.ts';
import { Output } from '../../../../src/cli/terminal/output.ts';
import {
  findNewerJobs,
  finishCarrying,
} from '../../../../src/features/transfer/cli/undo/carry-command.ts';
import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { HIGHEST_LEVEL } from '../../../../src/core/store/kv/model/format-constants.ts';
import type { PastStates, State } from '../../../../src/features/transfer/undo/index.ts';
import { listState } from '../../../../src/features/transfer/undo/plan-carrying.ts';
import { LocalRedis } from '../../redis/engine/local-redis.ts';
import { addBullMq, sidekiqJob, stateOf } from './job-states.ts';
import { clientOf } from './local-cluster.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

const FLUSH = { history: 1, index: 1, timeMs: 0, databases: [0] };
const UNDO = { id: 'undo', before: FLUSH, databases: [0], exchange: { ...FLUSH, index: 9 } };
const HEAD = {
  kind: 'head',
  clusterId: 'c'.repeat(32),
  sessionLimit: 16,
  oneShotLimit: 16,
  coordination: { level: HIGHEST_LEVEL, nowMs: 1, wallMs: 1 },
};

/** The past has the states before the flush and the exchange, but the log between them is damaged. */
function undone(restored: string[][], newer: string[][]) {
  const save = testDirectory();
  const redis = new LocalRedis();
  for (const command of restored) redis.run(...command);
  const selection = { databases: [0], prefix: '', isNativeOnly: false };
  const replacement = {
    id: UNDO.id,
    plan: JSON.stringify({ command: '', selection, undo: FLUSH }),
  };
  const saved: State[] = [];
  const past: Partial<PastStates> = {
    flushAt: () => Promise.resolve(FLUSH),
    changesAfter: () =>
      Promise.resolve([{ ...UNDO.exchange, db: 0, change: 'replaced', replacement }]),
    gapAfter: () => undefined,
    readEntries: () =>
      Promise.reject(new OmnikvError('OMNIKV_NOT_ARCHIVED', 'a segment is damaged')),
    stateAt(moment) {
      const stateMachine = stateOf(
        'idx' in moment && moment.idx === FLUSH.index ? restored : newer,
      );
      const parts = () => {
        saved.push(stateMachine);
        return [HEAD];
      };
      return Promise.resolve({ stateMachine, parts } as never);
    },
  };
  const context = {
    client: clientOf(redis),
    flags: { yes: true, save, timeout: 60_000 },
    output: new Output({ isJson: true }),
    interruption: new Interruption(),
  };
  const savedIds = async () => (await listState(saved.at(-1)!, [0])).jobs.map(({ id }) => id);
  return {
    redis,
    save,
    savedIds,
    finish: async () =>
      await finishCarrying(
        await findNewerJobs(past as PastStates, UNDO, context as never),
        context as never,
      ),
  };
}

it('carries the jobs although the log is damaged, and says that the repeats are unknown', async () => {
  const push = (id: string) => [['LPUSH', 'queue:mail', sidekiqJob(id)]];
  expect(await undone(push('old'), push('new')).finish()).toMatchObject({
    jobs: { carried: [{ id: 'new' }], unknown: ['mayRunAgain'] },
  });
});

it('returns the carried jobs and saves all others while one queue keeps failing (G95)', async () => {
  const { redis, save, savedIds, finish } = undone(
    [['SET', 'bull:mail:id', 'text']],
    [
      ...addBullMq('1', 'rejected'),
      ['LPUSH', 'queue:mail', sidekiqJob('plain'), sidekiqJob('batched', { bid: 'b' })],
    ],
  );
  const file = join(save, 'jobs-undo-9-pending-1.omnikv');
  const failure = {
    error: { code: 'OMNIKV_PARTLY_DONE' },
    answer: { jobs: { carried: [{ id: 'plain' }], left: [{ id: 'batched' }], files: [file] } },
  };
  await expect(finish()).rejects.toMatchObject(failure);
  await expect(finish()).rejects.toMatchObject(failure);
  expect([existsSync(file), await savedIds()]).toEqual([true, ['1', 'batched']]);
  redis.run('DEL', 'bull:mail:id');
  expect(await finish()).toMatchObject({ jobs: { files: [join(save, 'jobs-undo-9.omnikv')] } });
  expect(await savedIds()).toEqual(['batched']);
});
