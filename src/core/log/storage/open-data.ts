/**
 * Opens a data directory for writing: takes its lock (the guard), checks its identity, and recovers
 * the log. The lock comes first, so that a running node's files are never touched (D31).
 *
 * If a step fails, a lock that was taken here is released, and data that was rejected stays
 * unchanged. Only `createData` creates a directory.
 */

import type { StoredState } from '../omnipaxos/model/storage-port.ts';
import type { HeldGuard } from '../../base/platform/ports/index.ts';
import { crc32 } from '../../base/codec/checksum.ts';
import { parentOf } from '../../base/platform/replace-file.ts';
import {
  checkDirectory,
  cleanDirectory,
  doesRequireSnapshots,
  fillDataDirectory,
  readIdentity,
  snapshotFile,
  syncNameOf,
  tryCreateDataDirectory,
  withoutTrailingSlash,
  writeLockText,
} from './directory/data-directory.ts';
import { recordSeed, type DirectoryIdentity } from './format/identity.ts';
import type { RecoveredRetention, RecoverRetention } from './kept/kept-log.ts';
import { LogFiles } from './log/log-files.ts';
import {
  resolveLogOptions,
  type LogOptions,
  type PersistentStorageSettings,
  type StoragePorts,
} from './format/persistent-storage-config.ts';
import { recoverLog, type RecoveredLog } from './recovery/recovery.ts';
import { dataMissing, missingSnapshot, withIo } from './format/storage-errors.ts';

export interface PersistentStorageOptions<T> extends PersistentStorageSettings<T> {
  readonly ports: StoragePorts;
  /** The most compacted log to keep for an archive. Default: `DEFAULT_KEPT_LOG_BYTES`. */
  readonly keptLogBytes?: number | undefined;
  /** Keeps further compacted files. By default only an archive does. */
  readonly retention?: RecoverRetention | undefined;
  /**
   * Whether to copy arguments and results, for callers that may modify them. omnikv's own nodes
   * never modify them.
   */
  readonly isCopying?: boolean | undefined;
  /** Adapts the advice of an open log's errors for a reader who has no cluster. */
  readonly advise?: (<Thrown>(error: Thrown) => Thrown) | undefined;
}

export interface OpenedData {
  readonly path: string;
  readonly identity: DirectoryIdentity;
  /**
   * Whether the IDENTITY file already has the flag that makes versions without snapshot support
   * reject the data. If so, no later write must wait to set it.
   */
  readonly areSnapshotsRequired: boolean;
  readonly logOptions: LogOptions;
  readonly logFiles: LogFiles;
  readonly log: RecoveredLog;
  readonly retention: RecoveredRetention | undefined;
  readonly guard: HeldGuard;
}

export async function openData<T>(options: PersistentStorageOptions<T>): Promise<OpenedData> {
  resolveLogOptions(options.logOptions);
  const path = pathOf(options);
  const { identity } = checkDirectory(options.ports.fileSystem, path);
  const guard = await options.ports.guard.acquire(identity, path);
  try {
    return openHeldData(options, { guard, directoryIdentity: identity });
  } catch (error) {
    await guard.release();
    throw error;
  }
}

export interface HeldDirectory {
  readonly guard: HeldGuard;
  /** The file-system identity of the directory when it was locked. */
  readonly directoryIdentity: string;
}

