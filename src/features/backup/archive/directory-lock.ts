/**
 * The lease on a directory: a subdirectory whose time the writer renews, as in omnikv 0.4.0. Unlike
 * the socket that guards a node's data, it works between hosts that share a disk.
 */

import { mkdirSync, opendirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { hasCode } from '../../../core/base/errors.ts';
import { withIo } from '../../../core/log/storage/format/storage-errors.ts';
import { storeError } from '../object-store/directory-store.ts';
import { isArchiveName } from './model/names.ts';
import type { Lease } from './model/ports.ts';
import type { MountGuard } from './mount-guard.ts';
import { awaited } from './real-store.ts';
import { rejectForeign, unusable } from './write/archiver.ts';
import { inUse } from './write/bucket-lease.ts';

const LOCK_STALE_MS = 3_000;
const LOCK_UPDATE_MS = 1_000;
const LOCK_POLL_MS = 50;
const CLUSTER_ID = /^[\da-f]{32}$/;

const ignore = (): void => undefined;

/** Throws OMNIKV_USAGE if the path holds something other than an archive. */
export function requireArchiveDirectory(directory: string): void {
  withIo(directory, 'listing', () => {
    const status = statSync(directory, { throwIfNoEntry: false });
    if (status?.isDirectory() === false)
      throw unusable(`${directory} is a file, and an archive is a directory`);
    if (status === undefined) return;
    using entries = opendirSync(directory);
    const names: string[] = [];
    for (let entry; (entry = entries.readSync()) !== null;) {
      if (isArchiveName(entry.name)) return;
      // The folder of a restored cluster can lack its pointer, which that cluster's archiver stores again (Y37).
      if (!entry.isDirectory() || !CLUSTER_ID.test(entry.name)) names.push(entry.name);
    }
    rejectForeign(directory, names.sort());
  });
}

export function directoryLock(directory: string, mountGuard?: MountGuard): Lease {
  requireArchiveDirectory(directory);
  // proper-lockfile would make a file that exceeds `ulimit -f` end the process, not only its write.
  process.off('SIGXFSZ', ignore).on('SIGXFSZ', ignore);
  let release: (() => Promise<void>) | undefined;
  return {
    *hold() {
      try {
        // Taking the lock creates the directory.
        if (mountGuard !== undefined) yield* awaited(mountGuard.check());
        // A lock that was deleted with the archive is taken again, unless another writer has it.
        release ??= yield* awaited(lock(directory, () => (release = undefined)));
      } catch (error) {
        throw storeError(`locking ${directory}`, error);
      }
    },
    *release() {
      if (release !== undefined) yield* awaited(release());
    },
  };
}

/** Waits until the lock of a killed writer is stale, and fails as soon as a live one renews it. */
async function lock(directory: string, onCompromised: () => void): Promise<() => Promise<void>> {
  const { default: lockfile } = await import('proper-lockfile');
  const lockfilePath = join(directory, 'writer.lock');
  const options = { lockfilePath, stale: LOCK_STALE_MS, update: LOCK_UPDATE_MS, onCompromised };
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  let firstMs: number | undefined;
  for (let waitedMs = 0; ; waitedMs += LOCK_POLL_MS) {
    const release = await lockfile.lock(directory, options).catch((error: unknown) => {
      if (!hasCode(error, 'ELOCKED')) throw error;
    });
    if (release !== undefined) return release;
    const renewedMs = statSync(lockfilePath, { throwIfNoEntry: false })?.mtimeMs;
    firstMs ??= renewedMs;
    if (renewedMs !== undefined && renewedMs !== firstMs) throw inUse(directory);
    // The time of the lock is in the future if a clock was set back.
    if (waitedMs > 2 * LOCK_STALE_MS) rmSync(lockfilePath, { recursive: true, force: true });
    await sleep(LOCK_POLL_MS);
  }
}
