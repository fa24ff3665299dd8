import { expect, it } from 'vitest';

import { noteForecast } from '../../../../src/features/transfer/cli/undo/render-jobs.ts';
import type { Output } from '../../../../src/cli/terminal/output.ts';
import { encodeCommand } from '../../../../src/core/store/kv/operations/command-codec.ts';
import {
  previewJobs,
  type JobPreview,
  type PastStates,
} from '../../../../src/features/transfer/undo/index.ts';
import { LocalRedis } from '../../redis/engine/local-redis.ts';
import { addBullMq, celeryMessage, sidekiqJob, stateOf } from './job-states.ts';
import { clientOf } from './local-cluster.ts';

/** The flush is entry 0. The past has the next entry, and the nodes have all but `lostIdx`. */
function previewOf(
  restored: string[][],
  since: (string[] | { together: string[][] })[],
  { lostIdx = 0, laterFlushCount = 0, offersJobs = false } = {},
) {
  const redis = new LocalRedis();
  const log: Uint8Array[] = [];
  for (const command of since) {
    const { index } = redis;
    if ('together' in command) redis.exec(...command.together);
    else redis.run(...command);
    const entry = {
      index,
      sessionId: 1,
      sequence: 1,
      effects: redis.entries[0]!,
      results: new Uint8Array(),
    };
    if (index !== lostIdx) log[index] = encodeCommand({ kind: 'effects', ...entry });
  }
  const past: Partial<PastStates> = {
    location: 'archive',
    gapAfter: () => undefined,
    stateAt: () => Promise.resolve({ stateMachine: stateOf(RESTORED) } as never),
    catchUp: () => Promise.resolve(),
    readEntries: (_from, _toIdx, onEntry) => Promise.resolve(onEntry(log[1]!, 1)),
  };
  const flush = { history: 1, index: 0, timeMs: 0, databases: [0] };
  const changes = Array.from({ length: laterFlushCount }, (_, at) => ({
    ...flush,
    index: at + 1,
    db: 0,
    change: 'flushed' as const,
  }));
  return previewJobs({
    past: past as PastStates,
    client: clientOf(redis, log),
    signal: new AbortController().signal,
    state: stateOf(restored),
    scope: { databases: [0], prefix: '' },
    interval: { flush, databases: [0], changes },
    keepsJobs: false,
    offersJobs,
  });
}

function textOf(preview: JobPreview, choice: 'leave' | 'kept' = 'leave'): string {
  const lines: string[] = [];
  const note = (line: string) => lines.push(line);
  noteForecast({ note, warn: note } as unknown as Output, preview, choice);
  return lines.join('\n');
}

const repeatsOf = ({ queues }: JobPreview) =>
  queues.flatMap(({ repeating }) => repeating.map(({ id }) => id));
const chosen = (id: string, timestamp: string) =>
  addBullMq(id, id, { jobId: id }, 'wait', timestamp);
const complete = (id: string) => [
  ['LREM', 'bull:mail:wait', '1', id],
  ['HSET', `bull:mail:${id}`, 'processedOn', '3'],
  ['DEL', `bull:mail:${id}`],
];
const RESTORED = ['ran', 'waits', 'alone'].flatMap((id) => chosen(id, '1'));
const SINCE = [...chosen('ran', '2'), ...complete('ran'), ...chosen('waits', '2')];

it('counts a job that was added again as a repeat only if it has started (G96)', async () => {
  const preview = await previewOf(RESTORED, SINCE);
  expect(repeatsOf(preview)).toEqual(['ran']);
  expect(textOf(preview)).not.toContain('unknown');
});

it('says "unknown" instead of 0 if an entry is gone (G96)', async () => {
  const preview = await previewOf(RESTORED, SINCE, { lostIdx: 2 });
  expect([...preview.queues[0]!.unknown]).toEqual(['mayRunAgain', 'reusedIds']);
  expect(textOf(preview)).toContain('an unknown number may run again');
});

