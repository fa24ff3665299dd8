/**
 * Decides which cluster a directory is, by the data that it reaches (S17).
 *
 * Each start stores the inodes and creation times of the cluster's folders in every node's `home.json`. A
 * rename, a link and a mount keep both, and a copy does not. The device is left out, because its number
 * can change at a reboot. A recorded path counts only while it still leads to the recorded folders.
 *
 * FAT, overlayfs and many FUSE file systems renumber inodes at each mount. The record therefore also has a
 * time of each node's `IDENTITY` file. If a recorded path still has these files, its folders count as the recorded ones.
 */

import { existsSync, realpathSync, statSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';

import * as z from 'zod/mini';

import { advice, omnikv } from '../../base/advice/index.ts';
import { attempt, OmnikvError } from '../../base/errors.ts';
import { shellQuote } from '../../base/text.ts';
import { parseRunFile, type RunFile } from '../../config/run-file.ts';
import { machine } from '../../base/platform/machine.ts';
import { otherOwnerOf } from '../../base/platform/node/ownership.ts';
import type { ProcessIdentity } from '../../base/platform/ports/processes.ts';
import { systemKind } from '../../base/platform/system.ts';
import { removeIfThere, textOf, writeFileAtomically } from './cluster-files.ts';
import { holdsCluster } from './find-cluster.ts';
import type { Place } from './cluster-handle.ts';
import { realPathOf } from './ignore-files.ts';
import { ownerOf } from './own-files.ts';

const COPY = z.object({
  /** Where the original was. */
  of: z.string(),
  /** The original's folders of settings and keys, to which the copy may still link. */
  config: z.optional(z.string()),
  tls: z.optional(z.string()),
  /** The archives that the copy has begun. */
  archives: z.array(z.string()),
});

const HOME = z.object({
  /** `INODE:CREATED` by the folder's name in the cluster directory. */
  folders: z.record(z.string(), z.string()),
  /** When each node's `IDENTITY` file came to its disk, by the name of the node's folder. */
  times: z.optional(z.record(z.string(), z.string())),
  /** The directories that have started this cluster, the latest first. */
  directories: z.array(z.string()),
  /** The location of the original's `--backup`, which may still be empty. */
  archive: z.optional(z.string()),
  copy: z.optional(COPY),
});

type Home = z.infer<typeof HOME>;
type Folders = Home['folders'];

export interface ClusterIdentity extends Omit<Home, 'folders' | 'times'> {
  /** In a partial copy, a folder that it shares with its original. */
  readonly shared?: string | undefined;
}

/** `copy` is undefined in the original. `directories` lists the other paths that reach the same data. */
export function identifyCluster(place: Place): ClusterIdentity {
  const own = foldersOf(place.layout, nodesOf(place));
  const found = readHomes(place).map((home) => compare(place, own, home));
  const worst = found.find(({ shared }) => shared) ?? found.find(({ copy }) => copy);
  return worst ?? found[0] ?? { directories: [] };
}

function compare(place: Place, own: Folders, record: Home): ClusterIdentity {
  const { folders: recorded, times = {}, ...home } = record;
  const nodes = nodesOf(place);
  const timed = nodes.filter((node) => node in times);
  const unmoved = home.directories.find(
    (path) => timed.length > 0 && timed.every((node) => arrivalOf(path, node) === times[node]),
  );
  const folders = unmoved === undefined ? recorded : foldersOf(unmoved, nodes);
  const others = home.directories
    .map((path) => ({ path, now: foldersOf(path, nodes) }))
    .filter(({ now }) => !isSame(now['.'], own['.']));
  // A node may have moved to another disk since the last start, so the present folders count too.
  const origin = others.find(({ now }) => isSame(now.data, folders.data));
  const isShared = (name: string) =>
    [folders, origin?.now].some((each) => isSame(each?.[name], own[name]));
  const parts = Object.keys(own).filter((name) => name.startsWith('data/') && name in folders);
  const hasSameNodes = parts.length > 0 && parts.every(isShared);
  // A user moves data to another disk by a copy and a link, which leaves the folder above it the same.
  if (hasSameNodes || isShared('data') || (isShared('.') && origin === undefined)) {
    const reachesData = (now: Folders) => parts.some((name) => isSame(now[name], own[name]));
    const directories = others.filter(({ now }) => reachesData(now)).map(({ path }) => path);
    return { ...home, directories };
  }
  const of = origin?.path ?? home.directories[0] ?? 'another directory';
  const copy = copyOf(of, origin?.now ?? folders);
  return { ...home, directories: [], copy, shared: [...parts, 'run'].find(isShared) };
}

/** The record of a new copy of the cluster in `of`, which has these folders. */
export function copyOf(of: string, { config, tls } = foldersOf(of, [])): z.infer<typeof COPY> {
  return { of, config, tls, archives: [] };
}

export const ADOPT = advice`If the cluster has moved here, make this directory the original: ${omnikv`adopt`}`;

/**
 * Throws `OMNIKV_IDENTITY_MISMATCH` in a partial copy, whose copied nodes may have forgotten their promises.
 * It also throws in a copy that shares one of the `changed` folders with its original.
 */
export function requireSeparate(place: Place, ...changed: ('config' | 'tls')[]): ClusterIdentity {
  const { directory } = place.layout;
  const identity = identifyCluster(place);
  const { copy } = identity;
  if (copy === undefined) return identity;
  // A remount may have renumbered the original's folders since the copy recorded them.
  const isElsewhere = isAbsolute(copy.of) && !isSame(stampOf(copy.of), stampOf(directory));
  const originals = isElsewhere ? [copy, copyOf(copy.of)] : [copy];
  const isShared = (name: 'config' | 'tls') =>
    originals.some((each) => isSame(each[name], stampOf(join(directory, name))));
  const shared = identity.shared ?? changed.find(isShared);
  if (shared === undefined) return identity;
  const message = `${directory} has copied data of ${copy.of}, but shares ${shared} with it; nothing was changed`;
  const original = isAbsolute(copy.of) ? shellQuote(copy.of) : 'ORIGINAL';
  throw new OmnikvError('OMNIKV_IDENTITY_MISMATCH', message, {
    suggestions: [
      `For a separate cluster, stop the original, and copy what its links lead to: cp -aL ${original} NEW_DIRECTORY`,
      ADOPT,
      'To discard this copy, delete its directory with rm -r, which does not follow links.',
    ],
  });
}

/** Whether a copy has yet to show that this archive is not its original's. One inside it was copied too. */
export function isForeignArchive(place: Place, location: string): boolean {
  const { copy } = identifyCluster(place);
  const real = attempt(() => realpathSync(location));
  const isInside = real?.startsWith(`${realPathOf(place.layout.directory)}/`) === true;
  return copy !== undefined && !copy.archives.includes(location) && !isInside;
}

/** Writes the record of the present folders to each node that accepts it, and then throws the first failure. */
export function storeIdentity(place: Place, { directories, archive, copy }: ClusterIdentity): void {
  const { layout, fileSystem } = place;
  const nodes = nodesOf(place);
  const folders = foldersOf(layout, nodes);
  const all = [realPathOf(layout.directory), ...directories];
  const times = Object.fromEntries(nodes.map((node) => [node, arrivalOf(layout, node)]));
  const text = `${JSON.stringify({ folders, times, directories: all, archive, copy })}\n`;
  const paths = nodes.map((node) => layout.pathOf(`${node}/home.json`));
  const outdated = paths.filter((path) => textOf(path) !== text);
  // The owner could not read a file that root has written.
  if (outdated.length === 0 || otherOwnerOf(layout, layout.pids()) !== undefined) return;
  const failures: unknown[] = [];
  for (const path of outdated) {
    try {
      writeFileAtomically(fileSystem, path, text);
    } catch (error) {
      failures.push(error);
    }
  }
  if (failures.length > 0) throw failures[0];
  attempt(() => removeIfThere(fileSystem, layout.originFile));
}

/** Like `requireSeparate`, and then renews the record. A full or read-only disk does not prevent a start. */
export function renewIdentity(place: Place, identity = requireSeparate(place)): void {
  attempt(() => storeIdentity(place, identity));
}

function nodesOf(place: Place): readonly string[] {
  const { layout } = place;
  const nodes = (attempt(() => layout.pids()) ?? []).filter((pid) => {
    const path = layout.nodeDataDirectory(pid);
    return existsSync(`${path}/IDENTITY`) && ownerOf(place, path) === 'own';
  });
  return nodes.map((pid) => `data/node${pid}`);
}

/** Data of releases up to 0.10.0 has no record, but its `config/` may name the original. */
function readHomes(place: Place): readonly Home[] {
  const { layout } = place;
  const { originFile, backupConfigFile, clusterFile } = layout;
  const nodes = nodesOf(place);
  const homes = nodes.flatMap((node) => {
    return attempt(() => HOME.parse(JSON.parse(textOf(layout.pathOf(`${node}/home.json`))))) ?? [];
  });
  if (homes.length > 0 || nodes.length === 0) return homes;
  const clusterId = /[0-9a-f]{32}/.exec(textOf(clusterFile))?.[0] ?? '';
  const named = [
    textOf(originFile).trimEnd(),
    /^origin = "(.*)"$/m.exec(textOf(backupConfigFile))?.[1],
  ]
    .flatMap((path) => (path && holdsCluster(path, clusterId) ? path : []))
    .map((path) => ({ folders: foldersOf(path, nodes), directories: [path] }));
  if (named.length > 0) return named;
  // Otherwise only a node that still runs can say which data it has. Every container has a process 1.
  const running = liveRunFiles(place).filter(
    (each) => each.osPid !== 1 && each.dataIdentity !== '',
  );
  const stamps = running.map(
    (each) => [`data/node${each.pid}`, `${each.dataIdentity.split(':')[1]}:0`] as const,
  );
  return stamps.length === 0 ? [] : [{ folders: Object.fromEntries(stamps), directories: [] }];
}

/** The run files whose processes may be alive. One that cannot be read is left out. */
export function liveRunFiles({ layout, fileSystem }: Place): readonly RunFile[] {
  const read = (pid: number) =>
    attempt(() => parseRunFile(fileSystem.readFile(layout.runFile(pid))));
  return (attempt(() => layout.pids()) ?? []).flatMap((pid) => read(pid) ?? []).filter(mayBeAlive);
}

/** A quick test for choosing between records. The process must be inspected before it gets a signal (S5). */
export function mayBeAlive({ osPid, bootId }: ProcessIdentity): boolean {
  const isThisBoot = bootId === machine.processes.current().bootId;
  return isThisBoot && attempt(() => process.kill(osPid, 0)) === true;
}

/** The path of any directory, or the layout of this one, which may have outlived its links. */
type Directory = string | Place['layout'];

function pathIn(directory: Directory, name: string): string {
  return typeof directory === 'string' ? join(directory, name) : directory.pathOf(name);
}

function foldersOf(directory: Directory, nodes: readonly string[]): Folders {
  const inNodes = nodes.flatMap((node) => [node, `${node}/log`, `${node}/snap`]);
  const pairs = ['.', 'config', 'tls', 'data', 'run', ...inNodes].flatMap((name) => {
    const stamp = stampOf(pathIn(directory, name));
    return stamp === undefined ? [] : [[name, stamp] as const];
  });
  return Object.fromEntries(pairs);
}

/** The time is 0 if the file system has none. */
function stampOf(path: string): string | undefined {
  const status = attempt(() => statSync(path, { bigint: true }));
  // Without `statx`, Node reports the time of the last change instead, for every file.
  const isReal = ({ birthtimeNs, ctimeNs } = statSync('/', { bigint: true })) =>
    birthtimeNs !== ctimeNs;
  return status && `${status.ino}:${isReal(status) || isReal() ? status.birthtimeNs : 0}`;
}

/**
 * A time of the node's `IDENTITY` that a remount keeps and a copy cannot. Only Linux lets no program set the
 * time of creation. A file system that has neither time reports the `mtime`, so there a copy at the
 * original's path can pass for it.
 */
function arrivalOf(directory: Directory, node: string): string | undefined {
  const status = attempt(() => statSync(pathIn(directory, `${node}/IDENTITY`), { bigint: true }));
  const isCreationKnown = systemKind() === 'linux' && status?.birthtimeNs !== 0n;
  const time = isCreationKnown ? status?.birthtimeNs : status?.ctimeNs;
  return time ? String(time) : undefined;
}

function isSame(a: string | undefined, b: string | undefined): boolean {
  if (a === undefined || b === undefined) return false;
  const lacksTime = a.endsWith(':0') || b.endsWith(':0');
  return lacksTime ? a.split(':')[0] === b.split(':')[0] : a === b;
}
