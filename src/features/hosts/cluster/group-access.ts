/**
 * Takes back the group permissions that Kubernetes adds to every file of a volume when a pod has an
 * `fsGroup`. A node would otherwise reject its own data at the next start (D1).
 */

import { chmodSync, lstatSync, readdirSync } from 'node:fs';
import { basename, join } from 'node:path';

import { hasCode } from '../../../core/base/errors.ts';
import { writing } from '../../../core/cluster/directory/cluster-files.ts';
import { isIgnoreFile } from '../../../core/cluster/directory/ignore-files.ts';
import { FOLDERS, listEntries } from '../../../core/cluster/directory/own-files.ts';
import type { ClusterFeature } from '../../../core/cluster/directory/cluster-handle.ts';
import { placeAt } from '../../../core/cluster/directory/find-cluster.ts';

const GROUP_WRITE = 0o020;
const OTHERS_WRITE = 0o002;
const OTHERS_BITS = 0o007;
const OWNER_BITS = 0o700;

/**
 * Makes the cluster's group-writable files and directories private, and returns their number. One that
 * belongs to another user, or that everyone may write, keeps its mode. Symbolic links are not followed.
 * The cluster directory itself is left alone, because it is usually the root of the volume.
 */
export function removeGroupAccess(directory: string, features: readonly ClusterFeature[]): number {
  const place = placeAt(directory, features);
  const counts = FOLDERS.map((folder) => {
    const path = join(directory, folder);
    return whileOwned(path, (mode) => {
      const entries = listEntries(place, [folder]).filter(
        ({ name }) => !isIgnoreFile(basename(name)),
      );
      const own = entries.filter(({ owner }) => owner === 'own');
      const count = own.reduce((sum, entry) => sum + makePrivate(entry.path), 0);
      // omnikv never opens a folder to others, so such a folder is the application's too (S15).
      if (own.length === entries.length && (mode & OTHERS_BITS) === 0)
        return count + restrict(path, mode, OWNER_BITS);
      // A node does not listen in a folder where other users could replace its socket (N1).
      return count + (folder === 'run' ? restrict(path, mode, 0o7777 & ~GROUP_WRITE) : 0);
    });
  });
  return counts.reduce((sum, count) => sum + count);
}

function makePrivate(path: string): number {
  return whileOwned(path, (mode, isDirectory) => {
    const names = isDirectory ? readdirSync(path) : [];
    const count = names.reduce((sum, name) => sum + makePrivate(join(path, name)), 0);
    return count + restrict(path, mode, OWNER_BITS);
  });
}

function restrict(path: string, mode: number, mask: number): number {
  if ((mode & (GROUP_WRITE | OTHERS_WRITE)) !== GROUP_WRITE) return 0;
  chmodSync(path, mode & mask);
  return 1;
}

/** Returns 0 without calling `work` if the path is missing, a link, or another user's. */
function whileOwned(path: string, work: (mode: number, isDirectory: boolean) => number): number {
  return writing(path, () => {
    try {
      const status = lstatSync(path);
      if (status.uid !== process.geteuid?.() || status.isSymbolicLink()) return 0;
      return work(status.mode, status.isDirectory());
    } catch (error) {
      // Another node of this directory may be running, and removing files.
      if (hasCode(error, 'ENOENT') || hasCode(error, 'ENOTDIR')) return 0;
      throw error;
    }
  });
}
