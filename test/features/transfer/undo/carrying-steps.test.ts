import { expect, it } from 'vitest';

import { HIDDEN } from '../../../../src/features/redis/engine/batch/hidden-commands.ts';
import { carryJobs } from '../../../../src/features/transfer/undo/carry-jobs.ts';
import { keysOfState } from '../../../../src/features/transfer/undo/job-keys.ts';
import { listState } from '../../../../src/features/transfer/undo/plan-carrying.ts';
import { LocalRedis } from '../../redis/engine/local-redis.ts';
import {
  addBullMq,
  CHAIN_IN_CHORD,
  CHORD_SIZE,
  planOf,
  sidekiqJob,
  stateOf,
} from './job-states.ts';
import { clientOf } from './local-cluster.ts';

async function undone(restored: string[][], ...newer: string[][][]) {
  const redis = new LocalRedis();
  for (const command of restored) redis.run(...command);
  const state = { store: redis.store, nowMs: 0 };
  const plan = await planOf(state, ...newer.map(stateOf));
  const waitingIn = async (key: string) =>
    (await keysOfState(state, 0).range(key, 'list', 0, -1)).map(({ value }) => value).reverse();
  return { redis, state, plan, waitingIn, carry: () => carryJobs(clientOf(redis), 'undo', plan) };
}

/** The priorities must be in the order of the queue, and 0 stands for none. */
function addBull(priorities: readonly number[]): string[][] {
  return priorities.flatMap((priority, at) => [
    ['INCR', 'bull:mail:id'],
    [
      'HSET',
      `bull:mail:${at + 1}`,
      'name',
      '__default__',
      'timestamp',
      '1',
      'priority',
      `${priority}`,
    ],
    ['LPUSH', 'bull:mail:wait', `${at + 1}`],
    ...(priority > 0 ? [['ZADD', 'bull:mail:priority', `${priority}`, `${at + 1}`]] : []),
  ]);
}

const times = (count: number, priority: number) => Array.from({ length: count }, () => priority);

it.each([
  ['no job', []],
  ['a few jobs', [2, 2, 4, 0]],
  ['a backlog', times(300, 0)],
  ['a few priorities and a backlog', [2, 2, 4, ...times(300, 0)]],
])("puts Bull's priorities in their places among %s", async (_, older) => {
  const newer = [1, 1, 2, 3, 5, 5, 0];
  const { carry, waitingIn } = await undone(addBull(older), addBull(newer));
  const { jobs } = await carry();
  const expected = [
    ...older.map((priority, at) => ({ priority, id: `${at + 1}` })),
    ...newer.map((priority, at) => ({ priority, id: jobs[at]!.newId })),
  ].sort((a, b) => (a.priority || 9) - (b.priority || 9));
  expect(await waitingIn('bull:mail:wait')).toEqual(expected.map(({ id }) => id));
});

it('takes smaller steps if the leader rejects one, and goes on past a queue that fails', async () => {
  const large = sidekiqJob('large', { queue: 'a', args: ['x'.repeat(200_000)] });
  const small = (id: string) => sidekiqJob(id, { queue: 'a' });
  const { redis, carry, waitingIn } = await undone(
    [],
    [
      ['LPUSH', 'queue:a', small('first'), large],
      ['LPUSH', 'queue:mail', sidekiqJob('other')],
    ],
    [['LPUSH', 'queue:a', small('last')]],
  );
  redis.freeSpace = { sizeBytes: 50_000, isOnlyForDeletes: false, error: 'OOM the store is full' };
  const { jobs, failures } = await carry();
  expect(jobs.map(({ job }) => job.id)).toEqual(['first', 'other']);
  expect(failures.map(({ queue }) => queue.name)).toEqual(['queue:a']);
  redis.freeSpace = undefined;
  expect(await carry()).toMatchObject({ failures: [], earlierCount: 2 });
  expect(await waitingIn('queue:a')).toEqual([small('first'), large, small('last')]);
  expect(await waitingIn('queue:mail')).toHaveLength(1);
});

it('carries the other queues while the counter of one is unusable', async () => {
  const { redis, state, carry, waitingIn } = await undone(
    [['SET', 'bull:mail:id', 'text']],
    [...addBullMq('1', 'a'), ['LPUSH', 'queue:mail', sidekiqJob('b')]],
  );
  expect(await carry()).toMatchObject({ jobs: [{ newId: 'b' }], failures: [{ db: 0 }] });
  redis.run('DEL', 'bull:mail:id');
  expect(await carry()).toMatchObject({ failures: [], earlierCount: 1 });
  expect(await waitingIn('bull:mail:wait')).toEqual(['2']);
  const { queues } = await listState(state, [0]);
  expect(queues.map(({ queue }) => queue.library)).toEqual(['BullMQ', 'Sidekiq']);
});

