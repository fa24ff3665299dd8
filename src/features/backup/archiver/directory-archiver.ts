/** Makes this process the one archiver of a cluster directory, and keeps `run/backup.state` up to date. */

import { isDeepStrictEqual } from 'node:util';

import { OmnikvError, reasonOf } from '../../../core/base/errors.ts';
import { RUN_FILE_CHECK_MS } from '../../../core/base/limits.ts';
import { withRemedies } from '../archive/model/remedies.ts';
import { machine } from '../../../core/base/platform/machine.ts';
import { epochMs } from '../../../core/base/platform/node/real-time.ts';
import type { SupervisedStart } from '../cluster/archiver-supervisor.ts';
import type { CompanionContext } from '../../../core/cluster/companions/companion-main.ts';
import {
  findArchiver,
  isBackupConfigured,
  readArchiverRecord,
  writeArchiverRecord,
  type ArchiverProgress,
  type ArchiverRecord,
} from '../cluster/archiver-record.ts';
import { withCliLock } from '../../../core/cluster/directory/cli-lock.ts';
import { ensureDirectory } from '../../../core/cluster/directory/cluster-files.ts';
import { requireSameCluster } from '../../../core/cluster/directory/companion-record.ts';
import type { Cluster } from '../../../core/cluster/directory/cluster-handle.ts';
import { ArchiveKeeper, pause } from './archive-keeper.ts';
import { TakeOver } from './take-over.ts';

/** Runs until it is stopped, the backup is turned off, or the cluster is gone. */
export async function serveDirectory(
  cluster: Cluster,
  context: CompanionContext<SupervisedStart>,
): Promise<void> {
  const logger = context.openLog(cluster.layout.backupLogFile, 'backup');
  const own = {
    ...machine.processes.current(),
    isSupervised: context.isSupervised,
    hasInheritedSecret: Boolean(process.env.AWS_SECRET_ACCESS_KEY),
    startedAtMs: epochMs(),
  };
  let record: ArchiverRecord = { ...own, state: 'waiting' };
  const takeOver = new TakeOver(cluster, logger, context.settings.isLate === true);
  if (!(await claim(cluster, record, takeOver, context))) return;
  let isSaved = true;
  const save = (): void => {
    try {
      requireSameCluster(cluster);
      ensureDirectory(cluster.fileSystem, cluster.layout.runDirectory);
      writeArchiverRecord(cluster, record);
      isSaved = true;
    } catch (error) {
      // The backup must go on while the nodes' disk is full.
      if (isSaved) logger.warn('state-not-saved', { reason: reasonOf(error) });
      isSaved = false;
    }
  };
  const onProgress = (progress: ArchiverProgress): void => {
    if (isDeepStrictEqual(record, { ...own, ...progress })) return;
    record = { ...own, ...progress };
    const { state, failure, isComplete } = progress;
    const event = isComplete === undefined ? state : 'stopped';
    logger[failure || isComplete === false ? 'warn' : 'info'](event, {
      reason: failure && withRemedies(failure.message, failure.suggestions),
      isComplete,
    });
    save();
  };
  const ended = new AbortController();
  const signal = AbortSignal.any([context.signal, ended.signal]);
  const watch = async (): Promise<void> => {
    while (await pause(RUN_FILE_CHECK_MS, signal)) {
      requireSameCluster(cluster);
      if (!isBackupConfigured(cluster)) return;
      if (isSaved && readArchiverRecord(cluster)?.osPid === own.osPid) continue;
      // If the record was removed, a command may have started another archiver meanwhile.
      if (((await findArchiver(cluster))?.osPid ?? own.osPid) !== own.osPid) return;
      save();
    }
  };
  const loops = [watch(), new ArchiveKeeper({ cluster, logger, signal, onProgress }).run()];
  // The archiver stores what it has fetched even if the cluster has been removed.
  await Promise.allSettled(loops.map((loop) => loop.finally(() => ended.abort())));
  await Promise.all(loops);
}

/**
 * Resolves to false if the process is stopped or the backup is turned off first. Each `omnikv run` of a directory has an archiver,
 * so a supervised one waits for its turn.
 */
async function claim(
  cluster: Cluster,
  record: ArchiverRecord,
  takeOver: TakeOver,
  { isSupervised, signal, onReady }: CompanionContext,
): Promise<boolean> {
  const take = async (): Promise<boolean> => {
    const isFree = (await findArchiver(cluster)) === undefined;
    if (isFree) writeArchiverRecord(cluster, record);
    return isFree;
  };
  if (!isSupervised) {
    if ((await findArchiver(cluster)) !== undefined || !(await withCliLock(cluster, {}, take)))
      throw new OmnikvError('OMNIKV_DATA_IN_USE', 'this directory already has an archiver');
    onReady(record);
    return true;
  }
  onReady(record);
  while (!(await takeOver.makeWay(signal)) || !(await withCliLock(cluster, {}, take))) {
    if (!(await pause(RUN_FILE_CHECK_MS, signal))) return false;
    requireSameCluster(cluster);
    if (!isBackupConfigured(cluster)) return false;
  }
  return true;
}
