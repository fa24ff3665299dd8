/**
 * Chooses a directory for the sockets if `run/` cannot hold them, because its path is too long or
 * its file system does not support sockets (N2).
 *
 * The name is derived from the device and inode of the cluster directory, so no two clusters share
 * it, not even a copy and its original. The parent may be world-writable, so the directory is
 * rejected unless this user owns it, its mode is 0700 and it is not a symbolic link (N1).
 */

import { createHash } from 'node:crypto';
import { basename, join } from 'node:path';

import { socketName } from '../../config/cluster-layout.ts';
import { readDirectoryLinks } from '../../base/platform/node/directory-links.ts';
import { encodeSocketPointer, readSocketPointer } from '../../config/socket-pointer.ts';
import { OmnikvError } from '../../base/errors.ts';
import { MAX_PID } from '../../base/limits.ts';
import { maxSocketPathBytes } from '../../base/platform/system.ts';
import { refusalOf, tryPrivateDirectory } from '../../base/platform/node/private-directory.ts';
import { socketRefusal } from '../../base/platform/node/socket-probe.ts';
import { listIfThere, removeIfEmpty, removeIfThere, writeFileAtomically } from './cluster-files.ts';
import type { Cluster, ClusterFiles, Place } from './cluster-handle.ts';
import { announceSockets } from './shared-run.ts';

type PlacedCluster = Place & Pick<Cluster, 'environment'>;

/**
 * Makes sure that the sockets have a directory, and that `run/sockets` names it if it is not
 * `run/`. Running nodes keep their sockets if possible, and otherwise follow the file.
 */
export async function prepareSocketDirectory(
  cluster: PlacedCluster,
  options: { readonly isAnyNodeRunning: boolean },
): Promise<void> {
  const { layout } = cluster;
  const before = layout.pointedDirectory;
  if (options.isAnyNodeRunning && before !== undefined) {
    if (tryPrivateDirectory(before) === undefined) {
      writePointer(cluster, before);
      return;
    }
  }
  const problem = await problemOfRunDirectory(cluster);
  const chosen = problem === undefined ? undefined : chooseDirectory(cluster, problem);
  if (before !== chosen) removeSocketDirectory(cluster);
  if (chosen === undefined) removeIfThere(cluster.fileSystem, layout.socketPointerFile);
  else writePointer(cluster, chosen);
  if (!options.isAnyNodeRunning) announceSockets(cluster);
}

/** Removes the socket directory, unless this cluster is a copy and the original owns it. */
export function removeSocketDirectory({ layout, fileSystem }: ClusterFiles): void {
  const pointer = readSocketPointer({ fileSystem, path: layout.socketPointerFile });
  if (pointer?.owner === undefined || !layout.isOwnRecord(pointer.owner)) return;
  const { directory } = pointer;
  // The pointer may lead to the `run/` of another directory with the same data.
  if (basename(directory) === 'run' || refusalOf(directory) !== undefined) return;
  // Remove only sockets, by name: the pointer could lead to a directory with other files.
  const sockets = listIfThere(fileSystem, directory).filter((name) =>
    /^(?:node\d+|redis\d*)\.sock$/.test(name),
  );
  for (const name of sockets) removeIfThere(fileSystem, join(directory, name));
  removeIfEmpty(directory);
}

/** Returns why `run/` cannot hold the sockets, or undefined if it can. */
async function problemOfRunDirectory({ layout }: PlacedCluster): Promise<string | undefined> {
  const { directory, runDirectory } = layout;
  // Commands reach a linked `run/` through the link, and running processes by its target.
  const paths = [join(directory, 'run'), readDirectoryLinks(directory).get('run') ?? runDirectory];
  const long = paths.find((path) => !isShortEnough(path));
  if (long !== undefined)
    return `sockets in ${long} would have names of more than ${maxSocketPathBytes()} bytes`;
  const refusal = await socketRefusal(runDirectory);
  return (
    refusal && `${runDirectory} is on a file system that does not support sockets (${refusal})`
  );
}

function chooseDirectory(cluster: PlacedCluster, problem: string): string {
  const refusals: string[] = [];
  for (const candidate of candidatesOf(cluster)) {
    const refusal = tryPrivateDirectory(candidate);
    if (refusal === undefined) return candidate;
    refusals.push(`${candidate}: ${refusal}`);
  }
  throw new OmnikvError(
    'OMNIKV_PATH_TOO_LONG',
    `${problem}, and no short directory can be used (${refusals.join('; ')})`,
  );
}

function writePointer({ layout, fileSystem }: PlacedCluster, directory: string): void {
  const bytes = encodeSocketPointer({ directory, owner: layout.identity });
  writeFileAtomically(fileSystem, layout.socketPointerFile, bytes);
}

/**
 * `/tmp` comes first, because XDG_RUNTIME_DIR is removed at logout while the nodes keep running,
 * and TMPDIR may be specific to one shell.
 */
function candidatesOf({ environment, layout }: PlacedCluster): readonly string[] {
  const hash = createHash('sha256').update(`${layout.identity}`).digest('hex').slice(0, 16);
  const bases = ['/tmp', environment.temporaryDirectory, environment.runtimeDirectory];
  const paths = bases
    .filter((base): base is string => base?.startsWith('/') === true)
    .map((base) => join(base, `omnikv-${hash}`))
    .filter(isShortEnough);
  return [...new Set(paths)];
}

/** Whether a socket path in this directory is short enough for any pid. */
function isShortEnough(directory: string): boolean {
  return Buffer.byteLength(join(directory, socketName(MAX_PID))) <= maxSocketPathBytes();
}
