/** Commands that their clients do not wait for are not overtaken by other connections (G66 to G68). */

import { beforeAll, beforeEach, describe, expect, test } from 'vitest';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import * as scenarios from './arrival-scenarios.ts';
import { CHECK, contains, delay, publishInScript } from './arrival-scenarios.ts';
import {
  SimulatedCluster,
  type CommandLine,
  type SimulatedGateway,
  type TestConnection,
} from './simulated-gateway.ts';

const COUNTS = 'omnikv.subscribers';
const noQuorum = () => new OmnikvError('OMNIKV_NO_QUORUM', 'no quorum');

const cluster = new SimulatedCluster('arrival-order');
let gateway: SimulatedGateway;
let subscriber: TestConnection;
let other: TestConnection;
/** A client of another gateway. */
const remote = cluster.startGateway().connect();

beforeAll(async () => {
  await remote.run('CONFIG SET notify-keyspace-events K$');
});

beforeEach(() => {
  gateway = cluster.startGateway();
  [subscriber, other] = [gateway.connect(), gateway.connect()];
  return async () => {
    gateway.intercept = () => undefined;
    await cluster.until(gateway.gateway.close(100));
  };
});

/** Sends the commands, and returns as soon as the gateway has read them. */
async function sendOnly(connection: TestConnection, ...commands: CommandLine[]) {
  const replies = connection.send(...commands);
  await cluster.pass(0.001);
  return { replies };
}

async function timed(connection: TestConnection, ...commands: CommandLine[]) {
  const startedAtMs = gateway.life.nowMs();
  const replies = await connection.run(...commands);
  return { reply: replies.at(-1), tookMs: gateway.life.nowMs() - startedAtMs };
}

async function received(connection = subscriber): Promise<string[]> {
  await cluster.pass(3_000);
  return connection.messages.map((message) => message.slice(-2).join(' '));
}

describe.each<[string, number, () => unknown, string]>([
  ['the first subscriber of a gateway in RESP2', 2, () => undefined, CHECK],
  ['a further subscriber in RESP3', 3, () => scenarios.startFeed(gateway), CHECK],
  [
    'a subscriber that needs no check',
    2,
    () => gateway.connect().run('SUBSCRIBE unrelated'),
    COUNTS,
  ],
])('G66: %s', (_, protocol, prepare, slowRequest) => {
  test.each<[string, CommandLine[], string]>([
    ['SUBSCRIBE a', ['PUBLISH a 1'], 'a 1'],
    ['SUBSCRIBE a', ['MULTI', 'PUBLISH a 1', 'EXEC'], 'a 1'],
    ['SUBSCRIBE a', [publishInScript('a', '1')], 'a 1'],
    ['PSUBSCRIBE [a]*', [publishInScript('ab', '1')], 'ab 1'],
    ['SSUBSCRIBE a', ['SPUBLISH a 1'], 'a 1'],
    ['SUBSCRIBE __keyspace@0__:k', ['SET k 1'], '__keyspace@0__:k set'],
    ['PSUBSCRIBE __keyspace@0__:*', ['SET k 1'], '__keyspace@0__:k set'],
  ])('with a slow %s gets the message of a later %j', async (command, later, message) => {
    await subscriber.run(`HELLO ${protocol}`);
    await prepare();
    delay(gateway, 'request', slowRequest, 1_500);
    const { replies } = await sendOnly(subscriber, command);
    await other.run(...later);
    await cluster.pass(100);
    expect(subscriber.messages, 'no message precedes the confirmation').toEqual([]);
    await cluster.until(replies);
    expect(await received()).toEqual([message]);
  });
});

test.each([
  [
    'gets what follows the state that a later command has read',
    scenarios.getsWhatFollowsALaterRead,
  ],
  ["gets a message whose publisher's answer is late", scenarios.getsAMessageWhoseAnswerIsLate],
  ['gets nothing that was acknowledged before', scenarios.getsNothingThatWasAcknowledgedBefore],
])('G66: a subscriber %s', async (_, scenario) => {
  await expect(scenario()).resolves.toBeUndefined();
});

test('G66: a SUBSCRIBE starts behind other subscription commands, and keeps the order of the log', async () => {
  await subscriber.run('SUBSCRIBE old', 'SUBSCRIBE kept');
  delay(gateway, 'request', COUNTS, 100);
  await sendOnly(subscriber, 'UNSUBSCRIBE old', 'PING', 'SUBSCRIBE a');
  await sendOnly(subscriber, 'SUBSCRIBE b');
  await other.run(...['b', 'kept', 'a', 'b'].map((name, at) => publishInScript(name, `${at}`)));
  expect(await received()).toEqual(['b 0', 'kept 1', 'a 2', 'b 3']);
});

