/** A blocking pop whose client has gone puts its elements back, once (G102). */

import { expect, test } from 'vitest';

import { OmnikvError } from '../../../../src/core/base/errors.ts';
import * as scenarios from './abandoned-pop-scenarios.ts';
import { Outage } from './abandoned-pop-scenarios.ts';

const BINARY = 'x\r\n$1\r\n,\xff';

test.each([
  ['the jobs of several workers return in their order', scenarios.returnsInOrder],
  ['the job of a worker that was woken returns', scenarios.returnsForAWokenWorker],
  ['a list or sorted set that the pop had emptied keeps its deadline', scenarios.keepsTheDeadline],
  ['a gateway that stops waits for the push', scenarios.stopsAfterThePush],
  ['a push with an unknown outcome is logged, and not repeated', scenarios.repeatsNoPushInDoubt],
])('%s', async (_, scenario) => {
  await expect(scenario()).resolves.toBeUndefined();
});

test.each([2, 3])('every kind of pop is undone in its database, in RESP%i', async (protocol) => {
  const outage = new Outage();
  const pops = {
    l1: 'BLPOP none l1 0',
    l2: 'brpop l2 0',
    l3: 'BLMPOP 0 2 none l3 left COUNT 3',
    l4: 'BLMPOP 0 1 l4 RIGHT COUNT 9',
    z1: 'BZPOPMIN z1 0',
    z2: 'BZPOPMAX z2 0',
    z3: 'BZMPOP 0 1 z3 MIN COUNT 9',
  };
  const keys = Object.keys(pops);
  const fill = (key: string) =>
    key.startsWith('l')
      ? ['RPUSH', key, BINARY, '', 'c', 'd']
      : ['ZADD', key, '-inf', BINARY, '0.1', '', '1e300', 'c'];
  const reads = keys.map((key) =>
    key.startsWith('l') ? `LRANGE ${key} 0 -1` : `ZRANGE ${key} 0 -1 WITHSCORES`,
  );
  await outage.admin.run('SELECT 3', ...keys.map(fill));
  const before = await outage.admin.run(...reads);
  await outage.abandon(Object.values(pops), [`HELLO ${protocol}`, 'SELECT 3']);
  const during = await outage.endWith(...reads);
  for (const [at, value] of before.entries()) expect(during[at]).not.toEqual(value);
  expect(await outage.admin.run(...reads)).toEqual(before);
});

test('a job returns with its deadline after the leader that popped it has died', async () => {
  const outage = new Outage();
  await outage.admin.run('RPUSH q a', 'EXPIREAT q 32000000000');
  await outage.abandon(['BLPOP q 0']);
  outage.gateway.life.stop();
  await outage.end();
  // The gateway asks the next leader, which has only the stored reply.
  outage.cluster.world.powerCut(outage.cluster.leader!);
  expect(await outage.endWith('EXISTS q')).toEqual([0]);
  expect(await outage.admin.run('LRANGE q 0 -1', 'EXPIRETIME q')).toEqual([['a'], 32e9]);
});

test('a client that leaves at once gets its job back if the pop then takes long', async () => {
  const outage = new Outage();
  await outage.admin.run('RPUSH q a');
  const { workers } = await outage.begin(['BLPOP q 0']);
  workers[0]!.end();
  await outage.cluster.pass(600);
  expect(await outage.endWith('LLEN q')).toEqual([0]);
  expect(await outage.list()).toEqual(['a']);
});

test.each([
  ['stays connected through a long outage', 8_000, false],
  ['ends its input, and is answered promptly', 10, true],
])('a client that %s gets its job, which does not return', async (_, outageMs, endsInput) => {
  const outage = new Outage();
  await outage.admin.run('RPUSH q a b');
  const { workers, replies } = await outage.begin(['BLPOP q 2']);
  if (endsInput) workers[0]!.end();
  await outage.cluster.pass(outageMs);
  await outage.end();
  expect([await outage.cluster.until(replies), await outage.list()]).toEqual([[['q', 'a']], ['b']]);
});

test('a move, a plain pop and a pop in a script are not undone', async () => {
  const outage = new Outage();
  await outage.admin.run('RPUSH q a b c d');
  const script = ['EVAL', "return redis.call('blpop', 'q', 0)", '0'];
  await outage.abandon(['BLMOVE q active LEFT LEFT 0', 'LPOP q', script]);
  await outage.end();
  expect([await outage.list(), await outage.list('active')]).toEqual([['d'], ['a']]);
});

test('a returned job wakes a waiting worker', async () => {
  const outage = new Outage();
  await outage.admin.run('RPUSH q a');
  await outage.abandon(['BLPOP q 0']);
  outage.gateway.life.stop();
  await outage.end();
  const reply = outage.admin.send('BLPOP q 0');
  await outage.cluster.pass(100);
  outage.gateway.life.resume();
  expect(await outage.cluster.until(reply)).toEqual([['q', 'a']]);
});

