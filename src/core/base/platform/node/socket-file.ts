/**
 * The real `SocketFiles`, which manages the files of Unix sockets.
 *
 * The umask is process-wide, so it is changed only for the duration of one synchronous call (N1).
 * This adapter does not decide whether a file may be removed. The transport does, because it knows
 * that this process holds the lock on the node's data directory (N3).
 */

import { chmodSync, lstatSync, statSync, unlinkSync } from 'node:fs';
import { dirname } from 'node:path';
import process from 'node:process';

import type { SocketFiles } from '../ports/index.ts';
import { keepsPermissions } from './node-file-system.ts';

const SOCKET_UMASK = 0o177;

export const nodeSocketFiles: SocketFiles = {
  kindOf(path) {
    const status = lstatSync(path, { throwIfNoEntry: false });
    if (status === undefined) return undefined;
    return status.isSocket() ? 'socket' : 'other';
  },

  identityOf(path) {
    const status = lstatSync(path, { bigint: true, throwIfNoEntry: false });
    return status === undefined ? undefined : `${status.dev}:${status.ino}`;
  },

  remove(path) {
    unlinkSync(path);
  },

  directoryMode(path) {
    const directory = dirname(path);
    const mode = statSync(directory).mode & 0o777;
    return (mode & 0o022) === 0 || keepsPermissions(directory) ? mode : 0o700;
  },

  privately(action, path) {
    if (!process.getBuiltinModule('node:worker_threads').isMainThread) {
      // A worker thread, in which a program may run a node, cannot change the umask.
      const result = action();
      if (nodeSocketFiles.kindOf(path) === 'socket') chmodSync(path, 0o777 & ~SOCKET_UMASK);
      return result;
    }
    const before = process.umask(SOCKET_UMASK);
    try {
      return action();
    } finally {
      process.umask(before);
    }
  },
};
