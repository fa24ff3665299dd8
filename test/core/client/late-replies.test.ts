/** A result that reaches the client settles its call, however late it is (C4). */

import { expect, it } from 'vitest';

import { FakeCluster } from './fake-cluster.ts';
import { CountingRandom } from './virtual-time.ts';

/** The node executes the next request, and is then frozen for this long. It accepts no new connection. */
async function frozenAfterNextRequest(afterMs: number) {
  const cluster = new FakeCluster([1]);
  const client = cluster.connect();
  await cluster.time.until(client.put('order', 1n));
  const node = cluster.node(1);
  node.script = () => {
    node.state = 'deaf';
    return { kind: 'executeAndAnswerLate', afterMs };
  };
  return { cluster, client };
}

it('a write succeeds by the reply on a connection that the client had given up', async () => {
  const { cluster, client } = await frozenAfterNextRequest(3_000);
  await expect(cluster.time.until(client.put('order', 2n))).resolves.toBeDefined();
  expect(cluster.node(1).connectCount).toBeGreaterThan(1);
  await cluster.time.pass(100);
  expect(cluster.openCount(1)).toBe(0);
});

it('a write whose reply misses the deadline is unknown, and leaves no connection open', async () => {
  const { cluster, client } = await frozenAfterNextRequest(8_000);
  await expect(cluster.time.until(client.put('order', 2n))).rejects.toMatchObject({
    code: 'OMNIKV_UNKNOWN_OUTCOME',
  });
  await cluster.time.pass(100);
  expect(cluster.openCount(1)).toBe(0);
});

it('a late reply settles a write once, while its retry is in flight', async () => {
  const { cluster, client } = await frozenAfterNextRequest(2_000);
  const put = client.put('order', 2n);
  await cluster.time.pass(100);
  Object.assign(cluster.node(1), {
    state: 'up',
    script: () => ({ kind: 'beSilent' }),
  });
  await cluster.time.pass(1_500);
  cluster.node(1).script = () => ({ kind: 'executeAndAnswerLate', afterMs: 450 });
  await cluster.time.until(put);
  cluster.node(1).script = () => ({ kind: 'serve' });
  await cluster.time.until(client.put('order', 3n));
  await cluster.time.pass(1_000);
  expect(await cluster.time.until(client.get('order'))).toMatchObject({ value: { value: 3n } });
});

/** The program is blocked past all deadlines while the node serves the request after `block()`. */
function blockable() {
  const cluster = new FakeCluster([1]);
  const { time } = cluster;
  let blockedMs = 0;
  const clock = { nowMs: () => time.nowMs() + blockedMs };
  const ports = { clock, scheduler: time, random: new CountingRandom() };
  const node = cluster.node(1);
  const block = (): void => {
    node.received.length = 0;
    node.script = (_request, count) => {
      if (count > 1) return { kind: 'executeAndAnswerLate', afterMs: 50 };
      blockedMs += 7_000;
      return { kind: 'serve' };
    };
  };
  return { time, node, block, client: cluster.connect({ ports, maxSessions: 1 }) };
}

it('a write whose session is registered after its deadline fails without being sent', async () => {
  const { time, node, block, client } = blockable();
  await time.until(client.get('order'));
  await time.pass(100);
  block();
  await expect(time.until(client.put('order', 1n))).rejects.toMatchObject({
    code: 'OMNIKV_TIMEOUT',
  });
  expect(node.received).toMatchObject([{ command: { kind: 'register' } }]);
});

it('a write that gets a free session after its deadline fails without being sent', async () => {
  const { time, node, block, client } = blockable();
  await time.until(client.put('order', 1n));
  await time.pass(100);
  block();
  const puts = Promise.allSettled([client.put('order', 2n), client.put('order', 3n)]);
  expect(await time.until(puts)).toMatchObject([
    { status: 'fulfilled' },
    { status: 'rejected', reason: { code: 'OMNIKV_TIMEOUT' } },
  ]);
  expect(node.received).toHaveLength(1);
});
