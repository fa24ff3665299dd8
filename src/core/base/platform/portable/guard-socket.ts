/**
 * Creates, lists and probes guards. A guard is a Unix socket file on which a process listens for as
 * long as it holds the lock on a data directory (D36).
 *
 * A socket is created as `t-…` and renamed to `g-…` once it listens, so every finished guard can be
 * probed. The final name holds the pid and start time of its process, and the socket's inode, which
 * distinguishes the original from a copy.
 */

import { randomBytes } from 'node:crypto';
import {
  chmodSync,
  lstatSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmdirSync,
  rmSync,
  symlinkSync,
  unlinkSync,
} from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { MAX_PORTABLE_SOCKET_PATH_BYTES } from '../../limits.ts';
import { GUARD_FILE } from '../ports/index.ts';
import { ownStartTime } from './own-start-time.ts';

export interface GuardFile {
  readonly directory: string;
  readonly name: string;
  /** The process that created the guard, or undefined while the socket has its temporary name. */
  readonly owner: GuardOwner | undefined;
}

export interface GuardOwner {
  readonly osPid: number;
  readonly startTime: number;
  readonly inode: number;
}

export interface GuardSocket {
  readonly name: string;
  /**
   * Unlinks the file before closing the socket, because a guard that refuses connections is assumed
   * to belong to a dead process.
   */
  close(): Promise<void>;
}

const RADIX = 36;
/** The longest possible name, made of the pid, start time, inode and a random suffix. */
const LONGEST_NAME = 'g-zzzzz-zzzzzzz-zzzzzzzzzzz-ffffffff';

/**
 * Creates a listening guard socket. Rejects with the system error if the directory cannot hold one.
 */
export async function openGuardSocket(directory: string): Promise<GuardSocket> {
  const random = randomBytes(4).toString('hex');
  const path = join(directory, `t-${random}`);
  // The socket carries no data, so connections are closed immediately.
  const server = createServer((socket) => socket.destroy());
  try {
    await throughShortPath(directory, (shortPath) =>
      listen(server, join(shortPath, `t-${random}`)),
    );
    // Restrict the mode before the rename, so that no other user can connect to the guard (N1).
    chmodSync(path, 0o600);
    const { ino } = lstatSync(path);
    const parts = [process.pid, ownStartTime(), ino].map((part) => part.toString(RADIX));
    const name = ['g', ...parts, random].join('-');
    renameSync(path, join(directory, name));
    return closable(server, directory, name);
  } catch (error) {
    rmSync(path, { force: true });
    server.close();
    throw error;
  }
}

function closable(server: Server, directory: string, name: string): GuardSocket {
  let closed: Promise<void> | undefined;
  return {
    name,
    close() {
      closed ??= new Promise((resolve) => {
        rmSync(join(directory, name), { force: true });
        server.close(() => resolve());
      });
      return closed;
    },
  };
}

/** Lists the files that are named like guards. Returns none if the directory does not exist. */
export function listGuardFiles(directory: string): readonly GuardFile[] {
  return namesIn(directory)
    .filter((name) => GUARD_FILE.test(name))
    .map((name) => ({ directory, name, owner: ownerOf(name) }));
}

function ownerOf(name: string): GuardOwner | undefined {
  const [osPid, startTime, inode] = name
    .split('-')
    .slice(1, -1)
    .map((part) => Number.parseInt(part, RADIX));
  if (osPid === undefined || startTime === undefined || inode === undefined) return undefined;
  return { osPid, startTime, inode };
}

/**
 * Probes a guard. Any result other than a refusal or a missing file means that its process is
 * alive, even a full backlog (EAGAIN). Rejects if this process has no file descriptor for the
 * probe.
 */
export async function askGuard({ directory, name }: GuardFile): Promise<'lives' | 'refuses'> {
  return await throughShortPath(
    directory,
    (shortPath) =>
      new Promise((resolve, reject) => {
        const socket = connect(join(shortPath, name));
        const answer = (result: 'lives' | 'refuses'): void => {
          socket.destroy();
          resolve(result);
        };
        socket.once('connect', () => answer('lives'));
        socket.once('error', (error: NodeJS.ErrnoException) => {
          const { code } = error;
          if (code === 'EMFILE' || code === 'ENFILE') reject(error);
          else answer(code === 'ECONNREFUSED' || code === 'ENOENT' ? 'refuses' : 'lives');
        });
      }),
  );
}

/** Whether the file has the inode in its name. A copy of a guard file does not. */
export function isOriginal({ directory, name, owner }: GuardFile): boolean {
  return lstatSync(join(directory, name), { throwIfNoEntry: false })?.ino === owner?.inode;
}

/** Removes a dead guard's socket. A file with such a name that is not a socket is left alone. */
export function removeDeadGuard({ directory, name }: GuardFile): void {
  const path = join(directory, name);
  if (lstatSync(path, { throwIfNoEntry: false })?.isSocket() === true) {
    rmSync(path, { force: true });
  }
}

/** The parent directories to try for short paths. Not every system has /tmp. */
export function shortBases(): readonly string[] {
  return [...new Set(['/tmp', tmpdir()])];
}

function listen(server: Server, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ path, exclusive: true }, () => {
      server.unref();
      resolve();
    });
  });
}

/**
 * Calls `use` with a path to `directory` that is short enough for a socket. A long path is replaced
 * by a temporary symlink, which works because the limit applies before links are resolved.
 */
async function throughShortPath<Result>(
  directory: string,
  use: (shortPath: string) => Promise<Result>,
): Promise<Result> {
  if (Buffer.byteLength(join(directory, LONGEST_NAME)) <= MAX_PORTABLE_SOCKET_PATH_BYTES) {
    return await use(directory);
  }
  const place = makeShortDirectory();
  const shortPath = join(place, 'd');
  symlinkSync(directory, shortPath);
  try {
    return await use(shortPath);
  } finally {
    unlinkSync(shortPath);
    rmdirSync(place);
  }
}

function makeShortDirectory(): string {
  let failure: unknown;
  for (const base of shortBases()) {
    try {
      return mkdtempSync(join(base, 'omnikv-'));
    } catch (error) {
      failure ??= error;
    }
  }
  throw failure;
}

function namesIn(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return [];
    throw error;
  }
}
