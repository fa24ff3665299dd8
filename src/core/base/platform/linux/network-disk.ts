/** Detects network file systems by the type numbers that statfs(2) reports on Linux. */

import { statfsSync } from 'node:fs';

const NETWORK_DISKS: ReadonlyMap<number, string> = new Map([
  [0x6969, 'NFS'],
  [0xff534d42, 'SMB'],
  [0xfe534d42, 'SMB'],
]);

/**
 * Returns the name of the network file system, or undefined for any other. A missing path also
 * gives undefined, and is reported later when it is opened.
 */
export function networkDiskOf(
  path: string,
  readType: (path: string) => number = (of) => statfsSync(of).type,
): string | undefined {
  try {
    // Some kernels give the type as a negative number.
    return NETWORK_DISKS.get(readType(path) >>> 0);
  } catch {
    return undefined;
  }
}
