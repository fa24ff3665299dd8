/** A program that meets a Redis collection among its keys. */

import { expect, it } from 'vitest';

import { batchOf } from '../../runtime/replica/redis-world.js';
import { follow, VirtualCluster, Wire } from './virtual-cluster.js';

/** A cluster in which the key `jobs` holds a list. */
async function opened() {
  const cluster = new VirtualCluster();
  const leader = cluster.world.serving()!;
  leader.register(1);
  await cluster.settle();
  const batch = batchOf(['RPUSH jobs a', 'SET jobs:count 1']);
  leader.request(leader.stateMachine.appliedIdx - 1, 1, { kind: 'redis', batch });
  await cluster.pass(50);
  const wire = new Wire();
  return { cluster, wire, kv: cluster.connect(wire) };
}

it('K11: a rejected write names the type, and the handle continues in a new session', async () => {
  const { cluster, wire, kv } = await opened();
  await expect(cluster.until(kv.put('jobs', 'x'))).rejects.toMatchObject({
    code: 'OMNIKV_INVALID_KEY',
    message: expect.stringContaining('holds a Redis list') as string,
  });
  await cluster.until(kv.delete('jobs'));
  await cluster.until(kv.put('jobs', 'x'));
  expect(await cluster.until(kv.get('jobs'))).toBe('x');
  expect(wire.count('register')).toBe(2);
});

it('a watch of one key treats a collection as a missing key', async () => {
  const { cluster, kv } = await opened();
  const { seen } = follow(kv.watch({ key: 'jobs', isFromState: true }));
  await cluster.pass(50);
  await cluster.until(kv.delete('jobs'));
  await cluster.until(kv.put('jobs', 'x'));
  await cluster.pass(50);
  expect(seen.map(({ type }) => type)).toEqual(['reset', 'synced', 'put']);
});