it('reports an unusable counter although its queue has no job to carry', async () => {
  const { carry } = await undone(
    [['SET', 'bull:mail:id', 'text']],
    addBullMq('1', 'a', {}, 'active'),
  );
  expect((await carry()).failures).toMatchObject([{ queue: { name: 'bull:mail' } }]);
});

it("carries an iterable job's cursor over the restored one, and Horizon's hash (G97)", async () => {
  const uuid = '3f2b8c1e-7a4d-4e6f-9b0a-5c1d2e3f4a5b';
  const { redis, carry } = await undone(
    [['HSET', 'it-mailing', 'c', '2', 'stale', '1']],
    [
      ['LPUSH', 'queue:mail', sidekiqJob('mailing')],
      ['HSET', 'it-mailing', 'c', '6'],
      ['EXPIRE', 'it-mailing', '600'],
      ['RPUSH', 'queues:default', JSON.stringify({ uuid, job: 'Mail', attempts: 0 })],
      ['HSET', `shop_horizon:${uuid}`, 'status', 'pending'],
    ],
  );
  await carry();
  expect(redis.run('HVALS', 'it-mailing')).toBe('*1\r\n$1\r\n6\r\n');
  expect(redis.run('TTL', 'it-mailing')).toBe(':600\r\n');
  expect(redis.run('HGET', `shop_horizon:${uuid}`, 'status')).toContain('pending');
});

it('carries the strings and hashes that are named after a job, and overwrites none (G97)', async () => {
  const id = 'a'.repeat(24);
  const { redis, carry } = await undone(
    [],
    [
      ['LPUSH', 'queue:mail', sidekiqJob(id)],
      ['SET', `lock:${id}`, 'held', 'EX', '500'],
      ['SET', `blob:${id}`, '\xff\x00'],
      ['HSET', `steps:${id}`, 'done', '3', 'of', '7'],
      ['SET', `owner:${id}`, 'before'],
    ],
  );
  redis.run('SET', `owner:${id}`, 'since');
  expect((await carry()).jobs).toMatchObject([{ fate: 'carried' }]);
  const keys = keysOfState({ store: redis.store, nowMs: 0 }, 0);
  const strings = ['lock', 'blob', 'owner'].map((name) => keys.string(`${name}:${id}`));
  expect(await Promise.all(strings)).toEqual(['held', '\xff\x00', 'since']);
  expect(await keys.values(`steps:${id}`)).toEqual(['3', '7']);
  expect(redis.run('TTL', `lock:${id}`)).toContain('500');
});

it('carries such keys up to their bounds, and names the jobs of larger ones (G97)', async () => {
  const ids = ['a', 'b', 'c', 'd'].map((letter) => letter.repeat(24));
  const fields = (length: number) => Array.from({ length }, (_, at) => [`${at}`, 'v']).flat();
  const { carry } = await undone(
    [],
    [
      ['LPUSH', 'queue:mail', ...ids.map((id) => sidekiqJob(id))],
      ...[0, 1].flatMap((extra) => [
        ['SET', `file:${ids[2 * extra]}`, 'x'.repeat(2 ** 20 + extra)],
        ['HSET', `rows:${ids[2 * extra + 1]}`, ...fields(1_000 + extra)],
      ]),
    ],
  );
  const jobs = ['carried', 'carried', 'otherKeys', 'otherKeys'].map((fate) => ({ fate }));
  expect(await carry()).toMatchObject({ jobs, failures: [] });
});

it('continues from the record of 0.7.0, which has planned to carry more jobs', async () => {
  const id = 'a'.repeat(24);
  const { redis, carry, waitingIn } = await undone(
    [],
    [
      CHORD_SIZE,
      ['LPUSH', 'celery', CHAIN_IN_CHORD],
      ['LPUSH', 'queue:mail', sidekiqJob(id), sidekiqJob('b')],
      ['SADD', `steps:${id}`, 'first'],
      ['SET', 'bull:idle:id', '77'],
    ],
  );
  const digest = 'b1869c9f1d715eebf57516ac2d0c35494c705496';
  const record = JSON.stringify({ digest, firstIds: [], position: 1, blocked: [] });
  redis.run(...HIDDEN.advanceProgress.encode(['undo', '', record]));
  const jobs = ['carried', 'otherKeys', 'carried'].map((fate) => ({ fate }));
  expect(await carry()).toMatchObject({ jobs, earlierCount: 1 });
  expect(await carry()).toMatchObject({ jobs, earlierCount: 2 });
  expect([await waitingIn('celery'), await waitingIn('queue:mail')]).toEqual([
    [],
    [sidekiqJob('b')],
  ]);
  expect(redis.run('GET', 'bull:idle:id')).toContain('77');
});
