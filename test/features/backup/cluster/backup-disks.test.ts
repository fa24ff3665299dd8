import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';

import { ClusterLayout } from '../../../../src/core/config/cluster-layout.ts';
import { nodeFileSystem as fileSystem } from '../../../../src/core/base/platform/node/node-file-system.ts';
import {
  readMountPoints,
  storeMountPoint,
} from '../../../../src/features/backup/cluster/backup-disks.ts';
import type { Cluster } from '../../../../src/core/cluster/directory/cluster-handle.ts';
import { MountGuard } from '../../../../src/features/backup/archive/mount-guard.ts';
import { DirectoryStore } from '../../../../src/features/backup/object-store/directory-store.ts';
import type { ObjectStore } from '../../../../src/features/backup/object-store/store.ts';
import { CLUSTER_FEATURES } from '../../../../src/features/cluster.ts';
import { testDirectory } from '../../../support/temporary-directory.ts';

function newLayout(): ClusterLayout {
  const directory = testDirectory();
  const layout = new ClusterLayout({ directory, fileSystem });
  mkdirSync(layout.configDirectory);
  return layout;
}

/** The guard of an archive whose recorded mount point has no disk mounted. */
function guardedMountPoint() {
  const layout = newLayout();
  const place = join(layout.directory, 'mount');
  for (const path of [place, layout.nodeDataDirectory(1)]) mkdirSync(path, { recursive: true });
  storeMountPoint({ layout, features: CLUSTER_FEATURES }, place, place);
  const cluster: Partial<Cluster> = {
    layout,
    features: CLUSTER_FEATURES,
    pids: [1],
    clusterId: 'c',
  };
  return { layout, place, guard: new MountGuard(cluster as Cluster, place) };
}

it('waits for the disk although an archive is under its mount point, until that is accepted', async () => {
  const { layout, place, guard } = guardedMountPoint();
  writeFileSync(join(place, 'old.snapshot'), '');
  await expect(guard.check()).rejects.toThrow('--accept-disk');
  expect(storeMountPoint({ layout, features: CLUSTER_FEATURES }, place, undefined)).toBe(place);
  await expect(guard.check()).resolves.toBeUndefined();
});

it.each<[string, (store: ObjectStore) => Promise<unknown>]>([
  ['put', (store) => store.put('1.log', Buffer.from('entries'))],
  ['list', (store) => store.list()],
  ['scan', (store) => store.scan(() => undefined)],
  ['delete', (store) => store.delete('1.log')],
  ['get', (store) => store.get('1.log')[Symbol.asyncIterator]().next()],
])('reports an outage if the disk disappears between the check and a %s', async (_, call) => {
  const { place, guard } = guardedMountPoint();
  vi.spyOn(guard, 'check').mockResolvedValueOnce();
  await expect(call(guard.protect(new DirectoryStore(place)))).rejects.toThrow('is not mounted');
});

it('keeps the recorded format, and forgets one archive without the others', () => {
  const layout = newLayout();
  storeMountPoint({ layout, features: CLUSTER_FEATURES }, '/mnt/backup/shop', '/mnt/backup');
  storeMountPoint({ layout, features: CLUSTER_FEATURES }, '/media/usb', '/media/usb');
  expect(storeMountPoint({ layout, features: CLUSTER_FEATURES }, '/media/usb', undefined)).toBe(
    '/media/usb',
  );
  const fixture = new URL('../../../fixtures/backup.disks', import.meta.url);
  expect(readFileSync(layout.backupDisksFile)).toEqual(readFileSync(fixture));
  expect([...readMountPoints(layout)]).toEqual([['/mnt/backup/shop', '/mnt/backup']]);
});
