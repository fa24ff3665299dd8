/** Finds the paths that a rescue replaces, removes or needs. `own-files.ts` decides whose they are. */

import { lstatSync, realpathSync } from 'node:fs';
import { basename, dirname, join, sep } from 'node:path';

import { GUARD_FILE } from '../../../core/base/platform/ports/index.ts';
import { listIfThere, reading } from '../../../core/cluster/directory/cluster-files.ts';
import type { Place } from '../../../core/cluster/directory/cluster-handle.ts';
import {
  clusterNames,
  findTaken,
  listOwn,
  listReplaced,
  nodeNames,
} from '../../../core/cluster/directory/own-files.ts';

/** The names in `data/` that hold the data of a node, however damaged. */
export function nodeDataNames(place: Place): readonly string[] {
  const data = listReplaced(place).filter(({ name }) => name.startsWith('data/'));
  return data.map(({ name }) => basename(name));
}

/** The paths of the old cluster's settings and keys. */
export function replacedFiles(place: Place): readonly string[] {
  const files = listReplaced(place).filter(({ name }) => !name.startsWith('data/'));
  return files.map(({ path }) => path);
}

/** The paths in `data/rescue/` that a rescue has written, apart from the marker and the lock. */
export function stagedPaths(place: Place): readonly string[] {
  const paths = listOwn(place, 'rescue').map(({ path }) => path);
  return paths.filter((path) => path !== place.layout.rescueMarkerFile);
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
  const { layout } = place;
  const { rescueDirectory } = layout;
  if (isThere(rescueDirectory) && !isDirectory(place, rescueDirectory)) return rescueDirectory;
  const staging = ['new', 'old'].map((name) => join(rescueDirectory, name)).filter(isThere);
  const ofNodes = Array.from({ length: nodeCount }, (_, at) => nodeNames(layout, at + 1)).flat();
  return (
    staging.find((path) => sources.some((source) => isIn(source, path))) ??
    findTaken(place, [...staging, ...ofNodes, ...clusterNames(place)])
  );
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