test.each<[string, string, string[], string[], unknown[]]>([
  ['is deleted gets it again', 'BLPOP q 0', ['DEL q'], ['LRANGE q 0 -1'], [['a']]],
  [
    'is created anew gets no deadline from it',
    'BLMPOP 0 1 q LEFT COUNT 2',
    ['RPUSH q new'],
    ['LRANGE q 0 -1', 'TTL q'],
    [['a', 'b', 'new'], -1],
  ],
  ['has lost its TTL stays without one', 'BLPOP q 0', ['PERSIST q'], ['TTL q'], [-1]],
  ['another worker empties keeps its deadline', 'BLPOP q 0', ['LPOP q'], ['EXPIRETIME q'], [32e9]],
  ['has the member again keeps its score', 'BZPOPMIN z 0', ['ZADD z 7 a'], ['ZSCORE z a'], ['7']],
])('before an element returns, a key that %s', async (_, pop, between, reads, expected) => {
  const outage = new Outage();
  await outage.admin.run('RPUSH q a b', 'EXPIREAT q 32000000000', 'ZADD z 1 a');
  await outage.abandon([pop]);
  await outage.endWith(...between);
  expect(await outage.admin.run(...reads)).toEqual(expected);
});

test('a job whose list has reached its deadline meanwhile does not return', async () => {
  const outage = new Outage();
  await outage.admin.run('RPUSH q a', 'EXPIRE q 2');
  await outage.abandon(['BLPOP q 0']);
  await outage.endWith('PING');
  expect([await outage.list(), outage.gateway.warnings]).toEqual([[], []]);
});

test.each(['OMNIKV_NO_QUORUM', 'OMNIKV_QUOTA_EXCEEDED', 'OMNIKV_DISK_FULL'] as const)(
  '%s only delays the push',
  async (code) => {
    const outage = new Outage();
    await outage.admin.run('RPUSH q a');
    await outage.abandon(['BLPOP q 0']);
    outage.gateway.intercept = () => new OmnikvError(code, 'injected');
    await outage.end();
    expect(await outage.list()).toEqual([]);
    outage.gateway.intercept = () => undefined;
    await outage.cluster.pass(500);
    expect([await outage.list(), outage.gateway.warnings]).toEqual([['a'], []]);
  },
);

test('a job that a full store rejects returns once there is space', async () => {
  const outage = new Outage();
  const { cluster } = outage;
  const { client } = cluster.startGateway();
  const job = 'x'.repeat(5_000);
  await outage.admin.run(['RPUSH', 'q', job]);
  await outage.abandon(['BLPOP q 0']);
  outage.gateway.life.stop();
  await outage.end();
  await cluster.until(client.send({ kind: 'setQuota', quotaBytes: 100 }));
  await outage.endWith('PING');
  expect(await outage.list()).toEqual([]);
  await cluster.until(client.send({ kind: 'setQuota', quotaBytes: undefined }));
  await cluster.pass(500);
  expect(await outage.list()).toEqual([job]);
});

test('a job returns with the rights of its user', async () => {
  const outage = new Outage();
  const auth = await outage.gateway.addUser('app', { prefix: 'q' });
  await outage.admin.run('RPUSH q a', 'EXPIREAT q 32000000000');
  await outage.abandon(['BLPOP q 0'], [auth]);
  expect(await outage.endWith('EXISTS q')).toEqual([0]);
  expect(await outage.admin.run('LRANGE q 0 -1', 'EXPIRETIME q')).toEqual([['a'], 32e9]);
});

test('a push that cannot succeed is logged with its key, and without its elements', async () => {
  const outage = new Outage();
  await outage.admin.run('RPUSH q a');
  await outage.abandon(['BLPOP q 0']);
  await outage.endWith('SET q text');
  const reason = expect.stringMatching(/^WRONGTYPE /);
  expect(outage.gateway.warnings).toEqual([
    { event: 'pop-not-returned', db: 0, key: 'q', elementCount: 1, reason },
  ]);
});

test.each([
  ['pop', false, { event: 'pops-in-doubt', count: 1 }],
  ['push', true, { event: 'pop-not-returned', key: 'q' }],
])('a gateway that cannot wait for the %s any longer logs that', async (_, isPopped, line) => {
  const outage = new Outage();
  await outage.admin.run('RPUSH q a');
  await outage.abandon(['BLPOP q 0']);
  outage.gateway.intercept = () => new OmnikvError('OMNIKV_NO_QUORUM', 'injected');
  if (isPopped) await outage.end();
  await outage.cluster.until(outage.gateway.gateway.close(5_000));
  expect(outage.gateway.warnings).toMatchObject([line]);
});

test('a pop that waited for the quorum in vain holds up neither a push nor a stop', async () => {
  const outage = new Outage();
  outage.gateway.intercept = () => new OmnikvError('OMNIKV_NO_QUORUM', 'injected');
  await outage.abandon(['BLPOP q 0']);
  await outage.cluster.until(outage.gateway.gateway.close(5_000), 1_000);
  expect(outage.gateway.warnings).toEqual([]);
});
