import { describe, expect, it } from 'vitest';

import { SimulatedCluster } from './simulated-gateway.ts';

const PAGE = 'x'.repeat(900);

describe('maxmemory-policy', () => {
  it('applies at every gateway, survives a restart, and shows its evictions in INFO and events', async () => {
    const cluster = new SimulatedCluster('eviction');
    const gateway = cluster.startGateway();
    const [admin, client] = [gateway.connect(), cluster.startGateway().connect()];
    expect(
      await admin.run('CONFIG SET maxmemory-policy ALLKEYS-LRU notify-keyspace-events Egxe'),
    ).toEqual(['+OK']);
    await cluster.until(gateway.client.send({ kind: 'setQuota', quotaBytes: 2_500 }));
    for (const pid of cluster.world.pids) cluster.world.kill(pid);
    for (const pid of cluster.world.pids) cluster.world.start(pid);
    await cluster.pass(3_000);
    await admin.run('PSUBSCRIBE __keyevent@0__:*');
    await client.run(`SET a ${PAGE}`, `SET b ${PAGE}`);
    await client.run('TOUCH a', 'EXISTS b');
    expect(await client.run('SELECT 3', `SET c ${PAGE}`)).toEqual(['+OK', '+OK']);
    await cluster.pass(100);
    expect(admin.messages.map((items) => items.slice(-2))).toEqual([
      ['__keyevent@0__:evicted', 'b'],
    ]);
    expect(await client.run('CONFIG GET maxmemory-policy', 'INFO memory', 'INFO stats')).toEqual([
      ['maxmemory-policy', 'allkeys-lru'],
      expect.stringContaining('maxmemory_policy:allkeys-lru\r\n'),
      expect.stringContaining('evicted_keys:1\r\n'),
    ]);
  });

  it('keeps the quota and rejects no write while the rounds of several gateways overlap (G57)', async () => {
    const cluster = new SimulatedCluster('overlap', { segmentBytes: 4 << 20 });
    const gateways = [1, 2, 3].map(() => cluster.startGateway());
    const quotaBytes = 1_300_000;
    const eviction = { policy: 'allkeys-lru', db: undefined, keepsQuota: false } as const;
    await cluster.until(gateways[0]!.client.send({ kind: 'setQuota', quotaBytes, eviction }));
    const writers = gateways.map(async (gateway, id) => {
      const client = gateway.connect();
      for (let at = 0; at < 20; at++) {
        if (id === 0 && at === 16) cluster.world.kill(cluster.leader!);
        expect(await client.send(`SET ${id}:${at} ${PAGE.repeat(30 + at)}`)).toEqual(['+OK']);
      }
    });
    await cluster.until(Promise.all(writers));
    const [info] = await gateways[0]!.connect().run('INFO memory');
    const usedBytes = Number(/used_memory:(\d+)/.exec(info as string)![1]);
    expect(usedBytes).toBeLessThanOrEqual(quotaBytes);
    expect(usedBytes).toBeGreaterThan(quotaBytes - 50 * PAGE.length);
  });

  it('cannot be set by a user', async () => {
    const gateway = new SimulatedCluster('user').startGateway();
    const user = await gateway.logIn(await gateway.addUser('app'));
    expect(
      await user.run('CONFIG SET maxmemory-policy allkeys-lru', 'CONFIG GET maxmemory-policy'),
    ).toEqual([expect.stringMatching(/^-NOPERM /), ['maxmemory-policy', 'noeviction']]);
  });

  it("shows the policy of the connection's database, also without a leader", async () => {
    const cluster = new SimulatedCluster('one database');
    const gateway = cluster.startGateway();
    const client = gateway.connect();
    const eviction = { policy: 'volatile-ttl', db: 1, keepsQuota: true } as const;
    await cluster.until(gateway.client.send({ kind: 'setQuota', quotaBytes: undefined, eviction }));
    expect(await client.run('INFO memory', 'SELECT 1', 'INFO memory')).toEqual([
      expect.stringContaining('maxmemory_policy:noeviction'),
      '+OK',
      expect.stringContaining('maxmemory_policy:volatile-ttl'),
    ]);
    for (const pid of cluster.world.pids) cluster.world.kill(pid);
    expect(
      await client.run('CONFIG GET maxmemory-policy', 'CONFIG SET maxmemory-policy allkeys-lfu'),
    ).toEqual([
      ['maxmemory-policy', 'volatile-ttl'],
      expect.stringMatching(/^-ERR .* must be one of the following: noeviction, allkeys-lru, /),
    ]);
  });
});
