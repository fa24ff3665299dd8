/** Clusters on unusual file systems: shared folders and network disks. */

import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { beforeEach, expect, it } from 'vitest';

import { systemKind } from '../../../src/core/base/platform/system.ts';
import { envelopeOf } from '../../support/cli.ts';
import { testCluster, type TempCluster } from '../../support/temp-cluster.ts';

let cluster: TempCluster;

beforeEach(async () => {
  cluster = testCluster();
  await cluster.ok('init', '--nodes', '1');
});

function loading(name: string): string {
  return `--require ${fileURLToPath(new URL(`../../support/${name}`, import.meta.url))}`;
}

it('a node runs on a disk without permissions, and status says who may write (D1)', async () => {
  const options = loading('no-permissions.cjs');
  const environment = { OMNIKV_NODE_OPTIONS: options, NODE_OPTIONS: options };
  expect((await cluster.run(['start'], { environment })).status).toBe(0);
  const { status, stderr } = await cluster.run(['status'], { environment });
  expect(status).toBe(0);
  expect(stderr).toContain('node 1: the disk keeps no permissions');
  await cluster.ok('put', 'key', '5');
});

// Other systems use different file system type numbers, so detection works only on Linux.
it.runIf(systemKind() === 'linux')(
  'a network disk is rejected until the configuration declares exclusive access (D37)',
  async () => {
    const environment = { OMNIKV_NODE_OPTIONS: loading('network-disk.cjs') };
    const refused = envelopeOf(await cluster.run(['start', '--json'], { environment }));
    expect(refused.error).toMatchObject({ code: 'OMNIKV_NETWORK_DISK', exit: 78 });
    expect(refused.error?.message).toMatch(/data\/node1 is on a network disk \(NFS\)/);
    expect(refused.error?.suggestions.join()).toContain('allow_network_disk = true');
    const path = cluster.path('config', 'node1.toml');
    const text = readFileSync(path, 'utf8');
    writeFileSync(path, text.replace('# allow_network_disk = false', 'allow_network_disk = true'));
    expect((await cluster.run(['start'], { environment })).status).toBe(0);
    await cluster.ok('put', 'key', '5');
  },
);
