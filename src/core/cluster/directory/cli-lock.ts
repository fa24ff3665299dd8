/**
 * The lock `run/cli.lock` lets only one command at a time change a cluster (S8).
 *
 * It is held while spawning, killing and changing the files in `run/`, but never while waiting for
 * nodes to become ready. Safety does not depend on it: a kernel lock protects the data (D29), and a
 * process is signalled only after it has been identified (S5). Losing the lock is therefore
 * harmless.
 */

import { statSync, utimesSync } from 'node:fs';

import { encodeRunDirectoryFile, parseSpawnFile } from '../../config/run-file.ts';
import { hasCode, OmnikvError } from '../../base/errors.ts';
import { machine } from '../../base/platform/machine.ts';
import { epochMs, nowMs, sleep } from '../../base/platform/node/real-time.ts';
import { isOutOfSpace, systemError } from '../../base/system-error.ts';
import {
  ensureDirectory,
  readIfThere,
  removeIfThere,
  writeFileAtomically,
} from './cluster-files.ts';
import { requireSeparate } from './cluster-identity.ts';
import type { Cluster, Place } from './cluster-handle.ts';
import { listEntries, writerOf } from './own-files.ts';
import type { OnStep } from '../../admin/nodes/managed-cluster.ts';
import { otherOwnerOf, requireOwner } from '../../base/platform/node/ownership.ts';

/** A lock that has not been renewed for this long is stale, even if its holder is alive. */
export const LOCK_STALE_MS = 10_000;
const LOCK_UPDATE_MS = 2_000;
const LOCK_WAIT_MS = 5_000;
const LOCK_POLL_MS = 25;
const SHOW_WAIT_AFTER_MS = 300;

type LockedCluster = Place & Pick<Cluster, 'pids'>;

export interface CliLockOptions {
  /** How long to wait for a holder that is still alive. */
  readonly lockWaitMs?: number | undefined;
  /** Set for work that starts nodes, so that a full disk is reported before any node is stopped. */
  readonly needsSpace?: boolean | undefined;
  /**
   * Skips the check that this user owns the cluster, unless `needsSpace` is set. For work that
   * leaves no file in another user's cluster, such as root stopping its nodes, and for `init`
   * without `--force` and `join`, which create a cluster directory.
   */
  readonly anyUser?: boolean | undefined;
  readonly onStep?: OnStep | undefined;
}

/**
 * Runs `work` under the lock. It runs without the lock in another user's cluster that has no
 * `run/`, and on a full disk unless `needsSpace` is set. Throws `OMNIKV_CLUSTER_BUSY`,
 * `OMNIKV_WRONG_USER` or `OMNIKV_IO`, and `OMNIKV_IDENTITY_MISMATCH` in a partial copy.
 */
export async function withCliLock<Result>(
  cluster: LockedCluster,
  options: CliLockOptions,
  work: () => Promise<Result> | Result,
): Promise<Result> {
  const { fileSystem, layout, pids } = cluster;
  requireSeparate(cluster);
  if (options.anyUser !== true || options.needsSpace === true) requireOwner(layout, pids);
  // A `run/` that another user created would be closed to the owner.
  const hasRunDirectory = fileSystem.status(layout.runDirectory) !== undefined;
  if (!hasRunDirectory && otherOwnerOf(layout, pids) !== undefined) return await work();
  ensureDirectory(fileSystem, layout.runDirectory);
  const release = await acquire(cluster, options);
  try {
    removeLeftovers(cluster);
    writeHolder(cluster, options);
    return await work();
  } finally {
    removeIfThere(cluster.fileSystem, holderFile(cluster));
    await release();
  }
}

async function acquire(
  cluster: LockedCluster,
  options: CliLockOptions,
): Promise<() => Promise<void>> {
  const startedMs = nowMs();
  let isShown = false;
  for (;;) {
    const release = await tryLock(cluster, options);
    if (release !== undefined) return release;
    const waitedMs = nowMs() - startedMs;
    const holder = readHolder(cluster);
    // The holder records its process in `run/cli.lock.json`. If this holder file is missing, the
    // holder was presumably killed before it could write it.
    const isDead = holder === undefined || (await machine.processes.inspect(holder)) === undefined;
    if (isDead) expireLockOfDead(cluster);
    const waitMs = options.lockWaitMs ?? LOCK_WAIT_MS;
    const limitMs = isDead ? LOCK_STALE_MS + LOCK_UPDATE_MS : waitMs;
    if (waitedMs > limitMs) throw busy(cluster, holder?.osPid, waitMs);
    if (!isShown && waitedMs > SHOW_WAIT_AFTER_MS) {
      isShown = true;
      options.onStep?.(`waiting for ${nameHolder(holder?.osPid, isDead)}`);
    }
    await sleep(LOCK_POLL_MS);
  }
}

