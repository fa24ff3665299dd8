/** Unchanged Redis clients and libraries work through the gateway, also while leaders are killed. */

import { startCluster } from '../../dist/esm/testing.js';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { sweep } from '../support/sweep.js';
import { TempCluster } from '../support/temp-cluster.js';
import { Clients, FLOWS } from './flows.js';

let keyCount = 0;
const newKey = () => `key${++keyCount}`;

async function runOnce({ open, lacks }, url, skip) {
  if (lacks) skip(`${lacks} is not installed`);
  const clients = new Clients(url);
  try {
    const round = await open(clients);
    await round(newKey());
    expect(clients.errors).toEqual([]);
  } finally {
    await clients.close();
  }
}

describe('with the redisUrl of a test cluster', () => {
  let cluster;
  beforeAll(async () => void (cluster = await startCluster({ redis: true })));
  afterAll(() => cluster.close());

  it.for(FLOWS)('$name runs its usual flow', (flow, { skip }) =>
    runOnce(flow, cluster.redisUrl, skip),
  );

  const killCount = sweep({ part: 5, whole: 30 });
  it(
    `all flows go on without an error while the leader is killed ${killCount} times`,
    { timeout: 600_000 },
    async () => {
      const clients = new Clients(cluster.redisUrl);
      try {
        const flows = FLOWS.filter(({ lacks }) => !lacks);
        const rounds = await Promise.all(flows.map(({ open }) => open(clients)));
        for (let kills = 0; kills < killCount; kills++) {
          await cluster.waitFor('leader');
          // Every flow is in the middle of a round when the leader dies, and runs one more afterwards.
          let isKilled = false;
          const loops = rounds.map(async (round) => {
            while (!isKilled) await round(newKey());
            await round(newKey());
          });
          await Promise.all([...loops, cluster.crash('leader').finally(() => (isKilled = true))]);
          await cluster.recover();
        }
      } finally {
        await clients.close();
      }
      expect(clients.errors).toEqual([]);
      await cluster.verify();
    },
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
  it.for(flows)('$name runs its usual flow', (flow, { skip }) => runOnce(flow, url, skip));
});
