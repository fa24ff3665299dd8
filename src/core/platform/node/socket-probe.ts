/**
 * Does this directory take Unix sockets? Many shared folders do not: exFAT, FUSE, Docker on a Mac.
 *
 * Tried once with a socket of its own; nothing stays behind.
 */

import { createServer } from 'node:net';
import { join } from 'node:path';

/** The errors of `listen` on a file system without sockets. */
const REFUSALS: ReadonlySet<string | undefined> = new Set([
  ...['EIO', 'ENOTSUP', 'EOPNOTSUPP', 'EPERM', 'EINVAL'],
]);

/** The errno by which the file system refuses; undefined if it does not. */
export function socketRefusal(directory: string): Promise<string | undefined> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', ({ code }: NodeJS.ErrnoException) => {
      // Any other error is about this directory as it is now, and the next `listen` there reports
      // it.
      resolve(REFUSALS.has(code) ? code : undefined);
    });
    server.listen(join(directory, `probe${process.pid}.sock`), () => {
      server.close(() => resolve(undefined));
    });
  });
}