async function tryLock(
  cluster: LockedCluster,
  options: CliLockOptions,
): Promise<(() => Promise<void>) | undefined> {
  const { default: lockfile } = await import('proper-lockfile');
  const { layout } = cluster;
  try {
    const release = await lockfile.lock(layout.runDirectory, {
      lockfilePath: layout.cliLockFile,
      stale: LOCK_STALE_MS,
      update: LOCK_UPDATE_MS,
      // A command that is suspended for long loses the lock, which is harmless (see the file
      // header).
      onCompromised: () => undefined,
    });
    return async () => {
      try {
        await release();
      } catch (error) {
        if (!hasCode(error, 'ERELEASED') && !hasCode(error, 'ENOTACQUIRED')) throw error;
      }
    };
  } catch (error) {
    if (hasCode(error, 'ELOCKED')) return undefined;
    if (canDoWithout(error, options)) return () => Promise.resolve();
    throw systemError(error, `${layout.cliLockFile} cannot be created`);
  }
}

/**
 * Marks the lock as stale unless it was renewed recently: on a full disk, a live holder cannot
 * write its holder file and so appears dead. The last renewal can be in the future if the wall
 * clock was set back.
 */
function expireLockOfDead({ layout }: LockedCluster): void {
  try {
    const nowEpochMs = epochMs();
    const ageMs = nowEpochMs - statSync(layout.cliLockFile).mtimeMs;
    if (-LOCK_UPDATE_MS < ageMs && ageMs < 2 * LOCK_UPDATE_MS) return;
    const longAgo = new Date(nowEpochMs - 2 * LOCK_STALE_MS);
    utimesSync(layout.cliLockFile, longAgo, longAgo);
  } catch (error) {
    // The lock was released meanwhile, or it is another user's and has to go stale by itself.
    if (hasCode(error, 'ENOENT') || hasCode(error, 'EPERM') || hasCode(error, 'EACCES')) return;
    throw systemError(error, `${layout.cliLockFile} cannot be renewed`);
  }
}

/** Records this process, so that waiting commands can name the holder and detect its death. */
function writeHolder(cluster: LockedCluster, options: CliLockOptions): void {
  const bytes = encodeRunDirectoryFile({ pid: 1, ...machine.processes.current() });
  try {
    writeFileAtomically(cluster.fileSystem, holderFile(cluster), bytes);
  } catch (error) {
    if (!canDoWithout((error as Error).cause, options)) throw error;
  }
}

/**
 * Whether to go on without the lock. A full disk must not prevent stopping nodes, or destroying a
 * cluster to free space.
 */
function canDoWithout(error: unknown, { needsSpace = false }: CliLockOptions): boolean {
  return !needsSpace && isOutOfSpace(error);
}

function readHolder(cluster: LockedCluster) {
  try {
    return readIfThere(cluster.fileSystem, holderFile(cluster), parseSpawnFile);
  } catch (error) {
    // The holder is a command of another user.
    if (hasCode((error as Error).cause, 'EACCES')) return undefined;
    throw error;
  }
}

/** Removes the temporary files of processes that were killed while they wrote them. */
function removeLeftovers(cluster: LockedCluster): void {
  try {
    for (const entry of listEntries(cluster, ['run', 'config'])) {
      const osPid = writerOf(entry);
      if (osPid !== undefined && !exists(osPid) && entry.owner === 'own')
        cluster.fileSystem.remove(entry.path);
    }
  } catch {
    // A leftover is harmless, and must not keep the command from its work.
  }
}

function exists(osPid: number): boolean {
  try {
    return process.kill(osPid, 0);
  } catch (error) {
    return !hasCode(error, 'ESRCH');
  }
}

function holderFile(cluster: LockedCluster): string {
  return `${cluster.layout.cliLockFile}.json`;
}

function nameHolder(osPid: number | undefined, isDead: boolean): string {
  if (osPid === undefined) return 'another omnikv command';
  return isDead ? `the lock of a command that was killed` : `another omnikv command (${osPid})`;
}

function busy(cluster: LockedCluster, osPid: number | undefined, waitMs: number): OmnikvError {
  const who = osPid === undefined ? 'another omnikv command' : `process ${osPid}`;
  return new OmnikvError(
    'OMNIKV_CLUSTER_BUSY',
    `${who} is changing ${cluster.layout.directory} and did not finish in ${waitMs / 1000} s`,
  );
}
