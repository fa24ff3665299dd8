/** Every setting that the cluster stores has its effect on a node that read it from a snapshot. */

import { describe, expect, it } from 'vitest';

import { STORED_SETTINGS } from '../../../../src/features/redis/engine/model/stored-settings.ts';
import { SimulatedCluster } from './simulated-gateway.ts';

const PAGE = 'x'.repeat(900);
const VALUES = {
  'maxmemory-policy': 'allkeys-lru',
  'notify-keyspace-events': 'xeE',
  'slowlog-log-slower-than': '0',
  'slowlog-max-len': '2',
};

/** Stores the settings, a quota and a user, and writes until no node has them in its log. */
async function compactedCluster() {
  const snapshots = { pointBytes: 2_048, keptBytes: 256 };
  const cluster = new SimulatedCluster('settings', { snapshots, segmentBytes: 8_192 });
  const gateway = cluster.startGateway();
  const client = gateway.connect();
  await client.run(['CONFIG', 'SET', ...Object.entries(VALUES).flat()]);
  await cluster.until(gateway.client.send({ kind: 'setQuota', quotaBytes: 2_500 }));
  const auth = await gateway.addUser('app', { prefix: 'app:' });
  const statuses = () =>
    cluster.world.pids.map((pid) => cluster.world.node(pid).consensus.status());
  const storedIdx = Math.max(...statuses().map(({ decidedIdx }) => decidedIdx));
  while (statuses().some(({ compactedIdx }) => compactedIdx < storedIdx)) {
    await client.run(`SET filler ${PAGE}`, 'DEL filler');
    await cluster.pass(100);
  }
  return { cluster, auth };
}

async function restartAll(cluster: SimulatedCluster): Promise<void> {
  for (const pid of cluster.world.pids) cluster.world.kill(pid);
  for (const pid of cluster.world.pids) cluster.world.start(pid);
  await cluster.pass(3_000);
}

async function replaceAll(cluster: SimulatedCluster): Promise<void> {
  const { world } = cluster;
  const pid = world.join();
  world.start(pid);
  await cluster.pass(3_000);
  world.reconfigure(cluster.leader!, { ends: 1, members: [pid], flexibleQuorum: undefined });
  await cluster.pass(3_000);
  expect(cluster.leader).toBe(pid);
}

describe('the stored settings', () => {
  it.each([
    ['after a restart from a snapshot', restartAll],
    ['on a new member', replaceAll],
  ])('have their effects %s', async (_, loadSnapshot) => {
    const { cluster, auth } = await compactedCluster();
    await loadSnapshot(cluster);
    const gateway = cluster.startGateway();
    const [client, subscriber] = [gateway.connect(), gateway.connect()];
    const names = Object.values(STORED_SETTINGS).map(({ name }) => name);
    const stored = await client.run(...names.map((name) => `CONFIG GET ${name}`));
    expect(Object.fromEntries(stored as [string, string][])).toEqual(VALUES);

    await subscriber.run('PSUBSCRIBE __keyevent@0__:*');
    await client.run('SET brief 1 PX 10');
    await cluster.pass(500);
    for (const key of ['a', 'b', 'c'])
      expect(await client.run(`SET ${key} ${PAGE}`)).toEqual(['+OK']);
    await cluster.pass(100);
    expect(subscriber.messages.map((items) => items.slice(-2))).toEqual([
      ['__keyevent@0__:expired', 'brief'],
      ['__keyevent@0__:evicted', 'a'],
    ]);
    expect(await client.run('SLOWLOG LEN')).toEqual([2]);
    const user = await gateway.logIn(auth);
    expect(await user.run('GET b')).toEqual([expect.stringMatching(/^-NOPERM /)]);
  });
});
