/** Gateways agree on a master for Sentinel clients, and name another when it has no quorum. */

import { expect, it } from 'vitest';

import type { Request } from '../../../../src/core/client/index.ts';
import { tcpEndpoint } from '../../../../src/core/base/endpoint.ts';
import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { SimulatedCluster, type SimulatedGateway } from './simulated-gateway.ts';

const GET_MASTER = 'sentinel get-master-addr-by-name mymaster';
const noQuorum = () => new OmnikvError('OMNIKV_NO_QUORUM', 'no quorum');

async function announced(cluster: SimulatedCluster, host: string, port = 6379) {
  const gateway = cluster.startGateway();
  gateway.gateway.announce(tcpEndpoint(host, port));
  await cluster.pass(1_100);
  return gateway;
}

async function threeGateways(seed: string) {
  const cluster = new SimulatedCluster(seed);
  const [a, b, c] = [
    await announced(cluster, 'a'),
    await announced(cluster, 'b'),
    await announced(cluster, 'c'),
  ];
  return { cluster, a, b, c, auth: await a.addUser('shop', { role: 'reader', prefix: 'shop:' }) };
}

async function masterAt(gateway: SimulatedGateway): Promise<unknown> {
  return (await gateway.connect().run(GET_MASTER))[0];
}

it('every gateway names the oldest one, and the others as Sentinels, but only after AUTH', async () => {
  const { a, b, c, auth } = await threeGateways('agree');
  for (const gateway of [a, b, c]) expect(await masterAt(gateway)).toEqual(['a', '6379']);
  const client = b.connect('app');
  const [early, , masters, sentinels, replicas, unknown] = await client.run(
    GET_MASTER,
    auth,
    'sentinel masters',
    'sentinel sentinels mymaster',
    'sentinel replicas mymaster',
    'sentinel get-master-addr-by-name other',
  );
  expect(early).toMatch(/^-NOAUTH/);
  expect(String(masters)).toMatch(
    /^name,mymaster,ip,a,port,6379,.*flags,master,.*num-other-sentinels,2/,
  );
  expect(String(sentinels).match(/ip,\w/g)).toEqual(['ip,a', 'ip,c']);
  expect([replicas, unknown]).toEqual([[], '*-1']);
});

it('a master without a quorum is replaced, closes its TCP connections, and does not return as master', async () => {
  const { cluster, a, b, c, auth } = await threeGateways('switch');
  const [listener, client, local] = [await c.logIn(auth), await a.logIn(auth), a.connect()];
  await listener.run('subscribe +switch-master');
  a.intercept = noQuorum;
  await cluster.pass(2_000);
  expect(client.isClosed).toBe(false);
  await cluster.pass(7_000);
  expect(listener.messages).toEqual([['message', '+switch-master', 'mymaster a 6379 b 6379']]);
  expect([client.isClosed, local.isClosed]).toEqual([true, false]);
  expect(await local.run(GET_MASTER, 'sentinel masters')).toEqual(['*-1', []]);

  a.intercept = () => undefined;
  await cluster.pass(2_000);
  for (const gateway of [a, b, c]) expect(await masterAt(gateway)).toEqual(['b', '6379']);
});

/** Freezes the followers, so that the leader accepts a write and cannot decide it. */
function freezeFollowers({ world, leader }: SimulatedCluster): () => void {
  const followers = world.pids.filter((pid) => pid !== leader);
  for (const pid of followers) world.stop(pid);
  return () => followers.forEach((pid) => world.resume(pid));
}

it.each([
  { write: ['INCR n'], replies: [1] },
  { write: ['EVAL return(redis.call("INCR","n")) 0'], replies: [1] },
  {
    write: ['MULTI', 'INCR n', 'PING', 'EXEC'],
    replies: ['+OK', '+QUEUED', '+QUEUED', [1, '+PONG']],
  },
])('a gateway without a quorum answers $write before it closes', async ({ write, replies }) => {
  const { cluster, a } = await threeGateways('in doubt');
  const auth = await a.addUser('till');
  const [writer, idle] = [await a.logIn(auth), await a.logIn(auth)];
  const resume = freezeFollowers(cluster);
  const inDoubt = writer.send(...write);
  await cluster.pass(100);
  const waiting = writer.send('INCR n');
  await cluster.pass(20_000);
  expect([writer.isClosed, idle.isClosed]).toEqual([false, true]);
  resume();
  expect(await cluster.until(inDoubt)).toEqual(replies);
  expect(await cluster.until(waiting)).toEqual([undefined]);
  expect(await a.connect().run('GET n')).toEqual(['1']);
});

