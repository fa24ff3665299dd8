/** Keeps an archiver running beside the node of `omnikv run`. */

import { fsync } from 'node:fs';
import { access, constants, open, readdir } from 'node:fs/promises';
import { promisify } from 'node:util';
import { isAbsolute } from 'node:path';

import type { Companion } from '../../../core/base/companion.ts';
import { errorIdOf, reasonOf } from '../../../core/base/errors.ts';
import { LastReason } from '../../../core/base/last-reason.ts';
import { SHUTDOWN_GRACE_MS } from '../../../core/base/limits.ts';
import type { BackupConfig } from './backup-config.ts';
import { realScheduler } from '../../../core/base/platform/node/real-time.ts';
import type { Logger } from '../../../core/base/platform/ports/index.ts';
import { CompanionSupervisor } from '../../../core/cluster/companions/companion-supervisor.ts';
import {
  configuredLocation,
  findArchiver,
  isBackupConfigured,
  isLeftAlone,
} from './archiver-record.ts';
import type { Cluster } from '../../../core/cluster/directory/cluster-handle.ts';
import {
  inspectNodes,
  signalProcess,
  waitUntilGone,
} from '../../../core/cluster/processes/node-process.ts';
import { wasSupervised } from '../../../core/cluster/directory/node-ports.ts';
import { ARCHIVER } from './archiver-process.ts';
import { storeBackupConfig, withBackupFlags } from './backup-setup.ts';

const RETRY_MS = 5_000;

export interface SupervisedStart {
  /** Set if a command has turned the backup on while `omnikv run` ran. */
  readonly isLate?: boolean;
}

/** Never throws or waits, and does not touch the archive, because the node must start in any case (Y64). */
export function startSupervisedArchiver(
  cluster: Cluster,
  flags: BackupConfig | undefined,
  logger: Logger,
): Companion {
  let wasOff = flags === undefined && !isBackupConfigured(cluster);
  const nextSettings = async (): Promise<SupervisedStart | undefined> => {
    const isLate = wasOff;
    wasOff = await access(cluster.layout.backupConfigFile).then(
      () => false,
      () => true,
    );
    return wasOff ? undefined : { isLate };
  };
  const supervisor = new CompanionSupervisor({
    cluster,
    kind: ARCHIVER,
    name: ARCHIVER.word,
    logger,
    nextSettings,
    onStop: () => stopAddedArchiver(cluster).catch(() => undefined),
  });
  const onLate = (isChanged: boolean): void => {
    supervisor.lacksSettings = wasOff = false;
    if (isChanged) supervisor.replace();
  };
  if (flags !== undefined)
    supervisor.lacksSettings = !storeFlags(cluster, flags, { logger, onLate });
  if (wasOff) supervisor.startWhenWanted();
  else supervisor.startInBackground();
  return supervisor;
}

/**
 * An archiver that a command has just added is not taken over yet, and stops with this node all the same.
 * One stays if the next `omnikv run` might not be able to replace it (Y67), or if it serves nodes of `omnikv start`.
 */
async function stopAddedArchiver(cluster: Cluster): Promise<void> {
  const added = await findArchiver(cluster);
  if (added === undefined || added.isSupervised || isLeftAlone(added)) return;
  const location = await configuredLocation(cluster);
  if (location === undefined || (!isAbsolute(location) && added.hasInheritedSecret)) return;
  if (isAbsolute(location)) {
    // A unit may be unable to write there, or may see another, empty folder under that name.
    await access(location, constants.W_OK);
    if ((await readdir(location)).length === 0) return;
  }
  const running = (await inspectNodes(cluster)).filter(({ process }) => process.kind !== 'down');
  if (running.some(({ pid }) => !wasSupervised(cluster, pid))) return;
  await signalProcess(added, 'SIGTERM');
  await waitUntilGone(added, SHUTDOWN_GRACE_MS);
}

interface StoreOptions {
  readonly logger: Pick<Logger, 'error'>;
  /** Called if a later attempt than the first has succeeded. */
  readonly onLate: (isChanged: boolean) => void;
  readonly retryMs?: number;
}

/**
 * Tries at once, and returns whether that has succeeded. Otherwise it goes on in the background, as
 * until a full disk has space again.
 */
export function storeFlags(
  cluster: Cluster,
  flags: BackupConfig,
  { logger, onLate, retryMs = RETRY_MS }: StoreOptions,
): boolean {
  const last = new LastReason();
  const store = (): boolean => storeBackupConfig(cluster, withBackupFlags(cluster, flags));
  const retry = async (): Promise<void> => {
    // Storing is synchronous. If the disk is stalled, these calls wait instead, in a pool thread (R8).
    const directory = await open(cluster.layout.configDirectory);
    await promisify(fsync)(directory.fd).finally(() => directory.close());
    onLate(store());
  };
  const onError = (error: unknown): void => {
    const reason = reasonOf(error);
    if (last.changesTo(reason))
      logger.error('backup-flags-not-stored', { code: errorIdOf(error), reason });
    realScheduler.after(retryMs, () => void retry().catch(onError)).unref?.();
  };
  try {
    store();
    return true;
  } catch (error) {
    onError(error);
    return false;
  }
}
