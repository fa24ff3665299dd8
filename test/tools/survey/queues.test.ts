/** Queues are found by the shapes of their keys. The keys here are those that each library writes. */

import { expect, it } from 'vitest';
import { queuesToJson, renderQueues } from '../../../src/cli/operations/queue-report.js';
import { RejectionError } from '../../../src/core/logic/redis-commands/batch/answers.js';
import { HIDDEN } from '../../../src/core/logic/redis-commands/batch/hidden-commands.js';
import { ALL_RIGHTS } from '../../../src/core/logic/redis-commands/model/rights.js';
import { unknownCommand } from '../../../src/core/logic/redis-commands/model/signature.js';
import { QueueTrends } from '../../../src/core/services/dashboard/queue-trends.js';
import { ALL_DATABASES, clusterExchange } from '../../../src/core/tools/redis-transfer/index.js';
import { QueueFinder } from '../../../src/core/tools/survey/index.js';
import { LocalRedis } from '../../logic/redis-commands/local-redis.js';
import { localClient } from '../redis-transfer/local-client.js';

const ids = (length: number) => Array.from({ length }, (_, n) => String(n + 1));

function setUp() {
  const redis = new LocalRedis();
  const state = { nowMs: 0, requestCount: 0 };
  const nowMs = () => state.nowMs;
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
  const find = async (prefix = '') => {
    const finder = new QueueFinder(exchange, { databases: ALL_DATABASES, prefix, nowMs });
    while (!(await finder.step()));
    return await finder.read(20);
  };
  const rows = async (prefix = '') =>
    (await find(prefix)).queues.map(({ name, waitingCount, parts }) => {
      return `${name} = ${waitingCount}: ${parts.map((part) => `${part.name} ${part.count}`).join(', ')}`;
    });
  return { redis, state, list, zset, stream, find, rows, trends: new QueueTrends(exchange, nowMs) };
}

it('a BullMQ queue is one row, ranked by its waiting jobs and not by its history', async () => {
  const { redis, list, zset, stream, rows } = setUp();
  for (const name of ['mail', 'invoices', 'queue', 'scheduled']) stream(`bull:${name}:events`, 3);
  zset('bull:mail:completed', 1_000);
  list('bull:mail:active', 300);
  list('bull:invoices:wait', 250);
  zset('bull:invoices:failed', 12);
  list('bull:queue:wait', 2);
  list('bull:scheduled:paused', 4);
  zset('bull:scheduled:marker', 1);
  zset('{app}:a:b:prioritized', 7);
  for (const owner of ['bull:mail:order-x', 'bull:mail:metrics:completed'])
    redis.run('HSET', owner, 'a', 'b');
  list('bull:mail:order-x:logs', 900);
  list('bull:mail:metrics:completed:data', 900);
  expect(await rows()).toEqual([
    'bull:invoices = 250: wait 250, events 3, failed 12',
    '{app}:a:b = 7: prioritized 7',
    'bull:scheduled = 4: paused 4, events 3, marker 1',
    'bull:queue = 2: wait 2, events 3',
    'bull:mail = 0: active 300, completed 1000, events 3',
  ]);
});

it('each Sidekiq queue is a row, whatever its name, and so is each of its shared sets', async () => {
  const { list, zset, rows } = setUp();
  list('queue:default', 5);
  list('queue:events', 3);
  list('queue:failed', 2);
  zset('retry', 9);
  zset('leaderboard', 100);
  expect(await rows()).toEqual([
    'queue:default = 5: queue 5',
    'queue:events = 3: queue 3',
    'queue:failed = 2: queue 2',
    'retry = 0: zset 9',
  ]);
});

it('the priorities of a Celery queue add up', async () => {
  const { list, zset, rows } = setUp();
  list('celery', 5);
  list('celery\x06\x163', 7);
  list('mail\x06\x169', 1);
  zset('unacked_index', 4);
  expect(await rows()).toEqual(['celery = 12: priority 3 7, list 5', 'mail = 1: priority 9 1']);
});

it('the registries of RQ join their queue, and stay together while it is empty', async () => {
  const { list, zset, stream, rows } = setUp();
  list('rq:queue:high', 6);
  list('rq:queue:high:intermediate', 1);
  for (const name of ['high', 'low']) {
    zset(`rq:failed:${name}`, 2);
    zset(`rq:wip:${name}`, 1);
  }
  stream('rq:results:4f2a', 1);
  zset('rq:executions:4f2a', 1);
  expect(await rows()).toEqual([
    'rq:queue:high = 6: queue 6, failed 2, intermediate 1, wip 1',
    'rq:*:low = 0: failed 2, wip 1',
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
  const { redis, list, rows } = setUp();
  for (const db of [0, 3]) {
    redis.db = db;
    list('shop:mail', 1 + db);
    list('bank:mail', 9);
  }
  redis.run('HSET', 'shop', 'a', 'b');
  redis.rights = { ...ALL_RIGHTS, prefixes: ['other:', 'shop:'], db: 3 };
  expect(await rows()).toEqual(['shop:mail = 4: list 4']);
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
  const { redis, state, list, find } = setUp();
  const fill = (count: string, call: string) =>
    redis.run('EVAL', `for i = 1, ${count} do redis.call(${call}) end`, '0');
  fill('30000', `'HSET', 'job:' .. i, 'a', 'b'`);
  fill('3000', `'RPUSH', 'chat:' .. i, 1, 2, 3`);
  list('app:mail:wait', 1);
  const { queues, skippedKeyCount } = await find();
  expect(queues.map(({ name }) => name)).toEqual(['chat:*', 'app:mail']);
  expect(queues[0]!.parts.length + skippedKeyCount).toBe(3_000);
  // The first database takes two steps, each other one step, and the measurement one.
  expect(state.requestCount).toBe(2 + 15 + 1);
});

it('the overview finds a new queue, follows it down to 0, and forgets it later', async () => {
  const { redis, state, list, trends } = setUp();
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

it('the overview does not take an older leader for one without queues', async () => {
  const trends = new QueueTrends(
    (_db, [args]) => Promise.resolve([new RejectionError(`ERR ${unknownCommand(args!)}`)]),
    () => 0,
  );
  expect(await trends.read()).toBeUndefined();
});

it('the command shows the change per second, and escapes names', async () => {
  const { list, zset, find } = setUp();
  list('a\x1b[2J:wait', 10);
  zset('a\x1b[2J:failed', 12);
  const { queues: earlier } = await find();
  list('a\x1b[2J:wait', 6);
  list('\xff', 1);
  const report = { ...(await find()), earlier, durationMs: 2_000 };
  expect(renderQueues(report).map((line) => line.split(/ {2,}/))).toEqual([
    ['QUEUE', 'DB', 'WAITING', 'TREND', 'PARTS'],
    ['a\\x1b[2J', '0', '16', '+3/s', 'wait 16 (+3/s), failed 12'],
    ['base64:/w==', '0', '1', '-', 'list 1'],
  ]);
  expect(queuesToJson(report)).toMatchObject({
    queues: [{ changePerSecond: 3 }, { changePerSecond: null }],
  });
});
