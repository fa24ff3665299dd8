import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { ClusterLayout } from '../../../src/core/io/config/cluster-layout.js';
import { nodeFileSystem as fileSystem } from '../../../src/core/io/platform/node/node-file-system.js';
import {
  readMountPoints,
  storeMountPoint,
} from '../../../src/core/management/cluster/directory/backup-disks.js';

it('keeps the recorded format, and forgets one archive without the others', () => {
  const directory = mkdtempSync(join(tmpdir(), 'omnikv-disks-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const layout = new ClusterLayout({ directory, fileSystem });
  mkdirSync(layout.configDirectory);
  storeMountPoint(layout, '/mnt/backup/shop', '/mnt/backup');
  storeMountPoint(layout, '/media/usb', '/media/usb');
  expect(storeMountPoint(layout, '/media/usb', undefined)).toBe('/media/usb');
  const fixture = new URL('../../fixtures/backup.disks', import.meta.url);
  expect(readFileSync(layout.backupDisksFile)).toEqual(readFileSync(fixture));
  expect([...readMountPoints(layout)]).toEqual([['/mnt/backup/shop', '/mnt/backup']]);
});
