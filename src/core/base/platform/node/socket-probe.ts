/**
 * Tests whether a directory supports Unix sockets, and whether a process listens on one. Many shared
 * folders support none, such as exFAT, FUSE and Docker on macOS.
 */

import { createConnection, createServer } from 'node:net';
import { join } from 'node:path';

/** The errors of `listen` on a file system without sockets. */
const REFUSALS: ReadonlySet<string | undefined> = new Set([
  'EIO',
  'ENOTSUP',
  'EOPNOTSUPP',
  'EPERM',
  'EINVAL',
]);

/** False if the socket is missing, or was left by a process that has exited. */
export function acceptsConnections(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createConnection(path, () => {
      socket.destroy();
      resolve(true);
    });
    // EAGAIN means that the listener's queue is full.
    socket.on('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'EAGAIN'));
  });
}

/** Resolves to the error code if the file system does not support sockets, or else to undefined. */
export function socketRefusal(directory: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', ({ code }: NodeJS.ErrnoException) => {
      // Any other error says nothing about socket support, and the real `listen` will report it.
      resolve(REFUSALS.has(code) ? code : undefined);
    });
    server.listen(join(directory, `probe${process.pid}.sock`), () => {
      server.close(() => resolve(undefined));
    });
  });
}
