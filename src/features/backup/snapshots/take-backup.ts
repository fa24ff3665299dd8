/**
 * Takes a backup of a running cluster: one consistent state with every write that was acknowledged
 * before the call.
 *
 * Each chunk is validated as it is copied, and the file is synced before it gets its final name. A
 * failure or interruption leaves no new file behind and an earlier one whole, although a pipe may have received part of the
 * backup.
 */

import type { ClusterLocation } from '../../../core/cluster/directory/cluster-handle.ts';
import { errorIdOf } from '../../../core/base/errors.ts';
import { kindOfInput } from '../../../core/files/index.ts';
import {
  checkOverwrite,
  writeFileAt,
  type EncryptionKey,
  type FindObjection,
} from '../object-store/index.ts';
import { REDIS_DATABASES } from '../../../core/store/kv/model/format-constants.ts';
import { countKeys } from '../../../core/store/kv/model/record.ts';
import { expiriesOf } from '../../../core/store/kv/redis/snapshot-parts.ts';
import {
  CHUNK_HEADER_BYTES,
  readChunkHeader,
  type SnapshotPart,
} from '../../../core/store/wire/snapshot-codec.ts';
import { stopIfAborted } from './ended.ts';
import { openCurrentState } from './new-snapshot.ts';
import { readOpenSnapshot } from './read-snapshot.ts';

export interface TakeBackupOptions {
  /** A new file or s3:// object, a pipe, or `-`. A name that ends in .gz is compressed. */
  readonly file: string;
  readonly key?: EncryptionKey | undefined;
  /** Whether `file` may be an earlier backup of this cluster, which is then replaced. */
  readonly mayOverwrite?: boolean | undefined;
  /** How long the leader may take to create the snapshot. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  readonly note?: (text: string) => void;
}

export interface BackupReport {
  readonly file: string;
  /** The backup reflects all log entries below this index. */
  readonly snapshotIdx: number;
  readonly keyCount: number;
  /** The size before compression. */
  readonly sizeBytes: number;
}

/** Throws OMNIKV_IO, OMNIKV_DISK_FULL, OMNIKV_INTERRUPTED, or any error of a cluster read. */
export async function takeBackup(
  cluster: ClusterLocation,
  { file, key, mayOverwrite, timeoutMs, signal, note }: TakeBackupOptions,
): Promise<BackupReport> {
  const report = { file, snapshotIdx: 0, keyCount: 0, sizeBytes: 0 };
  async function* chunks(): AsyncGenerator<Uint8Array, void> {
    const snapshot = await openCurrentState(cluster, { deadlineMs: timeoutMs, signal, note });
    try {
      for (const { part, snapshotIdx, chunk } of readOpenSnapshot(snapshot.file, snapshot.name)) {
        report.snapshotIdx = snapshotIdx;
        report.keyCount += keyCountOf(part);
        report.sizeBytes += chunk.length;
        yield chunk;
      }
    } finally {
      snapshot.file.close();
    }
  }
  try {
    const overwrites =
      mayOverwrite === true && (await checkOverwrite(file, key, unlessBackupOf(cluster.clusterId)));
    await writeFileAt(file, chunks(), { key, isBinary: true, overwrites, signal, note });
  } catch (error) {
    // A closed pipe also aborts the signal, but its own error explains the failure better.
    if (errorIdOf(error) !== 'OMNIKV_IO') stopIfAborted(signal, 'backup');
    throw error;
  }
  return report;
}

export function keyCountOf(part: SnapshotPart): number {
  if (part.kind === 'rows') return countKeys(part.records);
  if (part.kind !== 'redisKeys' || part.db >= REDIS_DATABASES) return 0;
  return expiriesOf(part).length;
}

/**
 * Accepts only a backup of this cluster. After a restore or a new `init`, the file of a nightly job may be
 * all that is left of the previous cluster.
 */
export function unlessBackupOf(clusterId: string): FindObjection {
  return async (input) => {
    if ((await kindOfInput(input, 'backup')) !== 'backup') return 'it is not a backup';
    const header = await input.peek((bytes) => bytes.length >= CHUNK_HEADER_BYTES);
    const sizeBytes = readChunkHeader(header.subarray(0, CHUNK_HEADER_BYTES))?.sizeBytes ?? 0;
    const chunk = await input.peek((bytes) => bytes.length >= sizeBytes);
    const file = { read: (at: number, length: number) => chunk.subarray(at, at + length) };
    const [first] = readOpenSnapshot(file, input.path);
    const isOwn = first?.part.kind === 'head' && first.part.clusterId === clusterId;
    return isOwn ? undefined : 'it is a backup of another cluster';
  };
}
