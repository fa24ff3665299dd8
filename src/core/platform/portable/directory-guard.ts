/**
 * Exclusive use of a data directory on any Unix: show yourself, then look around (D36).
 *
 * A guard listens on a socket beside the data, under a name that nobody else ever had, and only
 * then asks all others that it finds. Of two that come together at least one sees the other, and no
 * file is removed that could belong to a living process. A process that sees a living guard gives
 * up its own, and tries again after a random moment.
 *
 * If the directory takes no sockets, they lie in a short one, and every process looks in both.
 */

import { createHash } from 'node:crypto';
import { existsSync, rmdirSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { OmnikvError } from '../../errors.js';
import { systemError } from '../../system-error.js';
import { sleep } from '../node/real-time.js';
import type { DirectoryGuard, HeldGuard } from '../ports/index.js';
import { refusalOf, tryPrivateDirectory } from '../node/private-directory.js';
import {
  askGuard,
  isOriginal,
  listGuardFiles,
  openGuardSocket,
  removeDeadGuard,
  shortBases,
  type GuardFile,
  type GuardMaker,
} from './guard-socket.js';

/** Together a quarter of a second: enough for a process that is just ending. */
const ATTEMPTS = 10;
const MAX_REST_MS = 50;

export interface NamedGuardOptions {
  /**
   * Some systems also refuse a connection if too many wait for a stopped process. Undefined if a
   * refusal certainly means that the process is dead.
   */
  readonly isRunning?: ((maker: GuardMaker) => Promise<boolean>) | undefined;
}

export class NamedDirectoryGuard implements DirectoryGuard {
  readonly #options: NamedGuardOptions;

  constructor(options: NamedGuardOptions = {}) {
    this.#options = options;
  }

  async acquire(directoryIdentity: string, directory?: string): Promise<HeldGuard> {
    const places = placesOf(directoryIdentity, directory);
    for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
      const own = await show(places);
      try {
        if (!(await this.#seesAnother(places, own.name))) {
          await removeUnfinished(places);
          return own;
        }
      } catch (error) {
        await own.release();
        throw systemError(error, 'the data directory cannot be guarded');
      }
      await own.release();
      await sleep(Math.random() * MAX_REST_MS);
    }
    throw new OmnikvError(
      'OMNIKV_DATA_IN_USE',
      `the data directory ${directory ?? directoryIdentity} is open in another process, or twice in this one`,
    );
  }

  /** Whose guards of this directory live. */
  async holders(directoryIdentity: string, directory: string): Promise<readonly GuardMaker[]> {
    const living: GuardMaker[] = [];
    for (const file of placesOf(directoryIdentity, directory).flatMap(filesIn)) {
      if (file.maker !== undefined && (await this.#lives(file))) living.push(file.maker);
    }
    return living;
  }

  async #seesAnother(places: readonly Place[], own: string): Promise<boolean> {
    let isSeen = false;
    for (const file of places.flatMap(filesIn)) {
      // One that is still being made will look around later than we do, and see us.
      if (file.name === own || file.maker === undefined) continue;
      if (await this.#lives(file)) isSeen = true;
      else removeDeadGuard(file);
    }
    return isSeen;
  }

  async #lives(file: GuardFile): Promise<boolean> {
    if ((await askGuard(file)) === 'lives') return true;
    const { isRunning } = this.#options;
    // This process is not stopped: its refusal is one.
    if (isRunning === undefined || file.maker === undefined) return false;
    if (file.maker.osPid === process.pid || !isOriginal(file)) return false;
    return await isRunning(file.maker);
  }
}

interface Place {
  readonly path: string;
  /** Where others can write as well. */
  readonly isShort: boolean;
}

/** Beside the data, and short directories that are the same for all processes of a user. */
function placesOf(directoryIdentity: string, directory: string | undefined): readonly Place[] {
  const hash = createHash('sha256').update(directoryIdentity).digest('hex').slice(0, 16);
  const name = `omnikv-guard-${process.getuid?.() ?? 0}-${hash}`;
  const short = shortBases().map((base) => ({ path: join(base, name), isShort: true }));
  return directory === undefined ? short : [{ path: resolve(directory), isShort: false }, ...short];
}

interface ShownGuard extends HeldGuard {
  readonly name: string;
}

/** In the first place that takes it. */
async function show(places: readonly Place[], triesLeft = 3): Promise<ShownGuard> {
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
      // A holder has tidied it away while it was being made.
      const isLost = (error as NodeJS.ErrnoException).code === 'ENOENT' && existsSync(path);
      if (isLost && triesLeft > 0) return await show(places, triesLeft - 1);
      failure ??= error;
    }
  }
  throw systemError(failure, 'the data directory cannot be guarded');
}

/**
 * Left by processes that were killed while making it. If one is still being made, its owner makes
 * another.
 */
async function removeUnfinished(places: readonly Place[]): Promise<void> {
  for (const file of places.flatMap(filesIn)) {
    if (file.maker === undefined && (await askGuard(file)) === 'refuses') removeDeadGuard(file);
  }
}

/** What others have put into a place of theirs says nothing about us (N1). */
function filesIn({ path, isShort }: Place): readonly GuardFile[] {
  return isShort && refusalOf(path) !== undefined ? [] : listGuardFiles(path);
}

function removeIfEmpty(path: string): void {
  try {
    rmdirSync(path);
  } catch {
    // Another guard is in it.
  }
}
