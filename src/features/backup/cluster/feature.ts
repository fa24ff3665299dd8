/** The archiver and the files of a rescue as parts of a cluster directory. */

import type { ClusterFeature } from '../../../core/cluster/directory/cluster-handle.ts';
import { isRemote } from '../../../core/cluster/directory/find-cluster.ts';
import { describeArchiver, findArchiver } from './archiver-record.ts';
import { BACKUP_FILES } from './backup-files.ts';

export const backupClusterFeature: ClusterFeature = {
  files: BACKUP_FILES,
  companion: {
    followsLog: true,
    find: findArchiver,
    async stop(place, purpose) {
      // A supervised archiver stops with its node.
      if (purpose === 'destroy' && (await findArchiver(place))?.isSupervised !== false) return;
      const { stopArchiver } = await import('./archiver-process.ts');
      // An archiver that hangs on its disk must not prevent a restore (Y64).
      await stopArchiver(place).catch(() => undefined);
    },
  },
  localState: (location) =>
    isRemote(location) ? {} : { localArchiver: () => describeArchiver(location) },
};
