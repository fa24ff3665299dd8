/**
 * Takes a backup while the cluster works: one state, with every write that was acknowledged before.
 *
 * Each chunk is checked on its way, and all of it is on the disk before the file has its name.
 * Whatever ends this early leaves nothing behind.
 */

import type { Cluster } from '../cluster/directory/find-cluster.js';
import { errorIdOf } from '../errors.js';
import { writeOutput } from '../files/index.js';
import { countKeys } from '../kv/model/record.js';
import { stopIfAborted } from './ended.js';
import { openNewSnapshot } from './new-snapshot.js';
import { readOpenSnapshot } from './read-snapshot.js';

export interface TakeBackupOptions {
  /** A new file, a pipe, or `-` for standard output. A name that ends in .gz is compressed. */
  readonly file: string;
  /** For the leader to make the snapshot. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  readonly note?: (text: string) => void;
}

export interface BackupReport {
  readonly file: string;
  /** The entries below are in it. */
  readonly snapshotIdx: number;
  readonly keyCount: number;
  /** Before compression. */
  readonly sizeBytes: number;
}

/** Throws OMNIKV_IO, OMNIKV_DISK_FULL, OMNIKV_INTERRUPTED, and what a read of the cluster throws. */
export async function takeBackup(
  cluster: Cluster,
  { file, timeoutMs, signal, note }: TakeBackupOptions,
): Promise<BackupReport> {
  const report = { file, snapshotIdx: 0, keyCount: 0, sizeBytes: 0 };
  async function* chunks(): AsyncGenerator<Uint8Array, void> {
    const snapshot = await openNewSnapshot(cluster, { deadlineMs: timeoutMs, signal });
    try {
      for (const { part, snapshotIdx, chunk } of readOpenSnapshot(snapshot.file, snapshot.path)) {
        report.snapshotIdx = snapshotIdx;
        report.keyCount += part.kind === 'rows' ? countKeys(part.records) : 0;
        report.sizeBytes += chunk.length;
        yield chunk;
      }
    } finally {
      snapshot.file.close();
    }
  }
  try {
    await writeOutput(file, chunks(), { isBinary: true, signal, note });
  } catch (error) {
    // A closed pipe also aborts the signal, and has the better explanation.
    if (errorIdOf(error) !== 'OMNIKV_IO') stopIfAborted(signal, 'backup');
    throw error;
  }
  return report;
}
