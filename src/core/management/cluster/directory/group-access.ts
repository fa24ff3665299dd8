/**
 * Takes back the group permissions that Kubernetes adds to every file of a volume when a pod has an
 * `fsGroup`. A node would otherwise reject its own data at the next start (D1).
 */

import { chmodSync, lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

import { hasCode, writing } from './cluster-files.js';

/** The cluster directory itself is left alone, because it is usually the root of the volume. */
const FOLDERS = ['config', 'data', 'logs', 'run', 'tls'];
const GROUP_WRITE = 0o020;
const OTHERS_WRITE = 0o002;
const OWNER_BITS = 0o700;

/**
 * Makes the group-writable files and directories of this user private, and returns their number.
 * One that belongs to another user, or that everyone may write, keeps its mode. Symbolic links are
 * not followed.
 */
export function removeGroupAccess(directory: string): number {
  return FOLDERS.reduce((count, name) => count + makePrivate(join(directory, name)), 0);
}

function makePrivate(path: string): number {
  return writing(path, () => {
    try {
      const status = lstatSync(path);
      if (status.uid !== process.geteuid?.() || status.isSymbolicLink()) return 0;
      const isShared = (status.mode & (GROUP_WRITE | OTHERS_WRITE)) === GROUP_WRITE;
      const names = status.isDirectory() ? readdirSync(path) : [];
      const count = names.reduce((sum, name) => sum + makePrivate(join(path, name)), 0);
      if (isShared) chmodSync(path, status.mode & OWNER_BITS);
      return count + Number(isShared);
    } catch (error) {
      // Another node of this directory may be running, and removing files.
      if (hasCode(error, 'ENOENT') || hasCode(error, 'ENOTDIR')) return 0;
      throw error;
    }
  });
}
