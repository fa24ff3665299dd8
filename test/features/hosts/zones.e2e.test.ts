/** Zones on one machine, as a user rehearses the loss of a data centre. */

import { readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';

import { startCluster } from '../../../src/lab/testing/index.ts';
import type { ZoneOverview } from '../../../src/core/admin/status/zone-overview.ts';
import { TempCluster } from '../../support/temp-cluster.ts';
import { until } from '../../support/until.ts';

function newCluster(): TempCluster {
  const cluster = new TempCluster();
  onTestFinished(() => cluster.dispose());
  return cluster;
}

async function untilZonesSay(cluster: TempCluster, summary: RegExp): Promise<void> {
  let last: string | undefined;
  await until(
    async () => {
      last = ((await cluster.json('status')).zones as ZoneOverview | null)?.summary;
      return summary.test(last ?? '');
    },
    () => `${summary}, not ${last}`,
  );
}

describe('a cluster with zones', () => {
  it('remembers a zone that is down, also through a restart of all other nodes', async () => {
    const cluster = newCluster();
    await cluster.ok('init', '--zone', 'eu-1a,eu-1b,eu-1c');
    await cluster.ok('start');
    await untilZonesSay(cluster, /^the loss of any one zone would cost nothing$/);
    await cluster.ok('crash', 'zone:eu-1c');
    // The file of a node on another host could not be read either.
    const path = cluster.path('config', 'node3.toml');
    writeFileSync(path, readFileSync(path, 'utf8').replace(/^zone = .*$/m, ''));
    await cluster.ok('restart', '1', '2');
    await untilZonesSay(
      cluster,
      /^zone eu-1c is down or cut off; .* eu-1a or eu-1b would leave no/,
    );
    const metrics = await cluster.ok('metrics', '1');
    expect(metrics).toContain('\nomnikv_zone_info{zone="eu-1a"} 1\n');
    expect(metrics).toContain('\nomnikv_zone_loss_cost{lost_zone="eu-1b"} 1\n');
    await cluster.ok('recover', 'zone:eu-1c');
    await untilZonesSay(cluster, /^no zone is known for node 3/);
  });

  it('keeps a leader that was moved by hand, and the zone of a replaced node', async () => {
    const cluster = newCluster();
    await cluster.ok('init', '--zone', 'a,a,b', '--leader-zone', 'a');
    await cluster.ok('start');
    expect((await cluster.statusOnce(0)).summary).toContain('zone a can lose acknowledged writes');
    await until(async () => {
      await cluster.run(['leader', 'move', 'zone:b']);
      return (await cluster.run(['status'])).stderr.includes('the leader was chosen by hand');
    }, 'a leader that was chosen by hand');
    await cluster.ok('member', 'replace', '2');
    const text = readFileSync(cluster.path('config', 'node4.toml'), 'utf8');
    expect(text.match(/^(zone|leader_priority) = .*$/gm)).toEqual([
      'leader_priority = 100',
      'zone = "a"',
    ]);
    expect((await cluster.json('crash', 'zone:c')).error?.message).toContain('the zones are a, b');
  });

  it.each([
    [['--zone', 'two words'], '--zone is "two words"'],
    [['--zone', 'a,b,c', '--nodes', '2'], '--zone has 3 entries'],
    [['--zone', 'a,,c'], '--zone has an empty entry'],
    [['--leader-zone', 'a'], '--leader-zone needs the zone of the node'],
    [['--zone', 'a,b,c', '--leader-zone', 'd'], '--leader-zone d is not one of'],
  ])('is not created by init %j', async (flags, message) => {
    const cluster = newCluster();
    expect((await cluster.json('init', ...flags)).error?.message).toContain(message);
    await cluster.ok('init');
  });
});

describe('a test cluster with zones', () => {
  it('keeps serving while a zone is cut off or has crashed', async () => {
    await using cluster = await startCluster({ zones: ['a-1', 'b', 'c'], leaderZone: 'a-1' });
    const kv = await cluster.connect();
    await cluster.cut('zone:a-1-others');
    await kv.put('cut', 'written');
    await cluster.heal();
    await cluster.crash('zone:b');
    await kv.put('crashed', 'written');
    await expect(cluster.verify()).rejects.toThrow(/2/);
    await cluster.recover('zone:b');
    await cluster.verify();
  });

  it('rejects zones that do not match its nodes', async () => {
    await expect(startCluster({ nodes: 3, zones: ['a'] })).rejects.toThrow(/each of the 3 nodes/);
    await expect(startCluster({ zones: ['a'], leaderZone: 'b' })).rejects.toThrow(/one of zones/);
  });
});
