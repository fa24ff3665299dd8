/**
 * Puts a new node on the disk of its predecessor (S18).
 *
 * A node has its own disk if `data/nodeN` is a link or a mount point. Its successor gets a new folder on
 * that disk, and first a link `data/nodeN.next` to it. That link exists before the predecessor moves aside, so
 * a command that is repeated after a crash still finds the disk. A successor with the same id stays on a mount point.
 */

import { randomBytes } from 'node:crypto';
import {
  accessSync,
  chmodSync,
  constants,
  existsSync,
  realpathSync,
  rmSync,
  symlinkSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';

import { attempt, OmnikvError } from '../../base/errors.ts';
import { shellQuote } from '../../base/text.ts';
import { machine } from '../../base/platform/machine.ts';
import { ensureDirectory, isLink, namesIn, removeIfEmpty, writing } from './cluster-files.ts';
import { FileInspector, isUnused } from './file-proofs.ts';
import type { Place } from './cluster-handle.ts';
import { listEntries } from './own-files.ts';

/** For each new node that needs one, the folder in which it gets a folder of its own. */
export type DiskPlan = ReadonlyMap<number, string>;

/** Whether the node's folder is missing, or is an empty one that has been prepared for it. */
export function isVacant(place: Place, pid: number): boolean {
  const inspector = new FileInspector(place.layout);
  return (
    inspector.status(`data/node${pid}`) === undefined || isUnused(inspector, `data/node${pid}`)
  );
}

/** The ids of all nodes in `data/`, and of the empty folders for nodes. */
function nodeFolders(place: Place): readonly number[] {
  const isNode = (name: string) => /^data\/node\d+(?:\.next)?$/.test(name);
  const own = listEntries(place, ['data']).filter(
    (each) => isNode(each.name) && each.owner === 'own',
  );
  return [...new Set(own.map(({ pid }) => pid!))].sort((a, b) => a - b);
}

interface Succession {
  /** Default: all nodes of the directory. */
  readonly oldPids?: readonly number[];
  /** Set if the new nodes are created in another directory, so that each needs a link of its own. */
  readonly isStaged?: boolean;
}

/**
 * Pairs the new nodes with the old ones, first by id and then in order. A disk that has been prepared for
 * a node comes first. Changes nothing, and throws `OMNIKV_IO` if a disk cannot take its new node.
 */
export function planDisks(
  place: Place,
  pids: readonly number[],
  { oldPids = nodeFolders(place), isStaged = false }: Succession = {},
): DiskPlan {
  const { layout } = place;
  const isMounted = machine.newMountCheck();
  const isApart = (path: string) => isLink(path) || (existsSync(path) && isMounted(path));
  const diskOf = (pid: number) => {
    const path = layout.nodeDataDirectory(pid);
    // The log's disk counts most, but no link can replace a mount point.
    const log = attempt(() => isMounted(path)) ? [] : [`${path}/log`];
    return [`${path}.next`, ...log, path].find((each) => attempt(() => isApart(each)));
  };
  // A node in a folder on another node's mount point is no further disk.
  const disks = oldPids.flatMap((pid) => diskOf(pid) ?? []);
  const isNested = (disk: string) =>
    disks.some((other) => attempt(() => realpathSync(disk).startsWith(`${realpathSync(other)}/`)));
  const spare = oldPids
    .filter((pid) => !pids.includes(pid))
    .sort((a, b) => Number(isVacant(place, a)) - Number(isVacant(place, b)))
    .flatMap((pid) => diskOf(pid) ?? [])
    .filter((disk) => !isNested(disk));
  // If the old cluster had more nodes, their disks go to all but one of the nodes that share that of `data/`.
  const plain = pids.filter((pid) => diskOf(pid) === undefined);
  const takers = [
    ...plain.filter((pid) => !oldPids.includes(pid)),
    ...plain.filter((pid) => oldPids.includes(pid)).slice(1),
  ];
  const plan = new Map<number, string>();
  for (const pid of pids) {
    const path = layout.nodeDataDirectory(pid);
    const disk = diskOf(pid) ?? spare[takers.indexOf(pid)];
    if (disk === undefined || (disk === `${path}.next` && !isStaged)) continue;
    const isInPlace = !isStaged && disk === path && (isVacant(place, pid) || !isLink(path));
    if (isInPlace) requireNoRecovered(path);
    const folder = requireDisk(disk, isInPlace, isMounted);
    if (!isInPlace) plan.set(pid, folder);
  }
  return plan;
}

function isWritable(path: string): boolean {
  try {
    accessSync(path, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}

function requireNoRecovered(path: string): void {
  if (namesIn(`${path}/lost+found`).length === 0) return;
  const message = `${path}/lost+found has recovered files, which may belong to an earlier log; nothing was changed`;
  throw new OmnikvError('OMNIKV_IO', message, { suggestions: ['Move them to another place.'] });
}

/** Returns the folder that holds the old node, or the node's own if the other is on another disk or read-only. */
function requireDisk(
  disk: string,
  isInPlace: boolean,
  isMounted: (path: string) => boolean,
): string {
  const refuse = (problem: string, remedy: string) => {
    const message = `a new node cannot take the place of ${disk}: ${problem}; nothing was changed`;
    const other = isLink(disk) ? [`To use the disk of data/ instead: rm ${shellQuote(disk)}`] : [];
    return new OmnikvError('OMNIKV_IO', message, { suggestions: [remedy, ...other] });
  };
  if (!existsSync(disk))
    throw refuse(
      'the target of this link does not exist',
      'Mount its disk, or create that folder on a new disk.',
    );
  if (disk.endsWith('/log') && !isLink(disk))
    throw refuse(
      'it is a mount point inside the old node',
      'Mount that disk elsewhere, and leave a link.',
    );
  const real = realpathSync(disk);
  const isInside = isInPlace || isMounted(real) || !isWritable(dirname(real));
  if (isInside && !isWritable(real))
    throw refuse('it is not writable', `Make ${real} writable for this user, or replace its disk.`);
  return isInside ? real : dirname(real);
}

/** Creates the folders and their links in `place`, and then calls `vacate`. If either fails, they are removed. */
export async function reserveDisks<Result>(
  { layout, fileSystem }: Place,
  plan: DiskPlan,
  vacate: () => Promise<Result> | Result,
): Promise<Result> {
  const made: (readonly [link: string, folder: string])[] = [];
  try {
    for (const [pid, parent] of plan) {
      const link = `${layout.nodeDataDirectory(pid)}.next`;
      const folder = join(parent, `node${pid}-${randomBytes(4).toString('hex')}`);
      made.push([link, folder]);
      for (const path of [folder, layout.dataDirectory]) ensureDirectory(fileSystem, path);
      // A link within the cluster directory must survive a rename of that directory.
      const data = realpathSync(layout.dataDirectory);
      const isInside = folder.startsWith(`${dirname(data)}/`) && !isLink(layout.dataDirectory);
      writing(link, () => {
        symlinkSync(isInside ? relative(data, folder) : folder, link);
        fileSystem.syncDirectory(data);
      });
    }
    return await vacate();
  } catch (error) {
    for (const [link, folder] of made) {
      rmSync(link, { force: true });
      removeIfEmpty(folder);
    }
    throw error;
  }
}

/** Moves the node's reserved link into place, if it has one. Call this before its data is created. */
export function takeDisk({ layout, fileSystem }: Place, pid: number): void {
  const path = layout.nodeDataDirectory(pid);
  writing(path, () => {
    if (isLink(`${path}.next`)) {
      removeIfEmpty(path);
      fileSystem.rename(`${path}.next`, path);
      fileSystem.syncDirectory(layout.dataDirectory);
    }
    // The root of a new disk is open to all users (D1).
    attempt(() => chmodSync(path, 0o700));
  });
}
