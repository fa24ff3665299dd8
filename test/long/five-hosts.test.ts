/** With five nodes, two of the paper's partitions leave only one node that can lead. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { HostCluster, HostLoad } from '../support/host-cluster.ts';
import { lacksHosts } from '../support/hosts.ts';

describe.skipIf(lacksHosts())('a cluster on five hosts', () => {
  let cluster: HostCluster;
  let load: HostLoad;

  beforeAll(async () => {
    cluster = await HostCluster.create(5);
    load = new HostLoad(cluster.app);
  }, 300_000);
  afterAll(async () => await (cluster as HostCluster | undefined)?.hosts.close());

  it.each(['quorum-loss', 'constrained'] as const)('lets the hub lead in %s', async (name) => {
    const { hub } = await cluster.partition(name, load);
    const { health } = await cluster.statusOnce(({ leader }) => leader === hub);
    expect(health).toBe('degraded');
    await load.progress();
    cluster.hosts.heal();
  });

  it('keeps serving in the chained scenario', async () => {
    await cluster.partition('chained', load);
    const { summary } = await cluster.statusOnce((status) => status.summary.includes('through'));
    expect(summary).toContain('does not hear the leader and serves its clients through');
    await load.progress();
    cluster.hosts.heal();
  });

  it('has a linearizable history and equal states, and has lost no acknowledged write', async () => {
    await cluster.healthy();
    await load.expectCorrect();
    expect(await cluster.app.ok('verify')).toMatch(/^5 nodes have applied/);
  });
});