it('a gateway without a quorum delivers an element that it may have popped, and then closes', async () => {
  const { cluster, a } = await threeGateways('pop in doubt');
  const auth = await a.addUser('till');
  const [worker, idleWorker] = [await a.logIn(auth), await a.logIn(auth)];
  // The pop travels with a push of the same user (G84).
  const producer = await a.logIn(auth);
  const popped = worker.send('BLPOP jobs 0');
  void idleWorker.send('BLPOP other 0');
  await cluster.pass(100);
  const resume = freezeFollowers(cluster);
  void producer.send('RPUSH jobs j');
  await cluster.pass(20_000);
  expect([worker.isClosed, idleWorker.isClosed]).toEqual([false, true]);
  resume();
  expect(await cluster.until(popped)).toEqual([['jobs', 'j']]);
  await cluster.pass(100);
  expect(worker.isClosed).toBe(true);
});

it('an election changes no master and closes no connection', async () => {
  const { cluster, a, c, auth } = await threeGateways('election');
  const listener = await c.logIn(auth);
  await listener.run('subscribe +switch-master');
  cluster.world.kill(cluster.leader!);
  await cluster.pass(10_000);
  expect([listener.isClosed, listener.messages, await masterAt(a)]).toEqual([
    false,
    [],
    ['a', '6379'],
  ]);
});

it('announcements that wait in a queue and expire change no master and close no connection', async () => {
  const { cluster, a, b, c, auth } = await threeGateways('queue');
  const [listener, client] = [await c.logIn(auth), await a.logIn(auth)];
  await listener.run('subscribe +switch-master');
  const delayWrites = ({ kind }: Request) =>
    kind === 'redis' ? new OmnikvError('OMNIKV_TIMEOUT', 'waited') : undefined;
  for (const gateway of [a, b, c]) gateway.intercept = delayWrites;
  await cluster.pass(9_000);
  expect(await masterAt(b)).toEqual(['a', '6379']);
  for (const gateway of [c, b, a]) {
    gateway.intercept = () => undefined;
    await cluster.pass(300);
  }
  await cluster.pass(5_000);
  for (const gateway of [a, b, c]) expect(await masterAt(gateway)).toEqual(['a', '6379']);
  expect([client.isClosed, listener.isClosed, listener.messages]).toEqual([false, false, []]);
});

it('a master that stops is replaced before its announcement would expire', async () => {
  const { cluster, a, c } = await threeGateways('stop');
  await cluster.until(a.gateway.close(5_000));
  await cluster.pass(1_200);
  expect(await masterAt(c)).toEqual(['b', '6379']);
});

it('the only gateway keeps its connections without a quorum', async () => {
  const cluster = new SimulatedCluster('alone');
  const gateway = await announced(cluster, 'a');
  const client = await gateway.logIn(await gateway.addUser('shop'));
  gateway.intercept = noQuorum;
  await cluster.pass(20_000);
  expect(client.isClosed).toBe(false);
});

it('gateways on loopback write nothing until one is asked, and are never named to other hosts', async () => {
  const cluster = new SimulatedCluster('loopback');
  const [first, second] = [
    await announced(cluster, '127.0.0.1', 1),
    await announced(cluster, '127.0.0.1', 2),
  ];
  expect(first.requests.filter(({ kind }) => kind !== 'redisRead')).toEqual([]);
  expect(await masterAt(second)).toEqual(['127.0.0.1', '2']);
  const remote = await announced(cluster, 'a');
  expect([await masterAt(first), await masterAt(remote)]).toEqual([
    ['127.0.0.1', '2'],
    ['a', '6379'],
  ]);
});

