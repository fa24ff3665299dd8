/**
 * Plans what `destroy` removes, and checks the plan before anything is changed.
 *
 * `own-files.ts` selects the files, and directories are removed only if they end up empty. Nothing outside
 * the cluster directory is removed, because any number of other directories may link to it (S17).
 */

import { accessSync, constants, existsSync, lstatSync, realpathSync, rmSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';

import { hasCode, OmnikvError } from '../../base/errors.ts';
import { machine, withRealParents } from '../../base/platform/machine.ts';
import { acceptsConnections } from '../../base/platform/node/socket-probe.ts';
import {
  isLink,
  namesIn,
  reading,
  requireLinkTarget,
  removeIfEmpty,
  removeIfThere,
  writing,
} from './cluster-files.ts';
import type { Place } from './cluster-handle.ts';
import { isIgnoreFile, removeIgnoreFiles } from './ignore-files.ts';
import { removeNested } from './nested-directory.ts';
import { listEntries, listOwn, type Entry } from './own-files.ts';

export interface RemovalPlan {
  /**
   * The marker `config/cluster.toml`, which makes a directory a cluster, is first if it exists. A file
   * that proves the owner of others follows them, so that an interrupted removal can be completed.
   */
  readonly files: readonly string[];
  /** Each directory is listed after its subdirectories. */
  readonly directories: readonly string[];
  /** The links among the folders. One whose target is outside the cluster directory is all that is removed of it. */
  readonly links: readonly KeptTarget[];
}

export interface KeptTarget {
  readonly link: string;
  /** Undefined if the target is inside the cluster directory. */
  readonly target: string | undefined;
}

/** The first pattern that matches a name gives its position in the plan. */
const ORDER = [
  /^config\/cluster\.toml$/,
  /^run\//,
  /^logs\//,
  /^tls\/(?!ca\.pem$)/,
  /^tls\//,
  /^data\//,
  /^config\/(?!.*\.toml$)/,
  /^config\//,
];

export async function planRemoval(place: Place): Promise<RemovalPlan> {
  const { layout, fileSystem } = place;
  const { listDataDirectory } = await import('../../log/storage/index.ts');
  const position = ({ name }: Entry) => ORDER.findIndex((pattern) => pattern.test(name));
  // The command holds the lock, and the renamed marker must outlast all other files.
  const later = [layout.cliLockFile, `${layout.cliLockFile}.json`, layout.destroyedFile];
  const own = listOwn(place, 'cluster', 'settings', 'runtime')
    .filter(({ path }) => !later.includes(path))
    .sort((a, b) => position(a) - position(b));
  const [files, directories]: [string[], string[]] = [[], []];
  for (const { path, name } of own) {
    if (/^data\/node\d+(?:\.tmp)?$/.test(name)) {
      const data = reading(path, () => listDataDirectory(fileSystem, path));
      const isProof = (file: string) => Number(basename(file) === 'IDENTITY');
      files.push(...[...data.files].sort((a, b) => isProof(a) - isProof(b)));
      directories.push(...data.directories, path);
    } else if (!name.endsWith('.sock') || !(await acceptsConnections(path))) files.push(path);
  }
  const hasKeys = own.some(({ name }) => name.startsWith('tls/'));
  const top = [layout.dataDirectory, layout.logDirectory, layout.configDirectory];
  const folders = [
    ...new Set([...directories, ...(hasKeys ? [dirname(layout.authorityFile)] : []), ...top]),
  ];
  for (const folder of folders) requireLinkTarget(folder);
  const root = realpathSync(layout.directory);
  const isInside = (real: string) => real.startsWith(`${root}/`);
  const isHere = (path: string) => lstatOf(path) !== undefined && isInside(withRealParents(path));
  const links = [...folders, layout.runDirectory].filter(
    (path) => isHere(path) && isLink(path) && existsSync(path),
  );
  return {
    files: files.filter((path) => isHere(path) && !lstatOf(path)!.isDirectory()),
    directories: folders.filter((path) => existsSync(path) && isInside(realpathSync(path))),
    links: links.map((link) => {
      const target = realpathSync(link);
      return { link, target: isInside(target) ? undefined : target };
    }),
  };
}

/** Throws `OMNIKV_IO`, naming the path, if part of the plan would fail. */
export function checkRemoval(plan: RemovalPlan): void {
  const isMounted = machine.newMountCheck();
  for (const path of [...plan.files, ...plan.links.map(({ link }) => link)]) {
    const problem = reading(path, () => isMounted(withRealParents(path)))
      ? 'it is a mount point (EBUSY)'
      : problemOf(path);
    if (problem !== undefined) {
      const message = `${path} cannot be removed: ${problem}; nothing was changed`;
      throw new OmnikvError('OMNIKV_IO', message, {
        suggestions: [`Check its owner and permissions: ls -ld ${dirname(path)} ${path}`],
      });
    }
  }
}

/** Carries out the plan. Returns the paths that were kept because they may be another program's. */
export function removeAll(place: Place, plan: RemovalPlan): readonly string[] {
  const { layout, fileSystem } = place;
  const { clusterFile, destroyedFile, dataDirectory } = layout;
  // Without the marker the directory is not a cluster, so an interruption leaves nothing to start.
  if (plan.files.includes(clusterFile)) {
    writing(clusterFile, () => fileSystem.rename(clusterFile, destroyedFile));
  }
  for (const path of plan.files) removeIfThere(fileSystem, path);
  // The command still holds its lock in `run/`.
  for (const { link, target } of plan.links)
    if (target !== undefined && link !== layout.runDirectory) removeIfThere(fileSystem, link);
  for (const path of plan.directories) removeFolder(path);
  removeIgnoreFiles(place);
  removeIfThere(fileSystem, destroyedFile);
  removeFolder(layout.configDirectory);
  const inNodes = plan.directories
    .filter((path) => path.startsWith(`${dataDirectory}/`))
    .flatMap((folder) => namesIn(folder).map((name) => join(folder, name)));
  const isBehindLink = (path: string) =>
    plan.links.some(({ link, target }) => target && path.startsWith(`${link}/`));
  return [...inNodes, ...listKept(place).map(({ path }) => path)]
    .filter((path) => !isBehindLink(path) && !plan.directories.includes(path))
    .map((path) => relative(layout.directory, path));
}

/** Removes an empty folder, and the link that leads to it. */
function removeFolder(path: string): void {
  if (!existsSync(path)) return;
  removeIfEmpty(realpathSync(path));
  if (!existsSync(path)) rmSync(path, { force: true });
}

/** Removes `run/`, which holds the command's lock until the end, and then an unused `.omnikv/`. */
export function removeRunDirectory({ layout, fileSystem }: Place): void {
  if (isLink(layout.runDirectory)) removeIfThere(fileSystem, layout.runDirectory);
  else removeIfEmpty(layout.runDirectory);
  removeNested(layout.directory);
}

/** Lists what the folders still hold, without the command's lock and the data that was moved aside. */
export function listKept(place: Place): readonly Entry[] {
  return listEntries(place).filter(({ name, role }) => {
    const isLock = role !== undefined && name.startsWith('run/cli.lock');
    return !isLock && role !== 'setAside' && !isIgnoreFile(basename(name));
  });
}

/** Returns the reason why the file cannot be removed, or undefined if it can. */
function problemOf(path: string): string | undefined {
  const directory = dirname(path);
  try {
    accessSync(directory, constants.W_OK | constants.X_OK);
  } catch (error) {
    return (error as Error).message;
  }
  const [own, above, file] = [process.getuid?.(), lstatOf(directory), lstatOf(path)];
  const isSticky = ((above?.mode ?? 0) & 0o1000) !== 0;
  if (isSticky && own !== 0 && own !== above?.uid && own !== file?.uid) {
    return 'it belongs to another user';
  }
  try {
    accessSync(path, constants.W_OK);
  } catch (error) {
    // EPERM means that the file is immutable. A file that is merely read-only can be removed.
    if (hasCode(error, 'EPERM')) return (error as Error).message;
  }
  return undefined;
}

function lstatOf(path: string) {
  return lstatSync(path, { throwIfNoEntry: false });
}
