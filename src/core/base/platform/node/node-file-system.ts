/**
 * The real `FileSystem`, built on node:fs.
 *
 * This layer must stay thin. It caches nothing, and never retries or hides a failed read, write or
 * sync, because the storage decides how to handle those (D17). New files get mode 0600 and new
 * directories 0700 (D1).
 */

import * as fs from 'node:fs';

import { hasCode } from '../../errors.ts';
import type { FileHandle, FileStatus, FileSystem, ReadDone } from '../ports/index.ts';
import { readFully } from './read-fully.ts';
import { writeFully, writeFullySync } from './write-fully.ts';

const WRITABLE_BY_OTHERS = 0o022;
/** The Finder of macOS stores a window's settings in this file. It counts as no content. */
const FINDER_FILE = '.DS_Store';
const FLAGS = { read: 'r', readWrite: 'r+', create: 'wx+' } as const;

export class NodeFileHandle implements FileHandle {
  readonly #descriptor: number;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
  }

  read(position: number, length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    let size = 0;
    while (size < length) {
      const count = fs.readSync(this.#descriptor, bytes, size, length - size, position + size);
      if (count === 0) break;
      size += count;
    }
    return size === length ? bytes : bytes.subarray(0, size);
  }

  startRead(position: number, length: number, done: ReadDone): void {
    readFully(
      (into, offset, at, wasRead) =>
        fs.read(this.#descriptor, into, offset, length - offset, at, wasRead),
      new Uint8Array(length),
      position,
      done,
    );
  }

  writeSync(bytes: Uint8Array, position: number): void {
    writeFullySync(
      (from, offset, at) => fs.writeSync(this.#descriptor, from, offset, from.length - offset, at),
      bytes,
      position,
    );
  }

  write(bytes: Uint8Array, position: number, done: (error: Error | undefined) => void): void {
    writeFully(
      (from, offset, at, wrote) =>
        fs.write(this.#descriptor, from, offset, from.length - offset, at, wrote),
      bytes,
      position,
      done,
    );
  }

  sync(done: (error: Error | undefined) => void): void {
    fs.fdatasync(this.#descriptor, (error) => done(error ?? undefined));
  }

  syncNow(): void {
    fs.fdatasyncSync(this.#descriptor);
  }

  size(): number {
    return fs.fstatSync(this.#descriptor).size;
  }

  identity(): string {
    return statusOf(fs.fstatSync(this.#descriptor, { bigint: true })).identity;
  }

  close(): void {
    fs.closeSync(this.#descriptor);
  }
}

function status(path: string): FileStatus | undefined {
  let stat: fs.BigIntStats;
  try {
    stat = fs.statSync(path, { bigint: true });
  } catch (error) {
    // `throwIfNoEntry: false` would also hide a file that is in a directory's place.
    if (hasCode(error, 'ENOENT')) return undefined;
    throw error;
  }
  return statusOf(stat);
}

export function statusOf(stat: fs.BigIntStats): FileStatus {
  const kind = stat.isFile() ? 'file' : stat.isDirectory() ? 'directory' : 'other';
  return {
    kind,
    sizeBytes: Number(stat.size),
    mode: Number(stat.mode & 0o7777n),
    identity: `${stat.dev}:${stat.ino}`,
    changedAt: String(stat.ctimeNs),
  };
}

/**
 * Whether `chmod` has any effect in this directory. Many shared folders (exFAT, 9p, Windows drives)
 * report one mode for everything, so advising `chmod` there would be useless. The test briefly
 * removes the write permission for group and others.
 */
export function keepsPermissions(directory: string): boolean {
  const modeNow = (): number => fs.statSync(directory).mode & 0o7777;
  const before = modeNow();
  try {
    fs.chmodSync(directory, before & ~WRITABLE_BY_OTHERS);
  } catch {
    // The directory belongs to another user, who can presumably change its mode.
    return true;
  }
  if (modeNow() === before) return false;
  fs.chmodSync(directory, before);
  return true;
}

function remove(path: string): void {
  if (fs.lstatSync(path).isDirectory()) despiteFinder(path, () => fs.rmdirSync(path));
  else fs.unlinkSync(path);
}

/** Runs an action that needs `directory` to be empty, even if the Finder's file is in it. */
function despiteFinder(directory: string, action: () => void): void {
  try {
    action();
  } catch (error) {
    if (!hasCode(error, 'ENOTEMPTY') || !removeLoneFinderFile(directory)) throw error;
    action();
  }
}

function removeLoneFinderFile(directory: string): boolean {
  try {
    if (list(directory).length > 0) return false;
    fs.unlinkSync(`${directory}/${FINDER_FILE}`);
    return true;
  } catch {
    return false;
  }
}

function list(directory: string): string[] {
  return fs.readdirSync(directory).filter((name) => name !== FINDER_FILE);
}

/** Returns a plain Uint8Array, because views of a Buffer are several times slower to create. */
function readFile(path: string): Uint8Array {
  const { buffer, byteOffset, length } = fs.readFileSync(path);
  return new Uint8Array(buffer, byteOffset, length);
}

/** Syncs a directory with fsync, because fdatasync may skip its entries. */
function syncDirectory(path: string): void {
  const descriptor = fs.openSync(path, 'r');
  try {
    fs.fsyncSync(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
}

function startDirectorySync(path: string, done: (error: Error | undefined) => void): void {
  fs.open(path, 'r', (openError, descriptor) => {
    if (openError) {
      done(openError);
      return;
    }
    fs.fsync(descriptor, (syncError) => {
      fs.close(descriptor, (closeError) => done(syncError ?? closeError ?? undefined));
    });
  });
}

const FUSE_SUPER_MAGIC = 0x65735546;
const USUAL_FRAGMENT_BYTES = 4096;

/**
 * Computes the free space. Blocks are counted in units of `frsize`, which only recent versions of
 * Node report. `bsize`, the preferred transfer size, is usually equal, but on FUSE (such as Docker
 * Desktop's shared folders) it can be 256 times larger.
 */
export function freeBytesOf(
  stats: Pick<fs.StatsFs, 'type' | 'bavail' | 'bsize'> & { readonly frsize?: number },
): number {
  const { type, bavail, bsize, frsize = 0 } = stats;
  if (frsize > 0) return bavail * frsize;
  return bavail * (type === FUSE_SUPER_MAGIC ? Math.min(bsize, USUAL_FRAGMENT_BYTES) : bsize);
}

export const nodeFileSystem: FileSystem = Object.freeze({
  status,
  keepsPermissions,
  list,
  makeDirectory: (path: string) => fs.mkdirSync(path, { mode: 0o700 }),
  open: (path: string, mode: keyof typeof FLAGS) =>
    new NodeFileHandle(fs.openSync(path, FLAGS[mode], 0o600)),
  readFile,
  rename: (from: string, to: string) => despiteFinder(to, () => fs.renameSync(from, to)),
  remove,
  startRemove: (path: string, done: (error: Error | undefined) => void) => {
    fs.unlink(path, (error) => done(error ?? undefined));
  },
  syncDirectory,
  startDirectorySync,
  freeBytes: (path: string) => freeBytesOf(fs.statfsSync(path)),
});
