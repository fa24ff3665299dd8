/** In cluster mode, the gateways appear as one shard, and every one of them serves every command. */

import { expect, it } from 'vitest';

import { tcpEndpoint } from '../../../../src/core/base/endpoint.ts';
import { OmnikvError } from '../../../../src/core/base/errors.ts';
import { TestSocket } from './gateway-harness.ts';
import { SimulatedCluster, type SimulatedGateway } from './simulated-gateway.ts';

async function announced(cluster: SimulatedCluster, host: string, clusterMode = true) {
  const gateway = cluster.startGateway({}, { clusterMode });
  gateway.gateway.announce(tcpEndpoint(host, 6379));
  await cluster.pass(1_100);
  return gateway;
}

async function threeGateways(seed: string) {
  const cluster = new SimulatedCluster(seed);
  const a = await announced(cluster, 'a');
  return { cluster, a, b: await announced(cluster, 'b'), c: await announced(cluster, 'c') };
}

async function ask(gateway: SimulatedGateway, line: string): Promise<unknown> {
  return (await gateway.connect().run(line))[0];
}

/** The primary comes first. */
async function hostsAt(gateway: SimulatedGateway): Promise<string[]> {
  const [[first, last, ...nodes]] = (await ask(gateway, 'cluster slots')) as [string[][]];
  expect([first, last]).toEqual([0, 16_383]);
  return nodes.map(([host]) => host!);
}

it('all gateways describe the same shard, in which each has an id of its own', async () => {
  const { a, b, c } = await threeGateways('agree');
  const hosts = await hostsAt(a);
  expect([hosts[0], hosts.toSorted()]).toEqual(['a', ['a', 'b', 'c']]);
  for (const gateway of [b, c]) expect(await hostsAt(gateway)).toEqual(hosts);
  const ids: string[] = [];
  for (const gateway of [a, b, c]) ids.push(String(await ask(gateway, 'cluster myid')));
  expect(new Set(ids).size).toBe(3);
  const lines = String(await ask(b, 'cluster nodes')).split('\n');
  expect(lines.toSorted()).toEqual(
    [
      `${ids[0]} a:6379@6379 master - 0 0 1 connected 0-16383`,
      `${ids[1]} b:6379@6379 myself,slave ${ids[0]} 0 0 1 connected`,
      `${ids[2]} c:6379@6379 slave ${ids[0]} 0 0 1 connected`,
      '',
    ].sort(),
  );
  expect(await ask(b, `cluster replicas ${ids[0]}`)).toEqual(lines.slice(1, 3));
  expect(String(await ask(c, 'cluster shards'))).toMatch(
    /^slots,0,16383,nodes,id,\w{40},port,6379,ip,a,endpoint,a,role,master,.*role,replica,.*role,replica/,
  );
  expect(await ask(c, 'cluster info')).toMatch(/^cluster_state:ok\r\n.*known_nodes:3\r\n/s);
});

it('a replica executes writes across slots, and every gateway reads them at once', async () => {
  const { a, b, c } = await threeGateways('slots');
  const client = b.connect('app');
  const [early] = await client.run('cluster slots');
  expect(early).toMatch(/^-NOAUTH/);
  const auth = await a.addUser('shop', { prefix: 'shop:' });
  const replies = await client.run(
    auth,
    'readonly',
    'asking',
    'mset shop:x 1 shop:y 2',
    'readwrite',
  );
  expect(replies).toEqual(Array(5).fill('+OK'));
  expect(await client.run('cluster slots')).toEqual([await ask(a, 'cluster slots')]);
  expect(await c.connect().run('readonly', 'mget shop:x shop:y')).toEqual(['+OK', ['1', '2']]);
});

it('a primary without a quorum sends its clients to the others, which no longer list it', async () => {
  const { cluster, a, b, c } = await threeGateways('loss');
  const client = await a.logIn(await a.addUser('shop'));
  a.intercept = () => new OmnikvError('OMNIKV_NO_QUORUM', 'no quorum');
  await cluster.pass(9_000);
  expect(client.isClosed).toBe(true);
  expect(await ask(a, 'cluster nodes')).toMatch(/^-CLUSTERDOWN /);
  expect(await ask(a, 'cluster info')).toMatch(/^cluster_state:fail/);
  for (const gateway of [b, c]) expect(await hostsAt(gateway)).toEqual(['b', 'c']);

  a.intercept = () => undefined;
  await cluster.pass(2_000);
  expect(await hostsAt(a)).toEqual(['b', expect.any(String), expect.any(String)]);
});

it('a gateway without the mode stays a single server, and is never named to cluster clients', async () => {
  const cluster = new SimulatedCluster('mixed');
  const [plain, other] = [await announced(cluster, 'a', false), await announced(cluster, 'b')];
  expect(await hostsAt(other)).toEqual(['b']);
  const modeOf = async (gateway: SimulatedGateway) => {
    const replies = await gateway.connect().run('info', 'hello', 'config get cluster-enabled');
    return String(replies).match(/(?<=mode[:,]|cluster.enabled[:,])\w+/g);
  };
  expect(await modeOf(plain)).toEqual(['standalone', '0', 'standalone', 'no']);
  expect(await modeOf(other)).toEqual(['cluster', '1', 'cluster', 'yes']);
  expect(await plain.connect().run('cluster slots', 'readonly')).toEqual([
    '-ERR This instance has cluster support disabled',
    expect.stringMatching(/^-ERR unknown command .*--cluster-mode/),
  ]);
});

it('a client of the loopback port is not sent to the addresses for other hosts', async () => {
  const { cluster, b } = await threeGateways('loopback');
  b.gateway.localPort = tcpEndpoint('127.0.0.1', 7000);
  const socket = new TestSocket();
  const peer = { address: '127.0.0.1:5', localAddress: '127.0.0.1:7000', needsPassword: false };
  b.gateway.accept(socket.stream, peer);
  socket.send('cluster nodes\r\n');
  await cluster.pass(100);
  expect(socket.received).toMatch(/^\$\d+\r\n\w{40} 127.0.0.1:7000@7000 myself,master .*\n\r\n$/);
});

it('CLUSTER KEYSLOT gives the slots of Redis, and nothing can change the shard', async () => {
  const client = (await announced(new SimulatedCluster('keyslot'), 'a')).connect();
  const keys = ['123456789', 'foo', 'a{foo}{bar}', '{foo'];
  const [check, foo, tagged, open] = await client.run(
    ...keys.map((key) => `cluster keyslot ${key}`),
  );
  expect([check, foo, tagged]).toEqual([0x31c3, 12_182, 12_182]);
  expect(open).not.toBe(foo);
  expect(await client.run('cluster failover')).toEqual([expect.stringMatching(/does not support/)]);
});
