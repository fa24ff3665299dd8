import { expect, it } from 'vitest';

import { SimulatedCluster } from './simulated-gateway.ts';

it('the expiry of a field is one event, aborts an EXEC, and invalidates a cache', async () => {
  const cluster = new SimulatedCluster('fields');
  const gateway = cluster.startGateway();
  const [writer, subscriber, cache] = [gateway.connect(), gateway.connect(), gateway.connect()];
  await writer.run('CONFIG SET notify-keyspace-events KA');
  await subscriber.run('HELLO 3', 'SUBSCRIBE __keyspace@0__:h');
  await writer.run('HSETEX h EX 1 FIELDS 2 a 1 b 2', 'HSETEX h EX 2 FIELDS 1 c 3', 'WATCH h');
  await cache.run('HELLO 3', 'CLIENT TRACKING ON NOLOOP', 'HLEN h');
  await cluster.pass(1_300);
  expect(cache.messages).toEqual([['invalidate', ['h']]]);
  expect((await writer.run('MULTI', 'HSET h d 4', 'EXEC')).at(-1)).toBe('*-1');
  await cluster.pass(1_000);
  const events = subscriber.messages.filter(([kind]) => kind === 'message').map((each) => each[2]);
  expect(events).toEqual(['hset', 'hexpire', 'hset', 'hexpire', 'hexpired', 'hexpired', 'del']);
});
