/**
 * Keeps a copy of a cluster directory away from the nodes of its original (S16).
 *
 * `cp -a` copies a symbolic link as a link, so a copy reaches the original's disks. It also copies
 * `config/cluster.toml.origin`, which names the original. Files are compared by their identity, because one
 * cluster can have several paths: through a bind mount, or from folders that link to the same `config/`.
 */

import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';

import { OmnikvError } from '../../../base/errors.js';
import { shellQuote } from '../../../base/text.js';
import { ClusterLayout } from '../../../io/config/cluster-layout.js';
import { writeFileAtomically } from './cluster-files.js';
import type { Cluster } from './find-cluster.js';

type Place = Pick<Cluster, 'layout' | 'fileSystem'>;

/** Throws `OMNIKV_IDENTITY_MISMATCH` if the directory is a copy that shares files with its original. */
export function requireOriginal(place: Place): void {
  const origin = readOrigin(place);
  const shared = origin === undefined ? undefined : findSharedPath(place, origin);
  if (origin === undefined || shared === undefined) return;
  const { directory } = place.layout;
  const message = `${directory} is a copy of ${origin}, and ${shared} leads to the files of that cluster; nothing was changed`;
  throw new OmnikvError('OMNIKV_IDENTITY_MISMATCH', message, {
    suggestions: [
      `For a separate cluster, stop the original, and copy what its links lead to: cp -aL ${shellQuote(origin)} NEW_DIRECTORY`,
      `If you have moved the cluster here, complete the move by renaming ${origin}.`,
      'To discard this copy, delete its directory with rm -r, which does not follow links.',
    ],
  });
}

/** Returns a path that both directories reach, if `other` holds a separate `config/cluster.toml`. */
export function findSharedPath(place: Place, other: string): string | undefined {
  const { layout, fileSystem } = place;
  if (other === layout.directory || isSameFile(place, other, 'config/cluster.toml'))
    return undefined;
  const { clusterFile } = new ClusterLayout({ directory: other, fileSystem });
  if (![clusterFile, layout.clusterFile].every((path) => existsSync(path))) return undefined;
  const nodes = layout.pids().map((pid) => `data/node${pid}`);
  const inNodes = nodes.flatMap((node) => [`${node}/log`, `${node}/snap`]);
  const name = ['data', ...nodes, ...inNodes, 'run'].find((each) => isSameFile(place, other, each));
  return name === undefined ? undefined : join(layout.directory, name);
}

/**
 * Records the directory's path, unless the recorded one still leads to this cluster. The caller must
 * have called `requireOriginal`. A read-only or full disk must not prevent a start, so this never throws.
 */
export function recordOrigin(place: Place): void {
  const { layout, fileSystem } = place;
  try {
    const origin = readOrigin(place);
    if (origin !== undefined && isSameFile(place, origin, 'config/cluster.toml')) return;
    const text = `${realpathSync(layout.directory)}\n`;
    writeFileAtomically(fileSystem, layout.originFile, Buffer.from(text));
  } catch {
    // The next start tries again.
  }
}

/** Releases before 0.10.0 do not write the file. */
function readOrigin({ layout }: Place): string | undefined {
  try {
    const text = readFileSync(layout.originFile, 'utf8');
    return text.startsWith('/') ? text.replace(/\n$/, '') : undefined;
  } catch {
    return undefined;
  }
}

function isSameFile({ layout, fileSystem }: Place, other: string, name: string): boolean {
  try {
    const own = fileSystem.status(join(layout.directory, name))?.identity;
    return own !== undefined && own === fileSystem.status(join(other, name))?.identity;
  } catch {
    // The other directory may be closed to this user.
    return false;
  }
}
