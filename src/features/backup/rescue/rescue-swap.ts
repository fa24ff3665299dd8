/**
 * Puts the node that `omnikv rescue` has prepared in the place of a directory's old node.
 *
 *     data/rescue/new/             the new cluster's directory
 *     data/rescue/old/config/      copies of the old node's settings and keys
 *     data/rescue/committed.json   the marker
 *
 * The marker is the point of no return. Until it is durable, no file of the old node changes.
 * Afterwards the old node never runs again, and `completeSwap` can be repeated from any crash. The old
 * node's files end in `data.old-TIME`, and none of them is deleted (M28).
 */

import { accessSync, constants, readlinkSync, realpathSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';

import * as z from 'zod/mini';

import { hasCode, OmnikvError } from '../../../core/base/errors.ts';
import { parseJson } from '../../../core/base/json.ts';
import { ClusterLayout } from '../../../core/config/cluster-layout.ts';
import {
  ensureDirectory,
  listIfThere,
  readIfThere,
  removeIfThere,
  requireLinkTarget,
  writeFileAtomically,
  writing,
} from '../../../core/cluster/directory/cluster-files.ts';
import type { ClusterFiles } from '../../../core/cluster/directory/cluster-handle.ts';

/** The paths are relative to the cluster directory, which another container may mount elsewhere. */
const MARKER = z.object({
  aside: z.string(),
  /** The names in `data/` that belong to the old node. */
  data: z.array(z.string()),
  files: z.array(z.string()),
});

export interface OldNode {
  /** An unused path on the file system of `data/`. */
  readonly aside: string;
  /** The names in `data/` that belong to the node. */
  readonly data: readonly string[];
  /** The node's files in `config/` and `tls/`. */
  readonly files: readonly string[];
}

/** The directory in which the new cluster is created before the swap. */
export function stagedLayout({ layout, fileSystem }: ClusterFiles): ClusterLayout {
  return new ClusterLayout({ directory: join(layout.rescueDirectory, 'new'), fileSystem });
}

/** The staged cluster must be complete and durable, and no node may have the old data open. */
export function commitSwap(place: ClusterFiles, old: OldNode): void {
  const { layout, fileSystem } = place;
  const { data } = old;
  if (data.length + old.files.length > 0) ensureDirectory(fileSystem, copiesIn(layout));
  // A rename cannot move these files if `data/` is on a disk of its own.
  for (const path of old.files) copy(place, path, join(copiesIn(layout), basename(path)));
  const inside = (path: string): string => relative(layout.directory, path);
  const marker = { aside: inside(old.aside), data, files: old.files.map(inside) };
  writeFileAtomically(fileSystem, layout.rescueMarkerFile, Buffer.from(JSON.stringify(marker)));
}

export function isSwapCommitted({ layout, fileSystem }: ClusterFiles): boolean {
  return fileSystem.status(layout.rescueMarkerFile) !== undefined;
}

/** Returns where the old files are now, or undefined if the directory had none. */
export function completeSwap(place: ClusterFiles): string | undefined {
  const { layout, fileSystem } = place;
  const marker = readMarker(place);
  const staged = stagedLayout(place);
  const nodes = listIfThere(fileSystem, staged.dataDirectory).filter(isNodeName);
  // A link to a disk that is not mounted would look like a move that has been made.
  for (const name of nodes) requireLinkTarget(join(staged.dataDirectory, name));
  // Without this file the directory is no cluster, so not even an older release starts a mixture.
  remove(place, settingsAt(layout.clusterFile));
  const aside = createAside(place, resolve(layout.directory, marker.aside));
  for (const name of marker.data) move(place, join(layout.dataDirectory, name), join(aside, name));
  const files = [dirname(staged.authorityFile), staged.configDirectory]
    .flatMap((directory) => listIfThere(fileSystem, directory).map((name) => join(directory, name)))
    .filter((path) => path !== staged.clusterFile)
    .map((path) => relative(staged.directory, path));
  for (const path of marker.files.map((file) => join(layout.directory, file))) {
    const isReplaced = files.includes(relative(layout.directory, path));
    if (!isReplaced && path !== layout.clusterFile) remove(place, path);
  }
  for (const file of files)
    copy(place, join(staged.directory, file), settingsAt(join(layout.directory, file)));
  for (const name of nodes)
    move(place, join(staged.dataDirectory, name), join(layout.dataDirectory, name));
  copy(place, staged.clusterFile, settingsAt(layout.clusterFile));
  remove(place, layout.rescueMarkerFile);
  return fileSystem.status(aside) === undefined ? undefined : aside;
}

/**
 * Moves the copied settings to `planned`, or into `data/` if that is a mount. Releases up to 0.9.0
 * planned a place beside a bind mount, which no rename can reach. The marker of such a release is in
 * `test/compat/releases/0a76e47e/hosts/interrupted`.
 */
function createAside(place: ClusterFiles, planned: string): string {
  const copies = dirname(copiesIn(place.layout));
  const aside = actualAside(place, planned);
  try {
    move(place, copies, aside);
    return aside;
  } catch (error) {
    if (!isAcrossMounts(error)) throw error;
    move(place, copies, insideData(place, planned));
    return insideData(place, planned);
  }
}

/** Where the old files are, if the swap planned to move them to `planned`. */
export function actualAside(place: ClusterFiles, planned: string): string {
  const inside = insideData(place, planned);
  const exists = (path: string): boolean => place.fileSystem.status(path) !== undefined;
  return !exists(planned) && exists(inside) ? inside : planned;
}

function insideData({ layout }: ClusterFiles, aside: string): string {
  return join(layout.dataDirectory, basename(aside).replace(/^.*\.old-/, 'old-'));
}

function isAcrossMounts(error: unknown): boolean {
  return error instanceof OmnikvError && hasCode(error.cause ?? {}, 'EXDEV');
}

function readMarker({ layout: { rescueMarkerFile: path }, fileSystem }: ClusterFiles) {
  const marker = readIfThere(fileSystem, path, (bytes) => MARKER.safeParse(parseJson(bytes)).data);
  if (marker !== undefined) return marker;
  throw new OmnikvError(
    'OMNIKV_CORRUPT_DATA',
    `${path} is damaged, so a rescue cannot be completed`,
    {
      suggestions: ['Keep a copy of this whole directory, and rescue in an empty one.'],
    },
  );
}

/**
 * Returns the file to which a linked settings file leads, even while that file is missing, so that
 * the link stays. A link into a read-only place is replaced instead, because the swap must complete.
 */
function settingsAt(path: string): string {
  if (!path.endsWith('.toml')) return path;
  try {
    const target = resolve(realpathSync(dirname(path)), readlinkSync(path));
    accessSync(dirname(target), constants.W_OK);
    return target;
  } catch {
    return path;
  }
}

function isNodeName(name: string): boolean {
  return /^node\d/.test(name);
}

function copiesIn(layout: ClusterLayout): string {
  return join(layout.rescueDirectory, 'old', 'config');
}

/**
 * An existing target means that an earlier attempt has made this move. The source may then be the
 * new node's data under the same name. That attempt may have died before its syncs.
 */
function move({ fileSystem }: ClusterFiles, from: string, to: string): void {
  writing(to, () => {
    if (fileSystem.status(to) === undefined) {
      if (fileSystem.status(from) === undefined) return;
      try {
        fileSystem.rename(from, to);
      } catch (cause) {
        throw hasCode(cause, 'EBUSY') ? mountInTheWay(from, cause) : cause;
      }
    }
    for (const path of [to, from]) fileSystem.syncDirectory(dirname(path));
  });
}

function mountInTheWay(path: string, cause: unknown): OmnikvError {
  const message = `the rescue cannot be completed, because ${path} is a mount point`;
  const suggestions = [
    'Mount that disk elsewhere, and repeat the command. The disk keeps the old data, and the rescued node needs none of it.',
  ];
  return new OmnikvError('OMNIKV_IO', message, { suggestions, cause });
}

function copy({ fileSystem }: ClusterFiles, from: string, to: string): void {
  ensureDirectory(fileSystem, dirname(to));
  writing(to, () => writeFileAtomically(fileSystem, to, fileSystem.readFile(from)));
}

function remove({ fileSystem }: ClusterFiles, path: string): void {
  removeIfThere(fileSystem, path);
  if (fileSystem.status(dirname(path)) !== undefined)
    writing(path, () => fileSystem.syncDirectory(dirname(path)));
}
