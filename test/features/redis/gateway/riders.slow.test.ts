/** A blocked pop shares the log entry of the write that feeds it, and keeps the rules for waiters (G84, G85). */

import { expect, test } from 'vitest';

import { REDIS_BATCH_BYTES } from '../../../../src/core/base/limits.ts';
import { contains, delay } from './arrival-scenarios.ts';
import * as scenarios from './rider-scenarios.ts';

const { blocked } = scenarios;

test.each<[string, string[], unknown]>([
  ['BLPOP q 0', ['LPUSH q a b c'], ['q', 'c']],
  ['BLMOVE q r LEFT LEFT 0', ['RPUSH q x'], 'x'],
  ['BZPOPMIN q 0', ["EVAL redis.call('ZADD',KEYS[1],0,'x') 1 q"], ['q', 'x', '0']],
  ['BLPOP q r 0', ['MULTI', 'RPUSH r y', 'RPUSH q x', 'EXEC'], ['q', 'x']],
  ['XREADGROUP GROUP g c BLOCK 0 STREAMS s >', ['XADD s 1-1 f v'], [['s', [['1-1', ['f', 'v']]]]]],
])('%s is served in the one entry of %j', async (pop, write, reply) => {
  const { producer, countEntries, replyOf } = await blocked(pop);
  // The first use of a script also stores it for the other gateways.
  await producer.run("EVAL redis.call('ZADD',KEYS[1],0,'x') 1 unrelated");
  await countEntries('PING');
  expect(await countEntries(...write)).toBe(1);
  expect(await replyOf(0)).toEqual(reply);
});

test('a push for one of many idle workers takes one entry', async () => {
  const { countEntries, replyOf } = await blocked(...Array<string>(5).fill('BRPOP high low 0'));
  for (const at of [0, 1, 2]) {
    expect(await countEntries(`LPUSH low ${at}`)).toBe(1);
    expect(await replyOf(at)).toEqual(['low', String(at)]);
  }
});

test('a write that leaves nothing to pop takes one entry, and serves no waiter', async () => {
  const { gateway, countEntries } = await blocked('BLPOP q 0', 'BLPOP q 0', 'BLPOP q 0');
  expect(await countEntries('MULTI', 'RPUSH q x', 'LPOP q', 'EXEC')).toBe(1);
  expect(await countEntries('SET q text')).toBe(1);
  expect(gateway.gateway.blockedCount).toBe(3);
});

test.each(['RPUSH q a b c d', "EVAL redis.call('RPUSH','q','a','b','c','d') 1 q"])(
  'a rider that pops again after %s goes behind the other waiters',
  async (write) => {
    const waiters = Array<string>(3).fill('BLPOP q 0');
    const { cluster, producer, workers, replyOf } = await blocked(...waiters);
    const next = workers[0]!.send('BLPOP q 0');
    await cluster.pass(10);
    await producer.run(write);
    const replies = [await replyOf(0), await replyOf(1), await replyOf(2)];
    expect([...replies, ...(await cluster.until(next))]).toEqual(
      ['a', 'b', 'c', 'd'].map((element) => ['q', element]),
    );
  },
);

test('a push that fills its batch is followed by the pop', async () => {
  const { producer, replyOf } = await blocked('BLPOP q 0');
  const element = 'x'.repeat(REDIS_BATCH_BYTES);
  expect(await producer.run(['RPUSH', 'q', element], 'LLEN q')).toEqual([1, 0]);
  expect(await replyOf(0)).toEqual(['q', element]);
});

test('a rider keeps its options, and the waiter behind it keeps its timeout', async () => {
  const read = 'XREADGROUP GROUP g c BLOCK 1000 NOACK STREAMS s >';
  const { cluster, gateway, producer, replyOf } = await blocked(read, read);
  await cluster.pass(500);
  const [, pending] = await producer.run('XADD s 1-1 f v', 'XPENDING s g - + 9');
  expect([pending, gateway.gateway.blockedCount]).toEqual([[], 1]);
  await cluster.pass(450);
  expect(gateway.gateway.blockedCount).toBe(0);
  expect(await replyOf(1)).toBe('*-1');
});

test.each<[string, unknown]>([
  ['RPUSH q x', ['q', 'x']],
  ['LREM q 0 x', '*-1'],
])('a timeout waits for the attempt behind %s', async (write, reply) => {
  const { gateway, producer, replyOf } = await blocked('BLPOP q 1');
  delay(gateway, 'answer', 'BLPOP', 2_000);
  await producer.run(write);
  expect(await replyOf(0)).toEqual(reply);
});

