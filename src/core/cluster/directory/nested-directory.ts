/** Creates and removes the `.omnikv/` of a project. `cluster-home.ts` finds it. */

import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { machine } from '../../base/platform/machine.ts';
import { nodeFileSystem as fileSystem } from '../../base/platform/node/node-file-system.ts';
import { isLink, namesIn, removeIfEmpty, removeIfThere, writing } from './cluster-files.ts';
import { isNested, markerOf, nestedIn } from './cluster-home.ts';
import { refreshIgnoreFiles } from './ignore-files.ts';
import { listEntries, listOwn } from './own-files.ts';
import type { Place } from './cluster-handle.ts';

const MARKER_TEXT = "While this file exists, omnikv finds this folder's cluster from its parent.\n";

/**
 * Whether a new cluster can go to `.omnikv/` without missing anything that is meant for it: its settings,
 * the files of an earlier cluster, or a disk. Data that missed its volume would be lost with the container.
 */
export function canNest(place: Place): boolean {
  const { layout } = place;
  const project = layout.directory;
  const signs = [layout.foundingFile, layout.destroyedFile, join(nestedIn(project), 'config')];
  if (isNested(project) || signs.some((path) => existsSync(path))) return false;
  if (listOwn(place, 'cluster', 'settings', 'rescue').length > 0) return false;
  const isMounted = machine.newMountCheck();
  const ofNodes = listEntries(place, ['data']).filter(({ pid }) => pid !== undefined);
  const disks = [layout.dataDirectory, ...ofNodes.map(({ path }) => path)];
  return !disks.some((path) => isLink(path) || (existsSync(path) && isMounted(path)));
}

/** The folder is hidden from the start, because `join` stores a key before it has a cluster. */
export function createNested(place: Place): void {
  const { directory } = place.layout;
  writing(directory, () => {
    // Another user's commit or build must be able to read the ignore file. The inner folders are private.
    mkdirSync(directory, { recursive: true, mode: 0o755 });
    writeFileSync(markerOf(directory), MARKER_TEXT, { mode: 0o644, flush: true });
    for (const path of [directory, join(directory, '..')]) fileSystem.syncDirectory(path);
  });
  refreshIgnoreFiles(place);
}

/** The folder stays while it holds anything else, such as data that was moved aside. */
export function removeNested(directory: string): void {
  if (!isNested(directory)) return;
  const own = [join(directory, '.gitignore'), markerOf(directory)];
  if (!namesIn(directory).every((name) => own.includes(join(directory, name)))) return;
  for (const path of own) removeIfThere(fileSystem, path);
  removeIfEmpty(directory);
}
