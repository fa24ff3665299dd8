/** Blocked clients are served in order, promptly, and never lose an element (G17). */

import { beforeEach, expect, test } from 'vitest';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { REDIS_UNANSWERED_BUDGET_BYTES } from '../../../../src/core/base/limits.ts';
import { sweep } from '../../../support/sweep.ts';
import * as emptyPops from './empty-pop-scenarios.ts';
import {
  SimulatedCluster,
  type SimulatedGateway,
  type TestConnection,
} from './simulated-gateway.ts';

const cluster = new SimulatedCluster('blocking');
let gateway: SimulatedGateway;
let redis: TestConnection;
/** A client of another gateway, whose writes arrive only through the log. */
const remote = cluster.startGateway().connect();

beforeEach(async () => {
  gateway = cluster.startGateway();
  redis = gateway.connect();
  await redis.run('FLUSHALL');
  return () => gateway.life.end();
});

/** Sends each command on a connection of its own, and waits until all are blocked. */
async function block(...commands: string[]) {
  const count = gateway.gateway.blockedCount + commands.length;
  const connections = commands.map(() => gateway.connect());
  const replies = connections.map(async (each, at) => (await each.send(commands[at]!))[0]);
  while (gateway.gateway.blockedCount < count) await cluster.pass(10);
  return { connections, replies };
}

const writtenBytes = (): number =>
  gateway.requests.reduce((sum, each) => sum + (each.kind === 'redis' ? each.batch.length : 0), 0);

test('waiters are served in order of arrival, without waking the others', async () => {
  const count = sweep({ part: 1_000, whole: 10_000 });
  const { replies } = await block(...Array.from({ length: count }, () => 'BLPOP q 0'));
  await cluster.pass(100);
  gateway.requests.length = 0;
  await remote.run('RPUSH q a b c');
  expect(await cluster.until(Promise.all(replies.slice(0, 3)))).toEqual(
    ['a', 'b', 'c'].map((element) => ['q', element]),
  );
  await cluster.pass(5_000);
  expect(writtenBytes()).toBeLessThan(300);
  expect(await redis.run('INFO clients')).toEqual([
    expect.stringContaining(`blocked_clients:${count - 3}\r`),
  ]);
  await remote.run(['RPUSH', 'q', ...replies.map((_, at) => String(at + 3))]);
  expect((await cluster.until(Promise.all(replies))).at(-1)).toEqual(['q', String(count - 1)]);
});

test("waiters are served before the pusher's next command, also through a chain", async () => {
  const { replies } = await block('BLMOVE a b LEFT LEFT 0', 'BLMOVE b c LEFT LEFT 0');
  expect(await redis.run('RPUSH a x', 'LLEN a')).toEqual([1, 0]);
  expect([await redis.run('LLEN b'), await redis.run('LLEN c')]).toEqual([[0], [1]]);
  expect(await Promise.all(replies)).toEqual(['x', 'x']);
});

test("an element that two waiters move in a circle is back before the pusher's next command", async () => {
  await block('BRPOPLPUSH a b 0', 'BRPOPLPUSH b a 0');
  // Writes are delayed, so that the read could overtake the second move.
  const { sender } = gateway.client;
  const send = sender.send.bind(sender);
  const writes: (() => void)[] = [];
  sender.send = (request, options, settle) => {
    if (request.kind === 'redis') writes.push(() => send(request, options, settle));
    else send(request, options, settle);
  };
  const replies = redis.send('RPUSH a x', 'LLEN a');
  while (gateway.gateway.blockedCount > 0) {
    for (const write of writes.splice(0)) write();
    await cluster.pass(100);
  }
  expect(await cluster.until(replies)).toEqual([1, 1]);
});

test('a waiter for another type or group does not hold up the others', async () => {
  await redis.run('XGROUP CREATE s one $ MKSTREAM', 'XGROUP CREATE s two $');
  const read = (group: string) => `XREADGROUP GROUP ${group} c BLOCK 0 STREAMS s >`;
  const idle = ['BZPOPMIN q 0', 'BZPOPMIN q 0', read('one'), read('one'), read('one')];
  await block(...idle);
  const { replies } = await block('BLPOP q 0', read('two'), 'XREAD BLOCK 0 STREAMS s $');
  await remote.run('RPUSH q x', 'XADD s 1-1 f v');
  const entries = [['s', [['1-1', ['f', 'v']]]]];
  expect(await cluster.until(Promise.all(replies))).toEqual([['q', 'x'], entries, entries]);
  await cluster.pass(500);
  gateway.requests.length = 0;
  await cluster.pass(3_000);
  expect(writtenBytes()).toBe(0);
});

