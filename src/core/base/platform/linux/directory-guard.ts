/**
 * Locks a data directory by listening on an abstract Unix socket that is named after it (D29).
 *
 * Unlike a lock file, the name is freed by the kernel when the process dies, even by SIGKILL, and
 * stays taken while the process is merely suspended. The name is derived from `dev:inode`, so all
 * paths to a directory give the same name and a second process fails immediately.
 *
 * Abstract sockets are local to a network namespace. The holder therefore also acquires the
 * file-based guard, a second lock in the form of a socket file in the directory (D36), which
 * excludes a process in another container.
 */

import { createServer, type Server } from 'node:net';

import { errorIdOf, OmnikvError } from '../../errors.ts';
import { systemError } from '../../system-error.ts';
import { NamedDirectoryGuard } from '../portable/directory-guard.ts';
import type { DirectoryGuard, HeldGuard } from '../ports/index.ts';
import { otherRuntime } from '../node/other-runtime.ts';
import { countAbstractGuards, GUARD_NAME } from './guard-holders.ts';

export const namedGuard = new NamedDirectoryGuard();

/**
 * The size of `sun_path`. Node 20, on which a process of omnikv 0.10.0 may run, pads abstract names
 * to it with zeros. Node 22 and later do not.
 */
const SOCKET_PATH_BYTES = 108;

function releaser(server: Server): HeldGuard {
  let released: Promise<void> | undefined;
  return {
    release() {
      released ??= new Promise((resolve) => {
        server.close(() => resolve());
      });
      return released;
    },
  };
}

function inUse(directoryIdentity: string): OmnikvError {
  return new OmnikvError(
    'OMNIKV_DATA_IN_USE',
    `the data directory (dev:inode ${directoryIdentity}) is open in another process, or twice in this one`,
  );
}

function cannotLock(cause: NodeJS.ErrnoException): OmnikvError {
  const runtime = otherRuntime();
  if (runtime === undefined || cause.code !== 'EINVAL')
    return systemError(cause, 'cannot lock the data directory');
  return new OmnikvError('OMNIKV_UNSUPPORTED_PLATFORM', `${runtime} cannot lock a data directory`, {
    suggestions: ['Run this program with Node.js.'],
    cause,
  });
}

/** Resolves to undefined if the name is taken. */
function listen(path: string): Promise<HeldGuard | undefined> {
  return new Promise((resolve, reject) => {
    // The socket carries no data, so connections are closed immediately.
    const server = createServer((socket) => socket.destroy());
    server.once('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EADDRINUSE') resolve(undefined);
      else reject(cannotLock(error));
    });
    server.listen({ path, exclusive: true }, () => {
      server.unref();
      resolve(releaser(server));
    });
  });
}

/**
 * Binds the name both with and without padding, which the kernel treats as different addresses. If
 * the padded name cannot be bound, the kernel's socket list tells whether another process holds it.
 */
async function bindBothNames(
  identity: string,
  held: HeldGuard[],
  isForData: boolean,
): Promise<void> {
  // The leading zero byte makes the name abstract.
  const name = `\0${GUARD_NAME}${identity}`;
  const plain = await listen(name);
  if (plain === undefined) throw inUse(identity);
  held.push(plain);
  const padded = await listen(name.padEnd(SOCKET_PATH_BYTES, '\0')).catch((error: unknown) => {
    // Bun cannot bind the padded name. The list suffices there too, so a test can change the members,
    // but storage stays closed, because its durability is tested only under Node.js.
    if (isForData || errorIdOf(error) !== 'OMNIKV_UNSUPPORTED_PLATFORM') throw error;
    return undefined;
  });
  if (padded !== undefined) held.push(padded);
  else if (countAbstractGuards(identity) > 1) throw inUse(identity);
}

/**
 * Acquires the file-based guard. If that fails with an I/O error, such as a full disk, this returns
 * undefined and only the abstract guard is held.
 */
async function addNamed(identity: string, directory: string): Promise<HeldGuard | undefined> {
  try {
    return await namedGuard.acquire(identity, directory);
  } catch (error) {
    if (error instanceof OmnikvError && error.code === 'OMNIKV_IO') return undefined;
    throw error;
  }
}

export const linuxDirectoryGuard: DirectoryGuard = Object.freeze({
  async acquire(directoryIdentity: string, directory?: string): Promise<HeldGuard> {
    const held: HeldGuard[] = [];
    const release = async (): Promise<void> => {
      for (const guard of held.toReversed()) await guard.release();
    };
    try {
      await bindBothNames(directoryIdentity, held, directory !== undefined);
      const named =
        directory === undefined ? undefined : await addNamed(directoryIdentity, directory);
      if (named !== undefined) held.push(named);
      return { release };
    } catch (error) {
      await release();
      throw error;
    }
  },
});
