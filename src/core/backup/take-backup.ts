/**
 * Takes a backup while the cluster works: one state, with every write that was acknowledged before.
 *
 * Each chunk is checked on its way, and all of it is on the disk before the file has its name.
 * Whatever ends this early leaves nothing behind.
 */

import { removeIfThere } from '../cluster/directory/cluster-files.js';
import type { Cluster } from '../cluster/directory/find-cluster.js';
import { OmnikvError } from '../errors.js';
import { countKeys } from '../kv/table/rows.js';
import type { FileHandle, FileSystem } from '../platform/ports/index.js';
import { ioError, withIo } from '../storage/format/storage-errors.js';
import { ended, stopIfAborted } from './ended.js';
import { openNewSnapshot, type NewSnapshot } from './new-snapshot.js';
import { readOpenSnapshot } from './read-snapshot.js';

export interface TakeBackupOptions {
  /** An absolute path. */
  readonly file: string;
  /** For the leader to make the snapshot. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

export interface BackupReport {
  readonly file: string;
  /** The entries below are in it. */
  readonly snapshotIdx: number;
  readonly keyCount: number;
  readonly sizeBytes: number;
}

/** Throws OMNIKV_IO, OMNIKV_DISK_FULL, OMNIKV_INTERRUPTED, and what a read of the cluster throws. */
export async function takeBackup(
  cluster: Cluster,
  { file, timeoutMs, signal }: TakeBackupOptions,
): Promise<BackupReport> {
  const { fileSystem } = cluster;
  refuseExisting(fileSystem, file);
  const temporary = `${file}.${process.pid}.tmp`;
  // First of all: a place that cannot be written costs the leader no snapshot.
  const to = withIo(file, 'writing', () => {
    removeIfThere(fileSystem, temporary);
    return fileSystem.open(temporary, 'create');
  });
  try {
    const snapshot = await openNewSnapshot(cluster, { deadlineMs: timeoutMs, signal });
    const copied = await copy(snapshot, to, { file, signal }).finally(() => snapshot.file.close());
    refuseExisting(fileSystem, file);
    withIo(file, 'writing', () => {
      fileSystem.rename(temporary, file);
      fileSystem.syncDirectory(file.slice(0, file.lastIndexOf('/')) || '/');
    });
    return { file, ...copied };
  } catch (error) {
    removeIfThere(fileSystem, temporary);
    stopIfAborted(signal, 'backup');
    throw error;
  } finally {
    to.close();
  }
}

function refuseExisting(fileSystem: FileSystem, file: string): void {
  const found = withIo(file, 'looking at', () => fileSystem.status(file));
  if (found === undefined) return;
  const what = found.kind === 'directory' ? 'is a directory' : 'is there already';
  throw new OmnikvError('OMNIKV_IO', `${file} ${what}`, {
    suggestions: ['Choose another name: a backup never replaces anything.'],
  });
}

async function copy(
  snapshot: NewSnapshot,
  to: FileHandle,
  { file, signal }: Pick<TakeBackupOptions, 'file' | 'signal'>,
): Promise<Omit<BackupReport, 'file'>> {
  let report = { snapshotIdx: 0, keyCount: 0, sizeBytes: 0 };
  const writing = async (call: Parameters<typeof ended>[0]): Promise<void> => {
    await ended(call).catch((error: unknown) => {
      throw ioError(file, 'writing', error);
    });
    stopIfAborted(signal, 'backup');
  };
  for (const { part, snapshotIdx, chunk } of readOpenSnapshot(snapshot.file, snapshot.path)) {
    const { keyCount, sizeBytes } = report;
    await writing((done) => to.write(chunk, sizeBytes, done));
    report = {
      snapshotIdx,
      keyCount: keyCount + (part.kind === 'rows' ? countKeys(part.records) : 0),
      sizeBytes: sizeBytes + chunk.length,
    };
  }
  await writing((done) => to.sync(done));
  return report;
}