it('a gateway on loopback that joins others is counted from its first answer on', async () => {
  const cluster = new SimulatedCluster('join');
  await masterAt(await announced(cluster, '127.0.0.1', 1));
  let last: SimulatedGateway | undefined;
  for (const port of [2, 3]) {
    last = cluster.startGateway();
    last.gateway.announce(tcpEndpoint('127.0.0.1', port));
    await cluster.pass(100);
    expect(await masterAt(last)).toEqual(['127.0.0.1', '1']);
  }
  const [master] = await last!.connect().run('sentinel master mymaster');
  expect(String(master)).toMatch(/num-other-sentinels,2/);
});

it('no client can send Sentinel clients elsewhere', async () => {
  const client = new SimulatedCluster('forge').startGateway().connect();
  for (const channel of '+switch-master +reboot +sentinel +slave -sdown switch-master'.split(' ')) {
    const publish = ['publish', channel, 'x'];
    const replies = await client.run(publish, [
      'eval',
      'redis.pcall(unpack(ARGV))',
      '0',
      ...publish,
    ]);
    expect(replies).toEqual([expect.stringMatching(/^-NOPERM/), expect.stringMatching(/^-NOPERM/)]);
  }
  expect(await client.run('publish +15551234 x')).toEqual([0]);
});

it("a user with a prefix hears Sentinel's events and its own channels through patterns, and nothing else", async () => {
  const { cluster, a, c, auth } = await threeGateways('patterns');
  const [nodeRedis, lettuce, owner] = [await c.logIn(auth), await c.logIn(auth), c.connect()];
  const patterns = 'switch-master [-+]sdown +slave +sentinel [-+]odown'.split(' ');
  await nodeRedis.run(...patterns.map((pattern) => `psubscribe ${pattern}`));
  await lettuce.run('psubscribe *');
  const [count] = await owner.run('publish bank:news secret', 'publish shop:news sale');
  expect(count).toBe(0);
  a.intercept = noQuorum;
  await cluster.pass(9_000);
  expect(
    nodeRedis.messages.filter((message) => String(message).includes('master mymaster')),
  ).toEqual([
    ['pmessage', '[-+]sdown', '+sdown', 'master mymaster a 6379'],
    ['pmessage', '[-+]odown', '+odown', 'master mymaster a 6379 #quorum 1/1'],
  ]);
  expect(lettuce.messages.map((message) => (message as string[])[2])).toEqual(
    'shop:news +sdown +odown +switch-master +sdown'.split(' '),
  );
});

it('AUTH as another user does not open a pattern to all channels', async () => {
  const gateway = new SimulatedCluster('second AUTH').startGateway();
  const listener = await gateway.logIn(await gateway.addUser('shop', { prefix: 'shop:' }));
  await listener.run('hello 3', 'psubscribe *', await gateway.addUser('blog', { prefix: 'blog:' }));
  await gateway.connect().run('publish bank:news secret');
  await listener.run('punsubscribe');
  expect(listener.messages).toEqual([]);
});

it('a gateway that is down counts as a Sentinel, also for one that starts later, until a reset', async () => {
  const { cluster, a, b, c } = await threeGateways('count');
  const viewOf = async (gateway: SimulatedGateway) => {
    const replies = await gateway
      .connect()
      .run('sentinel master mymaster', 'sentinel sentinels mymaster');
    return String(replies).match(/(?<=num-other-sentinels,)\d+|(?<=name,)\w(?=:)|s_down/g);
  };
  const listener = b.connect();
  await listener.run('psubscribe *');
  await cluster.pass(2_000);
  c.intercept = noQuorum;
  await cluster.pass(9_000);
  expect(await viewOf(b)).toEqual(['2', 'a', 'c', 's_down']);
  await cluster.until(a.gateway.close(5_000));
  expect(await viewOf(await announced(cluster, 'a'))).toEqual(['2', 'b', 'c', 's_down']);

  expect(await b.connect().run('sentinel reset other', 'sentinel reset my*')).toEqual([0, 1]);
  expect(await viewOf(await announced(cluster, 'd'))).toEqual(['2', 'b', 'a']);
  await cluster.pass(1_100);
  expect(await viewOf(b)).toEqual(['2', 'a', 'd']);
  expect(String(listener.messages.at(-1))).toMatch(
    /\+sentinel,sentinel \w{40} d 6379 @ mymaster b 6379$/,
  );
});
