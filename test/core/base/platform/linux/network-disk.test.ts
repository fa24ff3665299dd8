/** Network disks are recognised by their file system type. */

import { describe, expect, it } from 'vitest';

import { networkDiskOf } from '../../../../../src/core/base/platform/linux/network-disk.ts';

describe('a network disk', () => {
  it.each([
    [0x6969, 'NFS'],
    [0xff534d42, 'SMB'],
    [0xff534d42 | 0, 'SMB'],
    [0xfe534d42, 'SMB'],
    // ext4, tmpfs, FUSE.
    [0xef53, undefined],
    [0x01021994, undefined],
    [0x65735546, undefined],
  ])('%i is %s', (type, name) => {
    expect(networkDiskOf('/data', () => type)).toBe(name);
  });

  it('is not reported for the local disk, or for a missing path', () => {
    expect(networkDiskOf('/')).toBeUndefined();
    expect(networkDiskOf('/no/such/path')).toBeUndefined();
  });
});
