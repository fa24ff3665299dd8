/**
 * Locks a data directory on any Unix: a process announces itself, and then checks for others (D36).
 *
 * The process listens on a uniquely named socket in the directory (its guard), and only then probes
 * every other guard socket that it finds. Of two concurrent processes, at least one therefore sees
 * the other. A process that finds a live guard releases its own and retries after a random delay. A
 * finished guard that could belong to a live process is never removed.
 *
 * If the directory does not support sockets, the guard goes in a private temporary directory. Every
 * process checks both locations.
 */

import { createHash } from 'node:crypto';
import { existsSync, rmdirSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { hasCode, OmnikvError } from '../../errors.ts';
import { systemError } from '../../system-error.ts';
import { sleep } from '../node/real-time.ts';
import type { DirectoryGuard, HeldGuard } from '../ports/index.ts';
import { refusalOf, tryPrivateDirectory } from '../node/private-directory.ts';
import {
  askGuard,
  isOriginal,
  listGuardFiles,
  openGuardSocket,
  removeDeadGuard,
  shortBases,
  type GuardFile,
  type GuardOwner,
} from './guard-socket.ts';

/** The retries take about 250 ms in total, which is enough for an exiting holder to finish. */
const ATTEMPTS = 10;
const MAX_RETRY_DELAY_MS = 50;

export interface NamedGuardOptions {
  /**
   * Checks whether a guard's process is alive. Some systems also refuse connections when the
   * backlog of a suspended process is full. Omit this if a refusal always means that the process is
   * dead.
   */
  readonly isRunning?: ((owner: GuardOwner) => Promise<boolean>) | undefined;
}

export class NamedDirectoryGuard implements DirectoryGuard {
  readonly #options: NamedGuardOptions;

  constructor(options: NamedGuardOptions = {}) {
    this.#options = options;
  }

  async acquire(directoryIdentity: string, directory?: string): Promise<HeldGuard> {
    const places = placesOf(directoryIdentity, directory);
    for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
      const own = await createGuard(places);
      try {
        if (!(await this.#seesAnother(places, own.name))) {
          await removeUnfinished(places);
          return own;
        }
      } catch (error) {
        await own.release();
        throw systemError(error, 'cannot lock the data directory');
      }
      await own.release();
      await sleep(Math.random() * MAX_RETRY_DELAY_MS);
    }
    throw new OmnikvError(
      'OMNIKV_DATA_IN_USE',
      `the data directory ${directory ?? directoryIdentity} is open in another process, or twice in this one`,
    );
  }

  /** Returns the processes that hold a live guard on this directory. */
  async holders(directoryIdentity: string, directory: string): Promise<readonly GuardOwner[]> {
    const living: GuardOwner[] = [];
    for (const file of placesOf(directoryIdentity, directory).flatMap(filesIn)) {
      if (file.owner !== undefined && (await this.#lives(file))) living.push(file.owner);
    }
    return living;
  }

  async #seesAnother(places: readonly Place[], own: string): Promise<boolean> {
    let isSeen = false;
    for (const file of places.flatMap(filesIn)) {
      // Skip a guard that is still being created. Its process will check later, and see this one.
      if (file.name === own || file.owner === undefined) continue;
      if (await this.#lives(file)) isSeen = true;
      else removeDeadGuard(file);
    }
    return isSeen;
  }

  async #lives(file: GuardFile): Promise<boolean> {
    if ((await askGuard(file)) === 'lives') return true;
    const { isRunning } = this.#options;
    // Without `isRunning`, a refusal is conclusive. It is also conclusive for this process's own
    // guards, as this process is not suspended, and for copies of a guard file.
    if (isRunning === undefined || file.owner === undefined) return false;
    if (file.owner.osPid === process.pid || !isOriginal(file)) return false;
    return await isRunning(file.owner);
  }
}

interface Place {
  readonly path: string;
  /** True for a directory under the shared temporary directory, whose ownership must be checked. */
  readonly isShort: boolean;
}

/**
 * Lists where a guard may be: the data directory, and temporary directories whose names are the
 * same for all processes of a user.
 */
function placesOf(directoryIdentity: string, directory: string | undefined): readonly Place[] {
  const hash = createHash('sha256').update(directoryIdentity).digest('hex').slice(0, 16);
  const name = `omnikv-guard-${process.getuid?.() ?? 0}-${hash}`;
  const short = shortBases().map((base) => ({ path: join(base, name), isShort: true }));
  return directory === undefined ? short : [{ path: resolve(directory), isShort: false }, ...short];
}

interface OwnGuard extends HeldGuard {
  readonly name: string;
}

/** Creates this process's guard socket in the first location that supports it. */
async function createGuard(places: readonly Place[], triesLeft = 3): Promise<OwnGuard> {
  let failure: unknown;
  for (const { path, isShort } of places) {
    try {
      const refusal = isShort ? tryPrivateDirectory(path) : undefined;
      if (refusal !== undefined) throw new Error(`${path}: ${refusal}`);
      const socket = await openGuardSocket(path);
      const release = async (): Promise<void> => {
        await socket.close();
        if (isShort) removeIfEmpty(path);
      };
      return { name: socket.name, release };
    } catch (error) {
      // The current holder removed the socket as a leftover while it was being created.
      const isLost = hasCode(error, 'ENOENT') && existsSync(path);
      if (isLost && triesLeft > 0) return await createGuard(places, triesLeft - 1);
      failure ??= error;
    }
  }
  throw systemError(failure, 'cannot lock the data directory');
}

/**
 * Removes the unfinished sockets of processes that were killed while creating a guard. If such a
 * process is in fact still running, it creates another socket.
 */
async function removeUnfinished(places: readonly Place[]): Promise<void> {
  for (const file of places.flatMap(filesIn)) {
    if (file.owner === undefined && (await askGuard(file)) === 'refuses') removeDeadGuard(file);
  }
}

/**
 * Lists the guard files, and ignores a temporary directory that is not private to this user (N1).
 */
function filesIn({ path, isShort }: Place): readonly GuardFile[] {
  return isShort && refusalOf(path) !== undefined ? [] : listGuardFiles(path);
}

function removeIfEmpty(path: string): void {
  try {
    rmdirSync(path);
  } catch {
    // The directory still contains another guard.
  }
}
