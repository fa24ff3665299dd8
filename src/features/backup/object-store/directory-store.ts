/**
 * Stores objects as the files of one directory. Each is written under a temporary name, synced and
 * closed before it gets its own, because a mounted bucket uploads a file only when it is closed.
 */

import { randomBytes } from 'node:crypto';
import { createReadStream, statSync } from 'node:fs';
import { link, mkdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setImmediate } from 'node:timers/promises';

import { adviceOf, codeOf, isError } from '../../../core/base/errors.ts';
import { systemError } from '../../../core/base/system-error.ts';
import { syncDirectoryIfPossible, writeSyncedFile } from '../../../core/files/synced-file.ts';
import { namesIn } from './directory-names.ts';
import { alreadyExists, chunksOf, listAll, StoreError } from './store.ts';
import type {
  Chunks,
  Content,
  ObjectStore,
  PutOptions,
  ScanOptions,
  StoreCallOptions,
  StoredObject,
  StoreFailure,
} from './store.ts';

const PARTIAL_FILE = /^\.partial-[0-9a-f]{16}-\d+$/;
/** A partial file that has not grown for this long belongs to a writer that died. */
const ABANDONED_MS = 600_000;
const FILES_PER_TURN = 64;

const FAILURES: Readonly<Record<string, StoreFailure>> = {
  ENOSPC: 'full',
  EDQUOT: 'full',
  EACCES: 'rejected',
  EPERM: 'rejected',
  EROFS: 'rejected',
  EEXIST: 'rejected',
  ENOTDIR: 'rejected',
  ENAMETOOLONG: 'rejected',
};

export class DirectoryStore implements ObjectStore {
  readonly kind = 'directory';
  readonly location: string;
  readonly #partialPrefix = `.partial-${randomBytes(8).toString('hex')}-`;
  #putCount = 0;
  #nextSweepMs = 0;

  /** The first put creates the directory. */
  constructor(absolutePath: string) {
    this.location = absolutePath;
  }

  async put(name: string, content: Content, options: PutOptions = {}): Promise<number> {
    const path = join(this.location, name);
    const partial = join(this.location, `${this.#partialPrefix}${(this.#putCount += 1)}`);
    try {
      await this.#createDirectory();
      if (performance.now() >= this.#nextSweepMs) await this.#sweep(Date.now() - ABANDONED_MS);
      const sizeBytes = await writeSyncedFile(partial, chunksOf(content), options.signal);
      await (options.ifAbsent === true ? renameIfAbsent : rename)(partial, path);
      await syncDirectoryIfPossible(this.location);
      return sizeBytes;
    } catch (cause) {
      await rm(partial, { force: true }).catch(() => undefined);
      // If the owner of a partial file still runs, removing the file only makes its put fail.
      if (FAILURES[codeOf(cause)] === 'full') await this.#sweep(Infinity);
      throw storeError(`writing ${path}`, cause);
    }
  }

  async *get(name: string, { signal }: StoreCallOptions = {}): Chunks {
    const path = join(this.location, name);
    try {
      yield* createReadStream(path, { signal }) as Chunks;
    } catch (cause) {
      if (codeOf(cause) !== 'ENOENT') throw storeError(`reading ${path}`, cause);
      throw new StoreError('missing', `${path} does not exist`, {
        suggestions: ['Check the name.'],
      });
    }
  }

  async list(): Promise<StoredObject[]> {
    return await listAll(this);
  }

  /** A directory has no order, so its names are in memory during the call. */
  async scan(visit: (object: StoredObject) => void, { from = '' }: ScanOptions = {}) {
    try {
      let count = 0;
      for (const name of await namesIn(this.location, (each) => each >= from)) {
        if (count++ % FILES_PER_TURN === 0) await setImmediate();
        if (PARTIAL_FILE.test(name)) continue;
        const status = statSync(`${this.location}/${name}`, { throwIfNoEntry: false });
        if (status?.isFile() === true) visit({ name, sizeBytes: status.size });
      }
    } catch (cause) {
      if (codeOf(cause) !== 'ENOENT') throw storeError(`listing ${this.location}`, cause);
    }
  }

  async delete(name: string): Promise<void> {
    const path = join(this.location, name);
    await rm(path, { force: true }).catch((cause: unknown) => {
      throw storeError(`deleting ${path}`, cause);
    });
  }

  async #createDirectory(): Promise<void> {
    const first = await mkdir(this.location, { recursive: true, mode: 0o700 });
    if (first === undefined) return;
    for (let created = this.location; created.length >= first.length; created = dirname(created))
      await syncDirectoryIfPossible(dirname(created));
  }

  /** Removes the partial files that other writers last changed before this Unix time. */
  async #sweep(beforeMs: number): Promise<void> {
    this.#nextSweepMs = performance.now() + ABANDONED_MS;
    try {
      for (const name of await namesIn(this.location, (each) => PARTIAL_FILE.test(each))) {
        if (name.startsWith(this.#partialPrefix)) continue;
        const path = join(this.location, name);
        if (statSync(path).mtimeMs < beforeMs) await rm(path, { force: true });
      }
    } catch {
      // The next sweep tries again, and the put reports any real problem of the directory.
    }
  }
}

/** Unlike a rename, a hard link fails if the name is taken. Many shares and mounts have no links. */
async function renameIfAbsent(partial: string, path: string): Promise<void> {
  try {
    await link(partial, path);
  } catch (error) {
    if (codeOf(error) === 'EEXIST' || statSync(path, { throwIfNoEntry: false }) !== undefined)
      throw alreadyExists(path);
    await rename(partial, path);
  }
  await rm(partial, { force: true });
}

export function storeError(what: string, cause: unknown): unknown {
  if (!isError(cause) || !('syscall' in cause)) return cause;
  const failure = FAILURES[codeOf(cause)] ?? 'unavailable';
  const error = systemError(cause, what);
  const [message, suggestions] = [error.message, adviceOf(error)];
  const advice = failure === 'full' ? ['Free some space, or use another disk.'] : suggestions;
  return new StoreError(failure, message, { suggestions: advice, cause });
}
