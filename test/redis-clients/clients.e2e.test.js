/** Unchanged Redis clients and libraries work through the gateway, also while leaders are killed. */

import { startCluster } from '../../dist/esm/testing.js';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { sweep } from '../support/sweep.ts';
import { TempCluster } from '../support/temp-cluster.ts';
import { Clients } from './clients.js';
import { FLOWS } from './flows.js';
import { runInstalled, runOnce } from './run-flows.js';

describe('with the redisUrl of a test cluster', () => {
  let cluster;
  beforeAll(async () => void (cluster = await startCluster({ redis: true })));
  afterAll(() => cluster.close());

  it('FLUSHDB from ioredis with `db: 1` empties that database alone', async () => {
    const clients = new Clients(cluster.redisUrl);
    onTestFinished(() => clients.close());
    const [first, second] = [0, 1].map((db) => clients.ioredis(undefined, { db }));
    await first.set('flushed', 'in 0');
    await second.set('flushed', 'in 1');
    expect(await second.keys('*')).toEqual(['flushed']);
    await second.flushdb();
    expect(await second.dbsize()).toBe(0);
    expect(await first.get('flushed')).toBe('in 0');
    expect(clients.errors).toEqual([]);
  });

  const killCount = sweep({ part: 5, whole: 12 });
  it(
    `each library runs its usual flow, and goes on without an error through ${killCount} kills of the leader`,
    { timeout: 600_000 },
    ({ skip }) => runInstalled(FLOWS, cluster, killCount, skip),
  );
});

describe('with the socket of a directory whose path is too long for a socket', () => {
  const cluster = new TempCluster(`with space/${'long'.repeat(40)}`);
  let url;
  beforeAll(async () => {
    await cluster.ok('init', '--nodes', '1', '--redis');
    url = `unix://${(await cluster.json('start')).redis.socket}`;
  });
  afterAll(() => cluster.dispose());

  const flows = FLOWS.filter(({ knowsUnixUrls }) => knowsUnixUrls);
  it.for(flows)('$name runs its usual flow', (flow, { skip }) =>
    runOnce(flow, new Clients(url), skip),
  );
});
