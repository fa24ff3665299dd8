/**
 * Moves the data of some or all nodes aside (P10). Unless the process dies halfway, either
 * everything is moved or nothing.
 *
 * If the marker file `config/cluster.toml`, which makes a directory a cluster, is among the files,
 * it moves first, so that a half-moved directory does not count as one. If a step fails, the
 * earlier steps are undone. Data behind a symbolic link or on a mount stays on its disk, because a rename cannot
 * cross file systems.
 */

import {
  accessSync,
  constants,
  existsSync,
  lstatSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmdirSync,
  symlinkSync,
  unlinkSync,
} from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';

import { DISK_FOLDER } from '../../base/disk-folder.ts';
import { hasCode, OmnikvError, reasonOf } from '../../base/errors.ts';
import { commandLine } from '../../base/text.ts';
import { machine } from '../../base/platform/machine.ts';
import { nodeFileSystem } from '../../base/platform/node/node-file-system.ts';
import {
  ensureDirectory,
  listIfThere,
  reading,
  removeIfEmpty,
  writeFileAtomically,
  writing,
} from './cluster-files.ts';
import type { Cluster, ClusterFiles } from './cluster-handle.ts';
import type { Entry } from './own-files.ts';

export interface Move {
  readonly from: string;
  readonly to: string;
}

export interface MovedAside {
  /** The directory that now holds the files. */
  readonly target: string;
  /** In the order in which they were made. */
  readonly moves: readonly Move[];
}

/** The entries of `data/` keep their paths below the target, and all others go to its `config/`. */
export function moveAside(cluster: Cluster, entries: readonly Entry[]): MovedAside {
  const { layout, fileSystem } = cluster;
  const target = freeName(cluster);
  const configTarget = join(target, 'config');
  const rank = ({ path }: Entry) => (path === layout.clusterFile ? 0 : 1);
  const isMounted = machine.newMountCheck();
  const links: Move[] = [];
  const moves = [...entries]
    .sort((a, b) => rank(a) - rank(b))
    .flatMap(({ path, name }) => {
      const isData = name.startsWith('data/');
      const to = isData ? join(target, relative('data', name)) : join(configTarget, basename(name));
      if (!/^data\/node\d+$/.test(name) || !isMounted(path)) return { from: path, to };
      const inner = emptyMount(cluster, path);
      if (inner.length > 0) links.push({ from: dirname(inner[0]!.to), to });
      return inner;
    });
  const made = [...new Set([target, configTarget, ...moves.map(({ to }) => dirname(to))])];
  for (const directory of made) ensureDirectory(fileSystem, directory);
  moveAll(moves, [...made].reverse());
  for (const { from, to } of links)
    writing(to, () => symlinkSync(relative(realpathSync(target), realpathSync(from)), to));
  writing(target, () => {
    const changed = new Set([...made, ...moves.map(({ from }) => dirname(from)), layout.directory]);
    for (const path of changed) fileSystem.syncDirectory(path);
  });
  if (entries.some(({ role }) => role === 'rescue')) removeIfEmpty(layout.rescueDirectory);
  return { target, moves };
}

/** A mount point cannot move, so its files go to a folder on its disk. Without `log/`, the rest never starts (P10). */
function emptyMount({ fileSystem }: Cluster, path: string): Move[] {
  const folder = unusedName(fileSystem, join(path, `old-${timeNow()}`));
  const rank = (name: string) => (name === 'log' ? 0 : name === 'IDENTITY' ? 2 : 1);
  return listIfThere(fileSystem, path)
    .filter((name) => !DISK_FOLDER.test(name))
    .sort((a, b) => rank(a) - rank(b))
    .map((name) => ({ from: join(path, name), to: join(folder, name) }));
}

/** Throws `OMNIKV_IO` if the entries could not move aside, for a caller that must know before it gives anything up. */
export function requireMovable(cluster: Cluster, entries: readonly Entry[]): void {
  const isMounted = machine.newMountCheck();
  const mounted = entries.find(({ path }) => lstatSync(path).isFile() && isMounted(path));
  if (mounted !== undefined) {
    const message = `${mounted.path} is a mount point, and cannot be moved aside; nothing was changed`;
    const suggestions = ['Put a copy of the file in its place, or mount its whole folder.'];
    throw new OmnikvError('OMNIKV_IO', message, { suggestions });
  }
  const paths = entries.map(({ path }) => path);
  // A directory that moves to another parent must be writable, because its entry `..` changes.
  const moved = paths.filter((path) => lstatSync(path).isDirectory());
  for (const path of [dirname(freeName(cluster)), ...paths.map(dirname), ...moved])
    if (existsSync(path)) writing(path, () => accessSync(path, constants.W_OK));
}

/**
 * Returns a shell command that undoes the moves. It restores the marker last, and overwrites nothing.
 */
export function moveBackCommand({ moves }: MovedAside): string {
  const back = [...moves].reverse();
  const folders = [...new Set(back.map(({ from }) => dirname(from)))];
  // The first move was that of the marker.
  const last = dirname(moves[0]!.from);
  const ordered = [...folders.filter((folder) => folder !== last), last];
  const commands = ordered.map((folder) => {
    const paths = back.filter(({ from }) => dirname(from) === folder).map(({ to }) => to);
    return commandLine(['mv', '-n', ...paths, `${folder}/`]);
  });
  const absent = commandLine(['test', '!', '-e', moves[0]!.from]);
  return [absent, commandLine(['mkdir', '-p', '-m', '700', ...ordered]), ...commands].join(' && ');
}

/** Whether the name is `old-<timestamp>`, which set-aside data has inside a mounted `data/`. */
export function isSetAside(path: string): boolean {
  return /^old-\d{8}T\d{6}(?:-\d+)?$/.test(basename(path));
}

/** Lists all data that was ever moved aside. Only `damaged-copies.ts` deletes any. */
export function listSetAside({ layout, fileSystem }: ClusterFiles): readonly string[] {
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
export function freeName({ layout, fileSystem }: ClusterFiles): string {
  const { dataDirectory } = layout;
  const time = timeNow();
  const base = reading(dataDirectory, () => {
    const path = placeOf(dataDirectory);
    const isOwnDisk = fileSystem.status(path) !== undefined && machine.newMountCheck()(path);
    return isOwnDisk ? join(path, `old-${time}`) : `${path}.old-${time}`;
  });
  return unusedName(fileSystem, base);
}

function timeNow(): string {
  return new Date().toISOString().replaceAll(/[-:]|\..*/g, '');
}

function unusedName(fileSystem: Cluster['fileSystem'], base: string): string {
  for (let attempt = 1; ; attempt += 1) {
    const name = attempt === 1 ? base : `${base}-${attempt}`;
    if (fileSystem.status(name) === undefined) return name;
  }
}
