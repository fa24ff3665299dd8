/**
 * The sockets of the guard that has a name in the file system (D36), one by one.
 *
 * One is made as `t-…`, and named `g-…` when it listens: a guard that can be seen can be asked. The
 * name tells who made it (process, start time) and the inode, which a copy does not share.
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

import { MAX_PORTABLE_SOCKET_PATH_BYTES } from '../../limits.js';
import { GUARD_FILE } from '../ports/index.js';
import { ownStartTime } from './own-start-time.js';

export interface GuardFile {
  readonly directory: string;
  readonly name: string;
  /** Undefined while it is being made. */
  readonly maker: GuardMaker | undefined;
}

export interface GuardMaker {
  readonly osPid: number;
  readonly startTime: number;
  readonly inode: number;
}

export interface GuardSocket {
  readonly name: string;
  /**
   * The name goes first, because a guard that does not answer is taken for that of a dead process.
   */
  close(): Promise<void>;
}

const RADIX = 36;
/** Pid, start time, inode. */
const LONGEST_NAME = 'g-zzzzz-zzzzzzz-zzzzzzzzzzz-ffffffff';

/** Rejects with the errno if the directory takes no sockets. */
export async function openGuardSocket(directory: string): Promise<GuardSocket> {
  const random = randomBytes(4).toString('hex');
  const path = join(directory, `t-${random}`);
  // Nothing is said over this socket, so connections are closed at once.
  const server = createServer((socket) => socket.destroy());
  try {
    await throughShortPath(directory, (way) => listen(server, join(way, `t-${random}`)));
    // Before the rename: nobody else may ever connect to it (N1).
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

/** All files with the name of a guard; none if there is no such directory. */
export function listGuardFiles(directory: string): readonly GuardFile[] {
  return namesIn(directory)
    .filter((name) => GUARD_FILE.test(name))
    .map((name) => ({ directory, name, maker: makerOf(name) }));
}

function makerOf(name: string): GuardMaker | undefined {
  const [osPid, startTime, inode] = name
    .split('-')
    .slice(1, -1)
    .map((part) => Number.parseInt(part, RADIX));
  if (osPid === undefined || startTime === undefined || inode === undefined) return undefined;
  return { osPid, startTime, inode };
}

/**
 * Any answer but a refusal comes from a living process, even that too many are asking (EAGAIN).
 * Rejects if the socket could not be asked.
 */
export async function askGuard({ directory, name }: GuardFile): Promise<'lives' | 'refuses'> {
  return await throughShortPath(
    directory,
    (way) =>
      new Promise((resolve, reject) => {
        const socket = connect(join(way, name));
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

/** A copy of the file has another inode than its name says. */
export function isOriginal({ directory, name, maker }: GuardFile): boolean {
  return lstatSync(join(directory, name), { throwIfNoEntry: false })?.ino === maker?.inode;
}

/** Leaves a file of somebody else that happens to have such a name. */
export function removeDeadGuard({ directory, name }: GuardFile): void {
  const path = join(directory, name);
  if (lstatSync(path, { throwIfNoEntry: false })?.isSocket() === true) {
    rmSync(path, { force: true });
  }
}

/** Places for directories with short paths. Not all systems have the first. */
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

/** A socket is reached through a link as well, and the kernel counts the bytes that it is given. */
async function throughShortPath<Result>(
  directory: string,
  use: (way: string) => Promise<Result>,
): Promise<Result> {
  if (Buffer.byteLength(join(directory, LONGEST_NAME)) <= MAX_PORTABLE_SOCKET_PATH_BYTES) {
    return await use(directory);
  }
  const place = makeShortDirectory();
  const way = join(place, 'd');
  symlinkSync(directory, way);
  try {
    return await use(way);
  } finally {
    unlinkSync(way);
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
