/** Blocked pops that travel in the batch of the write that feeds them (G84, G85). The bug bank uses these too. */

import assert from 'node:assert/strict';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { isEffectsEntry } from '../../../../src/core/store/kv/operations/command-codec.ts';
import { contains, delay } from './arrival-scenarios.ts';
import { SimulatedCluster, type CommandLine } from './simulated-gateway.ts';

/** Blocks each command on a connection of its own, and lets all of them come to rest. */
export async function blocked(...commands: string[]) {
  const cluster = new SimulatedCluster('riders');
  const gateway = cluster.startGateway();
  const producer = gateway.connect();
  const remote = cluster.startGateway().connect();
  await producer.run('XGROUP CREATE s g $ MKSTREAM');
  await remote.run('SET warm 1');
  const workers = commands.map(() => gateway.connect());
  const replies = workers.map(async (each, at) => (await each.send(commands[at]!))[0]);
  await cluster.pass(100);
  assert.equal(gateway.gateway.blockedCount, commands.length);
  const replyOf = (at: number) => cluster.until(replies[at]!, 20_000);
  const logLength = () => cluster.world.invariants.decided.filter(isEffectsEntry).length;
  /** Runs the producer's commands, and counts the entries with commands until everything is at rest again. */
  const countEntries = async (...lines: CommandLine[]): Promise<number> => {
    const before = logLength();
    await producer.run(...lines);
    await cluster.pass(100);
    return logLength() - before;
  };
  return { cluster, gateway, producer, remote, workers, replyOf, countEntries };
}

/** The script names only `q`, where the second waiter is first, but feeds `r`. */
export async function overtakesNoWaiterOfAnotherKey(): Promise<void> {
  const { gateway, producer, replyOf } = await blocked('BLPOP r 0', 'BLPOP q r 0');
  await producer.run("EVAL redis.call('RPUSH','r','x') 1 q");
  assert.deepEqual(await replyOf(0), ['r', 'x']);
  assert.equal(gateway.gateway.blockedCount, 1);
}

/** An attempt of the third waiter would be slow enough to meet the other gateway's push. */
export async function keepsItsPlaceAfterAWrongGuess(): Promise<void> {
  const { gateway, producer, remote, replyOf } = await blocked(
    'BLPOP q 0',
    'BLPOP q 0',
    'BRPOP q 0',
  );
  delay(gateway, 'request', 'BRPOP', 200);
  await producer.run('LREM q 0 absent');
  await remote.run('RPUSH q x');
  assert.deepEqual(await replyOf(0), ['q', 'x']);
}

/** The pop of `b` finds nothing, and the move behind it in the same entry then fills `b`. */
export async function seesALaterChangeInItsEntry(): Promise<void> {
  const { producer, replyOf } = await blocked('BLPOP b 0', 'BLMOVE a b LEFT LEFT 0');
  await producer.run('MULTI', 'DEL b', 'RPUSH a x', 'EXEC');
  assert.deepEqual(await replyOf(0), ['b', 'x']);
}

export async function seesTheNextEntry(): Promise<void> {
  const { producer, remote, replyOf } = await blocked('BLPOP q 0');
  await producer.run('LREM q 0 absent');
  await remote.run('RPUSH q x');
  assert.deepEqual(await replyOf(0), ['q', 'x']);
}

export async function outlastsARejectedWrite(): Promise<void> {
  const { gateway, producer, replyOf } = await blocked('BLPOP q 0');
  gateway.intercept = (request) =>
    contains(request, 'rejected') ? new OmnikvError('OMNIKV_DISK_FULL', 'full') : undefined;
  assert.deepEqual(await producer.run('RPUSH q rejected'), ['-MISCONF full']);
  await producer.run('RPUSH q x');
  assert.deepEqual(await replyOf(0), ['q', 'x']);
}

export async function staysOutOfAnotherUsersBatch(): Promise<void> {
  const { gateway, replyOf } = await blocked('BLPOP jobs:q 0');
  const stranger = await gateway.logIn(await gateway.addUser('stranger', { prefix: 'own:' }));
  const other = await gateway.logIn(await gateway.addUser('other', { prefix: 'jobs:' }));
  let isShared = false;
  gateway.intercept = (request) => {
    isShared ||= contains(request, 'RPUSH') && contains(request, 'BLPOP');
    return undefined;
  };
  assert.match(String(await stranger.run('RPUSH jobs:q denied')), /^-NOPERM/);
  await other.run('RPUSH jobs:q x');
  assert.deepEqual(await replyOf(0), ['jobs:q', 'x']);
  assert.equal(isShared, false);
}

