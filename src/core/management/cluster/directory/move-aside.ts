/**
 * Moves the data of some or all nodes aside (P10). Unless the process dies halfway, either
 * everything is moved or nothing.
 *
 * If the marker file `config/cluster.toml`, which makes a directory a cluster, is among the files,
 * it moves first, so that a half-moved directory does not count as one. If a step fails, the
 * earlier steps are undone. Data behind a symbolic link stays on its disk, because a rename cannot
 * cross file systems.
 */

import {
  lstatSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmdirSync,
  statSync,
  symlinkSync,
  unlinkSync,
} from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';

import { OmnikvError, reasonOf } from '../../../base/errors.js';
import { nodeFileSystem } from '../../../io/platform/node/node-file-system.js';
import {
  ensureDirectory,
  hasCode,
  listIfThere,
  reading,
  writeFileAtomically,
  writing,
} from './cluster-files.js';
import type { Cluster } from './find-cluster.js';
import { isIgnoreFile } from './ignore-files.js';

interface Move {
  readonly from: string;
  readonly to: string;
}

export interface MoveAsideOptions {
  /** Selects the entries of `data/` to move. Default: all. */
  readonly isData?: (name: string) => boolean;
  /** The paths of files in `tls/` to move as well. */
  readonly keyFiles?: readonly string[];
}

/**
 * Moves the files `configNames` in `config/` and the selected data. For `init --force`,
 * `configNames` includes the marker. Returns the directory that now holds them.
 */
export function moveAside(
  cluster: Cluster,
  configNames: readonly string[],
  { isData = () => true, keyFiles = [] }: MoveAsideOptions,
): string {
  const { layout, fileSystem } = cluster;
  const target = freeName(cluster);
  const configTarget = join(target, 'config');
  const isMarker = (name: string) => (name === basename(layout.clusterFile) ? 0 : 1);
  const names = [...configNames].sort((a, b) => isMarker(a) - isMarker(b));
  // If data/ is a disk of its own, its lost+found belongs to the file system, and only root may move it.
  const data = listIfThere(fileSystem, layout.dataDirectory).filter(
    (name) => name !== 'lost+found' && !isSetAside(name) && !isIgnoreFile(name) && isData(name),
  );
  const moves: Move[] = [
    ...names.map((name) => ({
      from: join(layout.configDirectory, name),
      to: join(configTarget, name),
    })),
    ...data.map((name) => ({ from: join(layout.dataDirectory, name), to: join(target, name) })),
    ...keyFiles.map((from) => ({ from, to: join(configTarget, basename(from)) })),
  ];
  for (const directory of [target, configTarget]) ensureDirectory(fileSystem, directory);
  moveAll(moves, [configTarget, target]);
  writing(target, () => {
    const { configDirectory, dataDirectory, directory } = layout;
    const changed = [configTarget, target, configDirectory, dataDirectory, directory];
    for (const path of changed) if (fileSystem.status(path)) fileSystem.syncDirectory(path);
  });
  return target;
}

/** Whether the name is `old-<timestamp>`, which set-aside data has inside a mounted `data/`. */
export function isSetAside(path: string): boolean {
  return /^old-\d{8}T\d{6}/.test(basename(path));
}

/** Lists all data that was ever moved aside. Only `damaged-copies.ts` deletes any. */
export function listSetAside({
  layout,
  fileSystem,
}: Pick<Cluster, 'layout' | 'fileSystem'>): readonly string[] {
  const data = placeOf(layout.dataDirectory);
  const prefix = `${basename(data)}.`;
  const beside = listIfThere(fileSystem, dirname(data)).filter(
    (name) => name.startsWith(prefix) && isSetAside(name.slice(prefix.length)),
  );
  const inside = listIfThere(fileSystem, data).filter(isSetAside);
  return [
    ...beside.map((name) => join(dirname(data), name)),
    ...inside.map((name) => join(data, name)),
  ];
}

function moveAll(moves: readonly Move[], made: readonly string[]): void {
  const done: Move[] = [];
  for (const step of moves) {
    try {
      move(step);
      done.push(step);
    } catch (error) {
      for (const { from, to } of done.reverse()) move({ from: to, to: from });
      for (const directory of made) rmdirSync(directory);
      throw new OmnikvError(
        'OMNIKV_IO',
        `${step.from} cannot be moved aside: ${reasonOf(error)}; nothing was changed`,
        {
          suggestions: [`Inspect it: ls -ld ${step.from}; findmnt ${step.from}`],
          cause: error,
        },
      );
    }
  }
}

function move({ from, to }: Move): void {
  if (lstatSync(from).isSymbolicLink()) {
    // Recreate the link with an absolute target, so that it still works from its new location.
    symlinkSync(resolve(realpathSync(dirname(from)), readlinkSync(from)), to);
    unlinkSync(from);
    return;
  }
  try {
    renameSync(from, to);
  } catch (error) {
    // A configuration file must be copied if the data is on a different file system.
    if (!hasCode(error, 'EXDEV') || !lstatSync(from).isFile()) throw error;
    writeFileAtomically(nodeFileSystem, to, readFileSync(from));
    unlinkSync(from);
  }
}

function placeOf(path: string): string {
  const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
  return isLink ? realpathSync(path) : path;
}

/**
 * Returns an unused path on the data's file system: next to `data/`, or inside it if it is a mount
 * point.
 */
export function freeName({ layout, fileSystem }: Cluster): string {
  const { dataDirectory } = layout;
  const time = new Date().toISOString().replaceAll(/[-:]|\..*/g, '');
  const base = reading(dataDirectory, () => {
    const path = placeOf(dataDirectory);
    const status = statSync(path, { throwIfNoEntry: false });
    const isOwnDisk = status !== undefined && status.dev !== statSync(dirname(path)).dev;
    return isOwnDisk ? join(path, `old-${time}`) : `${path}.old-${time}`;
  });
  for (let attempt = 1; ; attempt += 1) {
    const name = attempt === 1 ? base : `${base}-${attempt}`;
    if (fileSystem.status(name) === undefined) return name;
  }
}