/** Like `openData`, for a directory that the caller has locked. The caller releases the lock. */
export function openHeldData<T>(
  options: PersistentStorageOptions<T>,
  { guard, directoryIdentity }: HeldDirectory,
): OpenedData {
  const { fileSystem, scheduler, logger, directFiles, isSyncForced } = options.ports;
  const path = pathOf(options);
  const logOptions = resolveLogOptions(options.logOptions);
  // The directory may have been replaced while the lock was being acquired.
  if (checkDirectory(fileSystem, path).identity !== directoryIdentity) {
    throw dataMissing(path, 'the directory was replaced while it was being opened');
  }
  const identity = readIdentity({ fileSystem, path, expected: options.identity });
  let snapshots: readonly string[] = [];
  let areSnapshotsRequired = false;
  let retention: RecoveredRetention | undefined;
  const onValidated = (state: StoredState): void => {
    const named = snapshotFile(path, state.snapshotIdx);
    const find = (): unknown => withIo(named, 'looking at', () => fileSystem.status(named));
    if (state.snapshotIdx > 0 && find() === undefined) throw missingSnapshot(named);
    // The process that created the directory may have crashed before its name was durable (D3).
    withIo(path, 'syncing the name of', () => syncNameOf(fileSystem, path));
    areSnapshotsRequired = doesRequireSnapshots(fileSystem, path, identity);
    const found = withIo(path, 'cleaning', () => cleanDirectory(fileSystem, path));
    for (const file of found.unknown) logger?.warn('storage.unknownFile', { file });
    const seed = recordSeed(identity);
    retention = options.retention?.({ fileSystem, logger, file: found.flushes, seed, state });
    // Without a retention, it is unknown which snapshots a record needs, so all of them stay.
    const kept =
      retention?.snapshotIndices.map((idx) => snapshotFile(path, idx)) ??
      (found.flushes === undefined ? [] : found.snapshots);
    snapshots = found.snapshots.filter((file) => file !== named && !kept.includes(file));
    writeLockText(fileSystem, path, options.lockText ?? 'in use\n');
  };
  // Remove other snapshots only once the recovered log is durable. After a kill, the record that
  // refers to the newest snapshot may be only in the page cache, while the log on disk still needs
  // the previous snapshot (D34).
  const onDurable = (): void => {
    for (const file of snapshots) withIo(file, 'removing', () => fileSystem.remove(file));
  };
  const { segmentBytes, sync } = logOptions;
  const avoidsBlocking = options.ports.asyncFiles !== undefined;
  const logFiles = new LogFiles({
    fileSystem,
    scheduler,
    directFiles,
    sync,
    isSyncForced,
    avoidsBlocking,
  });
  const log = recoverLog({
    fileSystem,
    logFiles,
    path,
    identity,
    segmentBytes,
    logger,
    onValidated,
    onDurable,
  });
  const { acceptedIdx, decidedIdx } = log.state;
  const [segmentCount, isDirect] = [log.paths.size, logFiles.isDirect];
  logger?.info('storage.opened', { path, acceptedIdx, decidedIdx, segmentCount, isDirect });
  return { path, identity, areSnapshotsRequired, logOptions, logFiles, log, retention, guard };
}

/** Creates the directory and opens it. A lock keeps two processes from creating the same path. */
export async function createData<T>(options: PersistentStorageOptions<T>): Promise<OpenedData> {
  const { fileSystem, guard: guards, random } = options.ports;
  const path = pathOf(options);
  resolveLogOptions(options.logOptions);
  const parent = fileSystem.status(parentOf(path))?.identity;
  // Without a parent, only the whole path tells `a/data` from `b/data`.
  const name = parent === undefined ? path : path.slice(path.lastIndexOf('/') + 1);
  const checksum = crc32(new TextEncoder().encode(name));
  const guard = await guards.acquire(`create-${parent ?? 'none'}-${checksum}`);
  try {
    const creation = { fileSystem, random, path, identity: options.identity };
    if (!tryCreateDataDirectory(creation)) {
      // Containers can mount one volume at different paths, so only its own lock keeps them apart.
      const held = await guards.acquire(checkDirectory(fileSystem, path).identity, path);
      try {
        fillDataDirectory(creation);
      } finally {
        await held.release();
      }
    }
  } finally {
    await guard.release();
  }
  return openData(options);
}

function pathOf<T>(options: PersistentStorageOptions<T>): string {
  return withoutTrailingSlash(options.path);
}