test('G66: a client that leaves a channel and joins it again gets each message once', async () => {
  await subscriber.run('SUBSCRIBE a');
  delay(gateway, 'request', COUNTS, 30);
  await sendOnly(subscriber, 'UNSUBSCRIBE a', 'SUBSCRIBE a', 'SUBSCRIBE a');
  const sent = Array.from({ length: 15 }, (_, at) => `a ${at}`);
  for (const at of sent.keys()) {
    await other.run(publishInScript('a', `${at}`));
    await cluster.pass(10);
  }
  expect(await received()).toEqual(sent);
});

test('G66: a subscriber misses nothing if the leader dies before the confirmation', async () => {
  delay(gateway, 'request', CHECK, 100);
  await sendOnly(subscriber, 'SUBSCRIBE a');
  await other.run(publishInScript('a', '1'));
  const leader = cluster.leader!;
  cluster.world.kill(leader);
  await other.run('PUBLISH a 2');
  cluster.world.start(leader);
  expect(await received()).toEqual(['a 1', 'a 2']);
});

test('G66: a SUBSCRIBE behind a write or a blocked command starts only in its turn', async () => {
  await subscriber.run('HELLO 3');
  const { replies } = await sendOnly(subscriber, 'PUBLISH a own', 'BLPOP q 0', 'SUBSCRIBE a');
  expect(await timed(other, 'PUBLISH a 1')).toEqual({ reply: 0, tookMs: expect.closeTo(0, -3) });
  await other.run('RPUSH q x');
  await cluster.until(replies);
  expect(await received()).toEqual([]);
});

test('G66: a SUBSCRIBE neither delays nor hears the PUBLISH before it in its pipeline', async () => {
  const { tookMs } = await timed(subscriber, 'HELLO 3', 'PUBLISH a own', 'SUBSCRIBE a');
  expect(await received()).toEqual([]);
  expect(tookMs).toBeLessThan(200);
});

test('G66: a SUBSCRIBE starts although its client has not read the replies before it', async () => {
  const small = cluster.startGateway({ unreadBytes: 100_000 });
  const [slow, publisher] = [small.connect(), small.connect()];
  await publisher.run(['SET', 'large', 'x'.repeat(500_000)]);
  slow.socket.stopReading();
  const { replies } = await sendOnly(slow, 'GET large', 'SUBSCRIBE a', 'SUBSCRIBE b');
  await cluster.pass(200);
  await publisher.run(publishInScript('a', '1'), publishInScript('b', '2'));
  slow.socket.resumeReading();
  await cluster.until(replies);
  expect(await received(slow)).toEqual(['a 1', 'b 2']);
  await cluster.until(small.gateway.close(100));
});

test('G66: a rejected SUBSCRIBE gets no message, and holds back no other', async () => {
  const shop = await gateway.logIn(await gateway.addUser('shop', { prefix: 'shop:' }));
  await shop.run('SUBSCRIBE shop:a');
  delay(gateway, 'request', CHECK, 100);
  const { replies } = await sendOnly(shop, 'SUBSCRIBE bank:a', 'PSUBSCRIBE __keyspace@0__:*');
  await other.run(publishInScript('bank:a', '1'), 'MSET bank:k 1 shop:k 1', 'PUBLISH shop:a 2');
  expect((await cluster.until(replies))[0]).toMatch(/^-NOPERM/);
  expect(await received(shop)).toEqual(['__keyspace@0__:shop:k set', 'shop:a 2']);
});

test('G66: a new subscriber is disconnected if its held messages exceed the limit, or if the nodes have dropped one', async () => {
  const small = cluster.startGateway({ unreadBytes: 100_000 });
  const [flooded, behind] = [small.connect(), small.connect()];
  await scenarios.startFeed(small);
  delay(small, 'request', CHECK, 2_000);
  await sendOnly(flooded, 'SUBSCRIBE a');
  await sendOnly(behind, 'SUBSCRIBE b');
  await remote.run('PUBLISH b 1', ['PUBLISH', 'a', 'x'.repeat(100_000)]);
  await cluster.pass(500);
  expect([flooded.isClosed, behind.isClosed]).toEqual([true, false]);
  const gap = new OmnikvError('OMNIKV_HISTORY_GONE', 'gone');
  small.intercept = ({ kind }) => (kind === 'redisEvents' ? gap : undefined);
  await remote.run('PUBLISH b 2');
  await cluster.pass(500);
  expect(behind.isClosed).toBe(true);
  await cluster.until(small.gateway.close(100));
});