test.each<[string, unknown, number]>([
  ['RPUSH q x', ['q', 'x'], 0],
  ['LREM q 0 x', '*-1', 1],
])('CLIENT UNBLOCK waits for the attempt behind %s', async (write, reply, count) => {
  const { cluster, gateway, producer, replyOf } = await blocked('BLPOP q 0');
  delay(gateway, 'answer', 'BLPOP', 500);
  void producer.send(write);
  await cluster.pass(100);
  const [id] = await gateway.connect().run('CLIENT ID');
  expect(await gateway.connect().run(`CLIENT UNBLOCK ${Number(id) - 1}`)).toEqual([count]);
  expect(await replyOf(0)).toEqual(reply);
});

test('the next waiter gets the element if a rider disconnects before its batch is sent', async () => {
  const { cluster, gateway, producer, workers, replyOf } = await blocked('BLPOP q 0', 'BLPOP q 0');
  delay(gateway, 'request', 'BLPOP', 500);
  void producer.send('RPUSH q x');
  await cluster.pass(100);
  workers[0]!.end();
  expect([await replyOf(0), await replyOf(1)]).toEqual([undefined, ['q', 'x']]);
});

test('a push and its rider take effect once if the leader dies before their answer', async () => {
  const { cluster, producer, replyOf } = await blocked('BLPOP q 0');
  const leader = cluster.leader!;
  const { consensus } = cluster.world.node(leader);
  const before = consensus.getAcceptedIdx();
  const pushed = producer.send('RPUSH q a b');
  while (consensus.getAcceptedIdx() === before) await cluster.pass(0.05);
  cluster.world.kill(leader);
  expect([await cluster.until(pushed), await replyOf(0)]).toEqual([[2], ['q', 'a']]);
  expect(await producer.run('LRANGE q 0 -1')).toEqual([['b']]);
});

test.each([
  ['overtakes no waiter of another key', scenarios.overtakesNoWaiterOfAnotherKey],
  ['keeps its place after a wrong guess', scenarios.keepsItsPlaceAfterAWrongGuess],
  ['is woken by a later change in its entry', scenarios.seesALaterChangeInItsEntry],
  ['is woken by a change in the next entry', scenarios.seesTheNextEntry],
  ['goes on waiting if the write is rejected', scenarios.outlastsARejectedWrite],
  ["stays out of another user's batch", scenarios.staysOutOfAnotherUsersBatch],
  ['is answered before a heartbeat after an outage', scenarios.precedesALateHeartbeat],
  [
    'lets other waiters go before its next command',
    scenarios.letsOtherWaitersGoBeforeItsNextCommand,
  ],
])('a rider %s', async (_, scenario) => {
  await expect(scenario()).resolves.toBeUndefined();
});

test.each([
  ['after a push of several elements', scenarios.keepsTheOrderOfWaitersOfTwoLists],
  [
    'if an element arrives during its attempt',
    scenarios.leavesAnUnreportedElementToAnEarlierWaiter,
  ],
  ['that has just found nothing', scenarios.triesAWaiterOfItsOwnBatchAgain],
])('a waiter of two lists overtakes no earlier waiter %s (G17)', async (_, scenario) => {
  await expect(scenario()).resolves.toBeUndefined();
});

test('waiters that are linked by a chain of lists are served in order', async () => {
  const pops = ['BLPOP c 0', 'BLPOP c b 0', 'BLPOP b a 0'];
  const { cluster, gateway, remote, replyOf } = await blocked(...pops);
  await remote.run('MULTI', 'RPUSH a 3', 'RPUSH b 2', 'RPUSH c 1', 'EXEC');
  await cluster.pass(100);
  expect(gateway.gateway.blockedCount).toBe(0);
  expect([await replyOf(0), await replyOf(1), await replyOf(2)]).toEqual([
    ['c', '1'],
    ['b', '2'],
    ['a', '3'],
  ]);
});

test("a push to one worker's own list does not try all workers that share another list", async () => {
  const pops = Array.from({ length: 100 }, (_, at) => `BLPOP own${at}. shared 0`);
  const { gateway, producer, replyOf } = await blocked(...pops);
  let triesAll = false;
  gateway.intercept = (request) => void (triesAll ||= contains(request, 'own50.'));
  await producer.run('RPUSH own99. x');
  expect([await replyOf(99), triesAll]).toEqual([['own99.', 'x'], false]);
});

test('a waiter overtakes no earlier one whose batch must first open a session (G17)', async () => {
  await expect(scenarios.waitsForABatchThatOpensASession()).resolves.toBeUndefined();
});
