import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { ClusterLayout } from '../../../src/core/io/config/cluster-layout.js';
import { nodeFileSystem as fileSystem } from '../../../src/core/io/platform/node/node-file-system.js';
import {
  readMountPoints,
  storeMountPoint,
} from '../../../src/core/management/cluster/directory/backup-disks.js';
import type { Cluster } from '../../../src/core/management/cluster/directory/find-cluster.js';
import { MountGuard } from '../../../src/core/tools/archive/mount-guard.js';

function newLayout(): ClusterLayout {
  const directory = mkdtempSync(join(tmpdir(), 'omnikv-disks-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const layout = new ClusterLayout({ directory, fileSystem });
  mkdirSync(layout.configDirectory);
  return layout;
}

it('waits for the disk although an archive is under its mount point, until that is accepted', async () => {
  const layout = newLayout();
  const place = join(layout.directory, 'mount');
  for (const path of [place, layout.nodeDataDirectory(1)]) mkdirSync(path, { recursive: true });
  writeFileSync(join(place, 'old.snapshot'), '');
  storeMountPoint(layout, place, place);
  const cluster: Partial<Cluster> = { layout, pids: [1], clusterId: 'c' };
  const guard = new MountGuard(cluster as Cluster, place);
  await expect(guard.check()).rejects.toThrow('--accept-disk');
  expect(storeMountPoint(layout, place, undefined)).toBe(place);
  await expect(guard.check()).resolves.toBeUndefined();
});

it('keeps the recorded format, and forgets one archive without the others', () => {
  const layout = newLayout();
  storeMountPoint(layout, '/mnt/backup/shop', '/mnt/backup');
  storeMountPoint(layout, '/media/usb', '/media/usb');
  expect(storeMountPoint(layout, '/media/usb', undefined)).toBe('/media/usb');
  const fixture = new URL('../../fixtures/backup.disks', import.meta.url);
  expect(readFileSync(layout.backupDisksFile)).toEqual(readFileSync(fixture));
  expect([...readMountPoints(layout)]).toEqual([['/mnt/backup/shop', '/mnt/backup']]);
});
