/**
 * One command at a time changes a cluster: a lock on `run/cli.lock` (S8).
 *
 * Held around spawn, kill and changes of run files, never while waiting for readiness. It only
 * keeps commands from each other's feet: data is guarded by the kernel (D29), and a signal is only
 * sent after the process was identified (S5), so a lock that is lost costs nothing.
 */

import { statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';

import { encodeRunDirectoryFile, parseSpawnFile } from '../../config/run-file.js';
import { OmnikvError } from '../../errors.js';
import { machine } from '../../platform/machine.js';
import { epochMs, nowMs, sleep } from '../../platform/node/real-time.js';
import { isOutOfSpace, systemError } from '../../system-error.js';
import {
  ensureDirectory,
  hasCode,
  listIfThere,
  readIfThere,
  removeIfThere,
  writeFileAtomically,
} from './cluster-files.js';
import type { Cluster } from './find-cluster.js';
import type { OnStep } from '../../admin/nodes/managed-cluster.js';
import { otherOwnerOf, requireOwner } from '../../platform/node/ownership.js';

/** A holder that does not renew its lock loses it, whatever became of it. */
export const LOCK_STALE_MS = 10_000;
const LOCK_UPDATE_MS = 2_000;
const LOCK_WAIT_MS = 5_000;
const LOCK_POLL_MS = 25;
const SHOW_WAIT_AFTER_MS = 300;
/** Temporary names contain the id of the process that created them. */
const LEFTOVER = /^(?:.+\.(?:json|toml)|sockets)\.(\d+)\.tmp$|^probe(\d+)\.sock$/;

type LockedCluster = Pick<Cluster, 'layout' | 'fileSystem' | 'pids'>;

export interface CliLockOptions {
  /** How long to wait for a holder that lives. */
  readonly lockWaitMs?: number | undefined;
  /** For work that starts nodes: on a full disk it is refused before a node was stopped for it. */
  readonly needsSpace?: boolean | undefined;
  /** The work creates no file, so root may do it in the cluster of another user. */
  readonly anyUser?: boolean | undefined;
  readonly onStep?: OnStep | undefined;
}

/** Throws `OMNIKV_CLUSTER_BUSY` or `OMNIKV_WRONG_USER`. */
export async function withCliLock<Result>(
  cluster: LockedCluster,
  options: CliLockOptions,
  work: () => Promise<Result> | Result,
): Promise<Result> {
  const { fileSystem, layout, pids } = cluster;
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
    // One that does not say who it is was killed before it could.
    const isDead = holder === undefined || (await machine.processes.look(holder)) === undefined;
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
      // A command that was stopped for long loses the lock; see the head of this file.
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
    throw systemError(error, `${layout.cliLockFile} cannot be made`);
  }
}

/**
 * Makes the lock stale, unless somebody renews it: on a full disk a living holder cannot say who it
 * is. The last renewal lies in the future where the wall clock was set back since.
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

/** For the message of those who wait, and for knowing that a holder died. */
function writeHolder(cluster: LockedCluster, options: CliLockOptions): void {
  const bytes = encodeRunDirectoryFile({ pid: 1, ...machine.processes.current() });
  try {
    writeFileAtomically(cluster.fileSystem, holderFile(cluster), bytes);
  } catch (error) {
    if (!canDoWithout((error as Error).cause, options)) throw error;
  }
}

/** A full disk must not keep anyone from stopping nodes, or from destroying a cluster to free it. */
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
function removeLeftovers({ fileSystem, layout }: LockedCluster): void {
  for (const directory of [layout.runDirectory, layout.configDirectory]) {
    try {
      for (const name of listIfThere(fileSystem, directory)) {
        const [, writer, prober] = LEFTOVER.exec(name) ?? [];
        const osPid = writer ?? prober;
        if (osPid !== undefined && !exists(Number(osPid))) fileSystem.remove(join(directory, name));
      }
    } catch {
      // A leftover is harmless, and must not keep the command from its work.
    }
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
