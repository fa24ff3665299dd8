/**
 * Finds a node's process by its data lock and its working directory, without the files in `run/`.
 *
 * Those files can be removed, damaged or copied while a node runs, but the kernel's lock on the
 * data directory cannot (D29). Only the process that holds this lock is treated as the node (S5),
 * or, if the data directory is gone, the process that was started as that node.
 */

import { readdirSync } from 'node:fs';
import { join } from 'node:path';

import { attempt } from '../../base/errors.ts';
import type { HeldDirectories } from '../../base/platform/ports/held-directories.ts';
import { machine } from '../../base/platform/machine.ts';
import type { NodeCommand, ProcessIdentity } from '../../base/platform/ports/processes.ts';
import { namesIn } from '../directory/cluster-files.ts';
import type { Cluster, Place } from '../directory/cluster-handle.ts';
import { ownerOf } from '../directory/own-files.ts';

export type SearchResult =
  | { readonly kind: 'found'; readonly identity: ProcessIdentity }
  /** A process other than the node conflicts with it. That process is never signalled. */
  | { readonly kind: 'other'; readonly osPid: number | undefined; readonly problem: string };

/**
 * Returns undefined if no process holds the node's data, and no process started as this node holds
 * other data.
 */
export async function searchProcess(
  cluster: Cluster,
  pid: number,
): Promise<SearchResult | undefined> {
  const path = cluster.layout.nodeDataDirectory(pid);
  const held = await readHeld(cluster, pid);
  if (held.isEmpty) return undefined;
  for (const node of await machine.processes.nodes()) {
    const result = classify(cluster, { node, pid }, held);
    if (result !== undefined) return result;
  }
  const data = identityOf(cluster, path);
  if (data === undefined || !held.isHeld(data)) return undefined;
  // Check again, because a node may have exited between listing the locks and the processes.
  if (!(await readHeld(cluster, pid)).isHeld(data)) return undefined;
  const problem = `${path} is open in a process that is not a node of this cluster, or not yours`;
  return { kind: 'other', osPid: undefined, problem };
}

/** Classifies one process by the data that it holds. Undefined if it is unrelated to this node. */
export async function checkHolder(
  cluster: Cluster,
  pid: number,
  osPid: number,
): Promise<SearchResult | undefined> {
  const node = await machine.processes.nodeOf(osPid);
  return node && classify(cluster, { node, pid }, await readHeld(cluster, pid));
}

function classify(
  cluster: Cluster,
  { node, pid }: { readonly node: NodeCommand; readonly pid: number },
  directories: HeldDirectories,
): SearchResult | undefined {
  if (node.pid !== pid && node.pid !== 'any') return undefined;
  const { identity } = node;
  const { osPid } = identity;
  const held = directories.heldBy(osPid);
  if (held.length === 0) return undefined;
  const path = cluster.layout.nodeDataDirectory(pid);
  const data = identityOf(cluster, path);
  const isHere = isStartedHere(cluster, node);
  if (data !== undefined && held.includes(data)) {
    // Any directory that reaches the data may have started the node, unless a link leads to another cluster's.
    return isHere || ownerOf(cluster, path) === 'own' ? { kind: 'found', identity } : undefined;
  }
  // Only its data can tell which node an `omnikv run` is.
  if (!isHere || node.pid === 'any') return undefined;
  // If the data is gone, the process that was started on it is still this node.
  if (data === undefined) return { kind: 'found', identity };
  const problem = `process ${osPid} serves a directory other than ${path}`;
  return { kind: 'other', osPid, problem };
}

/** Rejects if the data of node `pid` is unreadable, or without `pid`, the data of any node. */
async function readHeld({ layout }: Place, pid?: number): Promise<HeldDirectories> {
  return await readHeldIn(layout.dataDirectory, (name) =>
    pid === undefined ? /^node\d+$/.test(name) : name === `node${pid}`,
  );
}

/**
 * A node's directory may have been renamed while it runs, so the directories that are not required
 * are examined too. They are skipped if they are unreadable, as the `lost+found` of a disk is.
 */
async function readHeldIn(
  parent: string,
  isRequired: (name: string) => boolean,
): Promise<HeldDirectories> {
  const isReadable = (name: string) => attempt(() => readdirSync(join(parent, name))) !== undefined;
  const names = namesIn(parent).filter((name) => isRequired(name) || isReadable(name));
  return await machine.readHeldDirectories(names.map((name) => join(parent, name)));
}

/** Whether a node's process was started for this cluster directory, under whatever path. */
export async function isStartedIn(cluster: Place, osPid: number): Promise<boolean> {
  const node = await machine.processes.nodeOf(osPid);
  return node !== undefined && isStartedHere(cluster, node);
}

/** The nodes of this cluster directory: those that hold data, and spawned ones that do not yet. */
export async function processesStartedIn(cluster: Place): Promise<readonly ProcessIdentity[]> {
  const nodes = await machine.processes.nodes();
  const held = await readHeld(cluster);
  return nodes
    .filter((node) => isStartedHere(cluster, node))
    .filter(({ isSpawned, identity }) => isSpawned || held.heldBy(identity.osPid).length > 0)
    .map(({ identity }) => identity);
}

/** The nodes that a command has spawned for this directory. Their data is not read, and may be gone. */
export async function nodesSpawnedIn(cluster: Place): Promise<readonly NodeCommand[]> {
  const nodes = await machine.processes.nodes();
  return nodes.filter((node) => node.isSpawned && isStartedHere(cluster, node));
}

/** Returns all node processes that this user may inspect, grouped by their `--dir`. */
export async function findNodesByDirectory(): Promise<ReadonlyMap<string, readonly NodeCommand[]>> {
  const found = new Map<string, NodeCommand[]>();
  for (const node of await machine.processes.nodes()) {
    const { identity, directory, place } = node;
    const { osPid } = identity;
    if (directory === undefined) continue;
    // Skip other programs with the same flags: they neither run in a cluster nor hold its data.
    const isOurs = place.isCluster || (await holdsData(osPid, directory));
    if (isOurs) found.getOrInsert(directory, []).push(node);
  }
  return found;
}

async function holdsData(osPid: number, directory: string): Promise<boolean> {
  const held = await readHeldIn(join(directory, 'data'), () => false);
  return held.heldBy(osPid).length > 0;
}

/**
 * Whether both the working directory and the `--dir` of a process fit this cluster directory.
 *
 * Neither is reliable alone. A node spawned by a command runs in its cluster directory and follows
 * it through a move, after which `--dir` may name a copy. A node started by hand can have any
 * working directory, even another cluster.
 */
function isStartedHere(cluster: Place, { directory, place }: NodeCommand): boolean {
  const own = identityOf(cluster, cluster.layout.directory);
  if (own === undefined) return false;
  const started = directory === undefined ? undefined : identityOf(cluster, directory);
  if (place.identity === own) return started === own || started === undefined;
  return started === own && !place.isCluster;
}

/** Undefined if the path is gone, or is closed to this user. */
function identityOf({ fileSystem }: Place, path: string): string | undefined {
  return attempt(() => fileSystem.status(path)?.identity);
}