test('G66: a redirected invalidation waits for the SUBSCRIBE of its receiver', async () => {
  const [id] = await subscriber.run('CLIENT ID');
  delay(gateway, 'request', CHECK, 1_000);
  await sendOnly(subscriber, 'SUBSCRIBE __redis__:invalidate');
  await other.run(`CLIENT TRACKING ON REDIRECT ${String(id)}`, 'GET cached');
  await remote.run('SET cached new');
  expect(await received()).toContain('__redis__:invalidate cached');
});

test.each<[string, CommandLine[], unknown]>([
  ['SUBSCRIBE a', ['PUBLISH a 1'], 1],
  ['SUBSCRIBE a', ['MULTI', 'PUBLISH a 1', 'EXEC'], [1]],
  ['SUBSCRIBE a', ['PUBSUB NUMSUB a'], ['a', 1]],
  ['PSUBSCRIBE a-long-name-of-a-channel:*', ['PUBLISH a-long-name-of-a-channel:1 1'], 1],
  ['PSUBSCRIBE *', ['PUBSUB NUMPAT'], 1],
  ['SSUBSCRIBE a', ['SPUBLISH a 1'], 1],
  ['UNSUBSCRIBE old', ['PUBLISH old 1'], 0],
  ['UNSUBSCRIBE', ['PUBSUB CHANNELS'], []],
  ['RESET', ['PUBLISH old 1'], 0],
  ['QUIT', ['PUBSUB NUMSUB old'], ['old', 0]],
])('G67: a slow %s counts for a later %j', async (command, later, reply) => {
  await subscriber.run('SUBSCRIBE old');
  delay(gateway, 'request', COUNTS, 200);
  await sendOnly(subscriber, command);
  expect((await other.run(...later)).at(-1)).toEqual(reply);
});

test('G67: a slow SUBSCRIBE delays no command that does not count its subscribers', async () => {
  delay(gateway, 'request', COUNTS, 3_000);
  await sendOnly(subscriber, 'SUBSCRIBE a', 'PSUBSCRIBE x*');
  await sendOnly(gateway.connect('stranger'), 'SUBSCRIBE b', 'SUBSCRIBE b');
  await cluster.pass(100);
  for (const command of ['GET a', 'SET a 1', 'PUBLISH b 1', publishInScript('a', '1')]) {
    expect((await timed(other, command)).tookMs).toBeLessThan(200);
  }
});

test('G67: a later SUBSCRIBE does not extend the wait of a PUBLISH', async () => {
  delay(gateway, 'request', CHECK, 200);
  await sendOnly(subscriber, 'SUBSCRIBE a');
  const { replies } = await sendOnly(other, 'PUBLISH a 1');
  await cluster.pass(100);
  delay(gateway, 'request', CHECK, 3_000);
  await sendOnly(gateway.connect(), 'SUBSCRIBE a');
  expect(await cluster.until(replies, 400)).toEqual([1]);
});

test('G67: a PUBLISH that has waited for its count keeps its deadline', async () => {
  const deadlines: unknown[] = [];
  const { sender } = gateway.client;
  const send = sender.send.bind(sender);
  sender.send = (request, options, settle) => {
    if (contains(request, 'PUBLISH')) deadlines.push(options.deadlineMs);
    send(request, options, settle);
  };
  delay(gateway, 'request', CHECK, 3_000);
  await sendOnly(subscriber, 'SUBSCRIBE a');
  const { tookMs } = await timed(other, 'PUBLISH a 1');
  expect([tookMs, deadlines]).toEqual([expect.closeTo(1_000, -3), [4_000]]);
});

test.each([['XADD s 1-1 f v'], ["EVAL redis.call('XADD',KEYS[1],'1-1','f','v') 1 s"]])(
  'G67: a slow XREAD that blocks on $ gets the entry of a later %s',
  async (write) => {
    await other.run('DEL s');
    delay(gateway, 'request', 'XREAD', 1_500);
    const { replies } = await sendOnly(subscriber, 'XREAD BLOCK 5000 STREAMS s $');
    expect((await timed(other, 'XADD unrelated * f v')).tookMs).toBeLessThan(200);
    await other.run(write);
    expect(await cluster.until(replies)).toEqual([[['s', [['1-1', ['f', 'v']]]]]]);
  },
);

