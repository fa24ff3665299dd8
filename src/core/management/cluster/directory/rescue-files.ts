/**
 * Tells the files that a rescue may move, overwrite or remove from those of the user. `data/rescue/` is
 * an obvious place for a recovered disk, and `data/node1` may belong to an application.
 */

import { lstatSync, realpathSync } from 'node:fs';
import { dirname, join, sep } from 'node:path';

import { isRotationFile } from '../../../io/certificates/index.js';
import { GUARD_FILE } from '../../../io/platform/ports/index.js';
import { listIfThere, reading, readIfThere } from './cluster-files.js';
import type { Cluster } from './find-cluster.js';
import { isIgnoreFile } from './ignore-files.js';

type Place = Pick<Cluster, 'layout' | 'fileSystem'>;

/** The folders of `data/rescue/` in which a rescue prepares the swap. */
const STAGING_NAMES = ['new', 'old'];
/** The suffix of a file or a data directory that is still being written. */
const TEMPORARY = /(?:\.[0-9a-f]+)?\.tmp$/;
const NODE_NAME = /^node\d+$/;

/** Whether the name is that of a file in `config/` or `tls/` that is set aside with a node's data. */
export function isSettingsCopy(name: string): boolean {
  return /^(?:(?:cluster|node\d+)\.toml|ca\.(?:pem|key))$/.test(name) || isRotationFile(name);
}

/** The names in `data/` that hold the data of a node, however damaged. */
export function nodeDataNames(place: Place): readonly string[] {
  const { layout, fileSystem } = place;
  const isCluster = fileSystem.status(layout.clusterFile) !== undefined;
  return listIfThere(fileSystem, layout.dataDirectory).filter((name) => {
    if (!NODE_NAME.test(name)) return false;
    const path = join(layout.dataDirectory, name);
    const status = reading(path, () => fileSystem.status(path));
    const hasSettings = fileSystem.status(join(layout.configDirectory, `${name}.toml`));
    // A broken link may lead to a disk that is not mounted.
    if (status === undefined || (isCluster && hasSettings)) return true;
    const names = status.kind === 'directory' ? listIfThere(fileSystem, path) : undefined;
    return names?.length === 0 || names?.some(isPartOfNode) === true;
  });
}

function isPartOfNode(name: string): boolean {
  return ['IDENTITY', 'log', 'snap', 'members.json'].includes(name);
}

/** The paths in `data/rescue/` that a rescue has written, apart from the marker and the lock. */
export function stagedPaths(place: Place): readonly string[] {
  const { rescueDirectory } = place.layout;
  if (!isDirectory(place, rescueDirectory)) return [];
  return listIfThere(place.fileSystem, rescueDirectory).flatMap((name) => {
    const path = join(rescueDirectory, name);
    const isOwn = STAGING_NAMES.includes(name)
      ? isStaged(place, path)
      : /^committed\.json\.\d+\.tmp$/.test(name);
    return isOwn ? [path] : [];
  });
}

/** Whether `data/rescue` is a directory that holds nothing but the files of its lock. */
export function isRescueDirectoryEmpty(place: Place): boolean {
  const { rescueDirectory: path } = place.layout;
  return (
    isFolder(path) && listIfThere(place.fileSystem, path).every((name) => GUARD_FILE.test(name))
  );
}

/**
 * Returns a path that a rescue with `nodeCount` new nodes needs, but that is not omnikv's to replace.
 * `sources` are the paths that the rescue reads, which it must keep whatever they look like.
 */
export function findTakenPath(
  place: Place,
  nodeCount: number,
  sources: readonly string[],
): string | undefined {
  const { layout, fileSystem } = place;
  const { rescueDirectory } = layout;
  if (isThere(rescueDirectory) && !isDirectory(place, rescueDirectory)) return rescueDirectory;
  const staged = stagedPaths(place);
  const staging = STAGING_NAMES.map((name) => join(rescueDirectory, name)).filter((path) => {
    return isThere(path) && (!staged.includes(path) || sources.some((each) => isIn(each, path)));
  });
  const own = nodeDataNames(place).map((name) => join(layout.dataDirectory, name));
  const data = Array.from({ length: nodeCount }, (_, at) => layout.nodeDataDirectory(at + 1));
  // In a cluster's directory, each such name configures a node. Elsewhere, only the content can tell.
  const settings = isThere(layout.clusterFile)
    ? []
    : listIfThere(fileSystem, layout.configDirectory)
        .filter((name) => /^node\d+\.toml$/.test(name))
        .filter((name) => !own.includes(join(layout.dataDirectory, name.replace('.toml', ''))))
        .map((name) => join(layout.configDirectory, name))
        .filter((path) => !readIfThere(fileSystem, path, namesOmnikv));
  const taken = data.filter((path) => isThere(path) && !own.includes(path));
  return [...staging, ...taken, ...settings][0];
}

function namesOmnikv(bytes: Uint8Array): boolean {
  return Buffer.from(bytes).includes('omnikv');
}

/** Whether the folder holds all or part of a cluster that has never run, and nothing else. */
function isStaged(place: Place, path: string): boolean {
  const holdsOnly = (folder: string, isOwn: (name: string, path: string) => boolean): boolean =>
    isFolder(folder) &&
    listIfThere(place.fileSystem, folder).every((name) => {
      return isIgnoreFile(name) || isOwn(name.replace(TEMPORARY, ''), join(folder, name));
    });
  // Only a node that runs writes its clock, or a file in `logs/`.
  const isNewNode = (name: string, folder: string): boolean =>
    NODE_NAME.test(name) && holdsOnly(folder, (each) => each !== 'CLOCK');
  return holdsOnly(path, (name, folder) => {
    if (name === 'config' || name === 'tls') return holdsOnly(folder, isSettingsCopy);
    if (name === 'data') return holdsOnly(folder, isNewNode);
    if (name === 'run') return isFolder(folder);
    return name === 'logs' && holdsOnly(folder, () => false);
  });
}

function isIn(path: string, folder: string): boolean {
  if (!isThere(path)) return false;
  const [inner, outer] = [path, folder].map((each) => reading(each, () => realpathSync(each)));
  return `${inner}${sep}`.startsWith(`${outer}${sep}`);
}

function isThere(path: string): boolean {
  return lstatOf(path) !== undefined;
}

/** A link to a directory is not a folder. */
function isFolder(path: string): boolean {
  return lstatOf(path)?.isDirectory() === true;
}

function isDirectory({ fileSystem }: Place, path: string): boolean {
  return isThere(path) && reading(path, () => fileSystem.status(path)?.kind === 'directory');
}

function lstatOf(path: string) {
  return reading(dirname(path), () => lstatSync(path, { throwIfNoEntry: false }));
}
