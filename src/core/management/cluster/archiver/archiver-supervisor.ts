/** Keeps an archiver running beside the node of `omnikv run`. */

import { access } from 'node:fs/promises';

import type { Companion } from '../../../base/companion.js';
import { errorIdOf, reasonOf } from '../../../base/errors.js';
import type { BackupConfig } from '../../../io/config/backup-config.js';
import type { Logger } from '../../../io/platform/ports/index.js';
import { CompanionSupervisor } from '../companions/companion-supervisor.js';
import type { Cluster } from '../directory/find-cluster.js';
import { ARCHIVER } from './archiver-process.js';
import { storeBackupConfig, withBackupFlags } from './backup-setup.js';

/** Never throws or waits, and does not touch the archive, because the node must start in any case (Y64). */
export function startSupervisedArchiver(
  cluster: Cluster,
  flags: BackupConfig | undefined,
  logger: Logger,
): Companion {
  try {
    if (flags !== undefined) storeBackupConfig(cluster, withBackupFlags(cluster, flags));
  } catch (error) {
    logger.error('backup-flags-not-stored', { code: errorIdOf(error), reason: reasonOf(error) });
  }
  const nextSettings = () =>
    access(cluster.layout.backupConfigFile).then(
      () => ({}),
      () => undefined,
    );
  const supervisor = new CompanionSupervisor({
    cluster,
    kind: ARCHIVER,
    name: ARCHIVER.word,
    logger,
    nextSettings,
  });
  supervisor.startInBackground();
  return supervisor;
}
