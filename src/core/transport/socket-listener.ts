/**
 * Binds a Unix socket to a path, and removes a stale socket file first (N1 to N3).
 *
 * The caller must hold the lock on the node's data directory from before `listenAt` until after the
 * server has closed. Without the lock, unlinking would be unsafe: two servers could listen on one
 * path, and closing the older one would delete the newer one's file.
 *
 *     found at the path                   action
 *     nothing                             listen
 *     a socket that refuses connections   unlink it and listen; a killed process left it
 *     a socket that accepts connections   OMNIKV_DATA_IN_USE
 *     any other file                      OMNIKV_IO; the file is never removed
 */

import type { Server } from 'node:net';
import { createConnection } from 'node:net';

import { OmnikvError } from '../base/errors.ts';
import type { SocketFiles } from '../base/platform/ports/index.ts';
import { systemError } from '../base/system-error.ts';
import { checkSocketPath } from './unix-address.ts';

const WRITABLE_BY_OTHERS = 0o022;

/** Listens at `path`, as a socket of mode 0600. Rejects with an `OmnikvError`. */
export async function listenAt(server: Server, path: string, files: SocketFiles): Promise<void> {
  checkSocketPath(path);
  checkDirectory(path, files);
  await clearStaleSocket(path, files);
  await new Promise<void>((resolve, reject) => {
    const onError = (error: NodeJS.ErrnoException): void => reject(listenError(path, error));
    server.once('error', onError);
    // `listen` binds synchronously, so the restrictive umask applies to this file only (N1).
    files.privately(
      () =>
        server.listen({ path }, () => {
          server.off('error', onError);
          resolve();
        }),
      path,
    );
  });
}

/** Rejects a directory that other users can write to, as they could replace the socket (N1). */
function checkDirectory(path: string, files: SocketFiles): void {
  const mode = onDisk(path, () => files.directoryMode(path));
  if ((mode & WRITABLE_BY_OTHERS) === 0) return;
  throw new OmnikvError(
    'OMNIKV_INSECURE_PERMISSIONS',
    `The directory of the socket ${path} has mode ${mode.toString(8)}: others may write there.`,
    { suggestions: ['chmod 700 the directory.'] },
  );
}

async function clearStaleSocket(path: string, files: SocketFiles): Promise<void> {
  if ((await checkIsFree(path, files)) === 'empty') return;
  onDisk(path, () => {
    files.remove(path);
  });
}

/**
 * Resolves to `empty` if nothing is at `path`, or to `stale` if a killed process left its socket
 * there. Rejects in every other case.
 */
export async function checkIsFree(path: string, files: SocketFiles): Promise<'empty' | 'stale'> {
  const kind = onDisk(path, () => files.kindOf(path));
  if (kind === undefined) return 'empty';
  if (kind === 'other') {
    throw new OmnikvError('OMNIKV_IO', `${path} is in the way of the socket.`, {
      suggestions: ['Move the file away; omnikv removes only sockets.'],
    });
  }
  const errno = await probe(path);
  if (errno === undefined) throw inUse(path);
  if (errno === 'ENOENT') return 'empty';
  if (errno === 'ECONNREFUSED') return 'stale';
  throw new OmnikvError('OMNIKV_IO', `The old socket ${path} cannot be examined: ${errno}.`);
}

function onDisk<T>(path: string, action: () => T): T {
  try {
    return action();
  } catch (cause) {
    throw systemError(cause, `Cannot listen at ${path}`);
  }
}

/** Tries to connect. Resolves to the error code, or to undefined if a server accepts. */
function probe(path: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    const socket = createConnection(path);
    socket.once('connect', () => {
      socket.destroy();
      resolve(undefined);
    });
    socket.once('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
  });
}

function listenError(path: string, error: NodeJS.ErrnoException): OmnikvError {
  if (error.code === 'EADDRINUSE') return inUse(path);
  return systemError(error, `Cannot listen at ${path}`);
}

function inUse(path: string): OmnikvError {
  return new OmnikvError('OMNIKV_DATA_IN_USE', `Another process listens at ${path}.`);
}
