/** Subscribers get every message that counted them, or are disconnected (G18). */

import { beforeEach, expect, test } from 'vitest';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import {
  CLIENT_READ_TIMEOUT_MS,
  REDIS_SUBSCRIBERS_TTL_MS,
} from '../../../../src/core/base/limits.ts';
import { getsTheLastMessageWithoutBeingUncounted } from './arrival-scenarios.ts';
import {
  SimulatedCluster,
  type SimulatedGateway,
  type TestConnection,
} from './simulated-gateway.ts';

const cluster = new SimulatedCluster('pubsub');
let gateway: SimulatedGateway;
let subscriber: TestConnection;
/** A client of another gateway. */
const publisher = cluster.startGateway().connect();

beforeEach(() => {
  gateway = cluster.startGateway();
  subscriber = gateway.connect();
  return async () => void (await cluster.until(gateway.gateway.close(100)));
});

test('channels, patterns and sharded channels are counted and delivered separately', async () => {
  expect(await subscriber.run('SUBSCRIBE a', 'PSUBSCRIBE *', 'SSUBSCRIBE a')).toEqual([
    ['subscribe', 'a', 1],
    ['psubscribe', '*', 2],
    ['ssubscribe', 'a', 1],
  ]);
  expect(
    await publisher.run('PUBLISH a 1', 'SPUBLISH a 2', 'PUBSUB NUMSUB a b', 'PUBSUB NUMPAT'),
  ).toEqual([2, 1, ['a', 1, 'b', 0], 1]);
  expect(await subscriber.run('UNSUBSCRIBE')).toEqual([['unsubscribe', 'a', 1]]);
  expect(subscriber.messages).toEqual([
    ['message', 'a', '1'],
    ['pmessage', '*', 'a', '1'],
    ['smessage', 'a', '2'],
  ]);
  expect(await publisher.run('PUBSUB CHANNELS', 'PUBSUB SHARDCHANNELS')).toEqual([[], ['a']]);
});

test('each PUBLISH of a pipeline counts the patterns that match its own channel', async () => {
  const patterns = ['room:2:*', 'room:7:*', 'room:199:*', `room:1${'*'.repeat(200)}`];
  await subscriber.run(...patterns.map((pattern) => `PSUBSCRIBE ${pattern}`));
  await gateway.connect().run('PSUBSCRIBE room:7:*');
  const pipeline = ['hall', 'room:7:a', 'room:199:a', 'room:2:a'].map((to) => `PUBLISH ${to} 1`);
  expect(await publisher.run(...pipeline)).toEqual([0, 2, 2, 1]);
  await subscriber.run('PUNSUBSCRIBE room:199:*');
  expect(subscriber.messages).toHaveLength(4);
  expect(await publisher.run(...pipeline)).toEqual([0, 2, 1, 1]);
});