test('G67: a held write fails at its deadline without a quorum, and waits for a slow leader', async () => {
  gateway.intercept = noQuorum;
  await sendOnly(subscriber, 'XREAD BLOCK 0 STREAMS late $');
  expect(await timed(other, 'XADD late 1-1 f v')).toEqual({
    reply: expect.stringMatching(/^-NOREPLICAS/),
    tookMs: expect.closeTo(5_000, -2),
  });
  gateway.intercept = (request) => (contains(request, 'XREAD') ? noQuorum() : undefined);
  const { replies } = await sendOnly(other, 'XADD late 2-1 f v');
  await cluster.pass(7_000);
  gateway.intercept = () => undefined;
  expect(await cluster.until(replies)).toEqual(['2-1']);
});

/** Blocks each command on a connection of its own. */
async function block(...commands: string[]): Promise<void> {
  await other.run('DEL a b c');
  for (const command of commands) await sendOnly(gateway.connect(), command);
  await cluster.pass(200);
}

test('G67: CLIENT UNBLOCK ends a blocking command that is still on its way', async () => {
  const [id] = await subscriber.run('CLIENT ID');
  delay(gateway, 'request', 'BLPOP', 300);
  const { replies } = await sendOnly(subscriber, 'BLPOP empty 0');
  expect(await other.run(`CLIENT UNBLOCK ${String(id)}`)).toEqual([1]);
  expect(await cluster.until(replies)).toEqual(['*-1']);
});

test('G68: a read finds an element that two waiters move in a circle', async () => {
  await expect(scenarios.findsACirclingElement()).resolves.toBeUndefined();
});

test.each<[string[], unknown]>([
  [['LLEN c'], 1],
  [['GET unrelated', 'LLEN c'], 1],
  [['LPOP c'], 'x'],
  [
    ['MULTI', 'LLEN a', 'LLEN b', 'LLEN c', 'EXEC'],
    [0, 0, 1],
  ],
])('G68: a chain of slow moves precedes the next %j, also in one pipeline', async (next, reply) => {
  delay(gateway, 'request', 'RPOPLPUSH', 50);
  await block('BRPOPLPUSH a b 0', 'BRPOPLPUSH b c 0');
  await other.run('RPUSH a x');
  expect((await other.run(...next)).at(-1)).toEqual(reply);
  await block('BRPOPLPUSH a b 0', 'BRPOPLPUSH b c 0');
  expect((await other.run('RPUSH a x', ...next)).at(-1)).toEqual(reply);
});

test('G68: an attempt that has not seen the push lets no read overtake the waiter', async () => {
  await block('BLPOP a 0');
  delay(gateway, 'answer', 'BLPOP', 100);
  // Deleting the key wakes the waiter, whose attempt finds nothing.
  await remote.run('SET a text');
  await remote.run('DEL a');
  await cluster.pass(50);
  delay(gateway, 'request', 'BLPOP', 100);
  expect(await other.run('RPUSH a x', 'LLEN a')).toEqual([1, 0]);
});

test('G68: waiters that move an element around for ever hold no read for ever', async () => {
  await block();
  const circle = async (connection: TestConnection, command: string): Promise<void> => {
    while ((await connection.send(command))[0] !== undefined);
  };
  const movers = [gateway.connect(), gateway.connect()] as const;
  void circle(movers[0], 'BRPOPLPUSH a b 0');
  void circle(movers[1], 'BRPOPLPUSH b a 0');
  await cluster.pass(100);
  await other.run('RPUSH a x');
  expect((await timed(other, 'EXISTS a b')).tookMs).toBeLessThan(200);
  for (const mover of movers) mover.end();
});

test("G68: a worker's write to the destination of a slow move does not wait for it", async () => {
  await block('BRPOPLPUSH a b 0');
  delay(gateway, 'request', 'RPOPLPUSH', 1_000);
  await other.run('RPUSH a x');
  await cluster.pass(10);
  expect((await timed(other, 'LREM b 1 done')).tookMs).toBeLessThan(200);
  await cluster.pass(1_000);
});

test('G68: a read behind a waiter keeps its deadline', async () => {
  // The first two waiters travel with the push.
  await block('BRPOP a 0', 'BRPOP a 0', 'BLPOP a 0');
  delay(gateway, 'request', 'BLPOP', 8_000);
  await other.run('RPUSH a x y z');
  gateway.intercept = noQuorum;
  expect(await timed(other, 'LLEN a')).toEqual({
    reply: expect.stringMatching(/^-MASTERDOWN/),
    tookMs: expect.closeTo(5_000, -2),
  });
  await cluster.pass(3_500);
});