/** Celery closes the connection of an overdue BRPOP as soon as its heartbeat has a reply (G31). */
export async function precedesALateHeartbeat(): Promise<void> {
  const { cluster, gateway, producer, replyOf } = await blocked('BRPOP q 1');
  delay(gateway, 'answer', 'BRPOP', 7_000);
  delay(gateway, 'answer', 'alive', 6_000);
  void producer.send('LPUSH q task');
  await cluster.pass(50);
  const heartbeat = gateway.connect().send('PUBLISH celeryev alive');
  assert.deepEqual(await Promise.race([heartbeat, replyOf(0)]), ['q', 'task']);
}

export async function letsOtherWaitersGoBeforeItsNextCommand(): Promise<void> {
  const { cluster, producer, workers, replyOf } = await blocked(
    'BLPOP q 0',
    ...Array<string>(3).fill('BLPOP r 0'),
  );
  const next = workers[0]!.send('LPOP r');
  await cluster.pass(10);
  await producer.run('MULTI', 'RPUSH q x', 'RPUSH r a b c', 'EXEC');
  assert.deepEqual(await cluster.until(next), [null]);
  assert.deepEqual(await replyOf(3), ['r', 'c']);
}

/** The first rider's pop makes `urgent` count as changed, where the last worker is next. */
export async function keepsTheOrderOfWaitersOfTwoLists(): Promise<void> {
  const [both, one] = ['BLPOP urgent jobs 0', 'BLPOP jobs 0'];
  const { gateway, producer, replyOf } = await blocked(both, one, one, both);
  await producer.run('RPUSH jobs a b c');
  assert.deepEqual(await Promise.race([replyOf(2), replyOf(3).then(() => 'last')]), ['jobs', 'c']);
  assert.equal(gateway.gateway.blockedCount, 1);
}

/** The attempt for `urgent` is slow, and meets a push of which the gateway knew nothing. */
export async function leavesAnUnreportedElementToAnEarlierWaiter(): Promise<void> {
  const [both, one] = ['BLPOP urgent jobs 0', 'BLPOP jobs 0'];
  const { cluster, gateway, remote, replyOf } = await blocked('BLPOP urgent 0', one, both);
  delay(gateway, 'request', 'BLPOP', 200);
  await remote.run('RPUSH urgent u');
  await cluster.pass(50);
  await remote.run('RPUSH jobs j');
  assert.deepEqual(await Promise.race([replyOf(1), replyOf(2).then(() => 'last')]), ['jobs', 'j']);
}

/** The second rider has found nothing, but is answered only after the first has woken the last worker. */
export async function triesAWaiterOfItsOwnBatchAgain(): Promise<void> {
  const [both, one] = ['BLPOP urgent jobs 0', 'BLPOP jobs 0'];
  const { cluster, gateway, producer, remote, replyOf } = await blocked(
    both,
    one,
    'BRPOP urgent jobs 0',
  );
  delay(gateway, 'request', 'BRPOP', 200);
  await producer.run('RPUSH jobs a');
  await cluster.pass(50);
  await remote.run('RPUSH jobs b');
  assert.deepEqual(await Promise.race([replyOf(1), replyOf(2).then(() => 'last')]), ['jobs', 'b']);
}

/**
 * Other writes hold all sessions when the feed wakes two waiters, so their batch must register a new one.
 * The answer to the push then wakes the third waiter, when sessions are free again.
 */
export async function waitsForABatchThatOpensASession(): Promise<void> {
  const { cluster, gateway, replyOf } = await blocked('BLPOP q 0', 'BLPOP q 0', 'BLPOP q 0');
  // The waiters of another user do not ride with the push.
  const producer = await gateway.logIn(await gateway.addUser('producer'));
  const write = () => gateway.client.send({ kind: 'delete', keys: ['other'] });
  const writeMany = () => Promise.all(Array.from({ length: 3 }, write));
  await cluster.until(writeMany());
  for (const pid of cluster.world.pids) cluster.world.clientNetwork.distancesUs.set(pid, 10_000);
  delay(gateway, 'answer', 'RPUSH', 15);
  gateway.intercept = (request) => {
    if (!contains(request, 'BLPOP')) return undefined;
    gateway.intercept = () => undefined;
    void write();
    return undefined;
  };
  void producer.send('RPUSH q 1 2 3');
  await cluster.pass(8);
  void writeMany();
  for (const at of [0, 1, 2]) assert.deepEqual(await replyOf(at), ['q', String(at + 1)]);
}
