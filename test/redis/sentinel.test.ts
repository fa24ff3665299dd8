/** Gateways agree on a master for Sentinel clients, and name another when it has no quorum. */

import { expect, it } from 'vitest';

import type { Request } from '../../src/core/client/index.js';
import { tcpEndpoint } from '../../src/core/endpoint.js';
import { OmnikvError } from '../../src/core/errors.js';
import { SimulatedCluster, type SimulatedGateway } from './simulated-gateway.js';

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

it('no client can send Sentinel clients elsewhere', async () => {
  const client = new SimulatedCluster('forge').startGateway().connect();
  expect((await client.run('publish +switch-master x'))[0]).toMatch(/^-NOPERM/);
});