it('says "unknown" instead of 0 if it has skipped later flushes (G96)', async () => {
  const preview = await previewOf(RESTORED, [], { laterFlushCount: 11 });
  expect(textOf(preview)).toContain('an unknown number leave without running');
});

it('names each id that a restored or a future job shares with a newer one', async () => {
  const newer = ['1', '2', '3'].flatMap((id) => addBullMq(id, 'new', {}, 'wait', '2'));
  const restored = [...addBullMq('1', 'old'), ['INCR', 'bull:mail:id']];
  const preview = await previewOf(restored, [...newer, ...complete('1')]);
  expect(repeatsOf(preview)).toEqual([]);
  expect(textOf(preview)).toMatch(/another job's result.*: 1\n.*the id 3 again$/);
});

it('finds the repeats of the libraries whose elements are whole jobs', async () => {
  const laravel = JSON.stringify({ uuid: 'reserved', job: 'Mail', attempts: 0 });
  const pushes = [
    ['LPUSH', 'queue:mail', sidekiqJob('popped'), sidekiqJob('waits')],
    ['LPUSH', 'celery', celeryMessage('given back')],
  ];
  const preview = await previewOf(
    [...pushes, ['RPUSH', 'queues:default', laravel]],
    [
      ...pushes,
      ['RPOP', 'queue:mail'],
      ['ZADD', 'queues:default:reserved', '1', laravel],
      ['ZREM', 'queues:default:reserved', laravel],
    ],
  );
  expect(repeatsOf(preview)).toEqual(['popped', 'reserved']);
});

it('counts a job that a second flush has removed, and that has run since (G96)', async () => {
  expect(repeatsOf(await previewOf([], SINCE, { laterFlushCount: 1 }))).toEqual(['ran']);
});

it('sees a run although another copy of the job is waiting (G96)', async () => {
  const added = [
    ...addBullMq('1', 'a'),
    ['HSET', 'bull:mail:1', 'deid', 'D'],
    ['SET', 'bull:mail:de:D', '1'],
  ];
  const preview = await previewOf(
    [...added, ['LPUSH', 'queue:mail', sidekiqJob('failed')]],
    [...added, ...complete('1'), ...added, ['ZADD', 'retry', '1', sidekiqJob('failed')]],
  );
  expect(repeatsOf(preview)).toEqual(['1', 'failed']);
});

it('matches a job with a chosen id by its deduplication id too (G96)', async () => {
  const add = (id: string) => [
    ...chosen(id, '1'),
    ['HSET', `bull:mail:${id}`, 'deid', 'D'],
    ['SET', 'bull:mail:de:D', id],
  ];
  expect(repeatsOf(await previewOf(add('old'), add('new')))).toEqual([]);
  expect(repeatsOf(await previewOf(add('old'), [...add('new'), ...complete('new')]))).toEqual([
    'old',
  ]);
});

it('names a newer Celery task for whose id an earlier result returns', async () => {
  const { queues } = await previewOf(
    ['celery-task-meta-report', 'shop:celery-task-meta-bill', 'celery-task-meta-other'].map(
      (key) => ['SET', key, '{}'],
    ),
    [['LPUSH', 'celery', ...['report', 'bill', 'fresh'].map((id) => celeryMessage(id))]],
  );
  expect(queues[0]!.reusedIds).toEqual(new Set(['report', 'bill']));
});

it('names the ids of ended jobs that the counter gives out again', async () => {
  const endedUpTo = (id: string) => [
    ...addBullMq(id, 'ended'),
    ['RPOP', 'bull:mail:wait'],
    ['ZADD', 'bull:mail:completed', '1', id],
    ['SET', 'bull:mail:id', id],
  ];
  const preview = await previewOf(endedUpTo('3'), endedUpTo('100'));
  expect(textOf(preview)).toMatch(/another job's result.* ids 4 to 100 again$/);
  expect(textOf(preview, 'kept')).not.toContain("another job's result");
  expect((await previewOf(endedUpTo('3'), endedUpTo('2'))).queues).toEqual([]);
});

it('says "unknown" if one entry may have pushed and popped a job of Sidekiq (G96)', async () => {
  const push = ['LPUSH', 'queue:mail', sidekiqJob('hidden')];
  const unknownAfter = async (...together: string[][]) =>
    (await previewOf([...RESTORED, push], [{ together }])).queues.map(({ unknown }) => [
      ...unknown,
    ]);
  expect(await unknownAfter(push, ['RPOP', 'queue:mail'])).toEqual([[], ['mayRunAgain']]);
  expect(await unknownAfter(push, push)).toEqual([[], []]);
});

it('says that there is no job to keep only if it has examined every state', async () => {
  expect(await previewOf(RESTORED, [])).toMatchObject({ mayKeepJobs: true, hasNoneToKeep: true });
  expect((await previewOf(RESTORED, chosen('new', '2'))).hasNoneToKeep).toBe(false);
  expect((await previewOf(RESTORED, [], { laterFlushCount: 11 })).hasNoneToKeep).toBe(false);
});

it('keeps a second Celery message with a restored id, and says that both would run', async () => {
  const push = (tag: string) => [['LPUSH', 'celery', celeryMessage('id').replace('tag id', tag)]];
  const preview = await previewOf(push('old'), push('new'), { offersJobs: true });
  expect(textOf(preview, 'kept')).toMatch(/1 newer one is kept.* 1 may run again\n.*twice: id$/);
  const leaving = textOf(await previewOf(push('old'), push('new')));
  expect(leaving).toMatch(/0 may run again.*\n.*another job's result.*: id$/);
});

it('names an ended Celery task for whose id an earlier result returns, or says "unknown" (G96)', async () => {
  const restored = [['SET', 'celery-task-meta-report', '{}']];
  const since = ['fresh', 'report'].flatMap((id) => [
    ['LPUSH', 'mail', celeryMessage(id)],
    ['RPOP', 'mail'],
  ]);
  expect(textOf(await previewOf(restored, since))).toMatch(/"mail", .*job's result.*: report$/);
  expect((await previewOf(restored, since.slice(0, 2))).queues).toEqual([]);
  expect((await previewOf(restored, since, { lostIdx: 2 })).queues).toMatchObject([
    { unknown: new Set(['reusedIds']) },
  ]);
});

it('names the ids that a Bull queue without jobs gives out again (G96)', async () => {
  const counters = (value: string) =>
    ['bull:idle', 'shop:checked', 'shop:drained', 'user'].map((name) => [
      'SET',
      `${name}:id`,
      value,
    ]);
  const { queues } = await previewOf(
    [
      ...counters('3'),
      ['HSET', 'shop:drained:3', 'name', '__default__', 'timestamp', '1'],
      ['LPUSH', 'shop:drained:wait', '3'],
    ],
    [...counters('9'), ['SET', 'shop:checked:stalled-check', '1']],
  );
  const ids = { first: 4, last: 9 };
  expect(Object.fromEntries(queues.map((each) => [each.queue.name, each.reissuedIds]))).toEqual({
    'bull:idle': ids,
    'shop:checked': ids,
    'shop:drained': ids,
  });
});

it("tells from the cluster's keys which jobs would lose state (G97)", async () => {
  const [kept, left] = ['a'.repeat(24), 'b'.repeat(24)];
  const { queues } = await previewOf(
    [],
    [
      ['LPUSH', 'queue:mail', sidekiqJob(kept), sidekiqJob(left)],
      ['SET', `lock:${kept}`, '1'],
      ['HSET', `steps:${kept}`, 'done', '1'],
      ['SADD', `steps:${left}`, 'first'],
    ],
  );
  expect(queues[0]!.newer).toMatchObject([{ fate: 'carried' }, { fate: 'otherKeys' }]);
});

it('keeps the jobs that still arrive for Celery or Sidekiq, whose empty queues are no keys', async () => {
  const mayKeepWith = async (set: string) =>
    (await previewOf([['SADD', set, 'mail']], [])).mayKeepJobs;
  const sets = ['_kombu.binding.mail', 'queues', 'users'];
  expect(await Promise.all(sets.map(mayKeepWith))).toEqual([true, true, false]);
});
