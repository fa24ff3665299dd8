/**
 * The data of nodes that have replaced themselves. `damaged.json` marks such data before it moves
 * aside, and moves with it, so the mark is right wherever the process is killed. Data without the
 * mark is never deleted (M26).
 */

import { existsSync, lstatSync, readdirSync, unlinkSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

import * as z from 'zod/mini';

import { parseJson } from '../../../core/base/json.ts';
import type { DamagedCopy } from '../founding/index.ts';
import type { DataContents } from '../../../core/log/storage/directory/data-directory.ts';
import {
  listIfThere,
  reading,
  readIfThere,
  removeIfEmpty,
  removeIfThere,
  writeFileAtomically,
  writing,
} from '../../../core/cluster/directory/cluster-files.ts';
import { isSettingsCopy } from './host-files.ts';
import type { ClusterFiles } from '../../../core/cluster/directory/cluster-handle.ts';
import { listSetAside } from '../../../core/cluster/directory/move-aside.ts';

const MARK_FILE = 'damaged.json';
const MARK = z.object({
  clusterId: z.string(),
  pid: z.int(),
  atMs: z.int(),
  damage: z.string(),
  invitation: z.optional(z.string()),
});

export interface Mark extends DamagedCopy {
  /** What was found, as an error message. */
  readonly damage: string;
  /** The invitation that the node has redeemed, so that a repeated attempt uses up no further id. */
  readonly invitation?: string | undefined;
}

export interface StoredCopy extends Mark {
  /** The node's data directory. */
  readonly path: string;
}

/** Includes marked data that is still in `data/`, because its move was interrupted. */
export function listDamagedCopies(directory: ClusterFiles): readonly StoredCopy[] {
  const { layout, fileSystem } = directory;
  const isDirectory = (path: string): boolean =>
    reading(path, () => fileSystem.status(path)?.kind === 'directory');
  return [layout.dataDirectory, ...listSetAside(directory)]
    .filter(isDirectory)
    .flatMap((parent) => {
      const names = listIfThere(fileSystem, parent).filter((name) => /^node\d+$/.test(name));
      return names.map((name) => join(parent, name));
    })
    .filter(isDirectory)
    .flatMap((path) => {
      const parse = (bytes: Uint8Array) => MARK.safeParse(parseJson(bytes)).data;
      const mark = readIfThere(fileSystem, join(path, MARK_FILE), parse);
      return mark === undefined ? [] : [{ ...mark, path }];
    });
}

/** From now on, the node never starts from this data again. */
export function markDamaged({ layout, fileSystem }: ClusterFiles, mark: Mark): void {
  const path = join(layout.nodeDataDirectory(mark.pid), MARK_FILE);
  writeFileAtomically(fileSystem, path, `${JSON.stringify(mark)}\n`);
}

/** The free space with which a new node can fetch the same state: two snapshots and the log (X13). */
export function bytesToReplace({ fileSystem }: ClusterFiles, path: string): number {
  const sizeOf = (name: string): number => {
    const folder = join(path, name);
    const files = listIfThere(fileSystem, folder).map((file) => join(folder, file));
    return files.reduce((sum, file) => sum + reading(file, () => lstatSync(file).size), 0);
  };
  return 2 * sizeOf('snap') + sizeOf('log');
}

/** Whether omnikv gave the copy its place. A user who has copied or renamed it wants to keep it. */
export function isInOwnPlace({ layout }: ClusterFiles, { path, pid }: StoredCopy): boolean {
  const parent = dirname(path);
  const isAside = /(?:^|\.)old-\d{8}T\d{6}(?:-\d+)?$/.test(basename(parent));
  return basename(path) === `node${pid}` && (isAside || parent === layout.dataDirectory);
}

/** Deletes the log and the snapshots. The mark stays, because it records the replacement. */
export function deleteContents(
  { fileSystem }: ClusterFiles,
  path: string,
  own: DataContents,
): void {
  // A half-deleted log could pass for a shorter one, but nothing opens data without an identity (P10).
  removeIfThere(fileSystem, join(path, 'IDENTITY'));
  writing(path, () => fileSystem.syncDirectory(path));
  for (const file of own.files) if (dirname(file) !== path) removeIfThere(fileSystem, file);
  for (const folder of own.directories) if (folder !== path) removeFolder(folder);
}

/**
 * Deletes a copy that has moved aside, with the settings and keys that moved with it. `own` lists the
 * node's files in it. Any other file stays, and so does its folder.
 */
export function deleteCopy(directory: ClusterFiles, { path }: StoredCopy, own: DataContents): void {
  const { layout, fileSystem } = directory;
  const parent = dirname(path);
  const hasMoved = parent !== layout.dataDirectory;
  deleteContents(directory, path, own);
  const settings = join(parent, 'config');
  if (hasMoved) {
    for (const name of listIfThere(fileSystem, settings).filter(isSettingsCopy))
      removeIfThere(fileSystem, join(settings, name));
    removeFolder(settings);
  }
  const mark = join(path, MARK_FILE);
  for (const file of [...own.files.filter((each) => each !== mark), mark])
    removeIfThere(fileSystem, file);
  removeFolder(path);
  if (hasMoved) removeFolder(parent);
}

/** Removes an empty folder. Of a linked one, it removes only the link. */
function removeFolder(path: string): void {
  if (lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() !== true) removeIfEmpty(path);
  else if (reading(path, () => !existsSync(path) || readdirSync(path).length === 0))
    writing(path, () => unlinkSync(path));
}