test('a subscriber may send other commands only in RESP3', async () => {
  expect((await subscriber.run('SUBSCRIBE a', 'GET k', 'PING', 'RESET')).slice(1)).toEqual([
    expect.stringMatching(/^-ERR Can't execute 'get'/),
    ['pong', ''],
    '+RESET',
  ]);
  expect(await publisher.run('PUBLISH a 1')).toEqual([0]);
  const replies = await subscriber.run('HELLO 3', 'SUBSCRIBE a', 'PUBLISH a 2', 'UNSUBSCRIBE');
  expect([replies[2], subscriber.messages]).toEqual([1, [['message', 'a', '2']]]);
});

test('a client that subscribes and leaves during a stream gets every message that counted it', async () => {
  await gateway.connect().run('SUBSCRIBE keeps-the-feed-running');
  const counted: string[] = [];
  const state = { isDone: false };
  const publishing = (async () => {
    for (let at = 0; !state.isDone; at++) {
      if ((await publisher.send(`PUBLISH a ${at}`))[0] === 1) counted.push(String(at));
    }
  })();
  for (let round = 0; round < 10; round++) {
    await subscriber.run('SUBSCRIBE a');
    await cluster.pass(3 * round);
    await subscriber.run('UNSUBSCRIBE a');
  }
  state.isDone = true;
  await cluster.until(publishing);
  expect(counted).not.toEqual([]);
  // A subscription starts before it counts, so a few other messages arrive too (G66).
  const received = subscriber.messages.map(([, , message]) => message as string);
  expect(received.filter((message) => counted.includes(message))).toEqual(counted);
});

test('a client that leaves gets a message that counted it just before', async () => {
  await subscriber.run('SUBSCRIBE a');
  const { sender } = gateway.client;
  const send = sender.send.bind(sender);
  // The feed is slower than the writes, as it is at a follower.
  sender.send = (request, options, settle) => {
    const resolve: typeof settle.resolve = (reply) => {
      gateway.life.after(50, () => settle.resolve(reply));
    };
    send(request, options, request.kind === 'redisEvents' ? { ...settle, resolve } : settle);
  };
  const local = gateway.connect();
  await cluster.pass(2_500);
  await local.run('PUBLISH a 1');
  await cluster.pass(100);
  expect(await local.run('PUBLISH a 2')).toEqual([1]);
  expect(await subscriber.run('UNSUBSCRIBE a')).toEqual([['unsubscribe', 'a', 0]]);
  expect(subscriber.messages.map(([, , message]) => message)).toEqual(['1', '2']);
});

test.each([
  ['OMNIKV_INTERNAL', 0],
  ['OMNIKV_NOT_ALLOWED', 0],
  ['OMNIKV_DISK_FULL', 0],
  ['OMNIKV_NO_QUORUM', 20_000],
] as const)('a client that leaves gets the last message if the counts fail with %s', (code, ms) =>
  getsTheLastMessageWithoutBeingUncounted(new OmnikvError(code, 'failed'), ms),
);

test('a client that leaves is disconnected if the last messages cannot be found', async () => {
  await subscriber.run('SUBSCRIBE a');
  gateway.intercept = (request) =>
    'batch' in request ? new OmnikvError('OMNIKV_INTERNAL', 'failed') : undefined;
  void subscriber.send('UNSUBSCRIBE a');
  await cluster.pass(1_000);
  expect(subscriber.isClosed).toBe(true);
});

test('the subscribers of a stalled gateway stop counting, and count again afterwards', async () => {
  await subscriber.run('SUBSCRIBE a');
  await cluster.pass(REDIS_SUBSCRIBERS_TTL_MS + 1_000);
  expect(await publisher.run('PUBLISH a 1')).toEqual([1]);
  gateway.life.stop();
  await cluster.pass(REDIS_SUBSCRIBERS_TTL_MS + 1_000);
  expect(await publisher.run('PUBLISH a 2')).toEqual([0]);
  gateway.life.resume();
  await cluster.pass(1_000);
  expect(await publisher.run('PUBSUB NUMSUB a')).toEqual([['a', 1]]);
  expect(subscriber.messages).toHaveLength(2);
});

test('a gateway that may not write subscribes without being counted', async () => {
  gateway.intercept = ({ kind }) =>
    kind === 'redis' ? new OmnikvError('OMNIKV_NOT_ALLOWED', 'only reads') : undefined;
  await subscriber.run('SUBSCRIBE a');
  expect(await publisher.run('PUBLISH a 1')).toEqual([0]);
  await cluster.pass(200);
  expect(subscriber.messages).toEqual([['message', 'a', '1']]);
});

test('a subscriber that would miss a message is disconnected', async () => {
  await subscriber.run('SUBSCRIBE a');
  gateway.intercept = ({ kind }) =>
    kind === 'redisEvents' ? new OmnikvError('OMNIKV_HISTORY_GONE', 'gone') : undefined;
  await publisher.run('PUBLISH a 1');
  await cluster.pass(200);
  expect([subscriber.isClosed, await publisher.run('PUBLISH a 2')]).toEqual([true, [0]]);
});

test('a subscriber that does not read is disconnected', async () => {
  await subscriber.run(...Array.from({ length: 40 }, (_, at) => `PSUBSCRIBE [a${at}]`));
  subscriber.socket.stopReading();
  await publisher.run(['PUBLISH', 'a', 'x'.repeat(1_000_000)]);
  await cluster.pass(500);
  expect(subscriber.isClosed).toBe(false);
  await cluster.pass(CLIENT_READ_TIMEOUT_MS);
  expect(subscriber.isClosed).toBe(true);
});

test('a later SUBSCRIBE needs no read, unless the leader may reject its name', async () => {
  await subscriber.run('SUBSCRIBE first');
  await gateway.connect().run('SUBSCRIBE shared');
  gateway.requests.length = 0;
  for (const channel of ['own', 'shared', 'own', 'shared']) {
    await subscriber.run(`SUBSCRIBE ${channel}`);
    await publisher.run(`PUBLISH ${channel} 1`);
    await subscriber.run(`UNSUBSCRIBE ${channel}`);
  }
  expect(subscriber.messages).toHaveLength(4);
  expect(gateway.requests.filter(({ kind }) => kind === 'redisRead')).toEqual([]);
  expect(await subscriber.run(`SUBSCRIBE ${'c'.repeat(70_000)}`, 'SUBSCRIBE last')).toEqual([
    expect.stringContaining('a channel or pattern has at most'),
    ['subscribe', 'last', 2],
  ]);
});

test('a later SUBSCRIBE waits for the quorum, and counts when it is confirmed', async () => {
  await subscriber.run('SUBSCRIBE first');
  gateway.intercept = ({ kind }) =>
    kind === 'redisEvents' ? undefined : new OmnikvError('OMNIKV_NO_QUORUM', 'no quorum');
  let reply: unknown;
  const subscribing = subscriber.send('SUBSCRIBE late').then(([first]) => (reply = first));
  await cluster.pass(1_000);
  expect(reply).toBeUndefined();
  gateway.intercept = () => undefined;
  expect(await cluster.until(subscribing)).toEqual(['subscribe', 'late', 2]);
  expect(await publisher.run('PUBLISH late 1')).toEqual([1]);
  await subscriber.run('UNSUBSCRIBE late');
  expect(subscriber.messages).toEqual([['message', 'late', '1']]);
});
