/**
 * Exclusive use of a data directory, by listening on an abstract Unix socket named after it (D29).
 *
 * The kernel frees the name when the process dies, even by SIGKILL, and keeps it while the holder
 * is stopped; a lock file does neither. The name comes from `dev:inode`, so two paths of one
 * directory give one name, and the second process fails at once.
 *
 * Abstract sockets belong to a network namespace. So the holder takes the guard that has a name, too
 * (D36): it keeps two containers on one directory apart.
 */

import { createServer, type Server } from 'node:net';

import { OmnikvError } from '../../errors.js';
import { systemError } from '../../system-error.js';
import { NamedDirectoryGuard } from '../portable/directory-guard.js';
import type { DirectoryGuard, HeldGuard } from '../ports/index.js';

export const namedGuard = new NamedDirectoryGuard();

/** What the names of all guards begin with, before the `dev:inode`. */
export const GUARD_NAME = 'omnikv-data-';

/** The leading zero byte makes the name abstract. */
function socketName(directoryIdentity: string): string {
  return `\0${GUARD_NAME}${directoryIdentity}`;
}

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

function refusal(directoryIdentity: string, error: NodeJS.ErrnoException): OmnikvError {
  if (error.code === 'EADDRINUSE') {
    return new OmnikvError(
      'OMNIKV_DATA_IN_USE',
      `the data directory (dev:inode ${directoryIdentity}) is open in another process, or twice in this one`,
    );
  }
  return systemError(error, 'the data directory cannot be guarded');
}

function listen(directoryIdentity: string): Promise<HeldGuard> {
  return new Promise((resolve, reject) => {
    // Nothing is said over this socket, so connections are closed at once.
    const server = createServer((socket) => socket.destroy());
    server.once('error', (error) => reject(refusal(directoryIdentity, error)));
    server.listen({ path: socketName(directoryIdentity), exclusive: true }, () => {
      server.unref();
      resolve(releaser(server));
    });
  });
}

/** If the file system takes no sockets or is full, only the second guard is missing: see above. */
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
    const held = await listen(directoryIdentity);
    if (directory === undefined) return held;
    try {
      const named = await addNamed(directoryIdentity, directory);
      return {
        async release() {
          await named?.release();
          await held.release();
        },
      };
    } catch (error) {
      await held.release();
      throw error;
    }
  },
});
