/** The archiver compares the disks, because a node or `status` could hang on the archive's mount. */

import { statSync } from 'node:fs';

import { isRemote } from '../../../core/cluster/directory/find-cluster.ts';
import type { ClusterLocation } from '../../../core/cluster/directory/cluster-handle.ts';
import { isBucketUrl } from '../object-store/index.ts';

/** Compares file systems. Returns undefined for a bucket, or if this process sees no node's data. */
export function isOnNodesDisk(cluster: ClusterLocation, location: string): boolean | undefined {
  if (isBucketUrl(location) || isRemote(cluster)) return undefined;
  try {
    const { dev } = statSync(location);
    const data = cluster.pids.flatMap(
      (pid) => statSync(cluster.layout.nodeDataDirectory(pid), { throwIfNoEntry: false }) ?? [],
    );
    return data.length === 0 ? undefined : data.some((each) => each.dev === dev);
  } catch {
    return undefined;
  }
}
