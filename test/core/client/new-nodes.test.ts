/** A running program discovers new nodes when the membership changes. */

import { expect, it } from 'vitest';
import { unixEndpoint, type Endpoint } from '../../../src/core/base/endpoint.ts';
import { FakeCluster } from './fake-cluster.ts';

it('a program whose nodes were all replaced continues with their replacements', async () => {
  const cluster = new FakeCluster([1, 2, 3]);
  const nodes = new Map<number, () => Endpoint>([[1, () => unixEndpoint('/nowhere/1')]]);
  const client = cluster.connect({ nodes });
  await cluster.time.until(client.put('a', 1n));
  nodes.delete(1);
  for (const pid of [2, 3]) nodes.set(pid, () => unixEndpoint(`/nowhere/${pid}`));
  cluster.kill(1);
  cluster.lead(3);
  await cluster.time.until(client.put('a', 2n));
  expect(cluster.node(3).received.length).toBeGreaterThan(0);
  client.close();
});

it('the client discovers a leader that it does not know yet', async () => {
  const cluster = new FakeCluster([1, 2]);
  const nodes = new Map<number, () => Endpoint>([[1, () => unixEndpoint('/nowhere/1')]]);
  const client = cluster.connect({ nodes });
  await cluster.time.until(client.put('a', 1n));
  nodes.set(2, () => unixEndpoint('/nowhere/2'));
  cluster.lead(2);
  await cluster.time.pass(300);
  await cluster.time.until(client.put('a', 2n));
  expect(cluster.node(2).received.length).toBeGreaterThan(0);
  client.close();
});

it('a call can name a node that was added a moment ago', async () => {
  const cluster = new FakeCluster([1, 2]);
  const nodes = new Map<number, () => Endpoint>([[1, () => unixEndpoint('/nowhere/1')]]);
  const client = cluster.connect({ nodes });
  nodes.set(2, () => unixEndpoint('/nowhere/2'));
  expect(await cluster.time.until(client.status(2))).toEqual({ pid: 2 });
  client.close();
});

it('a hand-over can name a member that the client does not know yet', async () => {
  const cluster = new FakeCluster([1, 2]);
  const client = cluster.connect({ nodes: new Map([[1, () => unixEndpoint('/nowhere/1')]]) });
  await cluster.time.until(client.send({ kind: 'handOver', to: 2 }));
  expect(cluster.leader).toBe(2);
  client.close();
});
