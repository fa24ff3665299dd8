/** Keeps an archiver running beside the node of `omnikv run`. */

import { access, open } from 'node:fs/promises';

import type { Companion } from '../../../base/companion.js';
import { errorIdOf, reasonOf } from '../../../base/errors.js';
import { LastReason } from '../../../base/last-reason.js';
import type { BackupConfig } from '../../../io/config/backup-config.js';
import { realScheduler } from '../../../io/platform/node/real-time.js';
import type { Logger } from '../../../io/platform/ports/index.js';
import { CompanionSupervisor } from '../companions/companion-supervisor.js';
import type { Cluster } from '../directory/find-cluster.js';
import { ARCHIVER } from './archiver-process.js';
import { storeBackupConfig, withBackupFlags } from './backup-setup.js';

const RETRY_MS = 5_000;

/** Never throws or waits, and does not touch the archive, because the node must start in any case (Y64). */
export function startSupervisedArchiver(
  cluster: Cluster,
  flags: BackupConfig | undefined,
  logger: Logger,
): Companion {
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
  if (flags !== undefined)
    storeFlags(cluster, flags, { logger, onLate: () => supervisor.replace() });
  supervisor.startInBackground();
  return supervisor;
}

interface StoreOptions {
  readonly logger: Pick<Logger, 'error'>;
  /** Called if a later attempt than the first has changed the file. */
  readonly onLate: () => void;
  readonly retryMs?: number;
}

/** Tries at once, and then in the background until it succeeds, as when a full disk has space again. */
export function storeFlags(
  cluster: Cluster,
  flags: BackupConfig,
  { logger, onLate, retryMs = RETRY_MS }: StoreOptions,
): void {
  const last = new LastReason();
  const store = (): boolean => storeBackupConfig(cluster, withBackupFlags(cluster, flags));
  const retry = async (): Promise<void> => {
    // Storing is synchronous. If the disk is stalled, these calls wait instead, in a pool thread (R8).
    const directory = await open(cluster.layout.configDirectory);
    await directory.sync().finally(() => directory.close());
    if (store()) onLate();
  };
  const onError = (error: unknown): void => {
    const reason = reasonOf(error);
    if (last.changesTo(reason))
      logger.error('backup-flags-not-stored', { code: errorIdOf(error), reason });
    realScheduler.after(retryMs, () => void retry().catch(onError)).unref?.();
  };
  try {
    store();
  } catch (error) {
    onError(error);
  }
}
