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
import { countAbstractGuards, GUARD_NAME } from './guard-holders.js';

export const namedGuard = new NamedDirectoryGuard();

/** The size of `sun_path`, to which Node 20 pads an abstract name with zeros. Node 22 and later do not pad. */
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

/** Resolves to undefined if the name is taken. */
function listen(path: string): Promise<HeldGuard | undefined> {
  return new Promise((resolve, reject) => {
    // Nothing is said over this socket, so connections are closed at once.
    const server = createServer((socket) => socket.destroy());
    server.once('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EADDRINUSE') resolve(undefined);
      else reject(systemError(error, 'the data directory cannot be guarded'));
    });
    server.listen({ path, exclusive: true }, () => {
      server.unref();
      resolve(releaser(server));
    });
  });
}

/**
 * The kernel treats the padded and the unpadded name as different addresses, so the holder binds both. If the padded
 * one is taken, either Node 20 has just bound it for this call or another process has it. The kernel's list of sockets
 * tells which, and also shows an unpadded name, which Node 20 cannot bind.
 */
async function bindBothNames(identity: string, held: HeldGuard[]): Promise<void> {
  // The leading zero byte makes the name abstract.
  const name = `\0${GUARD_NAME}${identity}`;
  const plain = await listen(name);
  if (plain === undefined) throw inUse(identity);
  held.push(plain);
  const padded = await listen(name.padEnd(SOCKET_PATH_BYTES, '\0'));
  if (padded !== undefined) held.push(padded);
  else if (countAbstractGuards(identity) > 1) throw inUse(identity);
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
    const held: HeldGuard[] = [];
    const release = async (): Promise<void> => {
      for (const guard of held.toReversed()) await guard.release();
    };
    try {
      await bindBothNames(directoryIdentity, held);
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
