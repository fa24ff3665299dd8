/** A gateway limits its reads while clients leave before their answers, and only then (G98). */

import { expect, it } from 'vitest';

import { HostLink } from '../../../../src/lab/simulator/network/host-link.ts';
import { SimulatedCluster, type TestConnection } from './simulated-gateway.ts';

const VALUE = 'x'.repeat(20_000);
/** The link carries 50 values a second. */
const LINK = { bytesPerSecond: 1_000_000, roundTripMs: 50 };
const STEP_MS = 100;

async function setUp() {
  const snapshots = { pointBytes: 64 << 20, keptBytes: 64 << 20 };
  const cluster = new SimulatedCluster('overload', { nodeCount: 1, snapshots });
  const link = new HostLink(cluster.world.queue, LINK);
  cluster.world.clientNetwork.hosts.ofClients.set(1, link);
  const gateway = cluster.startGateway();
  await gateway.connect().run(['SET', 'big', VALUE], 'SET small v');
  const waiting: TestConnection[][] = [];
  /** Offers three times what the link carries. The readers leave after a second. */
  const overload = async (durationMs: number): Promise<void> => {
    for (let passedMs = 0; passedMs < durationMs; passedMs += STEP_MS) {
      waiting.push(Array.from({ length: 15 }, () => gateway.connect()));
      for (const reader of waiting.at(-1)!) void reader.send('GET big');
      if (waiting.length > 10) for (const reader of waiting.shift()!) reader.end();
      await cluster.pass(STEP_MS);
    }
  };
  return { cluster, link, gateway, overload };
}

it('the replies for clients that have left end with the overload', async () => {
  const { cluster, gateway, overload } = await setUp();
  await overload(8_000);
  expect(await cluster.until(gateway.connect().send('GET small'), 600)).toEqual(['v']);
});

it("one user's overload leaves another user hundreds of small reads a second", async () => {
  const { gateway, overload } = await setUp();
  const auth = await gateway.addUser('shop');
  const readers: TestConnection[] = [];
  for (let i = 0; i < 100; i++) readers.push(await gateway.logIn(auth));
  await overload(6_000);
  const counts = readers.map(() => 0);
  const readOn = (at: number): void =>
    void readers[at]!.send('GET small').then(() => {
      counts[at]!++;
      readOn(at);
    });
  for (const at of readers.keys()) readOn(at);
  await overload(3_000);
  expect(Math.min(...counts)).toBeGreaterThanOrEqual(6);
});

it('patient clients, and those that end their input at once, get every answer in order', async () => {
  const { cluster, gateway, overload } = await setUp();
  await overload(5_000);
  const answers = Array.from({ length: 20 }, (_, at) => {
    const client = gateway.connect();
    const replies = client.send('GET big', 'GET small');
    if (at % 2 === 0) client.end();
    return replies;
  });
  await overload(2_000);
  for (const replies of await cluster.until(Promise.all(answers)))
    expect(replies).toEqual([VALUE, 'v']);
});

it('a write is not held back, and is not dropped with the read before it', async () => {
  const { cluster, gateway, overload } = await setUp();
  // The write of a client that has given up is dropped if it must first wait for a new session (G6).
  const add = () => gateway.client.send({ kind: 'increment', key: 'sessions', by: 1n });
  await cluster.until(Promise.all(Array.from({ length: 30 }, add)));
  await overload(5_000);
  const leavers = Array.from({ length: 30 }, () => gateway.connect());
  for (const leaver of leavers) void leaver.send('GET big');
  await overload(STEP_MS);
  for (const leaver of leavers) void leaver.send('INCR count');
  let reply: unknown;
  void gateway
    .connect()
    .send('SET other v')
    .then((replies) => (reply = replies));
  await overload(1_000);
  expect(reply).toEqual(['+OK']);
  for (const leaver of leavers) leaver.end();
  await overload(2_000);
  await cluster.pass(10_000);
  expect(await gateway.connect().run('GET count')).toEqual(['30']);
});

it('without departures, slow reads all leave at once and are answered in their order', async () => {
  const { cluster, gateway } = await setUp();
  const order: number[] = [];
  const reads: Promise<unknown>[] = [];
  for (let at = 0; at < 150; at++) {
    reads.push(
      gateway
        .connect()
        .send('GET big')
        .then(() => order.push(at)),
    );
    if (at % 10 === 9) await cluster.pass(STEP_MS / 2);
  }
  expect(gateway.requests.filter(({ kind }) => kind === 'redisRead')).toHaveLength(15);
  await cluster.until(Promise.all(reads));
  expect(order).toEqual([...reads.keys()]);
});
