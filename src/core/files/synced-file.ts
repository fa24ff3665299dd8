/** Makes the files of backups, archives and exports durable, also on shares and mounted buckets. */

import fs from 'node:fs';
import { open } from 'node:fs/promises';
import { promisify } from 'node:util';

import { codeOf } from '../base/errors.ts';

/**
 * A file is synced whenever it has grown by this much. One sync of a whole backup would keep the disk
 * busy for so long that the nodes on the same disk could commit nothing.
 */
export const MAX_UNSYNCED_BYTES = 2 * 1_024 * 1_024;

/** EACCES comes from a directory that is writable but not readable. */
const NO_DIRECTORY_SYNC = ['EINVAL', 'ENOTSUP', 'ENOSYS', 'EBADF', 'EACCES'];

// Yarn's Plug'n'Play replaces `FileHandle` with a class that cannot sync, so these take its descriptor.
const syncData = (fd: number): Promise<void> => promisify(fs.fdatasync)(fd);
const syncAll = (fd: number): Promise<void> => promisify(fs.fsync)(fd);

/** Creates, syncs and closes a file, and returns its size. The caller removes it after a failure. */
export async function writeSyncedFile(
  path: string,
  chunks: AsyncIterable<Uint8Array>,
  signal: AbortSignal | undefined,
): Promise<number> {
  const file = await open(path, 'wx', 0o600);
  try {
    let sizeBytes = 0;
    let syncedBytes = 0;
    for await (const chunk of chunks) {
      await file.appendFile(chunk);
      sizeBytes += chunk.length;
      if (sizeBytes - syncedBytes >= MAX_UNSYNCED_BYTES) {
        await syncData(file.fd);
        syncedBytes = sizeBytes;
      }
      signal?.throwIfAborted();
    }
    await syncData(file.fd);
    return sizeBytes;
  } finally {
    await file.close();
  }
}

/**
 * Some SMB and FUSE mounts cannot sync a directory, and leave the durability of names to their
 * server. That is acceptable for a backup, but never for a node's data (D17).
 */
export async function syncDirectoryIfPossible(path: string): Promise<void> {
  try {
    const directory = await open(path, 'r');
    await syncAll(directory.fd).finally(async () => await directory.close());
  } catch (error) {
    if (!NO_DIRECTORY_SYNC.includes(codeOf(error))) throw error;
  }
}
