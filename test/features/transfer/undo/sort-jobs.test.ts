import { expect, it } from 'vitest';

import { forecastJobs } from '../../../../src/features/transfer/undo/forecast.ts';
import type { State } from '../../../../src/features/transfer/undo/job-keys.ts';
import { listState } from '../../../../src/features/transfer/undo/plan-carrying.ts';
import { removeJobs } from '../../../../src/features/transfer/undo/remove-carried.ts';
import {
  addBullMq,
  celeryMessage,
  celeryTask,
  CHAIN_IN_CHORD,
  CHORD_SIZE,
  planOf,
  restoredOf,
  sidekiqJob,
  stateOf,
} from './job-states.ts';

const EMPTY = stateOf([]);

async function fatesOf(restored: State, ...newer: State[]): Promise<string[]> {
  return (await planOf(restored, ...newer)).jobs.map(({ job, fate }) => `${job.id} ${fate}`);
}

function reserve(id: string): string[][] {
  return [
    ['ZADD', 'unacked_index', '1', `tag ${id}`],
    ['HSET', 'unacked', `tag ${id}`, `[${celeryMessage(id)}, "", "celery"]`],
  ];
}

it('carries a message once although a worker has given it back after a flush', async () => {
  const newer = stateOf([['LPUSH', 'celery', celeryMessage('old'), celeryMessage('new')]]);
  expect(await fatesOf(stateOf(reserve('old')), stateOf(reserve('new')), newer)).toEqual([
    'new carried',
  ]);
});

it('leaves out what depends on other keys, and what a worker holds', async () => {
  const newer = stateOf([
    ['LPUSH', 'celery', celeryMessage('in a group'), 'garbage', celeryMessage('in a chord', {})],
    [
      'LPUSH',
      'queue:mail',
      sidekiqJob('in a batch', { bid: 'b' }),
      sidekiqJob('unique', { lock_digest: 'd' }),
    ],
    ...reserve('fetched'),
  ]);
  expect(await fatesOf(EMPTY, newer)).toEqual([
    'in a group carried',
    'element 1 unknownLayout',
    'in a chord flow',
    'in a batch flow',
    'unique deduplicated',
    'fetched unacked',
  ]);
});

it('carries only the first job with a custom id, but every job with a counted one', async () => {
  const state = (name: string) =>
    stateOf([...addBullMq('1', 'alike'), ...addBullMq('7', name, { jobId: '7' })]);
  expect(await fatesOf(stateOf(addBullMq('1', 'alike')), state('a'), state('b'))).toEqual([
    '1 carried',
    '7 carried',
    '1 carried',
    '7 idTaken',
  ]);
});

it('names the job that a worker of RQ has popped and not registered yet', async () => {
  const newer = stateOf([
    ['SADD', 'rq:queues', 'rq:queue:mail'],
    ['HSET', 'rq:job:popped', 'status', 'queued', 'origin', 'mail', 'created_at', 'now'],
    ['HSET', 'rq:job:done', 'status', 'finished', 'origin', 'mail', 'created_at', 'now'],
  ]);
  expect(await fatesOf(EMPTY, newer)).toEqual(['popped running']);
});

it('leaves no carried job in the rest of a state, and every other one', async () => {
  const newer = stateOf([
    ...addBullMq('1', 'a'),
    ...addBullMq('2', 'b', { repeat: {} }),
    ...addBullMq('3', 'c'),
    ['ZADD', 'schedule', '5', sidekiqJob('later')],
  ]);
  const { jobs } = await planOf(EMPTY, newer);
  removeJobs(
    newer,
    jobs.filter(({ fate }) => fate === 'carried'),
  );
  expect(await fatesOf(EMPTY, newer)).toEqual(['2 scheduler']);
  expect(newer.store.redis.database(0).get('bull:mail:1')).toBeUndefined();
});

it('after a time, counts the jobs that have started since as running again', async () => {
  const restored = await restoredOf(stateOf(['1', '2', '3'].flatMap((id) => addBullMq(id, id))));
  const now = stateOf([
    ...addBullMq('2', '2', {}, 'active'),
    ...addBullMq('3', '3'),
    ...addBullMq('4', '4'),
  ]);
  const { returning, repeating, newer, clashing } = forecastJobs(restored, [
    await listState(now, [0]),
  ])[0]!;
  const ids = [returning, repeating, newer.map(({ job }) => job), clashing].map((jobs) =>
    jobs.map(({ id }) => id),
  );
  expect(ids).toEqual([['3'], ['1', '2'], ['4'], []]);
});

it('names a job that would lose a key which cannot be carried (G97)', async () => {
  const [locked, counted, surviving] = ['a'.repeat(24), 'b'.repeat(24), 'c'.repeat(24)];
  const newer = stateOf([
    ['LPUSH', 'queue:mail', ...[locked, counted, surviving, '7'].map((id) => sidekiqJob(id))],
    ['SET', `lock:${locked}`, '1'],
    ['SADD', `plugin-${counted}:steps`, 'first'],
    ['SADD', `order:${surviving}`, '1'],
    ['SADD', 'user:7', '1'],
  ]);
  expect(await fatesOf(stateOf([['SADD', `order:${surviving}`, '1']]), newer)).toEqual([
    `${locked} carried`,
    `${counted} otherKeys`,
    `${surviving} carried`,
    '7 carried',
  ]);
});

it("leaves a Celery task that may lead to a chord only if the undo removes a chord's state", async () => {
  const compressed = celeryTask({ id: 'zstd', compression: 'application/zstd' });
  const unlock = celeryTask({ id: 'unlock', task: 'celery.chord_unlock' });
  const push = ['LPUSH', 'celery', compressed, CHAIN_IN_CHORD, unlock, celeryTask({ id: 'plain' })];
  expect(await fatesOf(EMPTY, stateOf([push]))).toEqual(
    ['zstd', 'chain', 'unlock', 'plain'].map((id) => `${id} carried`),
  );
  const fates = ['zstd unknownLayout', 'chain flow', 'unlock flow', 'plain carried'];
  expect(await fatesOf(EMPTY, stateOf([CHORD_SIZE, push]))).toEqual(fates);
  expect(await fatesOf(EMPTY, stateOf([CHORD_SIZE]), stateOf([push]))).toEqual(fates);
});
