/** Workers wait for a quorum, other clients get an error, and subscribers count again afterwards. */

import { describe, expect, test } from 'vitest';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { REDIS_SUBSCRIBERS_TTL_MS } from '../../../../src/core/base/limits.ts';
import { SimulatedCluster } from './simulated-gateway.ts';

const noQuorum = () => new OmnikvError('OMNIKV_NO_QUORUM', 'no quorum');

const cluster = new SimulatedCluster('outages');
const gateway = cluster.startGateway();

describe('without a quorum', () => {
  test.each<[string, string[], unknown]>([
    ['a blocking pop', ['BRPOP jobs 0.01'], '*-1'],
    ['a script', ['EVAL return(7) 0'], 7],
    ['a subscription', ['SUBSCRIBE news'], ['subscribe', 'news', 1]],
    ["RQ's heartbeat", ['HSET rq:worker:a last_heartbeat now'], 1],
    ["RQ's WATCH", ['WATCH rq:job:a:dependents'], '+OK'],
    ["Celery's WATCH", ['WATCH shop:unacked'], '+OK'],
    ["Celery's result", [`EXISTS ${'shop:'.repeat(60)}celery-task-meta-7`], 0],
    ["Celery's event", ['PUBLISH shop/0.celeryev/worker.heartbeat alive'], 0],
    ["Celery's binding", ['SADD shop_kombu.binding.mail a'], 1],
    ["Celery's record of a task", ['MULTI', 'ZADD unacked_index 1 a', 'EXEC'], [1]],
    ["Celery's check of a queue", ['MULTI', 'LLEN q', 'LLEN q\x06\x163', 'EXEC'], [0, 0]],
  ])('%s waits, and then runs once', async (_name, commands, expected) => {
    gateway.intercept = noQuorum;
    const connection = gateway.connect();
    const replies = connection.send(...commands);
    await cluster.pass(300);
    gateway.intercept = () => undefined;
    expect((await cluster.until(replies)).at(-1)).toEqual(expected);
    connection.end();
  });

  test.each([
    [['SET a 1']],
    [['HGETALL session:1']],
    [['GET page:/celery-soup']],
    [['GET page:/recipes/celery']],
    [['EXISTS mail:unacked']],
    [['HGET unacked-alerts 1']],
    [['GET cache:rq:42']],
    [['GET dashi_kombu.html']],
    [['GET hash:\x06\x16\x01']],
    [['LPUSH celery task']],
    [['MULTI', 'HSET rq:job:b status queued', 'RPUSH rq:queue:default b', 'EXEC']],
    [['SUBSCRIBE +switch-master']],
  ])('%j fails', async (commands) => {
    gateway.intercept = noQuorum;
    const replies = await gateway.connect().run(...commands);
    expect(replies.at(-1)).toMatch(/^-(?:NOREPLICAS|MASTERDOWN) /);
  });

  // Celery closes the connection of an overdue BRPOP as soon as its heartbeat has a reply.
  test.each([
    ['an element', ['RPUSH late task'], ['late', 'task']],
    ['its timeout', [], '*-1'],
  ])('a pop that has waited gets %s before other waiting commands', async (_name, setUp, reply) => {
    gateway.intercept = () => undefined;
    const [worker, heartbeat] = [gateway.connect(), gateway.connect()];
    for (const command of setUp) await worker.run(command);
    const received: unknown[] = [];
    gateway.intercept = noQuorum;
    const record = ([first]: unknown[]) => received.push(first);
    const replies = [worker.send('BRPOP late 1').then(record)];
    // The two commands must not share a batch.
    await cluster.pass(50);
    replies.push(heartbeat.send('PUBLISH celeryev alive').then(record));
    await cluster.pass(6_000);
    gateway.intercept = (request) =>
      request.kind === 'redis' && Buffer.from(request.batch).includes('BRPOP')
        ? noQuorum()
        : undefined;
    await cluster.pass(500);
    gateway.intercept = () => undefined;
    await cluster.until(Promise.all(replies));
    expect(received).toEqual([reply, 0]);
  });

  test.each([
    ['OMNIKV_CERTIFICATE', 'BRPOP restored 0.01', '*-1'],
    ['OMNIKV_WRONG_CLUSTER', 'EVAL return(7) 0', 7],
    ['OMNIKV_NO_CREDENTIALS', 'SUBSCRIBE restored', ['subscribe', 'restored', 1]],
  ] as const)(
    '%s, which a restore causes, is an outage for %s',
    async (code, command, expected) => {
      gateway.intercept = () => new OmnikvError(code, 'the cluster was restored');
      const connection = gateway.connect();
      const replies = connection.send(command);
      expect(await gateway.connect().run('SET a 1')).toEqual([
        expect.stringMatching(/^-NOREPLICAS /),
      ]);
      await cluster.pass(300);
      gateway.intercept = () => undefined;
      expect(await cluster.until(replies)).toEqual([expected]);
      connection.end();
    },
  );

  test.each(['SUBSCRIBE news', 'WATCH shop:unacked'])(
    '%s gets no error if its connection ends while it waits',
    async (command) => {
      gateway.intercept = noQuorum;
      const connection = gateway.connect();
      const replies = connection.send(command);
      await cluster.pass(300);
      connection.end();
      expect(await cluster.until(replies)).toEqual([undefined]);
    },
  );

  test('a waiting script never runs if its client gives up', async () => {
    gateway.intercept = noQuorum;
    const connection = gateway.connect();
    const replies = connection.send(['EVAL', "return redis.call('INCR', 'gone')", '0']);
    await cluster.pass(650);
    connection.end();
    gateway.intercept = () => undefined;
    expect(await cluster.until(replies)).toEqual([undefined]);
    expect(await gateway.connect().run('GET gone')).toEqual([null]);
  });
});

test('subscribers whose record has expired count for the first message of their gateway', async () => {
  const [subscriber, publisher] = [gateway.connect(), gateway.connect()];
  await subscriber.run('SUBSCRIBE alerts');
  gateway.intercept = ({ kind }) => (kind === 'redisEvents' ? undefined : noQuorum());
  await cluster.pass(REDIS_SUBSCRIBERS_TTL_MS + 1_000);
  expect(await publisher.run('PUBLISH alerts 0')).toEqual([expect.stringMatching(/^-NOREPLICAS/)]);
  expect(await cluster.startGateway().connect().run('PUBLISH alerts 1')).toEqual([0]);
  gateway.intercept = () => undefined;
  expect(await publisher.run('PUBLISH alerts 2')).toEqual([1]);
  await cluster.pass(100);
  expect(subscriber.messages.map((message) => message.at(-1))).toEqual(['1', '2']);
});

test('G67: a PUBLISH keeps its own deadline if an earlier write of the counts fails', async () => {
  const own = cluster.startGateway();
  await own.connect().run('SUBSCRIBE late');
  own.intercept = ({ kind }) => (kind === 'redisEvents' ? undefined : noQuorum());
  await cluster.pass(REDIS_SUBSCRIBERS_TTL_MS + 1_000);
  const replies = own.connect().send('PUBLISH late 1');
  await cluster.pass(2_000);
  own.intercept = () => undefined;
  expect(await cluster.until(replies)).toEqual([1]);
});
