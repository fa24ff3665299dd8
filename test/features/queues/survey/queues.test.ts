/** How queues are found, ranked and shown. test/redis-clients/queue-counts.e2e.test.js runs the real libraries. */

import { deflateSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { queuesToJson, renderQueues } from '../../../../src/features/queues/cli/queue-report.ts';
import { HIDDEN } from '../../../../src/features/redis/engine/batch/hidden-commands.ts';
import { ALL_RIGHTS } from '../../../../src/features/redis/engine/model/rights.ts';
import { QueueTrends } from '../../../../src/lab/dashboard/queue-trends.ts';
import { openKey } from '../../../../src/lab/dashboard/redis-keys.ts';
import {
  ALL_DATABASES,
  clusterExchange,
} from '../../../../src/features/redis/key-readers/index.ts';
import { QueueFinder } from '../../../../src/features/queues/survey/index.ts';
import { LocalRedis } from '../../redis/engine/local-redis.ts';
import { localClient } from '../../redis/key-readers/local-client.ts';

const ids = (length: number) => Array.from({ length }, (_, n) => String(n + 1));

const NOW_MS = 1_800_000_000_000;
const HOUR_MS = 3_600_000;
const sidekiqJob = (queue: string, more = {}) =>
  JSON.stringify({ class: 'Work', args: [], jid: 'a1', queue, ...more });

function setUp() {
  const redis = new LocalRedis();
  const state = { nowMs: 0, requestCount: 0 };
  const nowMs = () => NOW_MS + state.nowMs;
  const exchange = clusterExchange(
    localClient(redis, () => (state.requestCount += 1)),
    {},
  );
  const list = (key: string, length: number) => redis.run('RPUSH', key, ...ids(length));
  const zset = (key: string, length: number) =>
    redis.run('ZADD', key, ...ids(length).flatMap((id) => [id, id]));
  const stream = (key: string, length: number) => {
    for (const id of ids(length)) redis.run('XADD', key, `${id}-0`, 'a', 'b');
  };
  const bullmq = (name: string) => redis.run('HSET', `${name}:meta`, 'opts.maxLenEvents', '10000');
  const addJob = (key: string, addedAtMs: number, opts = '{}') =>
    redis.run('HSET', key, 'name', 'a', 'timestamp', `${addedAtMs}`, 'delay', '0', 'opts', opts);
  const find = async (prefix = '') => {
    const finder = new QueueFinder(exchange, { databases: ALL_DATABASES, prefix, nowMs });
    while (!(await finder.step()));
    return await finder.read(20);
  };
  const rows = async (prefix = '') =>
    (await find(prefix)).queues.map(({ name, waitingCount, parts }) => {
      return `${name} = ${waitingCount}: ${parts.map((part) => `${part.name} ${part.count}`).join(', ')}`;
    });
  const trends = new QueueTrends(exchange, nowMs);
  return { redis, state, exchange, list, zset, stream, bullmq, addJob, find, rows, trends };
}

it('waiting, overdue and newly failed jobs rank a queue, and its history does not', async () => {
  const { redis, list, zset, stream, bullmq, find } = setUp();
  for (const name of ['mail', 'reminders', 'broken', 'old']) bullmq(`bull:${name}`);
  list('bull:mail:wait', 1);
  for (const id of ids(5)) {
    redis.run('ZADD', 'bull:reminders:delayed', `${(NOW_MS + (+id - 3.5) * HOUR_MS) * 4096}`, id);
    redis.run('ZADD', 'bull:broken:failed', `${NOW_MS - +id * 25_000}`, id);
  }
  zset('bull:old:failed', 900);
  list('bull:old:active', 900);
  stream('bull:old:events', 3);
  list('log', 500);
  expect((await find()).queues).toMatchObject([
    { name: 'bull:reminders', delayedCount: 5, overdueCount: 3, oldestAgeMs: 2.5 * HOUR_MS },
    { name: 'bull:broken', failedCount: 5, recentFailureCount: 2 },
    { name: 'bull:mail', waitingCount: 1 },
    { name: 'log', kind: 'unrecognised', waitingCount: 500, failedCount: null },
    { name: 'bull:old', waitingCount: 0, runningCount: 900, oldestAgeMs: null },
  ]);
});

it('a queue whose jobs have lost their locks or leases precedes any backlog', async () => {
  const { redis, list, bullmq, find } = setUp();
  for (const name of [...ids(30), 'dead', 'live']) bullmq(`bull:${name}`);
  for (const name of ids(30)) list(`bull:${name}:wait`, 9);
  for (const name of ['dead', 'live']) {
    list(`bull:${name}:active`, 300);
    for (const id of ids(300)) redis.run('HSET', `bull:${name}:${id}`, 'processedOn', '1');
  }
  for (const id of ids(300)) redis.run('SET', `bull:live:${id}:lock`, 'token');
  redis.run('SADD', 'rq:queues', 'rq:queue:a');
  for (const score of [-1, NOW_MS / 1_000 - 5, NOW_MS / 1_000 + 5].map(String)) {
    redis.run('ZADD', 'rq:wip:a', score, score);
    redis.run('ZADD', 'queues:a:reserved', score, `{"job":"a","attempts":1,"id":"${score}"}`);
  }
  expect((await find()).queues.slice(0, 4)).toMatchObject([
    { name: 'bull:dead', runningCount: 300, stalledCount: 200 },
    { name: 'queues:a', runningCount: 3, stalledCount: 1 },
    { name: 'rq:queue:a', runningCount: 3, stalledCount: 1 },
    { waitingCount: 9, stalledCount: 0 },
  ]);
});

it('a job that ends between two reads is not stalled', async () => {
  const { redis, bullmq } = setUp();
  bullmq('q');
  let id = 0;
  const takeNext = () => {
    redis.run('DEL', 'q:active', `q:${id++}:lock`);
    redis.run('LPUSH', 'q:active', `${id}`);
    redis.run('HSET', `q:${id}`, 'processedOn', '1');
    redis.run('SET', `q:${id}:lock`, 'token');
  };
  takeNext();
  const exchange = clusterExchange(localClient(redis, takeNext), {});
  const finder = new QueueFinder(exchange, { databases: [0], prefix: '', nowMs: () => NOW_MS });
  while (!(await finder.step()));
  expect((await finder.read(1)).queues).toMatchObject([{ runningCount: 1, stalledCount: 0 }]);
});

it('names the commonest recent reason of failure, whatever ids it contains, as one safe line', async () => {
  const { redis, bullmq, find } = setUp();
  bullmq('q');
  const fail = (id: string, ageMs: number, reason: string) => {
    redis.run('ZADD', 'q:failed', `${NOW_MS - ageMs}`, id);
    redis.run('HSET', `q:${id}`, 'failedReason', reason);
  };
  for (const id of ids(50)) fail(`old${id}`, 30 * HOUR_MS, 'long ago');
  for (const id of ids(3)) fail(id, HOUR_MS, `\x1b[2J 503 for user ${id}\n  at main`);
  for (const id of ids(4)) fail(`huge${id}`, 2, 'x'.repeat(70_000));
  fail('last', 1, 'timeout');
  const error = {
    error_class: 'Oops',
    error_message: '\xc3\xa9'.repeat(200),
    failed_at: NOW_MS / 1_000,
  };
  redis.run('ZADD', 'dead', '1', sidekiqJob('a', error));
  const report = { ...(await find()), earlier: [], halfway: [], durationMs: 1 };
  expect(renderQueues(report).slice(-2)).toEqual([
    'in q, 3 of the last 8 failures: \\x1b[2J 503 for user * …',
    `in dead, the last failure: Oops: ${'é'.repeat(97)}…`,
  ]);
});

it('finds a queue by the name that its application uses', async () => {
  const { exchange, list, bullmq } = setUp();
  for (const name of ['bull:mail', 'bull:{mail}', 'bull:email']) {
    bullmq(name);
    list(`${name}:wait`, 1);
  }
  const finder = new QueueFinder(exchange, {
    databases: [0],
    prefix: '',
    name: 'mail',
    nowMs: () => 0,
  });
  while (!(await finder.step()));
  expect((await finder.read(9)).queues.map(({ name }) => name)).toEqual([
    'bull:mail',
    'bull:{mail}',
  ]);
});

it("a library's name for a key proves nothing, and neither does another library's payload", async () => {
  const { redis, list, zset, stream, find } = setUp();
  const lists = ['app:mail:wait', 'celery', 'celery:1', 'queues:default', 'rq:queue:high'];
  for (const key of lists) list(key, 2);
  redis.run('RPUSH', 'queue:broken', '{"jid":', '\xff');
  redis.run('RPUSH', 'queue:huge:wait', 'x'.repeat(70_000), '[]');
  redis.run('SADD', 'resque:queues', 'mail');
  redis.run('RPUSH', 'resque:queue:mail', '{"class":"Work","args":[]}', 'null');
  for (const key of ['app:mail:delayed', 'retry', 'unacked_index']) zset(key, 2);
  for (const key of ['app:mail:meta', 'rq:queues', 'unacked']) redis.run('SET', key, 'a');
  stream('rq:results:import-task-1', 1);
  const { queues } = await find();
  expect(queues.map(({ kind, waitingCount }) => `${kind} ${waitingCount}`)).toEqual(
    Array<string>(8).fill('unrecognised 2'),
  );
});

it("the oldest job is found among BullMQ's priorities, and its delay does not count", async () => {
  const { redis, bullmq, addJob, find } = setUp();
  bullmq('bull:mail');
  for (const [id, priority] of [1, 5, 5, 9].entries()) {
    redis.run('ZADD', 'bull:mail:prioritized', `${priority * 2 ** 32 + id}`, `${id}`);
    addJob(`bull:mail:${id}`, NOW_MS - (id === 1 ? 7_000 : 10));
  }
  // The last element is the marker of a BullMQ before version 5.
  redis.run('RPUSH', 'bull:mail:wait', 'late', '0:0');
  addJob('bull:mail:late', NOW_MS - HOUR_MS - 50, `{"delay":${HOUR_MS}}`);
  expect((await find()).queues).toMatchObject([{ waitingCount: 5, oldestAgeMs: 7_000 }]);
});

it('a marker that a worker of BullMQ 4 has taken is no running job', async () => {
  const { redis, bullmq, find } = setUp();
  bullmq('bull:mail');
  redis.run('LPUSH', 'bull:mail:active', '1', '0:0', '2', '0:1700000000000');
  expect((await find()).queues).toMatchObject([{ runningCount: 2 }]);
});

it.each([
  ['seconds', NOW_MS / 1_000 - 4.5, 4_500],
  ['milliseconds', NOW_MS - 4_500, 4_500],
  ['a string', String(NOW_MS / 1_000 - 4.5), 4_500],
  ['a later time', NOW_MS + 9_000, 0],
  ['no time', undefined, null],
])("a Sidekiq job's age is right with %s", async (_what, enqueuedAt, oldestAgeMs) => {
  const { redis, find } = setUp();
  redis.run('LPUSH', 'shop:queue:mail', sidekiqJob('mail', { enqueued_at: enqueuedAt }));
  expect((await find()).queues).toMatchObject([{ kind: 'Sidekiq', oldestAgeMs }]);
});

it('RQ is recognised by a job alone, and its expired failures do not count', async () => {
  const { redis, find } = setUp();
  const endedAt = new Date(NOW_MS - 1_000).toISOString();
  redis.run('HSET', 'rq:job:c', 'origin', 'low', 'ended_at', endedAt);
  redis.run('ZADD', 'rq:failed:low', '-1', 'a', '5', 'b', '+inf', 'c');
  expect((await find()).queues).toMatchObject([
    { name: 'rq:queue:low', kind: 'RQ', failedCount: 2, recentFailureCount: 1 },
  ]);
});

it.each([
  ['the default TTL', 31_536_000 - 5, [], 1],
  ['its own TTL', 595, ['failure_ttl', '600'], 1],
  ['an earlier attempt', 31_536_000 - 5, ['ended_at', '2001-01-01', 'started_at', '2001-01-02'], 1],
  ['a failure an hour ago', 31_536_000 - 3_600, [], 0],
])(
  'an RQ job whose worker died is a failure with a reason: %s',
  async (_, leftSeconds, fields, count) => {
    const { redis, find } = setUp();
    const text = 'Moved to FailedJobRegistry, due to AbandonedJobError, at 2001-01-02 03:04:05';
    redis.run('HSET', 'rq:job:a', 'origin', 'low', ...fields);
    redis.run('XADD', 'rq:results:a', '1-0', 'exc_string', deflateSync(text).toString('base64'));
    redis.run('ZADD', 'rq:failed:low', String(NOW_MS / 1_000 + leftSeconds), 'a');
    const reason = 'AbandonedJobError: its worker died or stopped responding';
    expect((await find()).queues).toMatchObject([
      { recentFailureCount: count, commonestFailure: { reason } },
    ]);
  },
);

it('a search reads no huge element', async () => {
  const { redis, exchange } = setUp();
  redis.run('LPUSH', 'queue:videos', 'x'.repeat(300_000));
  const names: string[] = [];
  const trends = new QueueTrends(
    (db, commands) => {
      names.push(...commands.map(([name]) => name!));
      return exchange(db, commands);
    },
    () => NOW_MS,
  );
  expect((await trends.read())!.rows).toMatchObject([{ kind: 'unrecognised', waitingCount: 1 }]);
  expect(names).not.toContain('LRANGE');
});

it('a key that another application takes over loses its library', async () => {
  const { redis, state, list, trends } = setUp();
  redis.run('LPUSH', 'queue:mail', sidekiqJob('mail'));
  expect((await trends.read())!.rows).toMatchObject([{ kind: 'Sidekiq' }]);
  redis.run('DEL', 'queue:mail');
  list('queue:mail', 2);
  state.nowMs = 61_000;
  expect((await trends.read())!.rows).toMatchObject([{ kind: 'unrecognised', waitingCount: 2 }]);
});

it('an opened key of a queue names its jobs and their times', async () => {
  const { redis, exchange, list, bullmq, addJob } = setUp();
  const notesOf = async (key: string) => (await openKey(exchange, { db: 0, key }))!.jobNotes;
  bullmq('bull:mail');
  addJob('bull:mail:7', NOW_MS);
  redis.run('ZADD', 'bull:mail:delayed', `${NOW_MS * 4096}`, '7', '+inf', '8');
  list('app:wait', 1);
  expect(await notesOf('bull:mail:delayed')).toEqual([
    { jobKey: 'bull:mail:7', time: { atMs: NOW_MS, label: 'due' } },
    { jobKey: 'bull:mail:8' },
  ]);
  expect(await notesOf('bull:mail:7')).toEqual([{}, { time: { atMs: NOW_MS, label: '' } }, {}, {}]);
  expect([await notesOf('app:wait'), await notesOf('bull:mail:meta')]).toEqual([
    undefined,
    undefined,
  ]);
});

it('the lag of a consumer group is exact after XDEL and XTRIM, where XINFO has none', async () => {
  const { redis, stream, rows } = setUp();
  stream('shop:events', 10);
  redis.run('XGROUP', 'CREATE', 'shop:events', 'mail', '0');
  redis.run('XREADGROUP', 'GROUP', 'mail', 'a', 'COUNT', '2', 'STREAMS', 'shop:events', '>');
  redis.run('XDEL', 'shop:events', '5-0');
  expect(await rows()).toEqual(['shop:events = 7: mail lag 7, mail pending 2, stream 9']);
  redis.run('XTRIM', 'shop:events', 'MAXLEN', '1');
  expect(await rows()).toEqual(['shop:events = 1: mail lag 1, mail pending 2, stream 1']);
});

it('a restricted user finds only its own queues, and cannot measure another (G94)', async () => {
  const { redis, list, find, rows } = setUp();
  for (const db of [0, 3]) {
    redis.db = db;
    list('shop:mail', 1 + db);
    list('bank:mail', 9);
  }
  redis.run('HSET', 'shop', 'a', 'b');
  redis.run('SADD', '_kombu.binding.shop:mail', 'shop:mail');
  redis.rights = { ...ALL_RIGHTS, prefixes: ['other:', 'shop:'], db: 3 };
  expect(await rows()).toEqual(['shop:mail = 4: list 4']);
  expect((await find()).queues).toMatchObject([{ kind: 'unrecognised' }]);
  expect(await rows('bank:')).toEqual([]);
  expect(redis.run(...HIDDEN.measureQueues.encode(['bank:mail']))).toContain('NOPERM');
});

it('a search makes no key look recently used', async () => {
  const { redis, list, rows } = setUp();
  list('b', 1);
  const used: string[] = [];
  redis.noteUse = (_db, key) => void used.push(key);
  expect([await rows(), used]).toEqual([['b = 1: list 1'], []]);
});

it('many other keys need few steps, and many longer lists hide no queue', async () => {
  const { redis, state, list, bullmq, find } = setUp();
  const fill = (count: string, call: string) =>
    redis.run('EVAL', `for i = 1, ${count} do redis.call(${call}) end`, '0');
  fill('30000', `'HSET', 'job:' .. i, 'a', 'b'`);
  fill('3000', `'RPUSH', 'chat:' .. i, 1, 2, 3`);
  list('app:mail:wait', 1);
  bullmq('app:mail');
  const { queues, skippedKeyCount } = await find();
  expect(queues.map(({ name }) => name)).toEqual(['app:mail', 'chat:*']);
  expect(queues[1]!.parts.length + skippedKeyCount).toBe(3_000);
  // Each database takes one step. The other requests sample the hundred lists that are kept.
  expect(state.requestCount).toBeLessThan(16 + 20);
});

it('the overview finds a new queue, follows it down to 0, and forgets it later', async () => {
  const { redis, state, list, bullmq, trends } = setUp();
  bullmq('app:mail');
  const readAt = async (nowMs: number) => {
    state.nowMs = nowMs;
    return (await trends.read())!.rows;
  };
  expect(await readAt(0)).toEqual([]);
  list('app:mail:wait', 5);
  expect(await readAt(2_000)).toMatchObject([{ waitingCount: 5 }]);
  redis.run('DEL', 'app:mail:wait');
  await readAt(3_000);
  const change = { by: -5, durationMs: 4_000 };
  expect(await readAt(6_000)).toMatchObject([
    { waitingCount: 0, change, parts: [{ count: 0, change }] },
  ]);
  expect(await readAt(700_000)).toEqual([]);
});

it('the command shows the change per second, escapes names, and hides bookkeeping', async () => {
  const { redis, list, zset, stream, bullmq, find } = setUp();
  bullmq('a\x1b[2J');
  redis.run('HSET', 'a\x1b[2J:meta', 'paused', '1');
  stream('a\x1b[2J:events', 2);
  list('a\x1b[2J:wait', 10);
  zset('a\x1b[2J:failed', 12);
  const { queues: earlier } = await find();
  list('a\x1b[2J:wait', 6);
  const { queues: halfway } = await find();
  list('a\x1b[2J:wait', 6);
  list('\xff', 1);
  const report = { ...(await find()), earlier, halfway, durationMs: 4_000 };
  expect(renderQueues(report).map((line) => line.replaceAll(/ {2,}/g, '|'))).toEqual([
    'QUEUE|DB|KIND|WAITING|OVERDUE|RUNNING|FAILED|OLDEST|TREND|PARTS',
    'a\\x1b[2J|0|BullMQ, paused|22|0|0|12|-|+3/s|wait 22 (+3/s), failed 12',
    'base64:/w==|0|unrecognised|1|-|-|-|-|-|list 1',
  ]);
  // Neither one batch of jobs nor a quiet moment is a trend.
  for (const other of [{ halfway: earlier }, { earlier: report.queues, halfway: report.queues }])
    expect(renderQueues({ ...report, ...other })[1]).not.toMatch(/\/s|steady/);
  expect(renderQueues(report, true)[1]).toContain('events 2');
  expect(queuesToJson(report)).toMatchObject({
    queues: [{ changePerSecond: 3 }, { changePerSecond: null }],
  });
});
