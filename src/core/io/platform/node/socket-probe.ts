/**
 * Tests Unix sockets by briefly using them. Many shared folders do not support any, such as exFAT, FUSE
 * and Docker on macOS.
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

/** Whether a server listens at the path. One whose backlog is full counts too. */
export function isListening(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createConnection(path, () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', ({ code }: NodeJS.ErrnoException) => resolve(code === 'EAGAIN'));
  });
}
