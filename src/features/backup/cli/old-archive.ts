/** `--force` keeps `config/backup.toml`, but only a restore over the archived cluster continues that archive (Y69). */

import { advice, launch, omnikv } from '../../../core/base/advice/index.ts';
import { OmnikvError } from '../../../core/base/errors.ts';
import { readBackupConfig } from '../cluster/backup-config.ts';
import { archiveRoleOf, savedReportsOf, type ArchiveRole } from '../cluster/archive-writer.ts';
import { findCluster, identifyCluster, reach } from '../../../core/cluster/index.ts';
import type { ClusterFeature } from '../../../core/cluster/directory/cluster-handle.ts';
import { hasQuorum } from '../../hosts/cluster/with-credential.ts';
import type { Output } from '../../../cli/terminal/output.ts';

/** Call this before the restore. Resolves to undefined unless the directory has a readable cluster with a backup. */
export async function archiveRoleIn(
  directory: string,
  features: readonly ClusterFeature[],
): Promise<ArchiveRole | undefined> {
  try {
    const cluster = findCluster({ directory, features });
    const config = readBackupConfig(cluster);
    const isReported = savedReportsOf(cluster).length > 0;
    // Without settings, the archiver is a `backup --follow`, which may run on any host.
    const isFollowed = isReported && identifyCluster(cluster).copy === undefined;
    const role = config ? archiveRoleOf(cluster, config) : isFollowed ? 'writer' : undefined;
    if (role === undefined || role === 'copy' || reach(cluster).network.remotePids.length === 0)
      return role;
    // If the other members still serve, the archive stays theirs, even while none of them writes it.
    if (await hasQuorum(cluster)) return 'otherHost';
    return isReported ? 'member' : role;
  } catch (error) {
    if (!(error instanceof OmnikvError)) throw error;
    return undefined;
  }
}

export function warnOfOldArchive(output: Output, location: string | undefined): void {
  if (location === undefined) return;
  output.warn(`the new cluster has no backup while ${location} holds the old cluster's archive`);
  output.note(advice`to give it an archive of its own: ${launch(omnikv`start --backup PLACE`)}`);
}