test('a push is not missed if the feed passes it before the first attempt is answered', async () => {
  await block('BLPOP other 0');
  const { sender } = gateway.client;
  const send = sender.send.bind(sender);
  let deliver = (): void => undefined;
  sender.send = (request, options, settle) => {
    if (request.kind === 'redis') sender.send = send;
    const resolve: typeof settle.resolve = (reply) => (deliver = () => settle.resolve(reply));
    send(request, options, request.kind === 'redis' ? { ...settle, resolve } : settle);
  };
  const reply = redis.send('BLPOP q 0');
  await cluster.pass(200);
  await remote.run('RPUSH q x');
  await cluster.pass(200);
  deliver();
  expect(await cluster.until(reply)).toEqual([['q', 'x']]);
});

test('a push is not missed if the history is gone', async () => {
  gateway.intercept = ({ kind }) =>
    kind === 'redisEvents' ? new OmnikvError('OMNIKV_HISTORY_GONE', 'gone') : undefined;
  const { replies } = await block('BLPOP q 0');
  await remote.run('RPUSH q x');
  expect(await cluster.until(replies[0]!)).toEqual(['q', 'x']);
});

test('nothing is popped for a client that has closed', async () => {
  const { connections, replies } = await block('BLPOP q 0');
  connections[0]!.end();
  expect(await cluster.until(replies[0]!)).toBeUndefined();
  await remote.run('RPUSH q x');
  await cluster.pass(200);
  expect(await redis.run('LLEN q')).toEqual([1]);
});

/** Queues writes of 1 MB behind a blocked command. */
async function queueWrites(connection: TestConnection, count: number) {
  const write = ['SET', 'large', 'x'.repeat(1_000_000)];
  const replies = Array.from({ length: count }, () => connection.send(write));
  await cluster.pass(50);
  return replies;
}

test('nothing is popped for a client that has closed behind a long pipeline', async () => {
  const { connections } = await block('BLPOP q 0');
  await queueWrites(connections[0]!, 8);
  connections[0]!.end();
  await cluster.pass(200);
  await remote.run('RPUSH q x');
  await cluster.pass(200);
  expect(await redis.run('LLEN q', 'EXISTS large')).toEqual([1, 0]);
});

test('a blocked client with a long pipeline gets its element and all later replies', async () => {
  const { connections, replies } = await block('BLPOP q 0');
  const later = await queueWrites(connections[0]!, 7);
  await remote.run('RPUSH q x');
  expect(await cluster.until(replies[0]!)).toEqual(['q', 'x']);
  expect((await cluster.until(Promise.all(later))).flat()).toEqual(Array(7).fill('+OK'));
});

test('a blocked client whose pipeline exceeds the memory budget is closed, and pops nothing', async () => {
  const { connections, replies } = await block('BLPOP q 0');
  await queueWrites(connections[0]!, Math.ceil(REDIS_UNANSWERED_BUDGET_BYTES / 1_000_000) + 1);
  await remote.run('RPUSH q x');
  expect(await cluster.until(replies[0]!)).toBeUndefined();
  await cluster.pass(200);
  expect(await redis.run('LLEN q')).toEqual([1]);
});

test('a timeout, CLIENT UNBLOCK and MULTI end a wait as in Redis', async () => {
  const { replies } = await block('BLMOVE q r LEFT LEFT 1', 'BLPOP q 0', 'BLPOP q 9999999');
  expect(await redis.run('CLIENT UNBLOCK 3 ERROR', 'CLIENT UNBLOCK 1')).toEqual([1, 0]);
  await cluster.pass(900);
  expect(gateway.gateway.blockedCount).toBe(2);
  expect(await cluster.until(Promise.all(replies.slice(0, 2)))).toEqual([
    '*-1',
    '-UNBLOCKED client unblocked via CLIENT UNBLOCK',
  ]);
  expect((await redis.run('MULTI', 'BLPOP q 0', 'EXEC')).at(-1)).toEqual(['*-1']);
});

test.each([
  ['writes no log entry if it finds nothing', emptyPops.writesNoEntry],
  ['takes an element once, and counts as one call', emptyPops.takesAnElementOnce],
  ['keeps its place before a later pop that is answered first', emptyPops.keepsItsPlace],
  ['waits through a failover', emptyPops.survivesAFailover],
  ['is not tried as a read while the queue has a backlog', emptyPops.sparesABusyWorker],
])('G56: a repeated blocking pop %s', async (_, scenario) => {
  await expect(scenario()).resolves.toBeUndefined();
});
