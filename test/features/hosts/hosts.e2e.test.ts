/** Three hosts in network namespaces, under load, through partitions and the loss of a host. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { HostCluster, HostLoad } from '../../support/host-cluster.ts';
import { lacksHosts } from '../../support/hosts.ts';

const ONLY_SEED = 'omnikv://db1?credentials=tls/client.pem';

describe.skipIf(lacksHosts())('a cluster on three hosts', () => {
  let cluster: HostCluster;
  /** One load has no node on its host, and one runs beside node 3. */
  let remote: HostLoad;
  let local: HostLoad;

  beforeAll(async () => {
    cluster = await HostCluster.create(3);
    remote = new HostLoad(cluster.app, ONLY_SEED);
    local = new HostLoad(cluster.db(3));
    await Promise.all([remote.progress(), local.progress()]);
  }, 300_000);
  afterAll(async () => await (cluster as HostCluster | undefined)?.hosts.close());

  it.each(['quorum-loss', 'chained'] as const)('keeps serving in the %s scenario', async (name) => {
    await cluster.partition(name, remote);
    // The client reaches every host, so the status shows only the cut between two nodes.
    const { nodes } = await cluster.statusOnce(({ health }) => health === 'degraded');
    expect(nodes.map(({ state }) => state)).toEqual(['running', 'running', 'running']);
    await Promise.all([remote.progress(), local.progress()]);
    cluster.hosts.heal();
  });

  it('elects another leader in the constrained scenario', async () => {
    const roles = await cluster.partition('constrained', remote);
    const { health } = await cluster.statusOnce(
      ({ leader }) => leader !== null && leader !== roles.leader,
    );
    expect(health).toBe('degraded');
    await remote.progress();
    cluster.hosts.heal();
  });

  it('serves a client that cannot reach the leader, and does not report that there is none', async () => {
    const { leader } = await cluster.healthy();
    cluster.hosts.cut('app', `db${leader}`);
    const status = await cluster.statusOnce((now) => now.leader !== null);
    expect(status.health).toBe('degraded');
    expect(status.summary).toContain(`node ${leader} does not answer`);
    await remote.progress();
    cluster.hosts.heal();
  });

  it('replaces a host that is destroyed with its disk, although it was the only seed', async () => {
    await cluster.healthy();
    await cluster.app.ok('leader', 'move', '1');
    await cluster.hosts.destroy('db1');
    await Promise.all([remote.progress(), local.progress()]);
    const { summary } = await cluster.statusOnce(({ leader }) => leader !== null, cluster.db(2));
    expect(summary).toContain('node 1 is unreachable');
    await cluster.addNode(4, cluster.db(2), '--replace', '1');
    expect((await cluster.healthy()).members).toEqual([2, 3, 4]);
    await cluster.db(4).ok('leader', 'move', '4');
    await Promise.all([remote.progress(), local.progress()]);
  });

  it('has linearizable histories and equal states, and has lost no acknowledged write', async () => {
    await Promise.all([remote.expectCorrect(), local.expectCorrect()]);
    expect(await cluster.db(4).ok('verify')).toMatch(/^3 nodes have applied/);
  });
});
