/** Tells from a directory's own files whether it writes the archive of its settings. Nothing here touches that archive (Y64). */

import { hostname } from 'node:os';
import { isAbsolute, join } from 'node:path';

import type { BackupConfig } from './backup-config.ts';
import { BACKUPS_FILE, readBackupsFile, type StoredArchive } from './backups-file.ts';
import { isForeignArchive } from '../../../core/cluster/directory/cluster-identity.ts';
import type { Cluster } from '../../../core/cluster/directory/cluster-handle.ts';

/**
 * `unused` means that no archiver has reported the configured archive to this cluster. A `member` is one
 * of several hosts of a stopped cluster, any of which may have written the archive.
 */
export type ArchiveRole = 'writer' | 'member' | 'unused' | 'copy' | 'otherHost';

export function archiveRoleOf(cluster: Cluster, config: BackupConfig): ArchiveRole {
  if (isForeignArchive(cluster, config.location)) return 'copy';
  const reports = reportsOf(cluster, config.location);
  const last = reports.toSorted((a, b) => a.reportedAtMs - b.reportedAtMs).at(-1);
  if (last === undefined) return 'unused';
  return last.location?.host === hostname() ? 'writer' : 'otherHost';
}

/** The last reports of all archivers that this directory's nodes have saved. */
export function savedReportsOf({ layout, fileSystem, pids }: Cluster): StoredArchive[] {
  return pids
    .map((pid) => join(layout.nodeDataDirectory(pid), BACKUPS_FILE))
    .flatMap((path) => readBackupsFile(fileSystem, path).archives);
}

/** The saved reports about the archive at `own`. The same path on another host is another directory. */
export function reportsOf(cluster: Cluster, own: string): StoredArchive[] {
  const paths = [own, `${own}/${cluster.clusterId}`];
  return savedReportsOf(cluster)
    .filter(({ location }) => location !== undefined && paths.includes(location.path))
    .filter(({ location }) => !isAbsolute(own) || location?.host === hostname());
}
